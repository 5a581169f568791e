import Bytes
import EventLoop
import Gateway
import Observability
import Upstream

/// Replies that are rendered on another thread and sent in slices.
extension HTTPConnection {
    /// Renders the reply to the oldest command on another thread. Returns false if it must be rendered here.
    func renderElsewhere(_ reply: inout ByteBuffer) -> Bool {
        guard reply.count > LongAnswer.replyBytesMin, let shown = inFlight.first, let room = context.sideMailbox() else { return false }
        let work = begunWork
        work.longCount &+= 1
        work.long = LongAnswer(number: work.longCount, waitingBytes: reply.count)
        let job = Handoff(
            RenderJob(
                owner: owner, number: work.longCount, reply: reply.takeAll(), shown: shown, isFrame: webSocket != nil, rules: rules,
                memory: context.memory))
        room.post { [post = context.post] room in
            if let job = job.take() { room.run(job, answeringBy: post) }
        }
        return true
    }

    /// Handles an answer that was rendered on another thread.
    func rendered(_ answer: RenderedAnswer, number: Int) {
        guard let work = unfinished, work.long?.number == number, let socket, let shown = inFlight.first else { return }
        if answer.isRefused {
            context.counters.memoryRefusals += 1
            endLongAnswer()
            respond(.outOfMemoryForReply, shown)
            guard self.socket != nil else { return }
            // The answer to a batch continues with the next command.
            return afterLongAnswer(keepAlive: shown.framing.keepAlive || shown.batch?.isTransaction == false)
        }
        if webSocket != nil { count(200, LoopCounters.HTTPFormat(shown.format)) }
        if let status = answer.status { count(status, shown.batch == nil ? LoopCounters.HTTPFormat(shown.format) : .json) }
        work.long?.output = answer
        work.long?.waitingBytes -= answer.replyBytes
        if socket.unsentBytes == 0 { sendSlice() }
    }

    /// Sends the next slice of a long answer, if there is one. The client must have read the previous slice.
    func sendSlice() {
        guard let work = unfinished, let long = work.long, let answer = long.output, let socket else { return }
        let end = min(answer.bytes.count, long.sentBytes + LongAnswer.sliceBytes)
        noteActivity()
        work.webSocket?.noteActivity()
        context.counters.bytesToClients += end - long.sentBytes
        answer.bytes.withUnsafeBytes { socket.send(UnsafeRawBufferPointer(rebasing: $0[long.sentBytes..<end])) }
        socket.reportWhenSent()
        work.long?.sentBytes = end
        guard end == answer.bytes.count else { return }
        endLongAnswer()
        context.discard(answer)
        if !long.laterFrames.isEmpty { webSocket?.send(long.laterFrames) }
        afterLongAnswer(keepAlive: answer.keepsConnection)
    }

    /// Ends a long answer. ``afterLongAnswer(keepAlive:)`` handles the replies after it.
    private func endLongAnswer() {
        guard let work = unfinished, let long = work.long else { return }
        work.long = nil
        work.repliesAfterLong = long.laterReplies
        _ = inFlight.removeFirst()
    }

    private func afterLongAnswer(keepAlive: Bool) {
        if isLinkExclusive, inFlight.isEmpty { dropLink() }
        guard keepAlive else { return leave(lingering: context.isEnding) }
        answerAfterLong()
        if owedBytes <= context.comfortableOutputBytes { link?.clientDrained(owner) }
        pumpAfterReply()
    }

    /// Answers the replies after a long one, up to the next long one.
    private func answerAfterLong() {
        guard let work = unfinished else { return }
        var later = work.repliesAfterLong[...]
        work.repliesAfterLong = []
        while socket != nil, let next = later.popFirst() {
            switch next {
            case .whole(let reply): render(&reply.bytes)
            case .skipped(let reason): respondSkipped(reason)
            }
            if work.long != nil {
                work.long?.laterReplies = Array(later)
                work.long?.waitingBytes += later.reduce(0) { if case .whole(let reply) = $1 { $0 + reply.bytes.count } else { $0 } }
                return
            }
        }
    }

    /// Keeps what arrives during a long answer.
    func hold(_ bytes: UnsafeRawBufferPointer, isWhole: Bool) {
        keep(bytes)
        guard isWhole, let work = unfinished else { return }
        if let reason = work.skipped {
            work.skipped = nil
            work.long?.laterReplies.append(.skipped(reason))
        } else {
            work.long?.waitingBytes += work.reply.count
            work.long?.laterReplies.append(.whole(HeldBuffer(work.reply.takeAll())))
        }
        if owedBytes > context.comfortableOutputBytes { noteUnsent() }
    }

    /// Bytes that the client has not read, rendered or not.
    var owedBytes: Int { bufferedBytes + (unfinished?.long?.owedBytes ?? 0) }

    /// How many of the commands in flight already have a reply.
    var answeredInFlight: Int { unfinished?.long.map { 1 + $0.laterReplies.count } ?? 0 }
}
