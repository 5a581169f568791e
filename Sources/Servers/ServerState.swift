/// The condition of one Redis server, as ``ServerHealth`` concludes it.
package enum ServerState: Sendable, Equatable {
    /// The server has neither answered nor failed yet.
    case unknown
    case healthy
    /// Replies are late, or a script keeps the server busy.
    case slow
    case loading
    /// The server cannot write to its disk, and answers only reads.
    case refusingWrites
    case unreachable
    /// The server runs, and refuses Mastergate's password, its certificate or further connections.
    case refusing
    /// The server at this address belongs to another master or cluster.
    case stranger

    /// Whether a direct client would be served, if only late or with reads alone.
    package var isServing: Bool { self == .healthy || self == .slow || self == .refusingWrites }

    /// Whether Mastergate has no usable connection to the server.
    package var isOutOfReach: Bool { self == .unreachable || self == .refusing }

    /// The name in the JSON of `/status`.
    package var name: String { self == .refusingWrites ? "refusing_writes" : isOutOfReach ? "unreachable" : "\(self)" }

    /// What is wrong, to follow the server's name in a sentence; nil if nothing is.
    package var problem: String? {
        switch self {
        case .healthy: nil
        case .slow: "is slow to answer"
        case .loading: "is loading its data"
        case .refusingWrites: "refuses writes (MISCONF): it cannot save to its disk; see its log"
        case .unknown, .unreachable: "does not answer"
        case .refusing: "refuses Mastergate's connections"
        case .stranger: "belongs to another master or cluster"
        }
    }
}
