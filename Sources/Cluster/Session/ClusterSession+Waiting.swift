import Bytes
import Forwarding
import RESP
import Routing

/// A request that could not be sent yet, or must be sent again.
struct WaitingRequest {
    enum Target {
        /// The owner of its slot.
        case owner
        case node(ClusterMap.Node)
        /// A node that runs it although the slot is not its own yet.
        case ask(ClusterMap.Node)
        case oneMaster
        case channelMaster
        case every(CommandRoute, pools: [Int])
        /// The masters to which the client has written, with a WAIT.
        case written
        /// The owner, with a whole transaction.
        case transaction
    }

    let place: Int
    var part = -1
    /// -1 for none.
    var slot: Int
    var request: [UInt8]
    var target: Target
    /// Since when it waits, in monotonic milliseconds.
    var since = 0
    /// When to try it again at the earliest.
    var notBefore = 0
    /// Whether it has lost a link before.
    var isRerun = false
    /// Whether it is a WATCH.
    var isWatch = false
    /// Decides whether it is sent; nil if nothing does.
    var precondition: Precondition?
    /// See ``ClusterSession/companion``.
    var companion: [UInt8] = []
    /// Whether it is about all keys, so that everything before it must have run, and nothing after it.
    var runsAlone = false
    /// Whether it is a read that a replica may answer.
    var mayAskReplica = false
    /// Whether it has no slot and waits for reads at replicas. It may write any key.
    var followsReads = false

    /// Whether it concerns all keys, so that nothing may overtake it.
    var isForAll: Bool {
        switch target {
        case .every, .written: true
        default: followsReads
        }
    }

    /// How long to wait where nothing tells when the slot is ready, in milliseconds.
    static let pauseMilliseconds = 10

    /// How many redirections are followed without a pause. Two nodes can name each other.
    private static let quickRedirectionsMax = 5

    /// Decides where to try next.
    ///
    /// - Parameter count: how often it has been refused.
    mutating func redirect(_ redirection: Redirection?, _ map: ShardMap, by node: ClusterMap.Node, count: Int, now: Int) {
        if count > Self.quickRedirectionsMax { notBefore = now + Self.pauseMilliseconds }
        // The node knows keys that we did not.
        if slot < 0, part < 0, let named = redirection?.slot { slot = ShardMap.slot(named, inPool: map.pool(ofSlot: slot)) }
        if let (other, isAsking) = redirection?.next(after: node, in: map.cluster(ofSlot: slot)) {
            target = isAsking ? .ask(other) : .node(other)
        } else {
            notBefore = now + Self.pauseMilliseconds
        }
        if slot < 0 { target = .oneMaster }
    }
}

/// What the answers to earlier requests say of later ones: whether to send them.
final class Precondition {
    enum State: Equatable {
        case open, failed
        /// With the node that has answered.
        case met(at: ClusterMap.Node)
    }

    var state = State.open
}

/// Requests that wait: for a master, for an earlier request of their slot, or for a slot on its way to another node.
extension ClusterSession {
    /// Sends a request if nothing is in its way; otherwise it waits.
    func wait(_ request: WaitingRequest) {
        var request = request
        request.companion = companion
        if isBlockingRead { gathered[request.place]?.isBlockingRead = true }
        if isRerun { request.isRerun = true }
        request.mayAskReplica = mayAskReplica
        request.followsReads = request.slot < 0 && awaitsReplicaRead(of: -1)
        let isFree = waiting.isEmpty || (!request.isForAll && !waiting.contains { $0.slot == request.slot || $0.isForAll })
        if !isFree || !start(request) { insert(request) }
    }

    /// Keeps the order of places.
    func insert(_ request: WaitingRequest) {
        var request = request
        if request.since == 0 { request.since = now }
        waitingBytes += request.request.count
        let index = waiting.lastIndex { ($0.place, $0.part) <= (request.place, request.part) }
        waiting.insert(request, at: index.map { $0 + 1 } ?? 0)
    }

    /// Takes over a new map.
    public func mapChanged(_ map: ShardMap, now: Int) {
        if map.commands !== self.map.commands { learned = nil }
        self.map = map
        unsettledUntil = nextPlace
        for lane in lanes where map.state(of: lane.node)?.isAnswering == false { for awaited in Array(lane.awaited.all) { _ = doWithout(awaited) } }
        pump(now: now)
    }

