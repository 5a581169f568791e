import Bytes
import EventLoop
import Gateway
import Observability
import RESP
import Upstream

/// The replies to an HTTP client that cannot be answered as they arrive: one that comes in parts, and one so large that rendering it would
/// hold up the whole loop. That one counts as in flight until all of it is sent, and those after it wait.
///
///     parts ──whole──▶ rendered here ──▶ answered
///              └──large──▶ rendered on another thread ──▶ sent in slices, the next once the client has read the last one
final class ReplyAssembly {
    /// Replies up to this size are rendered on the loop. That takes less than 5 ms, which is acceptable for other clients.
    private static let renderedBytesMax = 1 << 20
    /// Bytes of a long answer that are sent at a time.
    private static let sliceBytes = 512 << 10

    /// A complete reply, or the answer that the client gets in its place.
    private final class Whole {
        var bytes: ByteBuffer
        let refusal: GatewayAnswer?

        init(_ bytes: consuming ByteBuffer, _ refusal: GatewayAnswer?) {
            self.bytes = bytes
            self.refusal = refusal
        }
    }

    private struct Long {
        /// Nil until it is rendered.
        var output: RenderedAnswer?
        /// Its bytes that the socket does not have yet, rendered or not.
        var leftBytes: Int
        /// WebSocket frames to send afterwards, because they cannot be inside another frame.
        var laterFrames: [UInt8] = []
    }

    private unowned let client: HTTPConnection
    /// The received part of the current reply.
    private var part = ByteBuffer()
    /// The answer to the current reply if the rest of it is skipped.
    private var refusal: GatewayAnswer?
    /// Cuts the large result of a transaction into the replies to its commands, of which `count` are incomplete.
    private var results: (framer: ReplyFramer, count: Int)?
    private var long: Long?
    /// The replies that have arrived since the long one, and their size.
    private var waiting = FirstInFirstOut<Whole>()
    private var waitingBytes = 0
    private var heldFrames: HeldBytes = HeldBytes()

    init(_ client: HTTPConnection) { self.client = client }

    private var context: LoopContext { client.context }
    var isEmpty: Bool { part.isEmpty && refusal == nil && results == nil && long == nil && waiting.isEmpty }
    var takesResults: Bool { results != nil }
    /// How many of the commands in flight already have a reply.
    var answeredCount: Int { (long == nil ? 0 : 1) + waiting.count }
    /// Bytes for the client that its socket does not have yet.
    var owedBytes: Int { waitingBytes + (long.map { $0.leftBytes + $0.laterFrames.count } ?? 0) }
    var heldBytes: Int { part.capacity }

    // MARK: Parts

    /// - Parameter isWhole: whether the reply ends with `bytes`.
    func take(_ bytes: UnsafeRawBufferPointer, isWhole: Bool) {
        guard results == nil else { return takeResults(bytes) }
        add(bytes, isWhole: isWhole)
        // The result of a transaction passes command by command, so that it is not held whole.
        guard !isWhole, part.count > Self.renderedBytesMax, long == nil, let shown = client.inFlight.first,
            let (count, start) = part.withSpan({ shown.batch?.beginResults(in: $0) })
        else { return }
        for _ in 1..<count { client.inFlight.append(shown) }
        results = (ReplyFramer(nestingDepthMax: client.pool.settings.nestingDepthMax), count)
        let begun = part.takeAll()
        begun.withUnsafeBytes { takeResults(UnsafeRawBufferPointer(rebasing: $0[start...])) }
    }

    private func takeResults(_ bytes: UnsafeRawBufferPointer) {
        var start = 0
        while start < bytes.count, var (framer, count) = results {
            var (end, isWhole) = (bytes.count, false)
            if case .reply(_, let next) = framer.advance(bytes.bindMemory(to: UInt8.self).span, from: start) {
                (end, count, isWhole) = (next, count - 1, true)
            }
            results = count > 0 ? (framer, count) : nil
            add(UnsafeRawBufferPointer(rebasing: bytes[start..<end]), isWhole: isWhole)
            start = end
        }
    }

