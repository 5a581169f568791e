import Bytes
import Forwarding
import Routing

/// Replies: each is passed on in its turn.
extension ClusterSession {
    private static let shortQueueMax: Int = 32

    private var head: Int { pending.head }

    /// Handles the next replies of `node`.
    ///
    /// - Parameter ends: where each whole reply ends. What follows the last one is a part of the next reply.
    public func received(_ bytes: UnsafeRawBufferPointer, ends: [Int], from node: ClusterMap.Node) {
        let lane = lane(of: node)
        var (start, index) = (0, 0)
        while index < ends.count {
            var run = passOnRun(bytes, from: start, ends, index, lane)
            if run == 0 { run = gatherRun(bytes, from: start, ends, index, lane) }
            if run == 0 { received(UnsafeRawBufferPointer(rebasing: bytes[start..<ends[index]]), isEnd: true, lane) }
            index += max(1, run)
            start = ends[index - 1]
        }
        if start < bytes.count { received(UnsafeRawBufferPointer(rebasing: bytes[start...]), isEnd: false, lane) }
    }

    /// Passes on all replies in one piece whose turn it is. Returns their number.
    private func passOnRun(_ bytes: UnsafeRawBufferPointer, from start: Int, _ ends: [Int], _ index: Int, _ lane: ReplyLane) -> Int {
        guard pushes.isEmpty, invalidations.isEmpty, refusedSlots.isEmpty else { return 0 }
        var count = 0
        while index + count < ends.count, count < lane.awaited.count, lane.awaited[count].place == head {
            let replyStart = count == 0 ? start : ends[index + count - 1]
            if let record = pending[head] {
                guard record.answer == nil, record.outline == nil else { break }
                let reply = UnsafeRawBufferPointer(rebasing: bytes[replyStart..<ends[index + count]])
                sendPlainCopies()
                if !record.copies.isEmpty { sendCopies(of: record, after: reply) { Array(reply) } }
            } else if !plainCopies.isEmpty, bytes[replyStart] == UInt8(ascii: "-") {
                sendPlainCopies()
                plainCopies.take(upTo: head) { _, _ in }
            }
            pending.removeFirst()
            count += 1
        }
        guard count > 0 else { return 0 }
        lane.awaited.dropFirst(count)
        sendPlainCopies()
        isReplyBegun = false
        answers.answer(bytes, from: start, ends: ends[index..<(index + count)])
        if !pending.isEmpty { passOnReady() }
        return count
    }

    /// Takes all replies in one piece that are parts of the same answer. Returns their number; 0 if the next one is not that simple.
    private func gatherRun(_ bytes: UnsafeRawBufferPointer, from start: Int, _ ends: [Int], _ index: Int, _ lane: ReplyLane) -> Int {
        guard refusedSlots.isEmpty, let place = lane.awaited.first?.place, let record = pending[place], let answer = record.answer, answer.takesRuns
        else { return 0 }
        let count = answer.append(run: bytes, from: start, ends: ends[index...], lane.awaited.all)
        guard count > 0 else { return 0 }
        lane.awaited.dropFirst(count)
        invalidations.replyArrived(at: place)
        answer.node = lane.node
        ended(record)
        return count
    }

