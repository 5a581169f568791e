import Bytes
import Forwarding
import RESP
import Routing

/// Requests that wait: for a master, for an earlier request of their slot, or for a slot on its way to another node.
extension ClusterSession {
    /// Sends a request if nothing is in its way; otherwise it waits.
    func wait(_ request: WaitingRequest) {
        var request = request
        request.followsReads = request.slot < 0 && awaitsReplicaRead(of: -1)
        let isFree = waiting.isEmpty || (!request.isForAll && !waitingSlots.contains(request.slot))
        if !isFree || !start(request) { insert(request) }
    }

    /// Keeps the order of places.
    func insert(_ request: WaitingRequest) {
        var request = request
        if request.since == 0 { request.since = now }
        waitingBytes += request.request.count
        let index = waiting.lastIndex { ($0.place, $0.part) <= (request.place, request.part) }
        waiting.insert(request, at: index.map { $0 + 1 } ?? waiting.startIndex)
        waitingSlots.add(request)
        countWaiting()
    }

    /// The verdicts on the client's unanswered requests if nothing more is sent. Only a request that waits with all its parts has not run.
    public var verdictsIfStopped: [ReturnedRequest] {
        var waitingParts: [Int: Int] = [:]
        for request in waiting where request.isUntouched {
            waitingParts[request.place, default: 0] += 1
        }
        return (pending.head..<pending.nextPlace).compactMap { place in
            guard let record = pending[place] else { return .unknown }
            guard !record.isSilent else { return nil }
            return waitingParts[place] == (record.answer?.partCount ?? 1) ? .notExecuted : .unknown
        }
    }

    /// Takes over a new map.
    public func mapChanged(_ map: ShardMap, now: Int) {
        recordPlainCopies()
        if map.commands !== self.map.commands { learned = learned.map { map.commands.extended(to: $0.table) } }
        movingSlots.mapChanged(from: self.map, to: map, lanes)
        if !exchange(&self.map, with: map).hasRoutes(of: map) {
            hasFormerPlans = true
            transactions.routesChanged()
        }
        unsettledUntil = pending.nextPlace
        for lane in lanes where map.state(of: lane.node)?.isAnswering == false { for awaited in Array(lane.awaited.all) { _ = doWithout(awaited) } }
        pump(now: now)
    }

    /// Lets an answer do without the reply of a master that is gone. Returns false if it needs that.
    func doWithout(_ awaited: ReplyLane.Awaited) -> Bool {
        guard let record = pending[awaited.place], record.answer?.skip(Int(awaited.part)) == true else { return false }
        ended(record)
        return true
    }

    /// Tries waiting requests again, because links or time have changed.
    public func pump(now: Int) {
        self.now = now
        if !unreadyNodes.isEmpty { unreadyNodes = [] }
        if hasFormerPlans { Replanning(session: self).runIfSettled() }
        transactions.proceed()
        if pending.timedCount > 0 { checkTimes() }
        guard !waiting.isEmpty else { return flush() }
        let awaitsOthers = links.awaitsSlowReader || links.awaitsCopies
        let bytes: Int = waitingBytes
        var all: ArraySlice<WaitingRequest> = exchange(&waiting, with: [])
        waitingBytes = bytes
        var blocked: WaitingSlots = WaitingSlots()
        // The time for finding a master does not run for a request that waits for replies, nor for those behind a part of a transaction.
        var excused: Set<Int> = []
        var refused: Set<Int> = []
        for index in all.indices {
            var request: WaitingRequest = all[index]
            let followsLoneRequest: Bool = request.place > lonePlace && isAloneInFlight || waiting.last.map(awaitsTurnAlone) == true
            if followsLoneRequest, refused.isEmpty, waiting.last?.place ?? -1 <= request.place {
                // None of the rest can go, and a pipeline of such commands would look at all of it for each reply.
                lastExcuse = (request.place..<pending.nextPlace, now)
                all.removeFirst(max(0, index - all.startIndex - waiting.count))
                all.replaceSubrange(..<index, with: waiting)
                waiting = exchange(&all, with: [])
                waitingSlots.addAll()
                break
            }
            if lastExcuse.places.contains(request.place) { request.since = max(request.since, lastExcuse.at) }
            if refused.contains(request.slot) { request.record.waitsBehindRefusal(now: now) }
            if awaitsOthers || awaitsReplies(request) || excused.contains(request.slot) { request.since = now }
            let isBlocked = request.isForAll ? !waiting.isEmpty : blocked.contains(request.slot)
            guard isBlocked || !start(request) else {
                waitingBytes -= request.request.count
                continue
            }
            blocked.add(request)
            if request.precondition?.state == .open { excused.insert(request.slot) }
            if request.record.refusedSince > 0 { refused.insert(request.slot) }
            waiting.append(request)
            waitingSlots.add(request)
        }
        countWaiting()
        flush()
    }

