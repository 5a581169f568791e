import Bytes

/// The requests that would outlive an evicted client: its links go on sending after it has left, and its router ends only with the turn.
/// None of them has been answered, so none is known to have run.
public struct EvictedRequests {
    private let links: [UpstreamLink]
    private let router: Router?

    /// Must be called before the client gives up its links.
    init(links own: [UpstreamLink], _ router: Router?) {
        self.router = router
        links = (own + (router?.ownLinks ?? [])).filter { $0.unsentBytes >= HeldMemory.countedBytesMin }
        // No other client may get such a link.
        for link in links {
            link.spend()
        }
    }

    /// Frees them, after the client has been closed.
    public func drop() {
        router?.dropRequests()
        for link in links {
            link.discardDroppingRequests()
        }
    }
}
