import Bytes

/// The codings that a client accepts, from `Accept-Encoding` (RFC 9110, section 12.5.3).
enum AcceptedCodings {
    /// Returns whether `value` accepts gzip: it names gzip or `*`, and not with a quality of 0.
    static func takeGzip(_ value: Span<UInt8>) -> Bool {
        var takesGzip: Bool?
        var takesOthers = false
        var start = 0
        while start < value.count {
            let end = ByteSearch.firstIndex(of: UInt8(ascii: ","), in: value, from: start) ?? value.count
            let element = value.extracting(start..<end)
            let nameEnd = ByteSearch.firstIndex(of: UInt8(ascii: ";"), in: element) ?? element.count
            let name = element.extracting(trimmed(0..<nameEnd, in: element))
            let isTaken = !isRefused(element.extracting(nameEnd..<element.count))
            if ASCII.equalsIgnoringCase(name, "gzip") || ASCII.equalsIgnoringCase(name, "x-gzip") { takesGzip = isTaken }
            if name.spells("*") { takesOthers = isTaken }
            start = end + 1
        }
        return takesGzip ?? takesOthers
    }

    /// Returns whether the parameters contain the weight 0 (RFC 9110, section 12.4.2): `q=0`, with only zeros after the decimal point.
    private static func isRefused(_ parameters: Span<UInt8>) -> Bool {
        var start = 0
        while start < parameters.count {
            let end = ByteSearch.firstIndex(of: UInt8(ascii: ";"), in: parameters, from: start) ?? parameters.count
            let parameter = parameters.extracting(trimmed(start..<end, in: parameters))
            if ASCII.beginsIgnoringCase(parameter, with: "q=") { return isZero(parameter.extracting(2..<parameter.count)) }
            start = end + 1
        }
        return false
    }

    private static func isZero(_ weight: Span<UInt8>) -> Bool {
        for index in weight.indices where weight[index] != ASCII.zero && weight[index] != UInt8(ascii: ".") { return false }
        return !weight.isEmpty
    }

    /// Returns `range` of `text` without the blanks at both ends.
    private static func trimmed(_ range: Range<Int>, in text: Span<UInt8>) -> Range<Int> {
        var (first, last) = (range.lowerBound, range.upperBound)
        while first < last, isBlank(text[first]) { first += 1 }
        while last > first, isBlank(text[last - 1]) { last -= 1 }
        return first..<last
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == ASCII.space || byte == 0x09 }
}
