import Bytes
import HTTP1

/// The properties of a response that follow from the connection and the client, not from the content.
public struct ResponseFraming: Equatable, Sendable {
    /// A response has the version of its request, as in Webdis.
    public var version = HTTPVersion.http11
    /// Whether the connection stays open after the response.
    public var keepAlive = false
    /// Whether to send only the length of the body, as for HEAD.
    public var omitsBody = false
    /// Whether the request only reads, so that `If-None-Match` may lead to a 304 (RFC 9110, section 13.1.2).
    var isConditional = false
    /// Whether errors are written in Upstash's dialect.
    var isUpstash = false
    /// Whether the client accepts a compressed body.
    var takesGzip = false
    /// Whether the command changes nothing, so that caches may store the response if they revalidate it each time.
    var isRead = false
    /// Whether the client has sent a login, which it may expect to reach Redis.
    public private(set) var hasLogin = false
    /// The age of a reply from memory in seconds; nil for a reply from Redis.
    var age: UInt16?
    /// Whether the client asks as a browser's `EventSource` does, which never asks again after a response that is no stream of events.
    public internal(set) var isEventSource = false
    /// The origin of the requesting page, if it may read the response, as a number from ``OriginRules``; 0 for none.
    var originNumber: UInt16 = 0

    /// The framing for a request that could not be parsed: HTTP/1.1, and the connection closes.
    public init() {}

    @inline(always) init(_ head: borrowing RequestHead, in bytes: Span<UInt8>, _ rules: borrowing GatewayRules) {
        version = head.version
        keepAlive = head.keepAlive
        omitsBody = head.method == .head
        hasLogin = head.authorization != nil
        isConditional =
            switch head.method {
            case .get, .head: true
            default: false
            }
        if let origin = head.origin {
            if !rules.isWebdis { originNumber = rules.origins.number(of: bytes.extracting(origin)) }
        } else if head.hasReferrer, rules.fields.dependsOnOrigin, rules.origins.listsReferrer(of: head, in: bytes) {
            originNumber = OriginRules.embeddingNumber
        }
    }

    /// Notes whether the client accepts a compressed body.
    @inline(always) mutating func noteCodings(_ head: borrowing RequestHead, in bytes: Span<UInt8>, _ rules: borrowing GatewayRules) {
        if rules.compressionBytesMin > 0, let value = head.acceptEncoding { takesGzip = AcceptedCodings.takeGzip(bytes.extracting(value)) }
    }

    /// Returns the framing for a request refused before its body is read, in the dialect that its head suggests.
    static func ofRefusal(_ head: RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules) -> ResponseFraming {
        var framing = ResponseFraming(head, in: bytes, rules)
        framing.isUpstash = UpstashDialect.isSpoken(head, in: bytes, rules)
        return framing
    }

    /// Returns the framing for a request with an invalid head. `head` is the part that was parsed.
    static func ofBrokenHead(_ head: RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules) -> ResponseFraming {
        var framing = ResponseFraming()
        if let origin = head.origin, !rules.isWebdis { framing.originNumber = rules.origins.number(of: bytes.extracting(origin)) }
        return framing
    }

    /// Whether this is what nearly all clients request: HTTP/1.1 and keep-alive, or HTTP/2, with an uncompressed body.
    var isUsual: Bool { (keepAlive ? version == .http11 : version == .http2) && !omitsBody && !takesGzip && originNumber == 0 }

    /// This framing with the connection closing after the response.
    public var closing: ResponseFraming {
        var closing = self
        closing.keepAlive = false
        return closing
    }

    /// Appends the `Connection` field. HTTP/1.1 does not need it to keep the connection (RFC 9112, section 9.3), but Webdis sends
    /// it.
    func appendConnection(isWebdis: Bool, to output: inout [UInt8]) {
        guard version != .http2 else { return }
        if !keepAlive { return output.append("Connection: Close\r\n" as StaticString) }
        if isWebdis || version == .http10 { output.append("Connection: Keep-Alive\r\n" as StaticString) }
    }

    // MARK: Bodies of unknown length

    /// Only HTTP/1.1 has chunks (RFC 9112, section 7.1). Otherwise such a body ends with the connection or stream.
    var isChunked: Bool { version == .http11 }

    /// Appends the last fields of the head, and its end.
    func appendEndOfOpenHead(isWebdis: Bool, to output: inout [UInt8]) {
        if isChunked { output.append("Transfer-Encoding: chunked\r\n" as StaticString) }
        (isChunked ? self : closing).appendConnection(isWebdis: isWebdis, to: &output)
        output.append("\r\n" as StaticString)
    }

    /// Appends a part of the body. An empty chunk would end it.
    func append(part: [UInt8], to output: inout [UInt8]) {
        guard isChunked, !part.isEmpty else { return output.append(contentsOf: part) }
        output.append(utf8: String(part.count, radix: 16) + "\r\n")
        output.append(contentsOf: part)
        output.append("\r\n" as StaticString)
    }

    func appendEndOfParts(to output: inout [UInt8]) { if isChunked { output.append("0\r\n\r\n" as StaticString) } }
}