    /// Handles the next reply of a node, or a part of it.
    private func received(_ bytes: UnsafeRawBufferPointer, isEnd: Bool, _ lane: ReplyLane) {
        guard var next = lane.awaited.first else { return }
        recordPlainCopies(upTo: next.place)
        invalidations.replyArrived(at: next.place)
        if isEnd, !refusedSlots.isEmpty { refusedSlots.remove(Int(next.slot)) }
        // The mirrors need a reply that comes early or in pieces.
        if let record = pending[next.place], !record.copies.isEmpty, record.outline == nil { record.gather() }
        if !isEnd, next.place == head, let record = pending[head] { stopGatheringIfLarge(record, lane) }
        if next.place < head {
            if next.asksStreamEnd { noteStreamEnd(bytes.bindMemory(to: UInt8.self).span, isEnd: isEnd, lane) }
            if next.isSetup, bytes.first == UInt8(ascii: "-") { links.setupWasRefused(by: lane.node) }
            if isEnd { lane.awaited.dropFirst() }
        } else if let record = pending[next.place], let answer = record.answer {
            answer.append(bytes, to: max(0, Int(next.part)))
            answer.node = lane.node
            guard isEnd else { return }
            lane.awaited.dropFirst()
            answer.completed(max(0, Int(next.part)))
            ended(record)
        } else if next.place == head {
            answers.answer(bytes)
            isReplyBegun = !isEnd
            pending[head]?.outline?.read(bytes.bindMemory(to: UInt8.self).span)
            guard isEnd else { return }
            if let record = pending[head], let outline = record.outline { sendCopies(of: record, after: outline.answer) }
            answers.answerEnded(nil)
            lane.awaited.dropFirst()
            pending.removeFirst()
            passOnReady()
        } else {
            lane.held.append(bytes)
            next.heldBytes += bytes.count
            if isEnd {
                lane.awaited.dropFirst()
                lane.arrived.append(next)
            } else {
                lane.awaited.first = next
            }
        }
    }

    private func noteStreamEnd(_ reply: Span<UInt8>, isEnd: Bool, _ lane: ReplyLane) {
        guard let place = lane.nextPlace else { return }
        pending[place]?.streamEnds?.received(reply, isEnd: isEnd)
    }

    /// Lets the reply whose turn it is pass in parts if it is large, reaches the client unchanged, and nothing else needs the whole of it.
    private func stopGatheringIfLarge(_ record: PendingRequest, _ lane: ReplyLane) {
        guard !record.needsWholeReply, let beginning = record.answer?.largeBeginning, let index = nodes.firstIndex(of: lane.node) else { return }
        let isTransaction = record.transaction.take() != nil
        // An EXEC must not be sent again without its transaction.
        if isTransaction { lane.awaited.first?.isRerun = true }
        if !record.copies.isEmpty { record.outline = ReplyOutline(beginning.span, isOfTransaction: isTransaction) }
        record.answer = nil
        pending.firstLane = index
        isReplyBegun = true
        beginning.withUnsafeBytes { answers.answer($0) }
    }

    func failed(_ record: PendingRequest, part: Int, _ failure: RequestFailure) {
        // EXEC tells what a trial could not. Only a split transaction must know that a master is gone: none of its parts may run then.
        if record.transaction?.isTrial == true, failure == .unknown || failure == .cutShort || !record.isSilent {
            return transactions.finish(record, ClusterReply.queued)
        }
        if record.refusedScript != nil { return probeEnded(record, isAnswered: false) }
        let failure = record.sweep.take()?.mayHaveRemovedKeys == true ? .unknown : failure
        let answer = record.gather()
        if !answer.hasFailed, !record.isSilent { links.count(failure == .unknown ? .unknown : .notExecuted) }
        answer.failed(max(0, part), failure)
        ended(record)
    }

    /// Passes an answer on if it is complete and its turn has come.
    func ended(_ record: PendingRequest) {
        guard let answer = record.answer, answer.isComplete, transactions.accepts(answer, to: record) else { return }
        if record.refusedScript != nil { return probeEnded(record, isAnswered: true) }
        if let sweep = record.sweep.take() { return pageEnded(of: sweep, record, answer) }
        record.observer.take()?(answer)
        // The server answers a blocking command together with the write that has woken it, whose copy must reach the mirrors first.
        if record.options.mayBlock, !record.copies.isEmpty {
            record.options.delayMilliseconds = max(1, record.options.delayMilliseconds)
            pending.time(record)
        }
        if record.place == head { passOnReady() }
    }

