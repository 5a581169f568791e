import Bytes
import RESP

/// Converts a reply to RESP2 as Redis itself would have written it: maps, sets and pushes become arrays, doubles, big numbers and
/// verbatim strings become bulk strings, booleans become 1 and 0, and attributes are omitted. The text of a bulk error becomes
/// one line. A RESP2 reply keeps its bytes.
public enum RESP2Renderer {
    /// Appends `reply`, which must be one complete reply.
    public static func append(_ reply: Span<UInt8>, to output: inout [UInt8]) -> RenderOutcome {
        let start = output.count
        var writer = RESP2Writer()
        guard let token = writer.reader.nextValue(in: reply, depth: 0), writer.value(token, in: reply, depth: 0, to: &output) else {
            output.removeSubrange(start...)
            return .unrenderable
        }
        return .rendered
    }
}

/// Writes one reply. A function returns false if the bytes are invalid; the output must then be discarded.
private struct RESP2Writer {
    var reader = ReplyReader()

    mutating func value(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        switch token {
        case .simpleString(let range): line("+", bytes.extracting(range), to: &output)
        case .simpleError(let range), .bulkError(let range): line("-", bytes.extracting(range), to: &output)
        case .integer(let number):
            output.append(UInt8(ascii: ":"))
            Decimal.append(number, to: &output)
            output.append("\r\n" as StaticString)
        case .bulkString(let range), .verbatimString(_, let range), .double(let range), .bigNumber(let range):
            bulk(bytes.extracting(range), to: &output)
        case .nullBulkString, .null: output.append("$-1\r\n" as StaticString)
        case .nullArray: output.append("*-1\r\n" as StaticString)
        case .boolean(let flag): output.append(flag ? ":1\r\n" : ":0\r\n" as StaticString)
        case .streamedString:
            guard let joined = reader.streamedString(in: bytes) else { return false }
            bulk(joined.span, to: &output)
        default:
            guard depth < ReplyNesting.depthMax, let elements = token.aggregate?.elements else { return false }
            if case .counted(let count) = elements {
                CommandWriter.appendHead(argumentCount: count, to: &output)
                return list(elements, in: bytes, depth: depth, to: &output) != nil
            }
            // RESP2 has the number of elements at the beginning, but it is known only at the end.
            var inner: [UInt8] = []
            guard let count = list(elements, in: bytes, depth: depth, to: &inner) else { return false }
            CommandWriter.appendHead(argumentCount: count, to: &output)
            output.append(contentsOf: inner)
        }
        return true
    }

    /// Writes the elements. Returns their number, or nil if they are invalid.
    private mutating func list(_ all: AggregateElements, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Int? {
        var elements = all
        var count = 0
        while let token = reader.nextElement(of: &elements, in: bytes, depth: depth) {
            guard value(token, in: bytes, depth: depth + 1, to: &output) else { return nil }
            count &+= 1
        }
        return elements.isBroken ? nil : count
    }

    private func bulk(_ text: Span<UInt8>, to output: inout [UInt8]) {
        text.withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
    }

    private func line(_ marker: StaticString, _ text: Span<UInt8>, to output: inout [UInt8]) {
        output.append(marker)
        for index in 0..<text.count {
            let byte = text[index]
            output.append(byte == ASCII.carriageReturn || byte == ASCII.lineFeed ? ASCII.space : byte)
        }
        output.append("\r\n" as StaticString)
    }
}
