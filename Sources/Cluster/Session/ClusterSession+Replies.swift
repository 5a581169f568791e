import Bytes
import Forwarding
import RESP
import Routing

/// Replies: each is passed on in its turn.
extension ClusterSession {
    /// Handles the next replies of `node`.
    ///
    /// - Parameter ends: where each whole reply ends. What follows the last one is a part of the next reply.
    public func received(_ bytes: UnsafeRawBufferPointer, ends: [Int], from node: ClusterMap.Node) {
        let lane = lane(of: node)
        var (start, index) = (0, 0)
        while index < ends.count {
            let run = gathered.isEmpty ? passOnRun(bytes, from: start, ends, index, lane) : gatherRun(bytes, from: start, ends, index, lane)
            if run == 0 { received(UnsafeRawBufferPointer(rebasing: bytes[start..<ends[index]]), isEnd: true, lane) }
            index += max(1, run)
            start = ends[index - 1]
        }
        if start < bytes.count { received(UnsafeRawBufferPointer(rebasing: bytes[start...]), isEnd: false, lane) }
    }

    /// Passes on all replies in one piece whose turn it is. Returns their number.
    private func passOnRun(_ bytes: UnsafeRawBufferPointer, from start: Int, _ ends: [Int], _ index: Int, _ lane: ReplyLane) -> Int {
        guard pushes.isEmpty, refusedSlots.isEmpty, outline == nil else { return 0 }
        var count = 0
        while index + count < ends.count, let next = lane.awaited.first, next.place == head {
            lane.awaited.dropFirst()
            places.dropFirst()
            head += 1
            count += 1
        }
        guard count > 0 else { return 0 }
        isReplyBegun = false
        answers.answer(bytes, from: start, ends: ends[index..<(index + count)])
        if !places.isEmpty { passOnReady() }
        return count
    }

    /// Takes all replies in one piece that are parts of the same answer. Returns their number; 0 if the next one is not that simple.
    private func gatherRun(_ bytes: UnsafeRawBufferPointer, from start: Int, _ ends: [Int], _ index: Int, _ lane: ReplyLane) -> Int {
        guard refusedSlots.isEmpty, let place = lane.awaited.first?.place, place >= head, let answer = gathered[place], answer.takesRuns
        else { return 0 }
        let count = answer.append(run: bytes, from: start, ends: ends[index...], lane.awaited.all)
        guard count > 0 else { return 0 }
        lane.awaited.dropFirst(count)
        answer.node = lane.node
        ended(answer)
        return count
    }

