import Bytes
import RESP

/// Renders a reply as plain bytes, for images, pages and shell scripts: a string as its bytes, a number as its digits, a status
/// as `+OK`, an error as `-ERR …`, and an aggregate as its elements in order, however nested. Within an aggregate a status is
/// only its text, as in JSON.
///
/// The separator precedes every element but the first, so a nil element leaves an empty place. For a nil reply the result is
/// ``RenderOutcome/missing``.
public enum TextRenderer {
    /// Appends the text of `reply`, with each element on a line of its own. The result tells if an element has several lines.
    public static func appendLines(_ reply: Span<UInt8>, to output: inout [UInt8]) -> RenderOutcome {
        var writer: TextWriter = TextWriter(keepsPlaces: true, findsLineBreaks: true)
        let outcome: RenderOutcome = append(reply, separator: lineBreak.span, by: &writer, to: &output)
        return outcome == .rendered && writer.hasLineBreak ? .renderedAmbiguously : outcome
    }

    /// Appends the text of `reply`, with `separator` between elements.
    public static func append(_ reply: Span<UInt8>, separator: Span<UInt8>, rules: RenderRules = RenderRules(), to output: inout [UInt8])
        -> RenderOutcome
    {
        var writer: TextWriter = TextWriter(keepsPlaces: !rules.isWebdis, findsLineBreaks: false)
        return append(reply, separator: separator, by: &writer, to: &output)
    }

    private static let lineBreak: [UInt8] = [ASCII.lineFeed]

    private static func append(_ reply: Span<UInt8>, separator: Span<UInt8>, by writer: inout TextWriter, to output: inout [UInt8]) -> RenderOutcome {
        let start = output.count
        guard let token = writer.reader.nextValue(in: reply, depth: 0) else { return .unrenderable }
        if token.isNil { return .missing }
        guard writer.value(token, in: reply, separator: separator, depth: 0, to: &output) else {
            output.removeSubrange(start...)
            return .unrenderable
        }
        return .rendered
    }
}

private struct TextWriter {
    var reader = ReplyReader()
    /// Number of elements so far at any depth, including nil ones.
    var elementCount = 0
    /// Whether a nil element has a separator.
    let keepsPlaces: Bool
    let findsLineBreaks: Bool
    var hasLineBreak: Bool = false

    mutating func value(_ token: ReplyToken, in bytes: Span<UInt8>, separator: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        if var elements = token.aggregate?.elements {
            guard depth < ReplyNesting.depthMax else { return false }
            while let element = reader.nextElement(of: &elements, in: bytes, depth: depth) {
                guard value(element, in: bytes, separator: separator, depth: depth + 1, to: &output) else { return false }
            }
            return !elements.isBroken
        }
        if elementCount > 0, keepsPlaces || !token.isNil { output.append(separator) }
        elementCount &+= 1
        if depth > 0, case .simpleString(let range) = token {
            output.append(bytes, in: range)
            return true
        }
        let start: Int = output.count
        guard scalar(token, in: bytes, to: &output) else { return false }
        if findsLineBreaks, depth > 0, ByteSearch.firstIndex(of: ASCII.lineFeed, in: output.span, from: start) != nil {
            hasLineBreak = true
        }
        return true
    }

    private mutating func scalar(_ token: ReplyToken, in bytes: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        switch token {
        case .bulkString(let range), .verbatimString(_, let range), .double(let range), .bigNumber(let range):
            output.append(bytes, in: range)
        case .simpleString(let range):
            output.append(UInt8(ascii: "+"))
            output.append(bytes, in: range)
        case .simpleError(let range), .bulkError(let range):
            output.append(UInt8(ascii: "-"))
            output.append(bytes, in: range)
        case .integer(let number): Decimal.append(number, to: &output)
        case .boolean(let flag): output.append(flag ? "true" : "false" as StaticString)
        case .nullBulkString, .nullArray, .null: break
        case .streamedString:
            guard let joined = reader.streamedString(in: bytes) else { return false }
            output.append(joined.span)
        default: return false
        }
        return true
    }
}
