import Bytes
import RESP

/// The format options of a request in Upstash's REST dialect.
public struct UpstashRules: Equatable, Sendable {
    /// `Upstash-Encoding: base64`: all strings of the result are in base64.
    public var isBase64: Bool
    /// `Upstash-Response-Format: resp2`: the body is the reply itself in RESP2, without JSON.
    public var isRESP2: Bool

    public init(isBase64: Bool = false, isRESP2: Bool = false) {
        self.isBase64 = isBase64
        self.isRESP2 = isRESP2
    }
}

/// Renders a reply in Upstash's REST dialect: `{"result":…}`, or `{"error":"…"}` for an error.
///
/// A result consists of strings, numbers, null and lists, as in RESP2: a map is a flat list, a boolean is 1 or 0, a double or big
/// number is a string, and an error within a list is its text. Clients of this dialect support nothing else; upstash-redis for
/// Python rejects objects and fractions outright.
///
/// In base64, only the status `OK` as a whole result stays `"OK"`: upstash-redis and @upstash/redis take that word literally
/// there, but @upstash/redis decodes every string in a list. No base64 text is `OK`, because its length is always a multiple of
/// four. Errors are never encoded.
/// Sources: https://upstash.com/docs/redis/features/restapi, upstash-redis 1.8.0 (PyPI).
public enum UpstashRenderer {
    /// Appends the result of one command from `reply`, its complete reply. The response to a pipeline is a list of these.
    public static func append(_ reply: Span<UInt8>, rules: UpstashRules = UpstashRules(), to output: inout [UInt8]) -> RenderOutcome {
        render(reply, rules: rules, to: &output) { $0.answer($1, in: $2, depth: 0, to: &$3) }
    }

    /// Appends the result of a transaction from `reply`, the complete reply to its EXEC: a list with one result for each command,
    /// or a single result if EXEC failed or did nothing.
    public static func appendTransaction(_ reply: Span<UInt8>, rules: UpstashRules = UpstashRules(), to output: inout [UInt8]) -> RenderOutcome {
        render(reply, rules: rules, to: &output) { $0.answers($1, in: $2, to: &$3) }
    }

    /// Appends an error for a request that never reached Redis.
    public static func appendError(_ text: Span<UInt8>, to output: inout [UInt8]) {
        output.append("{\"error\":" as StaticString)
        _ = JSONText.appendQuoted(text, to: &output)
        output.append(UInt8(ascii: "}"))
    }

    private static func render(
        _ reply: Span<UInt8>, rules: UpstashRules, to output: inout [UInt8],
        _ write: (inout UpstashWriter, ReplyToken, Span<UInt8>, inout [UInt8]) -> Bool
    ) -> RenderOutcome {
        if rules.isRESP2 { return RESP2Renderer.append(reply, to: &output) }
        let start = output.count
        var writer = UpstashWriter(isBase64: rules.isBase64)
        guard let token = writer.reader.nextValue(in: reply, depth: 0), write(&writer, token, reply, &output) else {
            output.removeSubrange(start...)
            return .unrenderable
        }
        return writer.replaced ? .renderedWithReplacements : .rendered
    }
}

/// Writes one reply. A function returns false if the bytes are invalid; the output must then be discarded.
private struct UpstashWriter: JSONListWriter {
    var reader = ReplyReader()
    /// Whether any text so far was not valid UTF-8.
    private(set) var replaced = false
    let isBase64: Bool

    mutating func answers(_ token: ReplyToken, in bytes: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        guard case .array(let count) = token else { return answer(token, in: bytes, depth: 0, to: &output) }
        return output.appendJSON(items: count) { output in
            guard let element = reader.nextValue(in: bytes, depth: 1) else { return false }
            return answer(element, in: bytes, depth: 1, to: &output)
        }
    }

    mutating func answer(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        switch token {
        case .simpleError(let range), .bulkError(let range):
            output.append("{\"error\":" as StaticString)
            text(bytes.extracting(range), to: &output)
        case .simpleString(let range) where bytes.extracting(range).spells("OK"):
            output.append("{\"result\":\"OK\"" as StaticString)
        default:
            output.append("{\"result\":" as StaticString)
            guard value(token, in: bytes, depth: depth, to: &output) else { return false }
        }
        output.append(UInt8(ascii: "}"))
        return true
    }

    mutating func value(_ token: ReplyToken, in bytes: Span<UInt8>, depth: Int, to output: inout [UInt8]) -> Bool {
        switch token {
        case .bulkString(let range), .verbatimString(_, let range), .simpleString(let range), .simpleError(let range),
            .bulkError(let range), .double(let range), .bigNumber(let range):
            string(bytes.extracting(range), to: &output)
        case .integer(let number): Decimal.append(number, to: &output)
        case .boolean(let flag): output.append(flag ? UInt8(ascii: "1") : UInt8(ascii: "0"))
        case .nullBulkString, .nullArray, .null: output.append("null" as StaticString)
        case .streamedString:
            guard let joined = reader.streamedString(in: bytes) else { return false }
            string(joined.span, to: &output)
        default:
            guard let elements = token.aggregate?.elements else { return false }
            return list(elements, in: bytes, depth: depth, to: &output)
        }
        return true
    }

    mutating func text(_ text: Span<UInt8>, to output: inout [UInt8]) {
        if JSONText.appendQuoted(text, to: &output) { replaced = true }
    }
}