    /// Lets an answer do without the reply of a master that is gone. Returns false if it needs that.
    func doWithout(_ awaited: ReplyLane.Awaited) -> Bool {
        guard let answer = gathered[awaited.place], answer.skip(Int(awaited.part)) else { return false }
        ended(answer)
        return true
    }

    /// Tries waiting requests again, because links or time have changed.
    public func pump(now: Int) {
        self.now = now
        if !unreadyNodes.isEmpty { unreadyNodes = [] }
        if spreading?.isTried == true { spreading.take()?.run(in: self) }
        if !patience.isEmpty { giveUpOnSilentAnswers() }
        if delayedCount > 0 { beginDelays() }
        if !substitutes.isEmpty { askSubstitutes() }
        guard !waiting.isEmpty else { return flush() }
        let (all, bytes) = (waiting, waitingBytes)
        waiting = []
        waitingBytes = bytes
        var blocked: Set<Int> = []
        // The time for finding a master does not run for a request that waits for replies, nor for those behind a part of a transaction.
        var excused: Set<Int> = []
        for var request in all {
            if awaitsReplies(request) || excused.contains(request.slot) { request.since = now }
            let isBlocked = request.isForAll ? !waiting.isEmpty : blocked.contains(request.slot) || blocked.contains(Int.max)
            guard isBlocked || !start(request) else {
                waitingBytes -= request.request.count
                continue
            }
            blocked.insert(request.isForAll ? .max : request.slot)
            if request.precondition?.state == .open { excused.insert(request.slot) }
            waiting.append(request)
        }
        flush()
    }

    /// How long one master may take for what any other can answer, in milliseconds.
    static let substituteMilliseconds = 200

    /// Sends a request to one master, and to another if that takes too long.
    func askAnyMaster(_ request: Span<UInt8>) {
        let place = expectGathered(partCount: 2)
        gathered[place]?.isAnsweredByFirst = true
        let copy = [UInt8](request)
        substitutes[place] = (copy, now + Self.substituteMilliseconds)
        wait(WaitingRequest(place: place, part: 0, slot: -1, request: copy, target: .oneMaster))
    }

    private func askSubstitutes() {
        for (place, substitute) in substitutes {
            guard place >= head, gathered[place]?.isComplete == false else {
                substitutes[place] = nil
                continue
            }
            guard now >= substitute.at + usualReplyMilliseconds else { continue }
            let asked = lanes.first { $0.awaited.all.contains { $0.place == place } }?.node
            let other = map.pools.first?.masters.first { $0 != asked ?? masters.one && links.isServing($0) && links.canSend(to: $0) }
            guard let other else { continue }
            substitutes[place] = nil
            lane(of: other).append(substitute.request.span, ReplyLane.Awaited(place: place, part: 1, slot: -1))
        }
    }

    /// Lets later replies pass those that nobody gets, if they take too long.
    private func giveUpOnSilentAnswers() {
        for (place, end) in patience where now >= end + 2 * usualReplyMilliseconds {
            // Its links may have to be opened first.
            if now < end + 2 * usualReplyMilliseconds + Self.substituteMilliseconds, waiting.contains(where: { $0.place == place }) { continue }
            patience[place] = nil
            waitingBytes -= waiting.reduce(0) { $1.place == place ? $0 + $1.request.count : $0 }
            waiting.removeAll { $0.place == place }
            gathered[place]?.giveUp()
        }
        passOnReady()
    }

    /// Returns whether `request` must wait for replies: a node can still refuse what is in flight, which would then run after it.
    private func awaitsReplies(_ request: WaitingRequest) -> Bool {
        if request.precondition?.state == .open || !request.mayAskReplica && awaitsReplicaRead(of: request.slot) { return true }
        if isAloneInFlight && request.place > lonePlace || isProbed(request.slot) { return true }
        return request.runsAlone && lanes.contains { $0.awaited.all.contains { $0.slot >= 0 } }
    }

    /// Whether a request about all keys is in flight.
    var isAloneInFlight: Bool { lonePlace >= head && gathered[lonePlace]?.isComplete == false }

