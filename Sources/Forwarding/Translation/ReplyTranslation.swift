/// How the reply to a command is changed so that it is valid for a client of the proxy.
public enum ReplyTranslation: Sendable, Equatable {
    /// The cursor of SCAN, HSCAN, SSCAN or ZSCAN (``ScanCursor``).
    case cursor
    /// The number of clients in the text of INFO (``InformationReply``).
    case information
    /// The same without the role, for a library that checks by its first INFO whether it has reached what the Sentinel port has named.
    case readyCheck
    /// The result of CLIENT KILL or CLIENT UNBLOCK for a client of the proxy (``NamedClient``).
    case client(NamedClient)

    public var kind: CommandKind {
        switch self {
        case .cursor: .scan
        case .information, .readyCheck: .information
        case .client: .namesClient
        }
    }

    /// What to do with the first bytes of a reply.
    public enum Outcome: Equatable {
        /// More bytes are needed.
        case incomplete
        /// The reply is passed on unchanged.
        case asItIs
        /// The first `count` bytes are replaced.
        case replaced(count: Int, by: [UInt8])
    }
}
