import Bytes

public enum HTTPVersion: UInt8, Sendable { case http10, http11, http2 }

/// The parts of a request head that a proxy needs: framing, connection options, and the few fields that the gateway reads.
///
/// Ranges are offsets into the bytes given to the ``RequestHeadParser``, so nothing is copied. They are valid as long as the
/// caller keeps those bytes in place.
public struct RequestHead: Equatable, Sendable {
    public internal(set) var method = HTTPMethod.other
    /// The method as written.
    public internal(set) var methodName = 0..<0
    /// The request target as written: visible ASCII in any of its forms, not empty.
    public internal(set) var target = 0..<0
    /// A higher version of HTTP/1 is served as 1.1 (RFC 9110, section 2.5).
    public internal(set) var version = HTTPVersion.http11

    /// The value of `Content-Length`; nil without one.
    public internal(set) var contentLength: Int?
    /// Whether the body is chunked. Never together with ``contentLength``.
    public internal(set) var isChunked = false
    /// Whether a body follows that ends with its stream, as in HTTP/2.
    public internal(set) var isBodyOpen = false
    /// Whether the client waits for `100 Continue`; never for HTTP/1.0 (RFC 9110, section 10.1.1).
    public internal(set) var expectsContinue = false

    @HeadPlace public internal(set) var host: Range<Int>?
    @HeadPlace public internal(set) var authorization: Range<Int>?
    /// The value of the first `If-None-Match`.
    @HeadPlace public internal(set) var ifNoneMatch: Range<Int>?
    /// The value of the first `Origin`.
    @HeadPlace public internal(set) var origin: Range<Int>?
    /// The value of the first `Accept`.
    @HeadPlace public internal(set) var accept: Range<Int>?
    /// The value of the first `Accept-Encoding`.
    @HeadPlace public internal(set) var acceptEncoding: Range<Int>?
    /// The value of the first `Range`.
    @HeadPlace public internal(set) var range: Range<Int>?
    /// Whether a `Content-Encoding` names anything other than `identity`.
    public internal(set) var hasContentCoding = false
    /// Whether a browser states in `Sec-Fetch-Site` that a page of another origin sent the request, even one of the same site.
    /// Source: https://www.w3.org/TR/fetch-metadata/
    public internal(set) var isOfOtherOrigin = false
    /// Whether there is an `If-Match`, an `If-Unmodified-Since` or a `Content-Range`.
    public internal(set) var hasPrecondition: Bool = false
    var signs: SenderSigns = []
    public internal(set) var fieldLines = 0..<0
    /// The value of `Upgrade` if `Connection` lists it; otherwise the field is not meant for us (RFC 9110, section 7.8).
    public var upgrade: Range<Int>? { connectionUpgrade ? upgradeValue : nil }

    /// Returns the trimmed value of the first field called `name`; nil if there is none. It searches all lines, so use it only
    /// for fields that few requests have and that are not stored above.
    public func field(_ name: StaticString, in bytes: Span<UInt8>) -> Range<Int>? {
        var first: Range<Int>?
        forEachField(name, in: bytes) { if first == nil { first = $0 } }
        return first
    }

    /// Calls `body` with the value of each field called `name`, in order.
    public func forEachField(_ name: StaticString, in bytes: Span<UInt8>, _ body: (Range<Int>) -> Void) {
        var start = fieldLines.lowerBound
        while start < fieldLines.upperBound {
            let end = ByteSearch.firstIndex(of: ASCII.lineFeed, in: bytes, from: start) ?? fieldLines.upperBound
            let length = name.utf8CodeUnitCount
            if end - start > length, bytes[start + length] == UInt8(ascii: ":"),
                ASCII.equalsIgnoringCase(bytes.extracting(start..<(start + length)), name)
            {
                let last = end > start && bytes[end - 1] == ASCII.carriageReturn ? end - 1 : end
                body(FieldSyntax.trimmed((start + length + 1)..<last, in: bytes))
            }
            start = end + 1
        }
    }

    /// Whether the request line has a version that is merely tolerated, so that the connection must close.
    var hasOtherVersion = false
    var connectionClose = false
    var connectionKeepAlive = false
    var connectionUpgrade = false
    @HeadPlace var upgradeValue: Range<Int>?
    var hasTransferEncoding = false
    var hasUnknownCoding = false
    var expects100 = false

    /// Copies the values of the fields of `other`. The same fields are here `distance` bytes further on.
    @inline(always) mutating func takeFields(of other: RequestHead, movedBy distance: Int) {
        contentLength = other.contentLength
        isChunked = other.isChunked
        expectsContinue = other.expectsContinue
        connectionClose = connectionClose || other.connectionClose
        connectionKeepAlive = other.connectionKeepAlive
        connectionUpgrade = other.connectionUpgrade
        hasTransferEncoding = other.hasTransferEncoding
        hasUnknownCoding = other.hasUnknownCoding
        expects100 = other.expects100
        isOfOtherOrigin = other.isOfOtherOrigin
        hasPrecondition = other.hasPrecondition
        signs = other.signs
        fieldLines = (other.fieldLines.lowerBound &+ distance)..<(other.fieldLines.upperBound &+ distance)
        _host = other._host.moved(by: distance)
        _ifNoneMatch = other._ifNoneMatch.moved(by: distance)
        _origin = other._origin.moved(by: distance)
        _accept = other._accept.moved(by: distance)
        _acceptEncoding = other._acceptEncoding.moved(by: distance)
        _range = other._range.moved(by: distance)
        hasContentCoding = other.hasContentCoding
        _upgradeValue = other._upgradeValue.moved(by: distance)
    }

    /// Removes the first `count` bytes of the target.
    public mutating func dropTargetPrefix(_ count: Int) { target = (target.lowerBound + min(count, target.count))..<target.upperBound }

    /// Whether the client wants to keep the connection after the response (RFC 9112, section 9.3). A stream of HTTP/2 has one request.
    public var keepAlive: Bool { !connectionClose && (version == .http11 || connectionKeepAlive) }

    /// Whether the request declares a body, even an empty one.
    public var declaresBody: Bool { isChunked || isBodyOpen || contentLength != nil }
}
