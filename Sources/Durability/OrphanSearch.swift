import Bytes

/// Lets an instance that has only just started find out how far a restarted master had come. Pure: it receives the time.
///
/// An orphan is a replica that lost its link before the master's process began, and has not restarted itself. It has what the former process
/// confirmed. A replica that has loaded its data from disk proves nothing: after a power cut, the master's data may be the newest.
public struct OrphanSearch {
    /// A master that has run for longer without a replica may have confirmed writes with one that is gone.
    private static let uptimeSecondsMax = 60
    private static let patienceMilliseconds = 3000

    private let uptimeSeconds: Int
    private let deadline: Int
    private var awaited: Set<Endpoint>
    /// The orphan that has come furthest.
    public private(set) var best: ReplicationHistory.Sample?

    /// Returns nil if the master may be in use.
    public init?(_ master: LossProof.Master, uptimeSeconds: Int, servers: Set<Endpoint>, now: Int) {
        guard !master.hasReplica, master.isLoading || uptimeSeconds <= Self.uptimeSecondsMax else { return nil }
        self.uptimeSeconds = max(0, uptimeSeconds)
        deadline = now + Self.patienceMilliseconds
        awaited = servers
    }

    public func isOver(now: Int) -> Bool { awaited.isEmpty || now >= deadline }

    /// - Parameter linkDownSeconds: nil for a server that is no replica or is connected; negative if it never was.
    public mutating func serverReported(_ server: Endpoint, _ sample: ReplicationHistory.Sample?, linkDownSeconds: Int?) {
        // Both servers count whole seconds.
        guard awaited.remove(server) != nil, let sample, let linkDownSeconds, linkDownSeconds >= max(0, uptimeSeconds - 1) else { return }
        if sample.offset > best?.offset ?? 0 { best = sample }
    }
}
