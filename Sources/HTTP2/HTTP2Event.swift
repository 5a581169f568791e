import HTTP1

/// An action of the client, or an opportunity to send to it.
public enum HTTP2Event {
    case opened(stream: Int32, AssembledHead)
    /// Bytes of the request's body, among those that came with the event. They occupy the flow-control windows until ``HTTP2Session/consumed(_:of:)``.
    case body(stream: Int32, bytes: Range<Int>)
    /// The body is complete, and as long as it was declared. A request that never gets here must not run (RFC 9113, section 8.1.1).
    case bodyEnded(stream: Int32)
    /// There is room for more of the response.
    case hasRoom(stream: Int32)
    /// The stream was closed by either side. No more events follow, and no more output is accepted.
    case closed(stream: Int32)
}

/// The start of an HTTP/2 connection when both sides know the protocol in advance (RFC 9113, section 3.4).
public enum HTTP2Preface {
    private static let text: StaticString = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

    public enum Match: Equatable, Sendable {
        case whole
        /// The bytes match so far, but more must follow.
        case partial
        case other
    }

    /// Compares `bytes`, the first ones of the connection, with the preface.
    public static func match(_ bytes: UnsafeRawBufferPointer) -> Match {
        let expected = UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        guard zip(bytes, expected).allSatisfy({ $0 == $1 }) else { return .other }
        return bytes.count >= expected.count ? .whole : .partial
    }
}
