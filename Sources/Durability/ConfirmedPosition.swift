/// The place in the replication stream that the next master must have reached.
///
/// It is the offset that all replicas in step have, whoever has written. So an instance without clients judges a master as a busy one does.
struct ConfirmedPosition {
    private static let staleStreamsMax = 16

    private var streamID: String
    private(set) var offset: UInt64
    /// Streams that ended, or branched off, before this position.
    private var staleStreamIDs: [String] = []

    init(_ offset: UInt64, of streamID: String) {
        self.offset = offset
        self.streamID = streamID
    }

    mutating func advance(to next: UInt64, of nextStreamID: String) {
        guard nextStreamID != streamID else {
            offset = max(offset, next)
            return
        }
        noteStale(streamID)
        streamID = nextStreamID
        offset = next
    }

    mutating func noteStale(_ id: String) {
        guard !staleStreamIDs.contains(id) else { return }
        staleStreamIDs = staleStreamIDs.suffix(Self.staleStreamsMax - 1) + [id]
    }

    /// Returns how much of the stream a server can show; nil if the server neither follows nor continues it.
    func provenOffset(of server: ReplicationHistory.Sample) -> UInt64? {
        if server.id == streamID { return server.offset }
        return server.former?.id == streamID ? server.former?.offset : nil
    }

    /// Returns how much of the stream a master may have; nil if its data come without an offset, as from an append-only file.
    func possibleOffset(of master: ReplicationHistory.Sample) -> UInt64? {
        if let proven = provenOffset(of: master) { return proven }
        if let former = master.former {
            // Offsets go on from stream to stream, so an unknown stream with a later offset stands for failovers that were missed.
            return staleStreamIDs.contains(master.id) || staleStreamIDs.contains(former.id) || former.offset < offset ? 0 : offset
        }
        return master.hasStartedEmpty == true ? 0 : nil
    }
}