    /// Sends a request if that is possible now, or gives it up. Returns false if it must wait.
    private func start(_ request: WaitingRequest) -> Bool {
        let outerPlace = exchange(&databases.sendingPlace, with: request.place)
        defer { databases.sendingPlace = outerPlace }
        if request.precondition?.state == .failed {
            drop(request.place)
            return true
        }
        guard !awaitsReplies(request) else { return false }
        if !refusedScripts.isEmpty, refusedScripts[request.place]?.prove(by: map) == true {
            var probe = request
            probe.target = .owner
            return start(probe)
        }
        if request.since > 0, links.recovery(ofPool: map.pool(ofSlot: request.slot)).isOverdue(afterMilliseconds: now - request.since) {
            if !silentPlaces.contains(request.place) { links.foundNoMaster(for: request.request, isPart: request.part >= 0) }
            let isLoading = node(for: request).map { map.state(of: $0)?.isLoading ?? links.isLoading($0) } ?? false
            failed(request.place, request.part, isLoading ? .masterLoading : map.noMaster(for: request.slot))
            return true
        }
        if !map.pools.contains(where: { $0.index == map.pool(ofSlot: request.slot) }), !request.request.isEmpty { return startElsewhere(request) }
        guard now >= request.notBefore else { return false }
        if case .transaction = request.target, isWatchLost(request.place) {
            answerLostWatch(request.place)
            return true
        }
        if case .every(let route, let pools) = request.target {
            guard case .met(let node)? = request.precondition?.state else { return spread(request, route, in: pools) }
            return spread(request, .everyServing(except: node), in: pools)
        }
        if case .written = request.target { return startWait(request) }
        if request.isRerun, !links.prepareRerun(of: request.request, at: request.mayAskReplica ? nil : node(for: request)) {
            failed(request.place, request.part, .unknown)
            return true
        }
        if request.mayAskReplica, let isSent = startRead(request) { return isSent }
        if request.slot == ReplyLane.bound, case .node(let node) = request.target, !map.masters.contains(node) {
            complete(request.place, ClusterReply.ok, part: request.part)
            return true
        }
        var successor: ClusterMap.Node?
        if let answer = gathered[request.place], let (nodes, former) = answer.addressees, nodes.indices.contains(request.part) {
            guard map.cluster(ofSlot: request.slot)?.lacksMaster != true else { return false }
            successor = masters.successor(of: nodes[request.part], among: nodes, in: former)
            guard successor != nil else {
                if answer.skip(request.part, isObsolete: true) {
                    ended(answer)
                } else {
                    failed(request.place, request.part, map.noMaster(for: request.slot))
                }
                return true
            }
        }
        guard let node = successor ?? node(for: request) else { return false }
        if request.slot >= 0, unsettledUntil > head, isInFlight(request.slot, elsewhereThan: node) { return false }
        guard !unreadyNodes.contains(node) else { return false }
        guard links.canSend(to: node) else {
            if isRefused(request, by: node) { return true }
            unreadyNodes.append(node)
            return false
        }
        // The link may have been replaced just now.
        if case .transaction = request.target, isWatchLost(request.place) {
            answerLostWatch(request.place)
            return true
        }
        put(request, into: lane(of: node))
        return true
    }