    /// Keeps a part of a reply, if the reply is not too large and there is memory.
    private func add(_ bytes: UnsafeRawBufferPointer, isWhole: Bool) {
        let count = part.count + bytes.count
        if refusal == nil, count > context.settings.http.maxReplyBytes {
            refusal = GatewayAnswer(status: 502, message: "the reply is larger than http.max_reply allows")
        } else if refusal == nil, !isWhole, count > MemoryBounds.smallBytes, !context.memory.mayHold(bytes.count) {
            context.counters.memoryRefusals += 1
            refusal = .outOfMemoryForReply
        }
        if refusal == nil { part.append(bytes) } else { part.removeAll() }
        guard isWhole else { return }
        waitingBytes += part.count
        waiting.append(Whole(part.takeAll(), refusal.take()))
        answerWaiting()
        if long != nil { client.noteUnsent() }
    }

    var hasPart: Bool { !part.isEmpty || refusal != nil }

    func forgetPart() {
        part.removeAll()
        refusal = nil
    }

    /// Answers the command whose reply is next, or all whose results are missing.
    func fail(_ answer: GatewayAnswer) {
        forgetPart()
        for _ in 0..<(results.take()?.count ?? 1) { waiting.append(Whole(ByteBuffer(), answer)) }
        answerWaiting()
    }

    /// Answers the complete replies, up to the next long one.
    private func answerWaiting() {
        while long == nil, client.socket != nil, !waiting.isEmpty {
            let next = waiting.removeFirst()
            waitingBytes -= next.bytes.count
            if let refusal = next.refusal {
                refuseOldest(refusal)
            } else if next.bytes.count <= Self.renderedBytesMax || !renderElsewhere(next) {
                next.bytes.withUnsafeBytes { client.responder.respondToOldest($0, client.http) }
            }
        }
    }

    private func refuseOldest(_ answer: GatewayAnswer) {
        client.responder.respond(answer, client.inFlight.removeFirst())
        client.responder.goOn(keepAlive: true)
    }

    // MARK: Long answers

    /// Returns false if there is no other thread.
    private func renderElsewhere(_ reply: Whole) -> Bool {
        guard let shown = client.inFlight.first, let room = context.sideMailbox() else { return false }
        long = Long(leftBytes: reply.bytes.count)
        let job = Handoff(
            RenderJob(reply: reply.bytes.takeAll(), shown: shown, isFrame: client.webSocket != nil, rules: client.rules, memory: context.memory))
        room.post { [post = context.post, owner = client.owner] _ in
            guard let job = job.take() else { return }
            let answer = Handoff(job.run())
            post { if let answer = answer.take() { ($0.clients[owner] as? HTTPConnection)?.unfinished?.replies?.rendered(answer) } }
        }
        return true
    }

    private func rendered(_ answer: RenderedAnswer) {
        guard let shown = client.inFlight.first else { return }
        guard !answer.isRefused else {
            context.counters.memoryRefusals += 1
            long = nil
            refuseOldest(.outOfMemoryForReply)
            return goOn()
        }
        if let status = answer.status { client.http.meter.count(status, shown.batch == nil ? .init(shown.format) : .json, of: client) }
        long = Long(output: answer, leftBytes: answer.bytes.count)
        if client.bufferedBytes == 0 { sendSlice() }
    }

    func clientDrained() {
        guard long?.output != nil else { return }
        if context.isTurnLong { context.postpone { [weak self] in self?.sendSlice() } } else { sendSlice() }
    }

    private func sendSlice() {
        guard let sending = long, let answer = sending.output, let socket = client.socket else { return }
        let slice = answer.bytes.suffix(sending.leftBytes).prefix(Self.sliceBytes)
        client.noteActivity()
        client.webSocket?.noteActivity()
        context.countBytes(slice.count, to: client.owner)
        slice.withUnsafeBytes { socket.send($0) }
        socket.reportWhenSent()
        long?.leftBytes -= slice.count
        guard slice.count == sending.leftBytes else { return }
        long = nil
        heldFrames.change(to: 0)
        client.inFlight.dropFirst()
        context.discard(answer)
        if !sending.laterFrames.isEmpty { client.sendUnrequested(sending.laterFrames) }
        client.responder.goOn(keepAlive: answer.keepsConnection)
        goOn()
    }

    private func goOn() {
        answerWaiting()
        client.resumeReplies()
    }

    /// Keeps a WebSocket frame while a long one is being sent. Returns how many bytes wait so; nil if it can be sent now.
    func holdWhileSending(_ frame: [UInt8]) -> Int? {
        guard long?.output != nil else { return nil }
        long?.laterFrames += frame
        heldFrames.change(toLarge: long?.laterFrames.count ?? 0)
        return long?.laterFrames.count
    }
}