    /// How long one master may take for what any other can answer, in milliseconds.
    static let substituteMilliseconds = 200

    /// Sends a request to one master, and to another if that takes too long.
    func askAnyMaster(_ request: [UInt8], for record: PendingRequest) {
        record.answer = GatheredAnswer(place: record.place, partCount: 2)
        record.answer?.isAnsweredByFirst = true
        record.substitute = (request, now + Self.substituteMilliseconds)
        pending.time(record)
        wait(WaitingRequest(record, request, .oneMaster, part: 0))
    }

    private func checkTimes() {
        for record in pending.records where record.isTimed {
            if record.answer?.isComplete == true {
                if record.heldUntil == 0 { record.heldUntil = now + record.options.delayMilliseconds }
            } else if record.patienceEndsAt > 0 {
                giveUpIfLate(record)
            } else if let (request, time) = record.substitute, now >= time + usualReplyMilliseconds {
                askSubstitute(request, for: record)
            }
        }
        passOnReady()
    }

    private func askSubstitute(_ request: [UInt8], for record: PendingRequest) {
        let asked = lanes.first { $0.awaited.all.contains { $0.place == record.place } }?.node ?? masters.one
        guard let other = map.pools.first?.masters.first(where: { $0 != asked && links.isServing($0) && links.canSend(to: $0) }) else { return }
        record.substitute = nil
        lane(of: other).append(request.span, ReplyLane.Awaited(place: record.place, part: 1, slot: -1))
    }

    /// Lets later replies pass one that nobody gets.
    private func giveUpIfLate(_ record: PendingRequest) {
        // Its links may have to be opened first.
        let opening = waiting.contains { $0.record === record } ? Self.substituteMilliseconds : 0
        guard now >= record.patienceEndsAt + 2 * usualReplyMilliseconds + opening else { return }
        waitingBytes -= waiting.reduce(0) { $1.record === record ? $0 + $1.request.count : $0 }
        waiting.removeAll { $0.record === record }
        countWaiting()
        record.answer?.giveUp()
    }

    /// Returns whether `request` must wait for replies: a node can still refuse what is in flight, which would then run after it.
    private func awaitsReplies(_ request: WaitingRequest) -> Bool {
        if hasFormerPlans || request.precondition?.state == .open || !request.mayAskReplica && awaitsReplicaRead(of: request.slot) { return true }
        if isAloneInFlight && request.place > lonePlace || awaitsChangeOfServer(request) { return true }
        if isProbed(request.slot) || isGuarded(request.slot) { return true }
        return request.runsAlone && awaitsReplyOfSlot
    }

    private var awaitsReplyOfSlot: Bool { lanes.contains { $0.awaited.all.contains { $0.slot >= 0 } } }

    /// Returns whether `request` is about all keys, and waits for the replies to earlier ones.
    private func awaitsTurnAlone(_ request: WaitingRequest) -> Bool { request.isForAll && request.runsAlone && awaitsReplyOfSlot }

    /// Whether a request about all keys is in flight.
    var isAloneInFlight: Bool { pending[lonePlace]?.answer?.isComplete == false }

