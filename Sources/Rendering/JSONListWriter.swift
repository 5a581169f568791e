import RESP

/// Writes one reply as JSON. The protocol provides the writing of lists.
protocol JSONListWriter {
    var reader: ReplyReader { get set }
    /// Writes one value. Returns false if the bytes are invalid.
    mutating func value(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool
}

extension JSONListWriter {
    mutating func list(_ all: AggregateElements, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        guard depth < ReplyNesting.depthMax else { return false }
        var elements = all
        var isFirst = true
        output.append(UInt8(ascii: "["))
        while true {
            switch reader.nextElement(of: &elements, in: bytes, depth: depth) {
            case .broken: return false
            case .end:
                output.append(UInt8(ascii: "]"))
                return true
            case .element(let token):
                if !isFirst { output.append(UInt8(ascii: ",")) }
                isFirst = false
                guard value(token, in: bytes, depth: depth + 1, to: &output) else { return false }
            }
        }
    }
}
