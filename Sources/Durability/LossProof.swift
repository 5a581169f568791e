/// Tells whether a server is shown to have writes that a master is shown to lack. Only such a server may replace the master.
///
/// | the master | the proof |
/// |---|---|
/// | tells an offset | the server has a later one in that stream |
/// | is empty | the server has keys |
/// | would tell the offset if it had the stream | the server has the stream |
/// | may have lost its offset in a restart | the server has later markers |
/// | loads its data | none |
public struct LossProof {
    /// What a master that is not served yet shows of itself.
    public struct Master {
        public var sample: ReplicationHistory.Sample
        public var isLoading = false
        public var hasReplica = false
        /// Whether this instance keeps the replicas from it, so that no other can confirm a write there.
        public var isFenced = false
        public var hasAppendOnlyFile = false
        /// Whether a restart keeps the offset of its data, as that from a snapshot does since Redis 7.
        public var keepsOffset = false
        /// Whether this process already ran while another server was the master. A replica keeps its offset when it is promoted.
        public var ranBesidePredecessor = false
        /// The earliest time since which it may have taken writes, in monotonic milliseconds; nil if it has taken none.
        public var writableSince: Int?
        public var markers: MarkerTimes?
        /// Whether its markers have been asked for, and may still come.
        public var awaitsMarkers = false
        public var hasEvicted = false

        public init(_ sample: ReplicationHistory.Sample) { self.sample = sample }
    }

    /// What a server that could be promoted shows of itself.
    public struct Server {
        public var sample: ReplicationHistory.Sample
        public var markers: MarkerTimes?

        public init(_ sample: ReplicationHistory.Sample) { self.sample = sample }
    }

    let position: ConfirmedPosition
    let master: Master

    /// Whether the master has loaded its data, and they reach the position.
    var isMasterWhole: Bool { !master.isLoading && position.possibleOffset(of: master.sample).map { $0 >= position.offset } == true }

    /// Whether the master's own report shows a loss, whatever the other servers have.
    var isEvident: Bool {
        guard !master.isLoading, !isMasterWhole else { return false }
        return position.possibleOffset(of: master.sample) != nil || master.sample.hasStartedEmpty == true
    }

    /// Returns the offset of `server` if it has writes that the master lacks.
    func lead(of server: Server) -> UInt64? {
        guard !master.isLoading, let offset = position.provenOffset(of: server.sample) else { return nil }
        return isAhead(server, at: offset) ? offset : nil
    }

    private func isAhead(_ server: Server, at offset: UInt64) -> Bool {
        let isWhole = offset >= position.offset
        if let shared = position.possibleOffset(of: master.sample) { return offset > shared }
        // The master's snapshot is older than the last failover, which this instance has not seen.
        if let loaded = master.sample.former, let continued = server.sample.former, loaded.id == continued.id {
            return continued.offset >= loaded.offset
        }
        // An append-only file may have recorded the removal of all keys, which a lagging replica has missed.
        if master.sample.hasStartedEmpty == true { return server.sample.hasKeys && (isWhole || !master.hasAppendOnlyFile) }
        // A replica that this instance has not followed, or that tells no offset, may be older than the master's snapshot.
        if position.isWitnessed, offset > 0, master.keepsOffset || master.ranBesidePredecessor && isWhole { return true }
        guard let own = master.markers, let theirs = server.markers else { return false }
        // Markers are removed only at a master that has a replica.
        let countsMissing = isWhole && position.isWitnessed && !master.hasReplica && !master.hasEvicted
        return theirs.isAhead(of: own, countsMissing: countsMissing)
    }
}
