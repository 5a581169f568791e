import Bytes
import Gateway
import HTTP1
import Upstream

/// The memory of an HTTP client, and what happens if all clients together hold too much.
extension HTTPConnection {
    /// Returns whether more input may be added to an incomplete request that holds `held` bytes. If not, reading pauses until
    /// there is memory.
    func mayTakeIn(_ held: Int, isUnfinished: Bool) -> Bool {
        guard isUnfinished, !context.memory.mayGrow(held, by: inputCount) else {
            if unfinished?.memorySince != nil { unfinished?.memorySince = nil }
            return true
        }
        if unfinished?.memorySince == nil { begunWork.memorySince = context.loop.nowMilliseconds }
        return false
    }

    /// Returns whether a large request must wait for the loop's next turn.
    func isPostponed(_ inputCount: Int) -> Bool {
        guard inputCount > PostponedWork.largeBytes else { return false }
        if unfinished?.isPostponed == true { return true }
        guard context.isTurnLong else { return false }
        begunWork.isPostponed = true
        context.postpone { [weak self] in self?.resumePostponed() }
        return true
    }

    /// Continues in the next turn.
    private func resumePostponed() {
        unfinished?.isPostponed = false
        pump()
    }

    /// Reads on once there is memory again. Refuses a request that has waited for it too long.
    func sweepWaitForMemory(since: Int, now: Int) {
        pump()
        guard socket != nil, unfinished?.memorySince != nil, now - since > context.memory.waitMilliseconds, isQuiet else { return }
        refuseForMemory()
    }

    private func refuseForMemory() {
        context.counters.memoryRefusals += 1
        if let webSocket { return webSocket.close(1013, "The proxy is short of memory.") }
        respond(.outOfMemory, awaitedFraming.closing)
    }

    var heldBytes: Int {
        guard let unfinished else { return bufferedBytes }
        return owedBytes + unfinished.reply.capacity + unfinished.input.capacity + bodyBytes + unfinished.plannedBytes
            + (unfinished.webSocket?.messageBytes ?? 0)
    }

    func evict() {
        if isQuiet, bodyBytes > MemoryBounds.smallBytes, bufferedBytes == 0 { return refuseForMemory() }
        end()?.abort()
    }

    /// Keeps a part of a reply, if the reply is not too large and there is memory.
    func keep(_ part: UnsafeRawBufferPointer) {
        let work = begunWork
        guard work.skipped == nil else { return }
        let count = work.reply.count + part.count
        if count > context.settings.http.maxReplyBytes {
            work.skipped = .tooLarge
        } else if count > MemoryBounds.smallBytes, !context.memory.mayHold(part.count) {
            work.skipped = .noMemory
        } else {
            return work.reply.append(part)
        }
        work.reply.removeAll()
    }

    /// Answers a command whose reply was skipped.
    func respondSkipped(_ reason: UnfinishedWork.Skipped) {
        let shown = inFlight.removeFirst()
        if isLinkExclusive, inFlight.isEmpty { dropLink() }
        switch reason {
        case .tooLarge: respond(GatewayAnswer(status: 502, message: "the reply is larger than http.max_reply allows"), shown)
        case .noMemory:
            context.counters.memoryRefusals += 1
            respond(.outOfMemoryForReply, shown)
        }
        pump()
    }
}
