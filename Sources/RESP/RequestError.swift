import Bytes

/// A framing error in a client's request. The connection cannot continue after it.
public struct RequestError: Error, Sendable, Equatable {
    public enum Kind: Sendable, Equatable {
        case invalidMultibulkLength
        case invalidBulkLength
        case expectedBulk(got: UInt8)
        case tooBigMultibulkCount
        case tooBigBulkCount
        case tooBigInline
        case unbalancedQuotes
        case unauthenticatedMultibulkLength
        case unauthenticatedBulkLength
        case bulkNotTerminated
    }

    public let kind: Kind
    /// Offset of the error from the start of the request.
    public let offset: Int

    public init(_ kind: Kind, at offset: Int) {
        self.kind = kind
        self.offset = offset
    }

    /// Redis's message for the error, which follows `-ERR Protocol error: ` (networking.c).
    public var message: String {
        switch kind {
        case .invalidMultibulkLength: "invalid multibulk length"
        case .invalidBulkLength: "invalid bulk length"
        case .expectedBulk(let got):
            "expected '$', got '\(got >= 0x20 && got < 0x7F ? Character(Unicode.Scalar(got)) : "?")'"
        case .tooBigMultibulkCount: "too big mbulk count string"
        case .tooBigBulkCount: "too big bulk count string"
        case .tooBigInline: "too big inline request"
        case .unbalancedQuotes: "unbalanced quotes in request"
        case .unauthenticatedMultibulkLength: "unauthenticated multibulk length"
        case .unauthenticatedBulkLength: "unauthenticated bulk length"
        case .bulkNotTerminated: "bulk string not terminated by CRLF"
        }
    }

    /// The complete error reply, to be sent before the connection closes.
    public var reply: [UInt8] { Array("-ERR Protocol error: \(message)\r\n".utf8) }

    /// Returns whether a server's `reply` is such an error, behind which the server closes the connection.
    public static func isReported(by reply: Span<UInt8>) -> Bool { reply.begins(with: "-ERR Protocol error: ") }
}
