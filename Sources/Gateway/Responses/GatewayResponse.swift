import Bytes
import HTTP1
import Rendering

/// Writes the HTTP response to a command once its reply has arrived.
///
/// Every reply has the status 200, even an error from Redis, as in Webdis, unless `http.error_status` says otherwise. A nil reply
/// is 404 in a format that cannot express nil. The fields are in Webdis's order.
public enum GatewayResponse {
    /// Appends the complete response and returns its status. `reply` must be one complete reply. If it cannot be rendered, the
    /// status is 502.
    @discardableResult
    public static func append(_ shown: ReplyPresentation, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]) -> Int {
        if shown.options == nil, shown.framing.isUsual, PlainResponse.append(shown, reply: reply, rules, to: &output) { return 200 }
        return appendAny(shown, reply: reply, rules, to: &output)
    }

    /// Does the same for the most common responses, writing directly to the memory returned by `place`. Returns the number of
    /// bytes written; nil if ``append(_:reply:_:to:)`` must write the response instead.
    @inline(__always) public static func write(
        _ shown: borrowing ReplyPresentation, reply: Span<UInt8>, _ rules: GatewayRules, at place: (_ room: Int) -> UnsafeMutableRawPointer?
    ) -> Int? {
        guard let plain = PlainReply(whole: reply) else { return nil }
        return writeCommon(shown, plain, in: reply, rules, at: place)
    }

    /// Does the same for the first of `replies`, until `bytesMax` bytes are written or a response is not that common.
    ///
    /// - Parameter wrote: gets the length of each response.
    public static func writeLeading(
        _ awaited: ArraySlice<ReplyPresentation>, replies: Span<UInt8>, bytesMax: Int, _ rules: GatewayRules,
        at place: (_ room: Int) -> UnsafeMutableRawPointer?, wrote: (Int) -> Void
    ) -> (count: Int, replyBytes: Int, responseBytes: Int) {
        let presentations = awaited.span
        var (count, start, total) = (0, 0, 0)
        while count < presentations.count, total < bytesMax, start < replies.count, let plain = PlainReply(in: replies, from: start),
            let written = writeCommon(presentations[count], plain, in: replies, rules, at: place)
        {
            wrote(written)
            (count, start, total) = (count &+ 1, plain.end, total &+ written)
        }
        return (count, start, total)
    }

    @inline(always) private static func writeCommon(
        _ shown: borrowing ReplyPresentation, _ plain: PlainReply, in replies: Span<UInt8>, _ rules: GatewayRules,
        at place: (_ room: Int) -> UnsafeMutableRawPointer?
    ) -> Int? {
        guard shown.options == nil, shown.framing.isUsual else { return nil }
        var count: Int?
        _ = PlainResponse.write(shown, plain, in: replies, rules) { room, write in
            guard let start = place(room) else { return false }
            count = write(start)
            return true
        }
        return count
    }

    /// Appends the response to any reply and request.
    static func appendAny(_ shown: ReplyPresentation, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]) -> Int {
        if let upstash = shown.options?.values.upstash { return appendUpstash(shown, upstash, reply: reply, rules, to: &output) }
        if !rules.isWebdis, ErrorReply.isError(reply) {
            let status = rules.mapsErrors ? shown.withName { ErrorReply.status(reply, ofCommand: $0) } : shown.framing.isUpstash ? 400 : 200
            return appendWhole(shown.ofError(), status: status, reply: reply, rules, to: &output)
        }
        if case .range(let range)? = shown.options?.values.preface?.question {
            return RangeResponse.append(shown, range, reply: reply, rules, to: &output)
        }
        return appendWhole(shown, status: 200, reply: reply, rules, to: &output)
    }

    /// Appends the response with the full body.
    private static func appendWhole(_ shown: ReplyPresentation, status: Int, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8])
        -> Int
    {
        let start = output.count
        let framing = shown.framing
        let options = shown.options?.values
        let hasTag = rules.etagBytesMax > 0 && status == 200
        var tagField = 0..<0
        if options == nil, framing.isUsual, framing.age == nil, status == 200 {
            let head = rules.heads[ResponseHeadTemplate.place(shown)]
            output.append(contentsOf: head.bytes)
            tagField = (start + head.tagField.lowerBound)..<(start + head.tagField.upperBound)
        } else {
            tagField = appendHead(shown, status, rules, hasTag: hasTag, to: &output)
        }
        let tag = max(0, tagField.upperBound - 2 - EntityTag.count)..<max(0, tagField.upperBound - 2)

        let length = ContentLengthField(expecting: expectedLength(shown, reply: reply), in: &output)
        let bodyStart = output.count
        let outcome = shown.withName { render(shown, name: $0, reply: reply, rules, to: &output) }
        switch outcome {
        // A read can be repeated in another form. The reply to a pop cannot be had again.
        case .renderedWithEscapes where framing.isRead: return refuse(.valueIsNoText, shown, rules, from: start, to: &output)
        case .renderedAmbiguously where framing.isRead: return refuse(.elementHasLines, shown, rules, from: start, to: &output)
        case .rendered, .renderedWithReplacements, .renderedWithEscapes, .renderedAmbiguously:
            let isTagged = hasTag && output.count - bodyStart <= rules.etagBytesMax
            if isTagged {
                let digest = output.withUnsafeBytes { rules.digest(UnsafeRawBufferPointer(rebasing: $0[bodyStart...])) }
                EntityTag.write(digest, at: tag.lowerBound, in: &output)
            }
            if status == 200, let condition = options?.ifMatch, !EntityTag.matches(condition.span, output.span.extracting(isTagged ? tag : 0..<0)) {
                return refuse(.valueHasChanged, shown, rules, from: start, to: &output)
            }
            if isTagged, framing.isConditional, let condition = options?.ifNoneMatch, EntityTag.matches(condition.span, output.span.extracting(tag)) {
                appendNotModified(shown, rules, tag: Array(output[tag]), from: start, to: &output)
                return 304
            }
            var extra: [StaticString] = []
            if outcome == .renderedWithEscapes { extra.append("X-Mastergate-Encoding: utf-8-escaped\r\n") }
            if rules.fields.varies(output.count - bodyStart, shown.format, rules) { extra.append("Vary: Accept-Encoding\r\n") }
            if framing.takesGzip, compress(from: bodyStart, shown, rules, in: &output) {
                extra.append(rules.isWebdis ? "Content-Encoding: gzip\r\nVary: Accept-Encoding\r\n" : "Content-Encoding: gzip\r\n")
                if isTagged {
                    // The compressed body is a different representation, so its tag is weak.
                    output[tag.lowerBound - 2] = UInt8(ascii: "W")
                    output[tag.lowerBound - 1] = UInt8(ascii: "/")
                }
            }
            if status == 503 { extra.append("Retry-After: 1\r\n") }
            length.close(keepingBody: !framing.omitsBody, extra: extra, in: &output)
            if hasTag, !isTagged { output.removeSubrange(tagField) }
            return status
        case .missing: return appendMissing(shown, rules, from: start, to: &output)
        case .unrenderable: return refuse(.unrenderable, shown, rules, from: start, to: &output)
        }
    }

    /// Replaces everything after `start` with `answer`.
    private static func refuse(_ answer: GatewayAnswer, _ shown: ReplyPresentation, _ rules: GatewayRules, from start: Int, to output: inout [UInt8])
        -> Int
    {
        output.removeSubrange(start...)
        answer.append(shown.framing, rules, to: &output)
        return answer.status
    }

    /// Replaces everything after `start` with a 404 without a body.
    static func appendMissing(_ shown: ReplyPresentation, _ rules: GatewayRules, from start: Int, to output: inout [UInt8]) -> Int {
        output.removeSubrange(start...)
        rules.fields.appendStart(404, shown.framing, shown.caching(rules), varies: shown.format.isCompressible, to: &output)
        shown.framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
        output.append("Content-Length: 0\r\n\r\n" as StaticString)
        return 404
    }

    /// Appends a response in Upstash's dialect, where errors have the status 400.
    private static func appendUpstash(
        _ shown: ReplyPresentation, _ look: UpstashRules, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]
    ) -> Int {
        let start = output.count
        let status = ErrorReply.isError(reply) && !look.isRESP2 ? 400 : 200
        rules.fields.appendStart(status, shown.framing, shown.caching(rules), varies: true, to: &output)
        ResponseHead.appendField("Content-Type", look.isRESP2 ? "application/octet-stream" : "application/json", to: &output)
        rules.appendSyncToken(to: &output)
        shown.framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
        let length = ContentLengthField(expecting: reply.count + 8, in: &output)
        let bodyStart = output.count
        let outcome = UpstashRenderer.append(reply, rules: look, to: &output)
        guard outcome != .unrenderable else { return refuse(.unrenderable, shown, rules, from: start, to: &output) }
        let extra = encodeBody(from: bodyStart, hasReplacements: outcome == .renderedWithReplacements, shown, rules, in: &output)
        length.close(keepingBody: !shown.framing.omitsBody, extra: extra, in: &output)
        return status
    }

    /// Tells that bytes which are not UTF-8 have been replaced.
    static let replacementField: StaticString = "X-Mastergate-Encoding: utf-8-replaced\r\n"

    /// Compresses a whole body in Upstash's dialect if that is worthwhile. Returns the fields that tell how it is encoded.
    static func encodeBody(from start: Int, hasReplacements: Bool, _ shown: ReplyPresentation, _ rules: GatewayRules, in output: inout [UInt8])
        -> [StaticString]
    {
        var fields: [StaticString] = []
        if hasReplacements { fields.append(replacementField) }
        if rules.fields.varies(output.count - start, shown.format, rules) { fields.append("Vary: Accept-Encoding\r\n") }
        if shown.framing.takesGzip, compress(from: start, shown, rules, in: &output) { fields.append("Content-Encoding: gzip\r\n") }
        return fields
    }

    /// Compresses the body if that is worthwhile. Images are already compressed.
    private static func compress(from start: Int, _ shown: ReplyPresentation, _ rules: GatewayRules, in output: inout [UInt8]) -> Bool {
        guard output.count - start >= rules.compressionBytesMin, shown.format.isCompressible else { return false }
        guard let compressed = output.withUnsafeBytes({ rules.compress(UnsafeRawBufferPointer(rebasing: $0[start...])) }) else { return false }
        output.replaceSubrange(start..., with: compressed)
        return true
    }

    private static func appendNotModified(
        _ shown: ReplyPresentation, _ rules: GatewayRules, tag: [UInt8], from start: Int, to output: inout [UInt8]
    ) {
        output.removeSubrange(start...)
        rules.fields.appendStart(304, shown.framing, shown.caching(rules), varies: shown.format.isCompressible, page: shown.page, to: &output)
        ResponseHead.appendField("ETag", untrusted: tag.span, to: &output)
        if rules.fields.mayCompress, !rules.isWebdis, !rules.fields.dependsOnOrigin, shown.format.isCompressible {
            ResponseHead.appendField("Vary", "Accept-Encoding", to: &output)
        }
        shown.framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
        // Webdis sends a length here, but not the one of the corresponding 200. No length is safer than a wrong one.
        output.append(rules.isWebdis ? "Content-Length: 0\r\n\r\n" : "\r\n" as StaticString)
    }

    /// Appends the head up to the length of the body. Returns the range of its ETag line, which still lacks the tag; empty if
    /// there is none.
    static func appendHead(_ shown: ReplyPresentation, _ status: Int = 200, _ rules: GatewayRules, hasTag: Bool, to output: inout [UInt8]) -> Range<
        Int
    > {
        rules.fields.appendStart(status, shown.framing, shown.caching(rules), varies: shown.format.isCompressible, page: shown.page, to: &output)
        ContentFields.append(shown, rules, to: &output)
        let tagStart = output.count
        if hasTag {
            // Leave two more blanks if the tag may become a weak one.
            output.append(shown.framing.takesGzip ? "ETag:   " : "ETag: " as StaticString)
            output.append("\"00000000000000000000000000000000\"\r\n" as StaticString)
        }
        let tagField = tagStart..<output.count
        shown.framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
        return tagField
    }

    /// Appends only the body.
    static func render(
        _ shown: ReplyPresentation, name: Span<UInt8>, reply: Span<UInt8>, _ rules: GatewayRules, to output: inout [UInt8]
    ) -> RenderOutcome {
        let look = RenderRules(isWebdis: rules.isWebdis, isBase64: shown.options?.values.isBase64 ?? false)
        switch shown.format.renderer(look) {
        case .raw: return RawRenderer.append(reply, rules: look, to: &output)
        case .text:
            guard let separator = shown.separator(under: rules) else { return TextRenderer.appendLines(reply, to: &output) }
            return TextRenderer.append(reply, separator: separator.span, rules: look, to: &output)
        case .xml: return XMLRenderer.append(reply, command: name, to: &output)
        case .messagePack: return MessagePackRenderer.append(reply, command: name, rules: look, to: &output)
        case .json:
            guard let callback = shown.options?.values.callback else {
                return JSONRenderer.append(reply, command: name, rules: look, to: &output)
            }
            output.append(contentsOf: callback)
            output.append(UInt8(ascii: "("))
            let outcome = JSONRenderer.append(reply, command: name, rules: look, to: &output)
            output.append(");\n" as StaticString)
            return outcome
        }
    }

    /// Returns an estimate of the body's length. It has the right number of digits for most replies, which is all that matters.
    private static func expectedLength(_ shown: ReplyPresentation, reply: Span<UInt8>) -> Int {
        switch shown.format.renderer {
        case .raw: reply.count
        case .text, .xml: reply.count - 6
        case .messagePack: reply.count + shown.withName { $0.count } - 3
        case .json: reply.count + shown.withName { $0.count } + (shown.options?.values.callback?.count ?? -4) + 4
        }
    }
}