    /// Sends a request if that is possible now, or gives it up. Returns false if it must wait.
    private func start(_ request: WaitingRequest) -> Bool {
        let record = request.record
        // Another master has answered in place of this one.
        guard record.place >= pending.head else { return true }
        let outerPlace = exchange(&databases.sendingPlace, with: request.place)
        defer { databases.sendingPlace = outerPlace }
        if request.precondition?.state == .failed {
            transactions.finish(record, ClusterReply.aborted)
            return true
        }
        guard !awaitsReplies(request) else { return false }
        if record.refusedScript?.prove(by: map) == true {
            var probe = request
            probe.target = .owner
            return start(probe)
        }
        if request.since > 0, links.recovery(ofPool: map.pool(ofSlot: request.slot)).isOverdue(afterMilliseconds: now - request.since) {
            giveUp(request)
            return true
        }
        if request.since > 0, links.isAbandoned(request.request, afterMilliseconds: now - request.since) {
            giveUp(request, as: .abandoned)
            return true
        }
        if request.foundClusterDown, failsWithShard(request) { return true }
        guard now >= request.notBefore else { return false }
        if transactions.answersForWatch(record) { return true }
        if case .every(let route, let pools) = request.target { return spread(request, route, in: pools) }
        if case .written = request.target { return startWait(request) }
        if request.isRerun, !links.prepareRerun(of: request.request, at: request.mayAskReplica ? nil : node(for: request)) {
            failed(request.record, part: request.part, .unknown)
            return true
        }
        if request.mayAskReplica, let isSent = startRead(request) { return isSent }
        if request.slot == ReplyLane.bound, case .node(let node) = request.target, !map.masters.contains(node) {
            complete(request.record, ClusterReply.ok, part: request.part)
            return true
        }
        var successor: ClusterMap.Node?
        if let answer = record.answer, let (nodes, former) = record.addressees, nodes.indices.contains(request.part) {
            guard map.cluster(ofSlot: request.slot)?.lacksMaster != true else { return failsWithShard(request) }
            successor = masters.successor(of: nodes[request.part], among: nodes, in: former)
            guard successor != nil else {
                if answer.skip(request.part, isObsolete: true) {
                    ended(record)
                } else {
                    failed(request.record, part: request.part, map.noMaster(for: request.slot))
                }
                return true
            }
        }
        guard let node = successor ?? node(for: request) else { return failsWithShard(request) }
        if request.slot >= 0, unsettledUntil > pending.head, isInFlight(request.slot, elsewhereThan: node) { return false }
        guard !unreadyNodes.contains(node) else { return false }
        if case .channelMaster = request.target, !links.mayPublish(at: node) { return false }
        guard links.canSend(to: node) else {
            if isRefused(request, by: node) || fails(request, with: node) { return true }
            unreadyNodes.append(node)
            return false
        }
        // The link may have been replaced just now.
        if transactions.answersForWatch(record) { return true }
        guard links.mayCopy(byteCount: request.request.count + (record.transaction?.commands.count ?? 0), to: node) else { return false }
        put(request, into: lane(of: node))
        return true
    }

    private func giveUp(_ request: WaitingRequest, as failure: RequestFailure? = nil) {
        if !request.record.isSilent { links.foundNoMaster(for: request.request, isPart: request.part >= 0) }
        let isLoading = node(for: request).map { map.state(of: $0)?.isLoading ?? links.isLoading($0) } ?? false
        let awaitsMove = request.record.hasMetMove && !request.foundClusterDown && node(for: request).map(links.isServing) == true
        let cause: RequestFailure = isLoading ? .masterLoading : awaitsMove ? .slotMoves : map.noMaster(for: request.slot)
        failed(request.record, part: request.part, links.isOutOfFiles ? .outOfFiles : failure ?? cause)
    }

    /// Gives a request up at once if its master is. Returns whether it has.
    private func fails(_ request: WaitingRequest, with node: ClusterMap.Node) -> Bool {
        let needed = request.record.answer?.isAnsweredByFirst == true ? map.pools.first?.masters ?? [] : [node]
        guard needed.allSatisfy(links.isGivenUp), !links.canSend(to: node) else { return false }
        giveUp(request)
        return true
    }

    /// Does the same for a request that waits for any missing shard of its pools.
    private func failsWithShard(_ request: WaitingRequest, in pools: [Int]? = nil) -> Bool {
        guard (pools ?? [map.pool(ofSlot: request.slot)]).contains(where: links.hasGivenUpShard) else { return false }
        giveUp(request)
        return true
    }

    func put(_ request: WaitingRequest, into lane: ReplyLane) {
        let record = request.record
        var awaited = ReplyLane.Awaited(place: request.place, part: Int32(request.part), slot: Int32(request.slot))
        awaited.isRerun = request.isRerun
        awaited.isRead = request.mayAskReplica
        if case .ask = request.target { awaited.isAsking = true }
        record.sentAt = now
        if let watch = record.watch { transactions.watchBegins(watch, at: lane.node) }
        let bytes = record.transaction == nil ? serverForm(of: request, awaited, at: lane.node) : []
        if record.options.mayBlock { askStreamEnds(ahead: bytes, for: record, at: lane, isAsking: awaited.isAsking) }
        if awaited.isAsking { prepare(lane.node, by: ClusterReply.asking) }
        if let companion = record.options.companion { prepare(lane.node, by: companion) }
        if request.slot >= 0, map.isMoving(request.slot), record.transaction != nil || MovingSlotGuard.isNeeded(for: bytes.span, commands) {
            movingSlots.close(request.slot)
        }
        guard let transaction = record.transaction else { return lane.append(bytes.span, awaited) }
        transactions.send(transaction, of: record, awaited, lane)
    }

    private func serverForm(of request: WaitingRequest, _ awaited: ReplyLane.Awaited, at node: ClusterMap.Node) -> [UInt8] {
        let record = request.record
        guard !record.isVerbatim else { return request.request }
        if record.sweep != nil { lonePlace = record.place }
        let bytes = record.page?.request ?? request.request
        // Of a request to all masters, the mirrors get one copy.
        let isMirrored = !record.isSilent && record.watch == nil && record.refusedScript == nil && (record.addressees == nil || request.part == 0)
        let clientForm = request.request
        let page = record.sweep?.page(inDatabase: sentDatabase, over: (node, links.linkNumber(of: node)))
        let sent = page ?? rewritten(bytes.span, pool: map.pool(ofSlot: request.slot))
        if let preparation = sent?.preparation { prepare(node, by: preparation) }
        noteSent(clientForm.span, as: sent, awaited, isMirrored: isMirrored)
        return sent?.bytes ?? bytes
    }