    private func pageEnded(of former: KeyspaceSweep, _ record: PendingRequest, _ answer: GatheredAnswer) {
        var sweep = former
        let step = sweep.pageWasAnswered(answer.reply)
        answer.reopen()
        if case .reply(let reply) = step { return complete(record, reply) }
        record.sweep = sweep
        record.refusedSince = 0
        insert(WaitingRequest(record, sweep.request, slot: sweep.slot))
    }

    /// Sends what has run of the request whose answer is passed on now. So the mirrors get the client's commands in its order.
    private func sendCopies(of record: PendingRequest, after reply: UnsafeRawBufferPointer, serverReply: () -> [UInt8]) {
        record.copies.visit { part, copy in
            copy.forEachDelivery(after: reply) { delivery in
                let name = part < 0 && delivery.mirror.comparesReplies ? copy.comparedName : nil
                let comparison = name.flatMap { links.comparison(of: $0.span, at: delivery.mirror.pool) }
                comparison?.isAcrossProtocols = protocolVersion == 3
                comparison?.answered(serverReply())
                delivery.bytes.withUnsafeBytes { links.mirror($0, count: delivery.count, of: copy.sender, to: delivery.mirror.pool, comparison) }
            }
        }
    }

    private func sendPlainCopies() {
        guard !plainCopies.isEmpty else { return }
        var copies = plainCopies.takeAll()
        copies.takeRuns(upTo: head - 1) { mirror, requests, count in links.mirror(requests, count: count, of: sender, to: mirror, nil) }
        plainCopies.putBack(copies)
    }

    private func sendCopies(of record: PendingRequest, after answer: GatheredAnswer) {
        answer.reply.withUnsafeBytes { sendCopies(of: record, after: $0) { answer.serverReply } }
    }

    func passOnReady() {
        if !pushes.isEmpty, !isReplyBegun {
            pushes.withUnsafeBytes { answers.push($0) }
            pushes = []
        }
        if !invalidations.isEmpty { invalidations.passOn(before: head, to: answers) }
        while !pending.isEmpty {
            if let record = pending[head], let answer = record.answer {
                guard record.isDue(now: now) else { return }
                if !record.copies.isEmpty { sendCopies(of: record, after: answer) }
                if !record.isSilent { answer.pass(to: answers) }
            } else {
                let lane = lanes[pending.firstLane]
                guard let arrived = lane.arrived.first, arrived.place == head else { return passOnPart(lane) }
                passOn(arrived.heldBytes, lane)
                answers.answerEnded(nil)
                lane.arrived.dropFirst()
            }
            pending.removeFirst()
            if !invalidations.isEmpty { invalidations.passOn(before: head, to: answers) }
        }
    }

    /// Passes on the received part of the reply whose turn it is.
    private func passOnPart(_ lane: ReplyLane) {
        guard var next = lane.awaited.first, next.place == head, next.heldBytes > 0 else { return }
        passOn(next.heldBytes, lane)
        isReplyBegun = true
        next.heldBytes = 0
        lane.awaited.first = next
    }

    private func passOn(_ count: Int, _ lane: ReplyLane) {
        var held = lane.held.takeAll()
        held.withUnsafeBytes { answers.answer(UnsafeRawBufferPointer(rebasing: $0[..<count])) }
        held.consume(count)
        lane.held.putBack(held)
    }

    // MARK: Requests that return

