import Forwarding

/// The database in which a link's next marker would be made. It follows the requests themselves, whoever has sent them.
struct SelectedDatabase {
    /// As of the last reply.
    private(set) var number: Int
    private var queued: Int?

    init(_ number: Int) { self.number = number }

    /// Notes a request. Returns the database that is selected if it succeeds; nil if it selects none.
    @inline(__always) mutating func sent(_ piece: RequestSorter.Piece, isInTransaction: Bool) -> Int? {
        switch piece.kind {
        case .select where isInTransaction: queued = piece.database ?? queued
        case .select: return piece.database
        case .exec: return queued.take()
        case .discard: queued = nil
        case .reset:
            queued = nil
            return 0
        default: break
        }
        return nil
    }

    /// - Parameter reply: the beginning of the reply to the request that selects `database`.
    mutating func answered(_ reply: [UInt8], selecting database: Int) {
        if !["-", "_", "*-"].contains(where: { reply.starts(with: $0.utf8) }) { number = database }
    }
}
