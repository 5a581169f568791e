import Bytes
import HTTP1

/// The codings that a client accepts, from `Accept-Encoding` (RFC 9110, section 12.5.3).
enum AcceptedCodings {
    /// Returns whether `value` accepts gzip: it names gzip or `*`, and not with a quality of 0.
    static func takeGzip(_ value: Span<UInt8>) -> Bool {
        var takesGzip: Bool?
        var takesOthers = false
        value.forEachPart(separatedBy: UInt8(ascii: ",")) { element in
            let nameEnd = ByteSearch.firstIndex(of: UInt8(ascii: ";"), in: element) ?? element.count
            let name = element.extracting(FieldSyntax.trimmed(0..<nameEnd, in: element))
            let isTaken = !isRefused(element.extracting(nameEnd..<element.count))
            if ASCII.equalsIgnoringCase(name, "gzip") || ASCII.equalsIgnoringCase(name, "x-gzip") { takesGzip = isTaken }
            if name.spells("*") { takesOthers = isTaken }
        }
        return takesGzip ?? takesOthers
    }

    /// Returns whether the parameters contain the weight 0 (RFC 9110, section 12.4.2): `q=0`, with only zeros after the decimal point.
    private static func isRefused(_ parameters: Span<UInt8>) -> Bool {
        var start = 0
        while start < parameters.count {
            let end = ByteSearch.firstIndex(of: UInt8(ascii: ";"), in: parameters, from: start) ?? parameters.count
            let parameter = parameters.extracting(FieldSyntax.trimmed(start..<end, in: parameters))
            if ASCII.beginsIgnoringCase(parameter, with: "q=") { return isZero(parameter.extracting(2..<parameter.count)) }
            start = end + 1
        }
        return false
    }

    private static func isZero(_ weight: Span<UInt8>) -> Bool {
        !weight.isEmpty && weight.indices.allSatisfy { weight[$0] == ASCII.zero || weight[$0] == UInt8(ascii: ".") }
    }
}
