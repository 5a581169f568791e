import Bytes
import HTTP1
import Rendering

/// Part of a string (RFC 9110, section 15.3.7): the reply to GETRANGE, with the total length from a preceding STRLEN.
enum RangeResponse {
    static func append(_ shown: ReplyPresentation, _ range: ByteRange, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]) -> Int {
        let start = output.count
        var body: [UInt8] = []
        guard TextRenderer.append(reply, separator: Span(), to: &body) == .rendered else {
            GatewayAnswer.unrenderable.append(shown.framing, rules, to: &output)
            return 502
        }
        let preface: ReplyPreface? = shown.options?.values.preface
        let total = Int(clamping: preface?.number ?? -1)
        if total == 0, body.isEmpty {
            guard preface?.existence?.number == 1 else { return GatewayResponse.appendMissing(shown, rules, from: start, to: &output) }
            // An empty value has no part, so it is sent whole.
            _ = GatewayResponse.appendHead(shown, 200, rules, hasTag: false, to: &output)
            ContentLengthField(expecting: 0, in: &output).close(keepingBody: !shown.framing.omitsBody, in: &output)
            return 200
        }
        let status = body.isEmpty ? 416 : 206
        _ = GatewayResponse.appendHead(shown, status, rules, hasTag: false, to: &output)
        let first = if case .from(let first, _) = range { first } else { max(0, total - body.count) }
        let part = body.isEmpty ? "*" : "\(first)-\(first + body.count - 1)"
        // The value may have grown since STRLEN.
        let isTotalKnown = total >= (body.isEmpty ? 0 : first + body.count)
        output.append(utf8: "Content-Range: bytes \(part)/\(isTotalKnown ? String(total) : "*")\r\n")
        let length = ContentLengthField(expecting: body.count, in: &output)
        output.append(contentsOf: body)
        length.close(keepingBody: !shown.framing.omitsBody, in: &output)
        return status
    }
}
