import Bytes

/// The head of an HTTP/2 request, built from its fields as they arrive. Each has the same meaning and limits as in HTTP/1.1.
///
/// nghttp2 has already refused what RFC 9113 forbids in names, values and their order.
public final class AssembledHead {
    /// What the ranges of ``head`` refer to.
    public private(set) var bytes: [UInt8] = []
    public private(set) var head = RequestHead()
    /// Why the request must be refused; nil if it need not.
    public private(set) var problem: HTTPProblem?
    /// Size of all fields together, whether they are kept or not.
    public private(set) var listBytes = 0
    private var isMalformed = false
    private var fieldCount = 0
    private let limits: HTTPLimits

    public init(limits: HTTPLimits) {
        self.limits = limits
        bytes.reserveCapacity(256)
        head.version = .http2
    }

    public func add(_ name: Span<UInt8>, _ value: Span<UInt8>) {
        listBytes &+= name.count &+ value.count &+ 4
        if name.spells(":path"), value.count > limits.requestLineBytesMax { problem = problem ?? .targetTooLong }
        if listBytes > limits.headBytesMax { problem = problem ?? .headTooLarge }
        guard problem == nil, !isMalformed else { return }
        guard name.count > 0, name[0] != UInt8(ascii: ":") else { return addPseudoField(name, value) }
        if name.spells("host"), let authority = head.host {
            let known = Array(bytes[authority])
            isMalformed = !ASCII.equalsIgnoringCase(value, known.span)
            return
        }
        // A line feed ends the field for ``RequestHead/field(_:in:)``.
        isMalformed = !FieldSyntax.isValue(value)
        if fieldCount == 0 { head.fieldLines = bytes.count..<bytes.count }
        fieldCount += 1
        bytes.append(name)
        bytes.append(UInt8(ascii: ":"))
        let place = keep(value)
        bytes.append(ASCII.lineFeed)
        head.fieldLines = head.fieldLines.lowerBound..<bytes.count
        let kept = bytes
        problem =
            fieldCount > limits.headerCountMax
            ? .tooManyFields : head.takeField(name, value: FieldSyntax.trimmed(place, in: kept.span), in: kept.span)
    }

    /// RFC 9113, section 8.3.1.
    private func addPseudoField(_ name: Span<UInt8>, _ value: Span<UInt8>) {
        if name.spells(":method") {
            (head.method, head.methodName) = (HTTPMethod(value), keep(value))
        } else if name.spells(":path") {
            head.target = keep(value)
            isMalformed = FieldSyntax.targetEnd(in: value, 0..<value.count) < value.count
        } else if name.spells(":authority") {
            let place = keep(value)
            let kept = bytes
            isMalformed = head.takeHost(place, in: kept.span) != nil
        }
    }

    private func keep(_ value: Span<UInt8>) -> Range<Int> {
        bytes.append(value)
        return (bytes.count - value.count)..<bytes.count
    }

    /// Returns false if the fields are no request. CONNECT, which asks for a tunnel, has no path and is none.
    public func finish(hasBody: Bool) -> Bool {
        guard problem == nil else { return true }
        head.isBodyOpen = hasBody
        problem = head.finish(limits.leniency)
        let target = bytes[head.target]
        return !isMalformed && (target.first == UInt8(ascii: "/") || head.method == .options && target.elementsEqual("*".utf8))
    }
}
