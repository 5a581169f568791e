import Bytes

/// Decides that a master which lacks confirmed writes is not served while another server has them. Pure: it receives the time.
///
///     serving ──a master lacks the confirmed position, or loads──▶ searching ──a server has more──▶ replacing
///        ▲                                                            ▲───────the next master lacks it too──┤
///        └──a master has the position; or nobody has more, the failover is refused, or the time is over────┘
///
/// Every instance decides alone. A master needs a replica to confirm writes of its own, so one that has had none can be replaced without harm.
public struct MasterRescue: ~Copyable {
    /// What a master that has not been served yet says of itself.
    public struct Master {
        public var sample: ReplicationHistory.Sample
        public var isLoading: Bool
        public var hasReplica: Bool

        public init(_ sample: ReplicationHistory.Sample, isLoading: Bool, hasReplica: Bool) {
            self.sample = sample
            self.isLoading = isLoading
            self.hasReplica = hasReplica
        }
    }

    public enum Action: Equatable {
        case serve
        /// Keep the clients waiting, ask the other servers, and have one of ``MasterRescue/holders`` promoted.
        case hold
        /// Serve the master as it is, for this reason.
        case giveUp(String)
    }

    private struct Attempt {
        /// The offset with which another server is better than the master.
        var neededOffset: UInt64 = 0
        var servers: Set<Endpoint> = []
        var offsets: [Endpoint: UInt64] = [:]
        /// Nil while the master loads: it could not be served anyway.
        var deadline: Int?
        var obstacle: String?
    }

    /// How long a stale master may have had a replica unseen. After that another instance may have given up and confirmed writes there.
    static let unseenMillisecondsMax = 5000

    private var position: ConfirmedPosition?
    private var attempt: Attempt?
    /// When it was last certain that no other master confirms writes.
    private var certainAt = 0
    /// Whether nothing has been confirmed since the last rescue. Two instances with different positions must not undo each other for ever.
    private var hasJustRescued = false
    /// Whether the replicas are known to have had the position. Otherwise any of them is preferred to a master that shows no offset.
    private var isReplicated = true

    public init() {}

    public var hasPosition: Bool { position != nil }

    /// The servers that have writes which the master lacks, the best first; empty unless one of them is to be promoted.
    public var holders: [Endpoint] {
        guard let attempt, attempt.obstacle == nil else { return [] }
        let offsets = attempt.offsets.filter { attempt.servers.contains($0.key) && $0.value >= attempt.neededOffset }
        return offsets.sorted { ($1.value, $0.key.description) < ($0.value, $1.key.description) }.map(\.key)
    }

    public var haveAllReported: Bool { attempt.map { $0.servers.isSubset(of: $0.offsets.keys) } ?? false }

    /// Records that clients may have been told of the writes before `offset`, at the master that is served.
    public mutating func streamAdvanced(to offset: UInt64, of streamID: String, isReplicated: Bool, now: Int) {
        guard offset > 0 else { return }
        position = position ?? ConfirmedPosition(offset, of: streamID)
        position?.advance(to: offset, of: streamID)
        self.isReplicated = isReplicated
        certainAt = now
        hasJustRescued = false
    }

    /// - Parameter servers: the other servers that could be promoted.
    public mutating func masterReported(_ master: Master, servers: Set<Endpoint>, limitMilliseconds: Int, now: Int) -> Action {
        guard let position else { return .serve }
        let offset = master.isLoading ? nil : position.possibleOffset(of: master.sample)
        if let offset, offset >= position.offset {
            masterAccepted()
            return .serve
        }
        if !master.hasReplica { certainAt = now }
        var next = attempt ?? Attempt(obstacle: hasJustRescued ? "the last replacement was undone" : nil)
        next.servers = servers
        next.neededOffset = offset.map { $0 + 1 } ?? (isReplicated ? position.offset : 1)
        next.deadline = master.isLoading ? nil : next.deadline ?? now + limitMilliseconds
        attempt = next
        guard !master.isLoading else { return .hold }
        self.position?.noteStale(master.sample.id)
        guard let reason = reasonToGiveUp(next, now: now) else { return .hold }
        self = MasterRescue()
        return .giveUp(reason)
    }

    /// Records that a master is served which needs no rescue.
    public mutating func masterAccepted() {
        if !holders.isEmpty { hasJustRescued = true }
        attempt = nil
    }

    /// - Parameter sample: nil if the server is gone, or cannot be promoted.
    public mutating func serverReported(_ server: Endpoint, _ sample: ReplicationHistory.Sample?) {
        let offset = sample.flatMap { position?.provenOffset(of: $0) }
        attempt?.offsets[server] = offset ?? 0
    }

    /// Records that no failover will begin, however often it is asked for.
    public mutating func failoverForbidden(_ error: String) {
        attempt?.obstacle = "the failover is refused, so allow it to Mastergate's user: \(error)"
    }

    private func reasonToGiveUp(_ attempt: Attempt, now: Int) -> String? {
        if let obstacle = attempt.obstacle { return obstacle }
        if holders.isEmpty, haveAllReported { return "no replica that can take over has the former data" }
        if now - certainAt > Self.unseenMillisecondsMax { return "it has a replica, so it may have confirmed writes of its own" }
        guard now >= attempt.deadline ?? .max else { return nil }
        return holders.isEmpty ? "no server with the former data has answered in time" : "it was not replaced in time"
    }
}
