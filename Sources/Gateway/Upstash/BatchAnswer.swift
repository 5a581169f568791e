import Bytes
import HTTP1
import RESP
import Rendering

/// The response to several commands, built as their replies arrive. It belongs to one loop, together with its connection.
///
/// A short response is sent whole, with its length. Once it grows beyond ``partBytes``, it is sent in chunks as the replies
/// arrive (RFC 9112, section 7.1), so that only a part of it is held in memory. A transaction has a single result, unless that is large: see
/// ``beginResults(in:)``.
///
///     collecting ──part is full──▶ begun: head and chunks ──last reply──▶ complete
///         └──────────────last reply─────────────────────────────────────────▲
///
/// The total size is limited. Beyond ``bytesMax``, the remaining commands get an error in the response, and those not yet sent
/// are not run.
public final class BatchAnswer: Equatable {
    /// Bytes collected before a part is sent.
    private static let partBytes = 64 << 10
    private static let shortReplyBytes: Int = 4 << 10
    private static let tooLarge: StaticString = "the answer is larger than http.max_reply allows"

    public private(set) var isTransaction: Bool
    /// How the response is presented.
    public private(set) var presentation: ReplyPresentation
    private let look: UpstashRules
    private let bytesMax: Int
    private var remaining: Int
    private let replyCount: Int
    private var body: [UInt8] = []
    /// Bytes of the body already sent.
    private var sentBytes = 0
    /// Whether part of the response was sent.
    public private(set) var hasBegun = false
    private var isFirst = true
    /// The error of the first command of the transaction that was not queued.
    private var queueError: [UInt8] = []
    private var status = 200
    /// Whether the head tells, or will tell, of bytes that are not UTF-8 and were replaced.
    private var hasReplacements = false
    /// The sum of the compressed parts; nil before the first.
    private var gzipSum: (checksum: UInt32, byteCount: Int)?

    /// - Parameter bytesMax: approximate limit of the whole body. The errors for commands beyond it are added on top.
    init(count: Int, _ presentation: ReplyPresentation, _ look: UpstashRules, isTransaction: Bool, bytesMax: Int) {
        self.presentation = presentation
        self.look = look
        self.isTransaction = isTransaction
        self.bytesMax = bytesMax
        // A transaction has a reply for MULTI, for each command and for EXEC.
        replyCount = isTransaction ? count + 2 : count
        remaining = replyCount
        if !isTransaction { beginList() }
    }

    /// Forgets the replies to a transaction that has lost its link before its result. Returns false if Redis has refused a part of it.
    public func beginAgain() -> Bool {
        guard isTransaction, queueError.isEmpty else { return false }
        remaining = replyCount
        return true
    }

    private func beginList() { body.append(contentsOf: look.isRESP2 ? Array("*\(remaining)\r\n".utf8) : [UInt8(ascii: "[")]) }

    /// Turns the answer to a transaction that has run into that to a pipeline of its commands, which looks the same and is sent in parts.
    ///
    /// - Parameter replies: the beginning of all replies that were not added yet.
    /// - Returns: the number of results, and where the first begins; nil if `replies` do not reach it.
    public func beginResults(in replies: Span<UInt8>) -> (count: Int, start: Int)? {
        guard isTransaction, queueError.isEmpty else { return nil }
        var reader = ReplyReader()
        for _ in 1..<max(1, remaining) { guard case .simpleString? = reader.next(in: replies) else { return nil } }
        guard case .array(let count)? = reader.next(in: replies), count > 0 else { return nil }
        (isTransaction, remaining) = (false, count)
        beginList()
        return (count, reader.offset)
    }

    /// Marks the response as the last one on its connection.
    public func endConnection() { presentation.framing.keepAlive = false }

    /// Why the remaining commands are not run; nil if they are.
    public var refusal: GatewayAnswer? { isFull ? .batchTooLarge : nil }

    private var isFull: Bool { !isTransaction && sentBytes + body.count > bytesMax }

    public var hasRunTransaction: Bool { isTransaction && remaining == 0 && status == 200 }

    /// Adds the next reply; of a transaction, one or more. Returns true if that was the last one.
    public func add(_ replies: Span<UInt8>) -> Bool {
        var (framer, start) = (ReplyFramer(), 0)
        while isTransaction, remaining > 1, case .reply(_, let end) = framer.advance(replies, from: start), end < replies.count {
            _ = addOne(replies.extracting(start..<end))
            start = end
        }
        return addOne(replies.extracting(start..<replies.count))
    }

    /// Adds up to `countMax` short replies from the start of `replies`, as long as nothing must be sent. None is an error, or the last one.
    public func addLeading(_ replies: Span<UInt8>, countMax: Int) -> (count: Int, byteCount: Int) {
        var count: Int = 0
        var start: Int = 0
        while !isTransaction, count < countMax, remaining > 1, body.count < Self.partBytes, start < replies.count,
            replies[start] != UInt8(ascii: "-"),
            let end = ReplyFramer.wholeReply(replies, from: start), end - start <= Self.shortReplyBytes
        {
            _ = addOne(replies.extracting(start..<end))
            count += 1
            start = end
        }
        return (count, start)
    }

