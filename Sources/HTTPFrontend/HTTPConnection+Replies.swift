import Bytes
import EventLoop
import Forwarding
import Gateway
import HTTP1
import Observability
import RESP
import Rendering
import Upstream

/// Replies to an HTTP client, and requests that return from a lost link.
extension HTTPConnection {
    var replyTaking: ReplyTaking { .singly }

    /// Smaller responses are sent together at the end of the turn.
    private static var copiedBytesMax: Int { 16 << 10 }

    private static var wholeResultBytesMax: Int { 1 << 20 }

    /// Receives the reply to the oldest command in flight, or a part of it.
    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard link === self.link, !inFlight.isEmpty else { return }
        unfinished?.cutShortCount = 0
        dispatcher.repliesArrived(at: pool, for: owner)
        pool.timeScripts(bytes, completing: count, for: owner)
        if count > 0, usualReplies < NewcomerWindow.usualMax { usualReplies &+= 1 }
        if unfinished?.results != nil { return takeResults(bytes) }
        takeReply(bytes, isWhole: count > 0)
        if count == 0 { beginResultsIfLarge() }
    }

    /// Lets the result of a transaction pass command by command, so that it is not held whole.
    private func beginResultsIfLarge() {
        guard let work = unfinished, work.reply.count > Self.wholeResultBytesMax, work.long == nil, let shown = inFlight.first,
            let (count, start) = shown.batch?.beginResults(in: work.reply.readable.bindMemory(to: UInt8.self).span)
        else { return }
        for _ in 1..<count { inFlight.append(shown) }
        (work.results, work.transaction) = ((ReplyFramer(nestingDepthMax: pool.nestingDepthMax), count), nil)
        let begun = work.reply.takeAll()
        takeResults(UnsafeRawBufferPointer(rebasing: begun.readable[start...]))
    }

    private func takeResults(_ bytes: UnsafeRawBufferPointer) {
        var start = 0
        while start < bytes.count, var (framer, count) = unfinished?.results {
            var end = bytes.count
            let outcome = framer.advance(bytes.bindMemory(to: UInt8.self).span, from: start)
            let isWhole = if case .reply = outcome { true } else { false }
            if case .reply(_, let next) = outcome { (end, count) = (next, count - 1) }
            unfinished?.results = count > 0 ? (framer, count) : nil
            takeReply(UnsafeRawBufferPointer(rebasing: bytes[start..<end]), isWhole: isWhole)
            start = end
        }
    }

    /// - Parameter isWhole: whether the reply ends with `bytes`.
    @inline(__always) private func takeReply(_ bytes: UnsafeRawBufferPointer, isWhole: Bool) {
        if unfinished?.long != nil { return hold(bytes, isWhole: isWhole) }
        guard isWhole else { return keep(bytes) }
        guard let unfinished, unfinished.skipped != nil || !unfinished.reply.isEmpty else { return render(bytes) }
        if let reason = unfinished.skipped {
            unfinished.skipped = nil
            respondSkipped(reason)
        } else {
            unfinished.reply.append(bytes)
            var whole = unfinished.reply.takeAll()
            render(&whole)
        }
    }

    /// Writes the most common responses to a pipeline in one go.
    func takeLeading(_ bytes: Span<UInt8>, countMax: Int, from link: SharedLink) -> (count: Int, byteCount: Int) {
        guard link === self.link, hasRepliesOfUsualSize, unfinished?.long == nil, webSocket == nil, !pool.shortScripts.isTiming, let socket else {
            return (0, 0)
        }
        let (rules, countMax, room) = (rules, min(countMax, inFlight.count - 1), context.comfortableOutputBytes - socket.unsentBytes)
        var (taken, start, total) = (0, 0, 0)
        while taken < countMax, total < room, start < bytes.count, let end = ReplyFramer.wholeReply(bytes, from: start),
            let written = GatewayResponse.write(inFlight[taken], reply: bytes.extracting(start..<end), rules, at: { socket.place(for: $0) })
        {
            socket.noteWritten(written)
            count(200, .json)
            (taken, start, total) = (taken &+ 1, end, total &+ written)
        }
        inFlight.dropFirst(taken)
        context.counters.bytesToClients += total
        return (taken, start)
    }

    /// Renders a reply that arrived in parts, here or on another thread.
    func render(_ reply: inout ByteBuffer) { if !renderElsewhere(&reply) { render(reply.readable) } }

    private func render(_ reply: UnsafeRawBufferPointer) {
        let shown = inFlight.removeFirst()
        if inFlight.isEmpty { inFlight.returnMemory(to: &http.presentationReserve) }
        if reply.first == UInt8(ascii: "-"), let verdict = SealedVerdict(reply.bindMemory(to: UInt8.self).span) {
            respond(verdict == .unknown ? .outcomeUnknown : .masterUnavailable, shown)
            if shown.framing.keepAlive { continueAfterResponse(keepAlive: true) }
            return
        }
        if webSocket != nil { return respondFrame(shown, reply.bindMemory(to: UInt8.self).span) }
        if let batch = shown.batch { return add(reply.bindMemory(to: UInt8.self).span, to: batch) }
        if shown.isPreface {
            shown.takePreface(reply.bindMemory(to: UInt8.self).span)
            if isLinkExclusive, inFlight.isEmpty { dropLink() }
            return pumpAfterReply()
        }
        let http = http
        let span = reply.bindMemory(to: UInt8.self).span
        // The most common responses are written directly to where they are sent from.
        if let socket, !tellsSyncToken(shown), let written = GatewayResponse.write(shown, reply: span, rules, at: { socket.place(for: $0) }) {
            socket.noteWritten(written)
            count(200, LoopCounters.HTTPFormat(shown.format))
            noteSent(written, socket)
            return continueAfterResponse(keepAlive: true)
        }
        http.scratch.removeAll(keepingCapacity: true)
        let status = GatewayResponse.append(shown, reply: span, rules, to: &http.scratch)
        addSyncToken(shown)
        answered(status, shown.format, keepAlive: shown.framing.keepAlive)
    }

    /// A reply is needed whole to render the response, so a large one stays on its link.
    func receivesLargeReply(from link: SharedLink) {
        usualReplies = 0
        (socket?.carrier as? HTTP2Stream)?.receivesLargeReply()
    }

    var hasRepliesOfUsualSize: Bool { usualReplies >= NewcomerWindow.usualMax }

    /// The most commands that may be in flight.
    var pipelineMax: Int {
        let most = context.settings.http.maxPipeline
        return hasRepliesOfUsualSize ? most : min(most, context.newcomers.size)
    }

    /// Makes a shared link wait for a client that does not read: replies in flight would arrive nevertheless.
    func noteUnsent() {
        let owed = owedBytes
        guard socket != nil, let link, !isLinkExclusive || unfinished?.results != nil, !inFlight.isEmpty, owed > context.comfortableOutputBytes else {
            return
        }
        if owed > context.outputLimitBytes { link.waitFor(owner) } else { link.waitIfAlone(owner) }
    }

    func linkGaveUpWaiting(_ link: SharedLink) {
        guard link === self.link, let socket = end() else { return }
        context.cutsForOutput(socket)
        socket.abort()
    }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        guard link === self.link else { return }
        // Nothing runs again for a client that has left.
        if hasEnded { return leave() }
        var verdicts = dispatcher.recover(requests, at: pool, for: owner)
        if awaitsSharedTransaction { verdicts = verdicts.suffix(1) }
        if let count = unfinished?.results?.count { verdicts = Array(repeating: .unknown, count: count) }
        requeue(verdicts, database: link.state.database, isCounted: true)
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard link === self.link else { return }
        let verdicts = dispatcher.recover(refused: request, inFlight: inFlight.count - answeredInFlight, at: pool, for: owner)
        requeue(verdicts, database: link.state.database, isCounted: false)
    }

    /// Puts the steps for the requests in flight before everything received since.
    ///
    /// - Parameter isCounted: whether the metrics count the verdicts. They do not count redirections.
    private func requeue(_ verdicts: [ReturnedRequest], database: Int, isCounted: Bool) {
        forgetPartOfReply()
        let awaited = inFlight.takeAll()
        let answeredCount = min(answeredInFlight, awaited.count)
        for shown in awaited.prefix(answeredCount) { inFlight.append(shown) }
        var returned = Array(zip(awaited.dropFirst(answeredCount), verdicts))
        // Either all of a transaction has run or nothing. The verdict on EXEC, its last command, decides.
        if returned.last?.0.batch?.isTransaction == true { returned.removeFirst(returned.count - 1) }
        let steps = returned.map { shown, verdict in
            let verdict = possible(verdict, for: shown)
            if isCounted { pool.count(verdict) }
            return step(for: verdict, shown, database: database)
        }
        begunWork.backlog.putFirst(steps)
        pump()
    }

    /// Returns what can be done of `verdict`. The replies to a transaction on a dedicated link are read one by one, so it cannot begin again.
    private func possible(_ verdict: ReturnedRequest, for shown: ReplyPresentation) -> ReturnedRequest {
        let isTransaction = shown.batch?.isTransaction == true
        return switch verdict {
        case .resend where isTransaction: awaitsSharedTransaction ? verdict : .notExecuted
        case .resend(let arguments) where isCutShortAgain(arguments): .notExecuted
        case .rerun where isTransaction, .reply where isTransaction: .unknown
        default: verdict
        }
    }

    private func step(for verdict: ReturnedRequest, _ shown: ReplyPresentation, database: Int) -> Step {
        let transaction = shown.batch?.isTransaction == true ? shown.batch : nil
        switch verdict {
        case .resend(let request), .rerun(let request):
            if transaction != nil, let batch = unfinished?.transaction { return .transaction(batch) }
            let isRerun = if case .rerun = verdict { true } else { false }
            return .run(GatewayCommand(again: request, database: database, shown, isRerun: isRerun, sender: unfinished?.blocked?.sender))
        case .unknown, .notExecuted:
            let answer: GatewayAnswer = verdict == .unknown ? .outcomeUnknown : .masterUnavailable
            return transaction.map { .respond(answer, $0.presentation.framing) } ?? .refusedPart(answer, shown)
        case .reply(let reply): return .reply(shown, reply)
        }
    }

    /// Returns whether a large request was cut short for the second time. Without this limit, it might be sent forever.
    private func isCutShortAgain(_ arguments: [UInt8]) -> Bool {
        guard arguments.count > LargeRequest.bytesMin else { return false }
        begunWork.cutShortCount += 1
        return begunWork.cutShortCount > 1
    }

    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) { requestsReturned(reads, replyHasBegun: false, from: link) }

    private func respondFrame(_ shown: ReplyPresentation, _ reply: Span<UInt8>) {
        http.scratch.removeAll(keepingCapacity: true)
        WebSocketAnswer.append(shown, reply: reply, rules, to: &http.scratch)
        webSocket?.noteActivity()
        answered(200, shown.format, keepAlive: true)
    }

    func respond(_ shown: ReplyPresentation, reply: [UInt8]) {
        if webSocket != nil { return respondFrame(shown, reply.span) }
        if let batch = shown.batch { return add(reply.span, to: batch) }
        // The command after it gets the same answer.
        if shown.isPreface { return }
        http.scratch.removeAll(keepingCapacity: true)
        let status = GatewayResponse.append(shown, reply: reply.span, rules, to: &http.scratch)
        addSyncToken(shown)
        answered(status, shown.format, keepAlive: shown.framing.keepAlive)
    }

    func respond(_ answer: GatewayAnswer, _ shown: ReplyPresentation) {
        if shown.isPreface { return }
        guard let batch = shown.batch, !batch.isTransaction else { return respond(answer, shown.framing) }
        noteRefusal(answer)
        if batch.add(answer) { respond(batch) } else if batch.hasPart { sendPart(of: batch) }
    }

    private func add(_ reply: Span<UInt8>, to batch: BatchAnswer) {
        if batch.add(reply) { return respond(batch) }
        if batch.hasPart { sendPart(of: batch) }
        if isLinkExclusive, inFlight.isEmpty { dropLink() }
        pumpAfterReply()
    }

    /// Sends the finished part of a long answer.
    private func sendPart(of batch: BatchAnswer) {
        http.scratch.removeAll(keepingCapacity: true)
        if batch.appendPart(rules, to: &http.scratch) { count(200, .json) }
        sendScratch()
    }

    private func respond(_ batch: BatchAnswer) {
        if batch.isTransaction { unfinished?.transaction = nil }
        if batch.hasRunTransaction, let link, !link.isSpent { pool.transactions.transactionRan(as: link.state.identity) }
        http.scratch.removeAll(keepingCapacity: true)
        let status = batch.append(rules, to: &http.scratch)
        if batch.hasBegun { return endParts(of: batch) }
        addSyncToken(batch.presentation)
        answered(status, .json, keepAlive: batch.presentation.framing.keepAlive)
    }

    private func endParts(of batch: BatchAnswer) {
        sendScratch()
        if isLinkExclusive, inFlight.isEmpty { dropLink() }
        if batch.keepsConnection { pumpAfterReply() } else { leave(lingering: context.isEnding) }
    }

    /// Counts a response, and how long it took if it is the one that is timed.
    func count(_ status: Int, _ format: LoopCounters.HTTPFormat) {
        context.counters.countResponse(status: status, format)
        if !http.logged.isEmpty { logAnswer(status) }
        guard http.timedRequest.owner == owner.key else { return }
        http.latencies.record(context.loop.turnStamp &- http.timedRequest.since)
        http.timedRequest.owner = 0
    }

    /// Counts and sends the response in the loop's scratch buffer.
    private func answered(_ status: Int, _ format: RenderFormat, keepAlive: Bool) {
        count(status, LoopCounters.HTTPFormat(format))
        sendScratch()
        continueAfterResponse(keepAlive: keepAlive)
    }

    /// Continues after a response.
    private func continueAfterResponse(keepAlive: Bool) {
        if isLinkExclusive, inFlight.isEmpty { dropLink() }
        // The client may already be sending the next request, if it did not know that this was the last response.
        if keepAlive { pumpAfterReply() } else { leave(lingering: context.isEnding) }
    }

    private func sendScratch() {
        let http = http
        if let socket {
            // The kernel takes most of a large response at once, so that there is little to copy.
            http.scratch.withUnsafeBytes { if $0.count > Self.copiedBytesMax { socket.sendNow($0) } else { socket.send($0) } }
            noteSent(http.scratch.count, socket)
        }
        if http.scratch.capacity > HTTPLoopState.scratchRetainedBytes { http.scratch = [] }
    }

    private func noteSent(_ count: Int, _ socket: StreamSocket) {
        noteActivity()
        context.counters.bytesToClients += count
        if socket.unsentBytes > context.comfortableOutputBytes { noteUnsent() }
    }

    /// Logs that a client was refused.
    private func noteRefusal(_ answer: GatewayAnswer) {
        guard answer.refusesClient else { return }
        if answer.status == 401 { context.counters.authenticationFailures += 1 }
        context.refusedClient(socket, .http, user: answer.user, "\(answer)")
    }

    func respond(_ answer: GatewayAnswer, _ framing: ResponseFraming) {
        noteRefusal(answer)
        if let webSocket {
            return webSocket.send { [rules] in WebSocketAnswer.append(answer, isRaw: webSocket.isRaw, rules, to: &$0) }
        }
        http.scratch.removeAll(keepingCapacity: true)
        answer.append(framing, rules, to: &http.scratch)
        count(answer.status, .own)
        context.counters.bytesToClients += http.scratch.count
        http.scratch.withUnsafeBytes { socket?.send($0) }
        // The client may still be sending its body.
        if !framing.keepAlive { leave(lingering: true) }
    }
}

extension LoopCounters.HTTPFormat {
    /// The format for metrics, by renderer.
    init(_ format: RenderFormat) {
        switch format.renderer {
        case .json: self = .json
        case .raw: self = .raw
        case .messagePack: self = .msgpack
        case .text: self = .text
        case .xml: self = .xml
        }
    }
}
