import HTTP1

/// Limits on one connection, applied before any of its content is trusted.
public struct HTTP2Limits: Sendable {
    /// Most streams open at a time (SETTINGS_MAX_CONCURRENT_STREAMS; RFC 9113, section 5.1.2).
    public var streamsMax = 100
    /// Those of a request's head.
    public var head = HTTPLimits()
    /// Most bytes of a stream's body that may be in transit or buffered here.
    public var streamWindowBytes = 256 << 10
    /// The same limit for all streams together, whatever each one may have.
    public var connectionWindowBytes = 1 << 20
    /// Most bytes of a response that wait for the client to open a window.
    public var outputBytesMax = 64 << 10
    /// Most frames without content per second, besides those that answer what is sent.
    public var idleFramesMax = 1000

    /// Most streams reset per second by either side. A client that cancels all the streams it may have open stays below this.
    var resetsMax: Int { min(max(200, 2 * streamsMax), 2000) }
    /// The size of a head that clients are told. nghttp2 ends the connection at a single field of more than 64 KB.
    var announcedHeadBytes: Int { min(head.headBytesMax, 64 << 10) }
    /// Enough frames of 16 KB for a head that is only refused.
    var continuationsMax: Int { max(8, (Self.excessiveHeads * head.headBytesMax) >> 14) }
    /// The connection ends if a request's fields exceed their limit by this factor. Up to then the request is only refused.
    static let excessiveHeads = 8
    /// Frames that a client may send in answer to one with body bytes: for the stream's window and for the connection's.
    static let answersPerFrame = 3

    public init() {}
}
