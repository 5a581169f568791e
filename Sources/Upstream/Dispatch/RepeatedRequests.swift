/// The next requests on a link to a ``ClusterConnection`` that have been at a server before.
public struct RepeatedRequests {
    var count = 0
    /// Whether they lost their link there, and may have caused that. Otherwise they did not run.
    var wereLost = false
}