    private func askStreamEnds(ahead request: [UInt8], for record: PendingRequest, at lane: ReplyLane, isAsking: Bool) {
        record.streamEnds = StreamEnds(request.span)
        for question in record.streamEnds?.questions ?? [] {
            if isAsking { prepare(lane.node, by: ClusterReply.asking) }
            lane.append(question.span, ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1, asksStreamEnd: true))
        }
    }

    /// Answers a request with the error by which `node` refuses the client. Returns false if it does not.
    func isRefused(_ request: WaitingRequest, by node: ClusterMap.Node) -> Bool {
        guard let error = links.refusal(by: node) else { return false }
        complete(request.record, error, part: request.part)
        return true
    }

    private func node(for request: WaitingRequest) -> ClusterMap.Node? {
        switch request.target {
        case .owner where request.record.transaction?.isTrial == true && request.slot < 0: transactions.trialMaster
        case .node(let node) where map.masters.contains(node), .ask(let node) where map.masters.contains(node): node
        // The node that was named may have been replaced while the request waited.
        case .owner, .node, .ask: request.slot >= 0 ? map.owner(of: request.slot) : masters.one
        case .oneMaster: masters.one
        case .channelMaster: map.pools.first.flatMap(masters.channelMaster)
        case .every, .written: nil
        }
    }

    /// Sends a WAIT to the masters that the client has written to. If there are none, it may have written over another connection, and
    /// all are asked.
    private func startWait(_ request: WaitingRequest) -> Bool {
        let written = map.masters.filter(links.hasWritten)
        let targets = written.isEmpty ? map.masters.filter { map.slot(of: $0) != nil } : written
        guard !targets.isEmpty, targets.allSatisfy({ links.canSend(to: $0) }) else {
            return targets.contains { isRefused(request, by: $0) || fails(request, with: $0) }
        }
        guard targets.allSatisfy({ awaitedCount(of: $0) == 0 && links.isBetweenReplies($0) }) else { return false }
        request.record.answer = GatheredAnswer(place: request.place, partCount: targets.count, .by(.least), changesData: false)
        lonePlace = request.place
        for (index, node) in targets.enumerated() {
            lane(of: node).add(ReplyLane.Awaited(place: request.place, part: Int32(index), slot: -1))
            links.sendWait(request.request, to: node)
        }
        return true
    }

    /// Sends a request to all masters, or all nodes, once each of them can take it.
    private func spread(_ request: WaitingRequest, _ route: CommandRoute, in pools: [Int]) -> Bool {
        guard let all = masters.nodes(for: route, in: pools) else { return failsWithShard(request, in: pools) }
        // A node that has run the request in a transaction does not get it again.
        let targets = all.filter { request.precondition?.state != .met(at: $0) }
        if targets.isEmpty, !all.isEmpty {
            complete(request.record, ClusterReply.ok)
            return true
        }
        let merge: ReplyMerge =
            switch route {
            case .everyNode(let merge), .everyMaster(let merge), .everyPresent(let merge): .by(merge)
            default: .by(.succeeded)
            }
        if targets.isEmpty, case .everyServing = route {
            failed(request.record, part: request.part, map.noMaster(for: request.slot))
            return true
        }
        // The number of entries is not the sum: some are the same.
        let sent = if case .by(.slowLogLength) = merge { CommandWriter.encode("SLOWLOG", "GET", "-1") } else { request.request }
        guard !targets.isEmpty, targets.allSatisfy({ links.canSend(to: $0) }) else {
            return targets.contains { isRefused(request, by: $0) || fails(request, with: $0) }
        }
        request.record.answer = GatheredAnswer(
            place: request.place, partCount: targets.count, merge, request: request.request, changesData: request.record.answer?.changesData ?? true
        )
        request.record.addressees = (targets, map)
        if request.runsAlone { lonePlace = request.place }
        if case .everyPresent = route { request.record.answer?.needsEveryPart = false }
        if case .everyPresent(.succeeded) = route { map.masters.filter { !all.contains($0) }.forEach(links.missedScript) }
        for (index, node) in targets.enumerated() {
            let slot = map.slot(of: node) ?? map.pool(of: node).map { ShardMap.slot(inPool: $0.index) } ?? -1
            put(WaitingRequest(request.record, sent, slot: slot, part: index), into: lane(of: node))
        }
        return true
    }
}
