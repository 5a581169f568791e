import Bytes
import RESP

/// Writes one reply for ``JSONRenderer``.
///
/// A function returns false if it meets invalid bytes, or a reply without the expected layout. Its output must then be discarded.
struct JSONWriter: JSONListWriter {
    var reader = ReplyReader()
    /// Whether any text so far was not valid UTF-8.
    private(set) var replaced = false
    let rules: RenderRules
    var isBase64: Bool { rules.isBase64 }

    mutating func reply(_ bytes: Span<UInt8>, shape: ReplyShape, to output: inout [UInt8]) -> Bool {
        guard let token = reader.nextValue(in: bytes, depth: 0) else { return false }
        if case .simpleString(let range) = token {
            output.append("[true," as StaticString)
            text(bytes.extracting(range), to: &output)
            output.append(UInt8(ascii: "]"))
            return true
        }
        guard shape != .plain else { return value(token, in: bytes, depth: 0, to: &output) }
        // Only writing the reply shows whether it has the expected layout. If not, write it again as it is.
        let start = output.count
        let beginning = self
        if shaped(token, as: shape, in: bytes, to: &output) { return true }
        output.removeSubrange(start...)
        self = beginning
        return value(token, in: bytes, depth: 0, to: &output)
    }

    private mutating func shaped(_ token: ReplyToken, as shape: ReplyShape, in bytes: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        switch shape {
        case .plain: false
        case .fieldsAndValues: fieldsAndValues(token, in: bytes, depth: 0, to: &output)
        case .information: information(token, in: bytes, to: &output)
        case .messages: messages(token, in: bytes, to: &output)
        case .streams: streams(token, in: bytes, to: &output)
        case .pending: pending(token, in: bytes, to: &output)
        case .places: places(token, in: bytes, to: &output)
        }
    }

    /// Writes text that is never encoded in base64: the command's name, a status, an error, or a number that JSON cannot express.
    @inline(__always) mutating func text(_ text: Span<UInt8>, to output: inout [UInt8]) {
        if JSONText.appendQuoted(text, keepsBytes: !rules.isWebdis, to: &output) { replaced = true }
    }

    mutating func value(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        switch token {
        case .bulkString(let range), .verbatimString(_, let range): string(bytes.extracting(range), to: &output)
        case .simpleString(let range): text(bytes.extracting(range), to: &output)
        case .simpleError(let range), .bulkError(let range):
            guard depth == 0 || !rules.isWebdis else {
                output.append("null" as StaticString)
                return true
            }
            output.append("[false," as StaticString)
            text(bytes.extracting(range), to: &output)
            output.append(UInt8(ascii: "]"))
        case .integer(let number): Decimal.append(number, to: &output)
        case .nullBulkString, .nullArray, .null: output.append("null" as StaticString)
        case .boolean(let flag): output.append(flag ? "true" : "false" as StaticString)
        case .double(let range), .bigNumber(let range): number(bytes.extracting(range), to: &output)
        case .streamedString:
            guard let joined = reader.streamedString(in: bytes) else { return false }
            string(joined.span, to: &output)
        default:
            guard let (elements, isMap) = token.aggregate else { return false }
            return isMap
                ? object(elements, in: bytes, depth: depth, to: &output) : list(elements, in: bytes, depth: depth, to: &output)
        }
        return true
    }

    private mutating func number(_ text: Span<UInt8>, to output: inout [UInt8]) {
        if JSONNumber.isNumber(text) { output.append(text) } else { self.text(text, to: &output) }
    }

    private mutating func object(_ all: AggregateElements, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        guard depth < ReplyNesting.depthMax else { return false }
        var elements = all
        var isFirst = true
        output.append(UInt8(ascii: "{"))
        while let key = reader.nextElement(of: &elements, in: bytes, depth: depth) {
            if !isFirst { output.append(UInt8(ascii: ",")) }
            isFirst = false
            guard self.key(key, in: bytes, depth: depth + 1, to: &output) else { return false }
            output.append(UInt8(ascii: ":"))
            guard let token = reader.nextElement(of: &elements, in: bytes, depth: depth) else { return false }
            guard value(token, in: bytes, depth: depth + 1, to: &output) else { return false }
        }
        output.append(UInt8(ascii: "}"))
        return !elements.isBroken
    }

    /// Writes the key of a member. JSON keys are strings, so a scalar is written as its text and an aggregate as its JSON.
    private mutating func key(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        switch token {
        case .simpleString, .bulkString, .verbatimString, .streamedString:
            return value(token, in: bytes, depth: depth, to: &output)
        case .simpleError(let range), .bulkError(let range), .double(let range), .bigNumber(let range):
            text(bytes.extracting(range), to: &output)
            return true
        default:
            var spelled: [UInt8] = []
            guard value(token, in: bytes, depth: depth, to: &spelled) else { return false }
            text(spelled.span, to: &output)
            return true
        }
    }

    /// Writes a flat list of fields and values as an object. A repeated field is written twice, so that nothing is lost here,
    /// whatever a JSON parser does with it.
    mutating func fieldsAndValues(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        guard case .array(let count) = token, count & 1 == 0 else { return false }
        return object(.counted(count), in: bytes, depth: depth, to: &output)
    }

    /// Writes INFO as an object with a member for each line of ``InformationLines``.
    private mutating func information(_ token: ReplyToken, in bytes: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        let information: Span<UInt8>
        switch token {
        case .bulkString(let range), .verbatimString(_, let range): information = bytes.extracting(range)
        default: return false
        }
        var lines = InformationLines()
        var isFirst = true
        output.append(UInt8(ascii: "{"))
        while let line = lines.next(in: information) {
            if !isFirst { output.append(UInt8(ascii: ",")) }
            isFirst = false
            string(information.extracting(line.key), to: &output)
            output.append(UInt8(ascii: ":"))
            string(information.extracting(line.value), to: &output)
        }
        output.append(UInt8(ascii: "}"))
        return true
    }
}