    private func put(_ request: WaitingRequest, into lane: ReplyLane) {
        var awaited = ReplyLane.Awaited(place: request.place, part: Int32(request.part), slot: Int32(request.slot))
        awaited.isRerun = request.isRerun
        awaited.isWatch = request.isWatch
        awaited.isRead = request.mayAskReplica
        askStreamEnds(of: request, at: lane)
        if case .ask = request.target {
            awaited.isAsking = true
            let asking = ClusterReply.asking
            lane.append(asking.span, ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1))
        }
        if !request.companion.isEmpty {
            lane.append(request.companion.span, ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1))
        }
        let answer = gathered[request.place]
        answer?.sentAt = now
        let bytes = request.request
        if request.isWatch { watchBegins(request, at: lane.node) }
        if let unit = units[request.place] { send(unit, awaited, lane) } else { lane.append(bytes.span, awaited) }
    }

    private func askStreamEnds(of request: WaitingRequest, at lane: ReplyLane) {
        guard let answer = gathered[request.place], answer.isBlockingRead else { return }
        answer.streamEnds = StreamEnds(request.request.span, kind: .readBlocksWhenTold)
        for question in answer.streamEnds?.questions ?? [] {
            if case .ask = request.target { prepare(lane.node, by: ClusterReply.asking) }
            lane.append(question.span, ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1, asksStreamEnd: true))
        }
    }

    /// Sends a request whose pool is gone to the one that has its key now.
    private func startElsewhere(_ request: WaitingRequest) -> Bool {
        let bytes = request.request.span
        guard let frame = RequestScanner.wholeRequest(bytes, limits: RESPLimits()) else { return false }
        let traits = commands.table.traits(of: bytes.extracting(frame.name), second: bytes.extracting(frame.second))
        guard case .slot(let slot) = Plan(keysOf: bytes, traits, map, commands) else {
            complete(request.place, ClusterReply.noRoute, part: request.part)
            return true
        }
        var moved = request
        (moved.slot, moved.target) = (slot, .owner)
        return start(moved)
    }

    /// Answers a request with the error by which `node` refuses the client. Returns false if it does not.
    func isRefused(_ request: WaitingRequest, by node: ClusterMap.Node) -> Bool {
        guard let error = links.refusal(by: node), gathered[request.place] != nil else { return false }
        complete(request.place, error, part: request.part)
        return true
    }

    /// The master that tries out commands: preferably not the one that watches keys, because DISCARD would end that.
    var trialMaster: ClusterMap.Node? { masters.forTrials(watching: (watch ?? units.values.lazy.compactMap(\.watch).first)?.slot) }

    private func node(for request: WaitingRequest) -> ClusterMap.Node? {
        switch request.target {
        case .transaction where units[request.place]?.isTrial == true && request.slot < 0: trialMaster
        case .node(let node) where map.masters.contains(node), .ask(let node) where map.masters.contains(node): node
        // The node that was named may have been replaced while the request waited.
        case .owner, .transaction, .node, .ask: request.slot >= 0 ? map.owner(of: request.slot) : masters.one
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
        guard !targets.isEmpty, targets.allSatisfy({ links.canSend(to: $0) }) else { return targets.contains { isRefused(request, by: $0) } }
        guard targets.allSatisfy({ awaitedCount(of: $0) == 0 && links.isBetweenReplies($0) }) else { return false }
        gathered[request.place] = GatheredAnswer(place: request.place, partCount: targets.count, .by(.least), changesData: false)
        (lonePlace, waitPlace) = (request.place, request.place)
        for (index, node) in targets.enumerated() {
            lane(of: node).awaited.append(ReplyLane.Awaited(place: request.place, part: Int32(index), slot: -1))
            links.sendWait(request.request, to: node)
        }
        return true
    }

    /// Sends a request to all masters, or all nodes, once each of them can take it.
    private func spread(_ request: WaitingRequest, _ route: CommandRoute, in pools: [Int]) -> Bool {
        guard let targets = masters.nodes(for: route, in: pools) else { return false }
        let merge: ReplyMerge =
            switch route {
            case .everyNode(let merge), .everyMaster(let merge), .everyPresent(let merge): .by(merge)
            default: .by(.succeeded)
            }
        if targets.isEmpty, case .everyServing = route {
            failed(request.place, request.part, map.noMaster(for: request.slot))
            return true
        }
        // The number of entries is not the sum: some are the same.
        let sent = if case .by(.slowLogLength) = merge { CommandWriter.encode("SLOWLOG", "GET", "-1") } else { request.request }
        guard !targets.isEmpty, targets.allSatisfy({ links.canSend(to: $0) }) else { return targets.contains { isRefused(request, by: $0) } }
        gathered[request.place] = GatheredAnswer(
            place: request.place, partCount: targets.count, merge, request: request.request, changesData: gathered[request.place]?.changesData ?? true
        )
        gathered[request.place]?.addressees = (targets, map)
        if request.runsAlone { lonePlace = request.place }
        if case .everyPresent = route { gathered[request.place]?.needsEveryPart = false }
        if case .everyPresent(.succeeded) = route { map.masters.filter { !targets.contains($0) }.forEach(links.missedScript) }
        for (index, node) in targets.enumerated() {
            let slot = map.slot(of: node) ?? -1
            let own = ServerRequest(sent.span, pool: map.pool(of: node)?.index ?? -1, map.routes, commands, protocolVersion: protocolVersion)
            let bytes = own?.bytes ?? sent
            gathered[request.place]?.rewrites[index] = own?.rewrite
            lane(of: node).append(bytes.span, ReplyLane.Awaited(place: request.place, part: Int32(index), slot: Int32(slot)))
        }
        return true
    }
}