    /// Handles the next reply of a node, or a part of it.
    private func received(_ bytes: UnsafeRawBufferPointer, isEnd: Bool, _ lane: ReplyLane) {
        guard var next = lane.awaited.first else { return }
        if isEnd, !refusedSlots.isEmpty { refusedSlots.remove(Int(next.slot)) }
        if !isEnd, next.place == head, !gathered.isEmpty { stopGatheringIfLarge(lane) }
        if next.place < head {
            if next.asksStreamEnd { noteStreamEnd(bytes.bindMemory(to: UInt8.self).span, isEnd: isEnd, lane) }
            if next.isSetup, bytes.first == UInt8(ascii: "-") { links.setupWasRefused(by: lane.node) }
            if isEnd { lane.awaited.dropFirst() }
        } else if let answer = gathered[next.place] {
            answer.append(bytes, to: max(0, Int(next.part)))
            answer.node = lane.node
            guard isEnd else { return }
            lane.awaited.dropFirst()
            answer.completed(max(0, Int(next.part)))
            ended(answer)
        } else if next.place == head {
            answers.answer(bytes)
            isReplyBegun = !isEnd
            outline?.read(bytes.bindMemory(to: UInt8.self).span)
            guard isEnd else { return }
            if let outline = outline.take() { sendCopies(at: head, after: outline.answer) }
            answers.answerEnded(nil)
            lane.awaited.dropFirst()
            advance()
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
        gathered[place]?.streamEnds?.received(reply, isEnd: isEnd)
    }

    /// Lets the reply whose turn it is pass in parts if it is large, reaches the client unchanged, and nothing else needs the whole of it.
    private func stopGatheringIfLarge(_ lane: ReplyLane) {
        guard let beginning = gathered[head]?.largeBeginning, units[head].map({ !$0.isTrial && $0.rewrites.isEmpty }) != false, delayedCount == 0,
            refusedScripts[head] == nil, !silentPlaces.contains(head), observers[head] == nil,
            !copies.all.contains(where: { $0.place == head && $0.copy.needsWholeReply }), let index = nodes.firstIndex(of: lane.node)
        else { return }
        // An EXEC must not be sent again without its transaction.
        if units[head] != nil { lane.awaited.first?.isRerun = true }
        if copies.first?.place == head { outline = ReplyOutline(beginning.span, isOfTransaction: units[head] != nil) }
        (units[head], gathered[head], places.first, isReplyBegun) = (nil, nil, Int16(index), true)
        beginning.withUnsafeBytes { answers.answer($0) }
    }

    func failed(_ place: Int, _ part: Int, _ failure: RequestFailure) {
        // Only a split transaction must know that a master is gone: none of its parts may run then.
        if units[place]?.isTrial == true, failure == .unknown || failure == .cutShort || observers[place] == nil { return acceptTrial(place) }
        let answer = gathered[place] ?? GatheredAnswer(place: place)
        gathered[place] = answer
        if refusedScripts[place] != nil { return probeEnded(answer, isAnswered: false) }
        if !answer.hasFailed, !silentPlaces.contains(place) { links.count(failure == .unknown ? .unknown : .notExecuted) }
        answer.failed(max(0, part), failure)
        ended(answer)
    }

    /// Passes an answer on if it is complete and its turn has come.
    func ended(_ answer: GatheredAnswer) {
        guard answer.isComplete, !repeatsTransaction(answer) else { return }
        if !refusedScripts.isEmpty, refusedScripts[answer.place] != nil { return probeEnded(answer, isAnswered: true) }
        if !observers.isEmpty { observers.removeValue(forKey: answer.place)?(answer) }
        if !units.isEmpty { noteOutcome(answer) }
        if hasBlockingCopies { holdIfWoken(answer) }
        if answer.place == head { passOnReady() }
    }

    /// Passes on what has come for the next requests.
    private func advance() {
        places.dropFirst()
        head += 1
        passOnReady()
    }

    func passOnReady() {
        if !pushes.isEmpty, !isReplyBegun {
            pushes.withUnsafeBytes { answers.push($0) }
            pushes = []
        }
        while let index = places.first {
            if let answer = gathered[head] {
                // A silent answer may still be repeated by a node that refuses it, but nobody waits for it.
                guard answer.isComplete, !answer.awaitsMap, !isHeldBack(answer) else { return }
                gathered[head] = nil
                if !copies.isEmpty { sendCopies(at: head, after: answer) }
                if !units.isEmpty { units[head] = nil }
                if !patience.isEmpty { patience[head] = nil }
                if silentPlaces.isEmpty || silentPlaces.remove(head) == nil { answer.pass(to: answers) }
            } else {
                let lane = lanes[Int(index)]
                guard let arrived = lane.arrived.first, arrived.place == head else { return passOnPart(lane) }
                passOn(arrived.heldBytes, lane)
                answers.answerEnded(nil)
                lane.arrived.dropFirst()
            }
            places.dropFirst()
            head += 1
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
        answers.answer(UnsafeRawBufferPointer(rebasing: lane.held.readable[..<count]))
        lane.held.consume(count)
    }

    // MARK: Requests that return

    /// Handles an error by which `node` says that it did not run its next request.
    public func refused(_ request: [UInt8], by error: Span<UInt8>, from node: ClusterMap.Node, now: Int) {
        self.now = now
        let lane = lane(of: node)
        guard let next = lane.awaited.first else { return }
        lane.awaited.dropFirst()
        if next.asksStreamEnd { return noteStreamEnd(error, isEnd: true, lane) }
        guard next.place >= head else { return noteRefusalInTransaction(error, lane) }
        guard next.slot != ReplyLane.bound else { return endBound(next) }
        // No other master knows the writes that it is about.
        guard next.place != waitPlace else { return failed(next.place, Int(next.part), .unknown) }
        if isOfReplica(next, from: node) { return readRefused(request, next, lane) }
        unsettledUntil = nextPlace
        if next.slot >= 0 { refusedSlots.insert(Int(next.slot)) }
        if units[next.place] != nil { return transactionRefused(next.place, error, by: node) }
        guard case .resend(let request) = RecoveryPolicy.verdict(.resend(request), from: gathered[next.place]?.streamEnds) else {
            return failed(next.place, Int(next.part), .unknown)
        }
        var again = WaitingRequest(place: next.place, part: Int(next.part), slot: Int(next.slot), request: request, target: .owner)
        let answer = gathered[next.place] ?? GatheredAnswer(place: next.place)
        gathered[next.place] = answer
        // A command that has blocked since its last refusal may wait for as long again.
        if answer.refusedSince == 0 || answer.sentAt > 0 && now - answer.sentAt > Self.substituteMilliseconds { answer.refusedSince = now }
        if NotMasterReply.isStreamGone(error) { answer.unblocking = [UInt8](error) }
        if Redirection(error) == .tryAgain, Int(next.part) < answer.partCount, sendKeyByKey(again, answer) { return pump(now: now) }
        // A cursor means nothing to the node that has the key now.
        if Redirection(error)?.slot != nil, let restarted = ScanCursor.restarted(request.span) {
            guard links.restartsScans else {
                links.mapIsDoubted()
                return complete(next.place, ScanCursor.staleReply)
            }
            again.request = restarted
        }
        if refusedScripts[next.place] == nil, let script = RefusedScript(request, error: error, next, at: node) { return probe(script, lane) }
        // However often it is repeated, it is given up in time.
        again.since = answer.refusedSince
        again.isWatch = next.isWatch
        again.mayAskReplica = next.isRead
        if next.isWatch { watchWasRefused() }
        answer.refusalCounts[again.part, default: 0] += 1
        again.redirect(Redirection(error), map, by: node, count: answer.refusalCounts[again.part] ?? 0, now: now)
        if case .ask = again.target, map.isMoving(again.slot) {} else { links.mapIsDoubted() }
        refusedScripts[next.place]?.target = again.target
        insert(again)
        pump(now: now)
    }

    /// Sends the probe of a script ahead of all that waits: it must find the node as the script did.
    private func probe(_ script: RefusedScript, _ lane: ReplyLane) {
        refusedScripts[script.awaited.place] = script
        if links.canSend(to: lane.node) {
            if script.awaited.isAsking { prepare(lane.node, by: ClusterReply.asking) }
            lane.append(script.probe.span, script.awaited)
        } else {
            let target: WaitingRequest.Target = script.awaited.isAsking ? .ask(lane.node) : .node(lane.node)
            insert(WaitingRequest(place: script.awaited.place, slot: Int(script.awaited.slot), request: script.probe, target: target))
        }
        pump(now: now)
    }

    /// Sends a script again if its refusal is proved. Otherwise its client gets the error, if the probe shows that it is the script's own.
    private func probeEnded(_ answer: GatheredAnswer, isAnswered: Bool) {
        guard var script = refusedScripts.removeValue(forKey: answer.place) else { return }
        answer.reopen()
        if !isAnswered { _ = script.prove(by: map) }
        guard let target = script.target else { return isAnswered ? complete(answer.place, script.error) : fail(answer.place, .unknown) }
        var again = WaitingRequest(place: answer.place, slot: Int(script.awaited.slot), request: script.request, target: isAnswered ? target : .owner)
        again.since = answer.refusedSince
        again.mayAskReplica = script.awaited.isRead
        insert(again)
    }

    /// Handles the loss of the link to `node`, with the verdicts on all requests in flight there.
    ///
    /// - Parameter replyHasBegun: whether a part of the first one's reply was received.
    public func returned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from node: ClusterMap.Node, now: Int) {
        self.now = now
        let lane = lane(of: node)
        unsettledUntil = nextPlace
        avoid(lane)
        guard !replyHasBegun || retractReply(of: node) else { return }
        for request in requests {
            guard let next = lane.awaited.first else { break }
            lane.awaited.dropFirst()
            guard next.place >= head, !doWithout(next) else { continue }
            if next.slot == ReplyLane.bound { endBound(next) } else { returned(next.place == waitPlace ? .unknown : request, next) }
        }
        pump(now: now)
    }

    /// Forgets the part of its next reply that `node` has sent. Returns false if the client has got it, and cannot forget it.
    public func retractReply(of node: ClusterMap.Node) -> Bool {
        let lane = lane(of: node)
        guard let next = lane.awaited.first, next.place >= head else { return true }
        if next.place == head, isReplyBegun {
            guard answers.retractAnswer() else { return false }
            (isReplyBegun, outline) = (false, nil)
        }
        gathered[next.place]?.restart(max(0, Int(next.part)))
        lane.dropPartialReply()
        return true
    }

    private func endBound(_ next: ReplyLane.Awaited) { complete(next.place, ClusterReply.ok, part: Int(next.part)) }

    /// Puts a request back in line for its slot, or answers it.
    private func returned(_ request: ReturnedRequest, _ next: ReplyLane.Awaited) {
        let (part, unit) = (Int(next.part), units[next.place])
        let verdict = request.bounded(byteCount: unit?.requests.count) {
            cutShort = cutShort.filter { $0.place >= head } + [(next.place, next.part)]
            return cutShort.dropLast().contains { $0 == (next.place, next.part) }
        }
        if gathered[next.place] == nil { gathered[next.place] = GatheredAnswer(place: next.place) }
        let answer = gathered[next.place]
        let blocked = answer.flatMap { $0.isBlockingRead ? now - $0.sentAt : nil } ?? 0
        let mayRerun = unit == nil && !RecoveryPolicy.isSecondLoss(isRerun: next.isRerun, blockedMilliseconds: blocked)
        switch RecoveryPolicy.action(on: RecoveryPolicy.verdict(verdict, from: answer?.streamEnds), mayRerun: mayRerun) {
        case .send where unit != nil: repeatTransaction(next.place)
        case .send(let bytes, let isRerun):
            var again = WaitingRequest(
                place: next.place, part: part, slot: Int(next.slot), request: bytes, target: next.slot < 0 ? .oneMaster : .owner)
            links.count(request)
            (again.isRerun, again.isWatch, again.mayAskReplica) = (isRerun, next.isWatch, next.isRead)
            // The other links of a server that has died end a moment later, and a read gets only one more try.
            if isRerun, !next.isRead { again.notBefore = now + WaitingRequest.pauseMilliseconds }
            insert(again)
        case .answer(let reply): complete(next.place, reply, part: part)
        case .fail(let failure): failed(next.place, part, failure)
        }
    }
}
