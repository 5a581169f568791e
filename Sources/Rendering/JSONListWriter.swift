import Bytes
import RESP

/// Writes one reply as JSON. The protocol provides the writing of lists.
protocol JSONListWriter {
    var reader: ReplyReader { get set }
    var isBase64: Bool { get }
    mutating func text(_ text: Span<UInt8>, to output: inout [UInt8])
    /// Writes one value. Returns false if the bytes are invalid.
    mutating func value(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool
}

extension [UInt8] {
    /// Appends `count` items with commas between them, in brackets or braces. Returns false as soon as `item` does.
    @inline(always) mutating func appendJSON(items count: Int, isObject: Bool = false, _ item: (inout [UInt8]) -> Bool) -> Bool {
        append(isObject ? UInt8(ascii: "{") : UInt8(ascii: "["))
        for index in 0..<count {
            if index > 0 { append(UInt8(ascii: ",")) }
            guard item(&self) else { return false }
        }
        append(isObject ? UInt8(ascii: "}") : UInt8(ascii: "]"))
        return true
    }
}

extension JSONListWriter {
    /// Appends a string of the reply, in Base64 if the client has asked for that.
    @inline(__always) mutating func string(_ bytes: Span<UInt8>, to output: inout [UInt8]) {
        guard isBase64 else { return text(bytes, to: &output) }
        output.append(UInt8(ascii: "\""))
        Base64.append(bytes, to: &output)
        output.append(UInt8(ascii: "\""))
    }

    mutating func list(_ all: AggregateElements, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        guard depth < ReplyNesting.depthMax else { return false }
        var elements = all
        var isFirst = true
        output.append(UInt8(ascii: "["))
        while let token = reader.nextElement(of: &elements, in: bytes, depth: depth) {
            if !isFirst { output.append(UInt8(ascii: ",")) }
            isFirst = false
            guard value(token, in: bytes, depth: depth + 1, to: &output) else { return false }
        }
        output.append(UInt8(ascii: "]"))
        return !elements.isBroken
    }
}