    private func addOne(_ reply: Span<UInt8>) -> Bool {
        remaining -= 1
        guard isTransaction else {
            appendSeparator()
            if isFull {
                appendError(Self.tooLarge)
            } else {
                note(UpstashRenderer.append(reply, rules: look, to: &body))
            }
            return finish()
        }
        if remaining > 0 {
            if queueError.isEmpty, reply.count > 0, reply[0] == UInt8(ascii: "-") { queueError.append(reply) }
        } else if !queueError.isEmpty {
            status = 400
            let error = queueError
            _ = UpstashRenderer.append(error.span, rules: look, to: &body)
        } else {
            if reply.count > 0, reply[0] == UInt8(ascii: "-") { status = 400 }
            note(UpstashRenderer.appendTransaction(reply, rules: look, to: &body))
        }
        return remaining == 0
    }

    private func note(_ outcome: RenderOutcome) {
        if outcome == .unrenderable { appendError("the reply cannot be shown") }
        guard outcome == .renderedWithReplacements, !hasReplacements else { return }
        guard hasBegun else {
            hasReplacements = true
            return
        }
        // The head is gone, so the result itself must tell.
        body.removeLast()
        body.append(",\"encoding\":\"utf-8-replaced\"}" as StaticString)
    }

    /// Adds the error of a command without a reply. Returns true if it was the last one.
    public func add(_ answer: GatewayAnswer) -> Bool {
        remaining -= 1
        appendSeparator()
        appendError(answer.message)
        return finish()
    }

    private func appendError(_ message: StaticString) {
        if look.isRESP2 {
            body.append("-ERR " as StaticString)
            body.append(message)
            body.append("\r\n" as StaticString)
        } else {
            UpstashRenderer.appendError(Array(message.description.utf8).span, to: &body)
        }
    }

    private func appendSeparator() {
        if !isFirst, !look.isRESP2 { body.append(UInt8(ascii: ",")) }
        isFirst = false
    }

    private func finish() -> Bool {
        guard remaining == 0 else { return false }
        if !look.isRESP2 { body.append(UInt8(ascii: "]")) }
        return true
    }

    // MARK: Sending

    /// Whether the connection stays open after a response sent in parts.
    public var keepsConnection: Bool { presentation.framing.keepAlive && presentation.framing.isChunked }

    /// Whether enough of the body has been collected to send a part.
    public var hasPart: Bool { !isTransaction && remaining > 0 && body.count >= Self.partBytes }

    /// Appends the collected part of the response, beginning with the head. Returns whether this was the beginning.
    public func appendPart(_ rules: GatewayRules, to output: inout [UInt8]) -> Bool {
        let begins = !hasBegun
        if begins {
            appendHead(rules, to: &output)
            if hasReplacements { output.append(GatewayResponse.replacementField) }
            if compressor(rules) != nil { output.append("Content-Encoding: gzip\r\n" as StaticString) }
            presentation.framing.appendEndOfOpenHead(isWebdis: rules.isWebdis, to: &output)
            hasBegun = true
        }
        appendChunk(rules, to: &output)
        return begins
    }

    /// Nil if the parts are sent as they are.
    private func compressor(_ rules: GatewayRules) -> GatewayRules.CompressPart? { presentation.framing.takesGzip ? rules.compressPart : nil }

    private func appendChunk(_ rules: GatewayRules, to output: inout [UInt8]) {
        guard !body.isEmpty else { return }
        presentation.framing.append(part: compressor(rules)?(body, &gzipSum) ?? body, to: &output)
        sentBytes += body.count
        body.removeAll(keepingCapacity: body.capacity <= 2 * Self.partBytes)
    }

    private func appendHead(_ rules: GatewayRules, to output: inout [UInt8]) {
        rules.fields.appendStart(status, presentation.framing, to: &output)
        ResponseHead.appendField("Content-Type", look.isRESP2 ? "application/octet-stream" : "application/json", to: &output)
        rules.appendSyncToken(to: &output)
    }

    /// Appends the response, or the rest of it, once all replies have arrived. Returns its status.
    public func append(_ rules: GatewayRules, to output: inout [UInt8]) -> Int {
        if hasBegun {
            appendChunk(rules, to: &output)
            if let compress = compressor(rules) { presentation.framing.append(part: compress([], &gzipSum), to: &output) }
            presentation.framing.appendEndOfParts(to: &output)
            return status
        }
        let framing = presentation.framing
        appendHead(rules, to: &output)
        framing.appendConnection(isWebdis: rules.isWebdis, to: &output)
        let length = ContentLengthField(expecting: body.count, in: &output)
        let bodyStart = output.count
        output.append(contentsOf: body)
        let extra = GatewayResponse.encodeBody(from: bodyStart, hasReplacements: hasReplacements, presentation, rules, in: &output)
        length.close(keepingBody: !framing.omitsBody, extra: extra, in: &output)
        return status
    }

    public static func == (left: BatchAnswer, right: BatchAnswer) -> Bool { left === right }
}