    /// Handles an error by which `node` says that it did not run its next request.
    public func refused(_ request: [UInt8], by error: Span<UInt8>, from node: ClusterMap.Node, now: Int) {
        self.now = now
        recordPlainCopies()
        let lane = lane(of: node)
        guard let next = lane.awaited.first else { return }
        lane.awaited.dropFirst()
        if next.asksStreamEnd { return noteStreamEnd(error, isEnd: true, lane) }
        guard next.place >= head else {
            if let place = lane.nextPlace { pending[place]?.transaction?.refusal = [UInt8](error) }
            return
        }
        let record = pending.record(at: next.place)
        guard next.slot != ReplyLane.bound else { return complete(record, ClusterReply.ok, part: Int(next.part)) }
        guard !record.waitsForReplicas, case .resend(let resumed) = RecoveryPolicy.verdict(.resend(request), from: record.streamEnds) else {
            return failed(record, part: Int(next.part), .unknown)
        }
        if isOfReplica(next, from: node) { return readRefused(request, next, lane) }
        unsettledUntil = pending.nextPlace
        if next.slot >= 0 { refusedSlots.insert(Int(next.slot)) }
        if record.transaction == nil, record.refusedScript == nil,
            let reply = OvertakenRequest.error(for: request.span, refusedBy: error, later: links.requestsInFlight(at: node), commands.table)
        {
            links.mapIsDoubted(by: node)
            _ = record.takeBack(request, part: Int(next.part))
            complete(record, reply, part: Int(next.part))
        } else if record.transaction == nil {
            redirect(WaitingRequest(record, returned: resumed, next), by: error, next, lane)
        } else {
            transactions.refused(record, error, by: node)
        }
        pumpAfterRefusal(by: lane)
    }

    /// A node can refuse a whole pipeline. A long queue is then looked at once, behind the last refusal.
    func pumpAfterRefusal(by lane: ReplyLane) {
        if waiting.count <= Self.shortQueueMax || lane.awaited.isEmpty {
            pump(now: now)
        }
    }

    private func redirect(_ refused: WaitingRequest, by error: Span<UInt8>, _ awaited: ReplyLane.Awaited, _ lane: ReplyLane) {
        var again = refused
        let record = refused.record
        let request = refused.request
        let answer = record.gather()
        // A command that has blocked since its last refusal may wait for as long again.
        if record.refusedSince == 0 || record.sentAt > 0 && now - record.sentAt > Self.substituteMilliseconds { record.refusedSince = now }
        if NotMasterReply.isStreamGone(error) { answer.unblocking = [UInt8](error) }
        if Redirection(error) == .tryAgain, refused.part < answer.partCount, sendKeyByKey(refused, answer) { return }
        // A cursor means nothing to the node that has the key now.
        if Redirection(error)?.slot != nil, let restarted = ScanCursor.restarted(request.span) {
            guard links.restartsScans else {
                links.mapIsDoubted(by: lane.node)
                return complete(record, ScanCursor.staleReply)
            }
            again.request = restarted
        }
        if record.refusedScript == nil, let script = RefusedScript(request, error: error, awaited, at: lane.node) {
            return probe(script, for: record, lane)
        }
        if Redirection(error) == .tryAgain { record.awaitsEndOfMove() }
        // However often it is repeated, it is given up in time.
        again.since = record.refusedSince
        record.watch?.refused()
        again.redirect(Redirection(error), map, by: lane.node, now: now, queueLength: waiting.count)
        if case .ask = again.target, map.isMoving(again.slot) {} else { links.mapIsDoubted(by: lane.node) }
        record.refusedScript?.target = again.target
        insert(again)
    }

    /// Sends the probe of a script ahead of all that waits: it must find the node as the script did.
    private func probe(_ script: RefusedScript, for record: PendingRequest, _ lane: ReplyLane) {
        var probe = WaitingRequest(record, script.probe, script.awaited.isAsking ? .ask(lane.node) : .node(lane.node), slot: Int(script.awaited.slot))
        probe.mayAskReplica = false
        record.refusedScript = script
        probedSlots.append(probe.slot)
        if links.canSend(to: lane.node) { put(probe, into: lane) } else { insert(probe) }
    }

