import Bytes
import RESP

/// Renders a reply as XML. A string that begins with `<` is a stored document and is sent unchanged; any other reply becomes a document that
/// preserves types and nesting:
///
/// ```
/// <?xml version="1.0" encoding="UTF-8"?><reply command="LRANGE"><array><string>a</string><integer>5</integer><nil/></array></reply>
/// ```
/// The elements are `string`, `status`, `error`, `integer`, `double`, `bignumber`, `boolean`, `nil`, `array`, `set`, `push`, and
/// `map` with `<entry><key>…</key><value>…</value></entry>`. Text that XML 1.0 cannot represent is in base64 and marked: `<string
/// encoding="base64">…</string>`. For a nil reply the result is ``RenderOutcome/missing``, because there is no document.
public enum XMLRenderer {
    /// Appends the document for `reply`, the complete reply to the command `name`.
    public static func append(_ reply: Span<UInt8>, command name: Span<UInt8>, to output: inout [UInt8]) -> RenderOutcome {
        let start = output.count
        var writer = XMLWriter()
        guard let token = writer.reader.nextValue(in: reply, depth: 0) else { return .unrenderable }
        if token.isNil { return .missing }
        var ahead: ReplyReader = writer.reader
        switch token {
        case .bulkString(let range) where isDocument(reply.extracting(range)),
            .verbatimString(_, let range) where isDocument(reply.extracting(range)):
            output.append(reply, in: range)
            return .rendered
        case .streamedString:
            guard let joined = ahead.streamedString(in: reply), isDocument(joined.span) else { break }
            output.append(joined.span)
            return .rendered
        default: break
        }
        output.append("<?xml version=\"1.0\" encoding=\"UTF-8\"?><reply command" as StaticString)
        appendName(name, to: &output)
        guard writer.value(token, in: reply, depth: 0, to: &output) else {
            output.removeSubrange(start...)
            return .unrenderable
        }
        output.append("</reply>" as StaticString)
        return .rendered
    }

    /// Returns whether `text` begins with `<`. A saved file may have a byte order mark or white space before that.
    private static func isDocument(_ text: Span<UInt8>) -> Bool {
        let head: [UInt8] = [UInt8](text.extracting(first: 4))
        let opening: UInt8 = UInt8(ascii: "<")
        if head == [0xFF, 0xFE, opening, 0] || head == [0xFE, 0xFF, 0, opening] { return true }
        for index in (text.begins(with: "\u{FEFF}") ? 3 : 0)..<text.count where !" \t\r\n".utf8.contains(text[index]) {
            return text[index] == opening
        }
        return false
    }

    private static func appendName(_ name: Span<UInt8>, to output: inout [UInt8]) {
        if XMLText.isCarried(name) {
            output.append("=\"" as StaticString)
            XMLText.append(name, inAttribute: true, to: &output)
        } else {
            output.append("-base64=\"" as StaticString)
            Base64.append(name, to: &output)
        }
        output.append("\">" as StaticString)
    }
}

private struct XMLWriter {
    var reader = ReplyReader()

    mutating func value(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        switch token {
        case .bulkString(let range), .verbatimString(_, let range): text("string", bytes.extracting(range), to: &output)
        case .simpleString(let range): text("status", bytes.extracting(range), to: &output)
        case .simpleError(let range), .bulkError(let range): text("error", bytes.extracting(range), to: &output)
        case .double(let range): text("double", bytes.extracting(range), to: &output)
        case .bigNumber(let range): text("bignumber", bytes.extracting(range), to: &output)
        case .integer(let number):
            open("integer", to: &output)
            Decimal.append(number, to: &output)
            close("integer", to: &output)
        case .boolean(let flag):
            output.append(flag ? "<boolean>true</boolean>" : "<boolean>false</boolean>" as StaticString)
        case .nullBulkString, .nullArray, .null: output.append("<nil/>" as StaticString)
        case .streamedString:
            guard let joined = reader.streamedString(in: bytes) else { return false }
            text("string", joined.span, to: &output)
        default:
            return aggregate(token, in: bytes, depth: depth, to: &output)
        }
        return true
    }

    private mutating func aggregate(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        guard depth < ReplyNesting.depthMax, let (all, isMap) = token.aggregate else { return false }
        let name: StaticString =
            switch token {
            case .map, .streamedMap: "map"
            case .set, .streamedSet: "set"
            case .push: "push"
            default: "array"
            }
        var elements = all
        open(name, to: &output)
        while let element = reader.nextElement(of: &elements, in: bytes, depth: depth) {
            if isMap { output.append("<entry><key>" as StaticString) }
            guard value(element, in: bytes, depth: depth + 1, to: &output) else { return false }
            guard isMap else { continue }
            output.append("</key><value>" as StaticString)
            guard let mapped = reader.nextElement(of: &elements, in: bytes, depth: depth) else { return false }
            guard value(mapped, in: bytes, depth: depth + 1, to: &output) else { return false }
            output.append("</value></entry>" as StaticString)
        }
        close(name, to: &output)
        return !elements.isBroken
    }

    private func text(_ name: StaticString, _ text: Span<UInt8>, to output: inout [UInt8]) {
        let plainCount: Int = XMLText.plainCount(of: text)
        let rest: Span<UInt8> = text.extracting(droppingFirst: plainCount)
        if XMLText.isCarried(rest) {
            open(name, to: &output)
            output.append(text, in: 0..<plainCount)
            XMLText.append(rest, to: &output)
        } else {
            output.append(UInt8(ascii: "<"))
            output.append(name)
            output.append(" encoding=\"base64\">" as StaticString)
            Base64.append(text, to: &output)
        }
        close(name, to: &output)
    }

    private func open(_ name: StaticString, to output: inout [UInt8]) {
        output.append(UInt8(ascii: "<"))
        output.append(name)
        output.append(UInt8(ascii: ">"))
    }

    private func close(_ name: StaticString, to output: inout [UInt8]) {
        output.append("</" as StaticString)
        output.append(name)
        output.append(UInt8(ascii: ">"))
    }
}
