/// The database of each unanswered request of a client that has sent SELECT within a pipeline. A request that waits, or is sent again, must
/// still run in the database that was selected before it.
public struct RequestDatabases {
    /// The earlier databases, each with the place of the SELECT that has left it.
    private var former: [(database: Int, end: Int)] = []
    /// The place of the earlier request that is being sent; nil for the client's newest.
    var sendingPlace: Int?

    /// The database of the request that is being sent; nil if that is the client's current one.
    public var ofSentRequest: Int? { sendingPlace.flatMap { place in former.first { place < $0.end }?.database } }

    /// Notes that the SELECT at `place` leaves `database`.
    ///
    /// - Parameter head: the place of the oldest unanswered request.
    mutating func left(_ database: Int, at place: Int, head: Int) {
        former.removeFirst(former.firstIndex { $0.end > head } ?? former.count)
        former.append((database, place))
    }
}
