import Bytes

/// The proxy's own verdict on a request, on its way among the replies of servers to a frontend that must tell it from them. A script
/// can return any error, but none with the seal: that is chosen at random, and no client or server ever sees it.
public enum SealedVerdict: CaseIterable, Sendable {
    /// The request may have run.
    case unknown
    case notExecuted

    private static let seal = "\(UInt64.random(in: .min ... .max))-\(UInt64.random(in: .min ... .max))"
    private static let replies = (unknown: Array("-UNKNOWN \(seal)\r\n".utf8), notExecuted: Array("-NOMASTER \(seal)\r\n".utf8))

    /// Returns nil for any reply of a server.
    public init?(_ reply: Span<UInt8>) {
        for verdict in Self.allCases {
            let sealed = verdict.reply
            guard reply.isEqual(to: sealed.span) else { continue }
            self = verdict
            return
        }
        return nil
    }

    public var reply: [UInt8] { self == .unknown ? Self.replies.unknown : Self.replies.notExecuted }
}
