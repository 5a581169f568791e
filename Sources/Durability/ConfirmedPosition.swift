/// The place in the replication stream that the next master must have reached. It begins at the offset of the leading replica.
///
/// It follows the offset that all replicas in step have, whoever has written. So an instance without clients judges a master as a busy one does.
struct ConfirmedPosition {
    private static let branchesMax = 16

    private(set) var streamID: String
    private(set) var offset: UInt64
    /// Whether this instance has followed the stream itself. Otherwise a replica has told the position, and that replica may be long outdated.
    var isWitnessed = true
    /// Streams that have ended or branched off, and how much of the present stream they have.
    private var branches: [(id: String, offset: UInt64)] = []
    /// The streams of the former masters. One that has not been made a replica yet goes on with its stream.
    private var formerStreamIDs: [String] = []

    init(_ offset: UInt64, of streamID: String) {
        self.offset = offset
        self.streamID = streamID
    }

    mutating func advance(to next: UInt64, of nextStreamID: String) {
        guard nextStreamID != streamID else {
            offset = max(offset, next)
            return
        }
        branches = branches.filter { $0.id != nextStreamID }.map { ($0.id, 0) }
        noteBranch(streamID, having: 0)
        formerStreamIDs = formerStreamIDs.suffix(Self.branchesMax - 1) + [streamID]
        streamID = nextStreamID
        offset = next
    }

    mutating func noteBranch(_ id: String, having offset: UInt64) {
        guard !branches.contains(where: { $0.id == id }) else { return }
        branches = branches.suffix(Self.branchesMax - 1) + [(id, offset)]
    }

    /// Returns how much of the stream a server can show; nil if the server neither follows nor continues it.
    func provenOffset(of server: ReplicationHistory.Sample) -> UInt64? {
        if server.id == streamID { return server.offset }
        if let former = server.former, former.id == streamID { return former.offset }
        // A server names only its last two streams. This instance may know where they have branched off.
        let named = [(id: server.id, offset: server.offset), server.former].compactMap(\.self)
        return named.compactMap { own in branches.first { $0.id == own.id && $0.offset > 0 }.map { min($0.offset, own.offset) } }.max()
    }

    /// Returns how much of the stream a master may have; nil if its offset does not tell, as after a start from an append-only file.
    func possibleOffset(of master: ReplicationHistory.Sample) -> UInt64? {
        if let proven = provenOffset(of: master) { return proven }
        if formerStreamIDs.contains(master.id) { return 0 }
        guard let former = master.former else { return nil }
        if let branch = branches.first(where: { $0.id == master.id || $0.id == former.id }) { return branch.offset }
        // Offsets go on from stream to stream, so an unknown stream with a later offset stands for failovers that were missed.
        return former.offset >= offset ? offset : nil
    }
}