    /// Sends a script again if its refusal is proved. Otherwise its client gets the error, if the probe shows that it is the script's own.
    private func probeEnded(_ record: PendingRequest, isAnswered: Bool) {
        guard var script = record.refusedScript.take() else { return }
        if let index = probedSlots.firstIndex(of: Int(script.awaited.slot)) { probedSlots.remove(at: index) }
        record.takeBack(script.probe, part: -1)
        record.gather().reopen()
        if !isAnswered { _ = script.prove(by: map) }
        guard let target = script.target else { return isAnswered ? complete(record, script.error) : failed(record, part: 0, .unknown) }
        var again = WaitingRequest(record, script.request, isAnswered ? target : .owner, slot: Int(script.awaited.slot))
        again.since = record.refusedSince
        again.mayAskReplica = script.awaited.isRead
        insert(again)
    }

    /// Handles the loss of the link to `node`, with the verdicts on all requests in flight there.
    ///
    /// - Parameter replyHasBegun: whether a part of the first one's reply was received.
    public func returned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from node: ClusterMap.Node, now: Int) {
        self.now = now
        recordPlainCopies()
        let lane = lane(of: node)
        unsettledUntil = pending.nextPlace
        avoid(lane)
        guard !replyHasBegun || retractReply(of: node) else { return }
        // A script that stands for a read is about all keys, and would see any later write.
        let mayHaveWritten: [Bool] = zip(requests, lane.awaited.all).map { $0 == .unknown && pending[$1.place]?.scriptedRead == nil }
        let lastPossibleWrite: Int = mayHaveWritten.lastIndex(of: true) ?? -1
        for (index, request) in requests.enumerated() {
            guard let next = lane.awaited.first else { break }
            lane.awaited.dropFirst()
            guard next.place >= head, !doWithout(next) else { continue }
            returned(request, next, precedesWrite: index < lastPossibleWrite)
        }
        pump(now: now)
    }

    /// Forgets the part of its next reply that `node` has sent. Returns false if the client has got it, and cannot forget it.
    public func retractReply(of node: ClusterMap.Node) -> Bool {
        let lane = lane(of: node)
        guard let next = lane.awaited.first, next.place >= head else { return true }
        if next.place == head, isReplyBegun {
            guard answers.retractAnswer() else { return false }
            isReplyBegun = false
            pending[head]?.outline = nil
        }
        pending[next.place]?.answer?.restart(max(0, Int(next.part)))
        lane.dropPartialReply()
        return true
    }

    /// Puts a request back in line for its slot, or answers it.
    private func returned(_ request: ReturnedRequest, _ next: ReplyLane.Awaited, precedesWrite: Bool) {
        let record = pending.record(at: next.place)
        let part = Int(next.part)
        guard next.slot != ReplyLane.bound else { return complete(record, ClusterReply.ok, part: part) }
        guard !record.waitsForReplicas else { return failed(record, part: part, .unknown) }
        var verdict = request.bounded(byteCount: record.transaction?.commands.count) { !record.cutShortParts.insert(part).inserted }
        if record.transaction != nil, verdict.isToRun { verdict = RecoveryPolicy.verdict(onTransactionEndingIn: verdict, canBeginAgain: true) }
        if case .unknown = verdict, !precedesWrite, let read = record.scriptedRead { verdict = .rerun(read) }
        let isSecondLoss = RecoveryPolicy.isSecondLoss(isRerun: next.isRerun, blockedMilliseconds: record.options.mayBlock ? now - record.sentAt : 0)
        switch RecoveryPolicy.action(on: RecoveryPolicy.verdict(verdict, from: record.streamEnds), mayRerun: !isSecondLoss) {
        case .send where record.transaction != nil: transactions.sendAgain(record)
        case .send(let bytes, let isRerun):
            var again = WaitingRequest(record, returned: bytes, next)
            links.count(request)
            again.isRerun = isRerun
            // The other links of a server that has died end a moment later, and a read gets only one more try.
            if isRerun, !next.isRead { again.notBefore = now + WaitingRequest.pauseMilliseconds }
            insert(again)
        case .answer(let reply): complete(record, reply, part: part)
        case .fail(let failure): failed(record, part: part, failure)
        }
    }
}
