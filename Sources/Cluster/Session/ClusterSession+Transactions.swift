import Bytes
import Forwarding
import RESP
import Routing

/// An open transaction. Its commands are kept until EXEC, because only they tell which node must run them.
struct ClusterTransaction {
    /// The default of Redis's `client-query-buffer-limit`.
    static let bytesMax = 1 << 30

    /// The place of its MULTI among the client's requests.
    let number: Int
    /// The slot of all keys so far; nil while there is none.
    var slot: Int?
    /// MULTI and the commands, as the servers get them.
    var requests: [UInt8]
    /// Number of requests in ``requests``.
    var count = 1
    /// Where each command after MULTI runs, and whether that is in several slots.
    var placements: [SplitTransaction.Placement] = []
    var isSplit = false
    /// Those that only read or write one key: where they are in ``requests``.
    var singleKeyCommands: [(bytes: Range<Int>, slot: Int)] = []
    /// Commands that the other masters get as well, once it has run.
    var companions: [(request: [UInt8], pools: [Int])] = []
    /// What gives results the client's names for keys, by the place of the command.
    var rewrites: [Int: ReplyRewrite] = [:]
    /// The commands as the client has sent them, if there are mirrors.
    var clientCommands: [UInt8] = []
    /// Whether a command was refused here, so that EXEC must fail.
    var isAborted = false

    init(number: Int, slot: Int?, multi: Span<UInt8>) {
        (self.number, self.slot, requests) = (number, slot, [])
        requests.reserveCapacity(1000)
        placements.reserveCapacity(16)
        singleKeyCommands.reserveCapacity(16)
        requests.append(multi)
    }
}

/// Requests that were sent in one write and get one answer: a transaction, which is sent again if a node ran nothing of it.
struct SentTransaction {
    let slot: Int
    let requests: [UInt8]
    let count: Int
    /// Which of the replies is the answer.
    let answerIndex: Int
    /// The keys that must not have changed.
    var watch: WatchedSlot?
    /// See ``ClusterTransaction/rewrites``.
    var rewrites: [Int: ReplyRewrite] = [:]
    /// Whether it ends with DISCARD.
    var isTrial: Bool { answerIndex + 1 < count }
    /// The transaction whose command is tried out.
    var triedFor: Int?
    /// Why a node refused a command of it.
    var refusal: [UInt8]?
    var refusalCount = 0
    /// The slot that a node has named in a redirection. It may find keys where the table has none.
    var namedSlot: Int?
}

extension SentTransaction {
    /// Lets a node queue one command, and discard it.
    init(trying request: Span<UInt8>, slot: Int, for transaction: Int? = nil) {
        let requests = OwnCommand.encode("MULTI") + [UInt8](request) + OwnCommand.encode("DISCARD")
        self.init(slot: slot, requests: requests, count: 3, answerIndex: 1, triedFor: transaction)
    }
}

/// A slot with watched keys, and the link that watches them.
struct WatchedSlot {
    let slot: Int
    var node: ClusterMap.Node = -1
    /// -1 if the keys are not watched: not yet, or because the link was lost.
    var linkNumber = -1
    var isLost = false
    /// Number of WATCH requests that were sent.
    var sentCount = 0
}

/// MULTI, WATCH and what belongs to them. A transaction runs on one node, so all its keys must be in one slot, unless it becomes a
/// ``SplitTransaction``.
///
/// Source: https://redis.io/docs/latest/develop/interact/transactions/
extension ClusterSession {
    /// Handles a request between MULTI and EXEC.
    func queue(_ request: Span<UInt8>, _ known: Request) {
        let frame = known.frame
        defer { queuedMemory.change(to: queuedBytes) }
        switch known.kind {
        case .exec where frame.argumentCount == 1: return execute(request)
        case .discard where frame.argumentCount == 1, .exec:
            transaction = nil
            endWatch()
            return answer(known.kind == .exec ? ClusterReply.abortedByExec : ClusterReply.ok)
        case .multi where frame.argumentCount == 1: return answer(ClusterReply.nestedMulti)
        case .watch where frame.argumentCount > 1: return answer(ClusterReply.watchInMulti)
        // They would hold for one master only.
        case .auth, .hello: return abort(ClusterReply.notInMulti)
        case .subscribe, .psubscribe, .ssubscribe, .unsubscribe, .punsubscribe, .sunsubscribe, .monitor, .clientReply, .clientTracking,
            .clientSetName, .clientGetName, .clientID, .namesClient:
            return abort(ClusterReply.connectionInMulti)
        case .spending
        where ASCII.equalsIgnoringCase(request.extracting(frame.name), "CLIENT") && ASCII.equalsIgnoringCase(request.extracting(frame.second), "LIST"):
            return abort(ClusterReply.connectionInMulti)
        case .select where Decimal.parse(request.extracting(frame.second)) != Int64(sender.database):
            return abort(ClusterReply.connectionInMulti)
        default: break
        }
        guard queuedBytes + request.count <= ClusterTransaction.bytesMax else { return abort(ClusterReply.transactionTooLarge) }
        let (route, traits) = commands.route(at: known.row)
        let fits = traits.accepts(argumentCount: frame.argumentCount)
        guard traits.isKnown, fits || route.followsKeys && frame.argumentCount > abs(traits.arity) else {
            // A server knows the right words. It refuses the command again at EXEC, and the transaction with it.
            add(request)
            return tryOut(request, slot: -1)
        }
        var placement = SplitTransaction.Placement.anywhere
        var plan = Plan(request, known, map, commands)
        if case .split = plan { plan = Plan(keysOf: request, traits, map, commands) }
        if plan == .scan, map.pools.count == 1, !map.hasClusters { plan = .slot(ShardMap.slot(inPool: map.pools[0].index)) }
        switch plan {
        case .slot(let slot):
            if let first = transaction?.slot, first != slot, let refusal = beginSplit(first, slot) { return abort(refusal) }
            if transaction?.slot == nil { transaction?.slot = slot }
            placement = .slot(slot)
            if case .firstArgument = route, map.dividesPlainly, known.kind == .read || known.kind == .plain, let start = transaction?.requests.count {
                transaction?.singleKeyCommands.append((start..<(start + request.count), slot))
            }
        case .acrossSlots, .split:
            let slot = map.slot(of: request.extracting(frame.second))
            guard case .split(let merge) = route, (frame.argumentCount - 1) % traits.keyStep == 0 else { return abort(ClusterReply.crossSlot) }
            if let refusal = beginSplit(transaction?.slot ?? slot, slot) { return abort(refusal) }
            if transaction?.slot == nil { transaction?.slot = slot }
            placement = .eachKey(step: traits.keyStep, merge)
        case _ where traits.flags.contains(.noMulti): return abort(ClusterReply.notInMulti)
        case .every(.everyMaster(.succeeded), let pools), .every(.everyNode(.succeeded), let pools), .every(.everyPresent(.succeeded), let pools):
            guard transaction?.isSplit == false else { return abort(ClusterReply.wholeInMulti) }
            transaction?.companions.append(([UInt8](request), pools))
        case .every, .scan: return abort(map.hasClusters ? ClusterReply.wholeInMulti : ClusterReply.poolsInMulti)
        case .refused(let refusal): return abort(refusal.reply)
        case .oneMaster, .anyMaster, .channelMaster: break
        }
        if map.routes?.hasMirrors == true { transaction?.clientCommands.append(request) }
        guard let open = transaction, let sent = rewritten(request, slot: open.slot ?? -1) else { return enqueue(request, placement, fits: fits) }
        let bytes = sent.bytes
        transaction?.rewrites[open.count - 1] = sent.rewrite
        enqueue(bytes.span, placement, fits: fits)
    }

    /// Lets the open transaction run in two slots. Returns the error if it cannot.
    private func beginSplit(_ first: Int, _ other: Int) -> [UInt8]? {
        let pool = map.pool(ofSlot: first)
        guard pool == map.pool(ofSlot: other), links.splitsTransactions(inPool: pool) else { return map.refusal(ofSlots: first, other) }
        guard transaction?.companions.isEmpty == true else { return ClusterReply.wholeInMulti }
        transaction?.isSplit = true
        return nil
    }

    /// - Parameter fits: whether it has as many arguments as the table expects. If not, a server must say whether it takes them.
    private func enqueue(_ request: Span<UInt8>, _ placement: SplitTransaction.Placement, fits: Bool) {
        add(request, placement)
        // A trial would end the watching of keys, so only another master can make it.
        if let watch { return !fits && trialMaster != map.owner(of: watch.slot) ? tryOut(request, slot: -1) : answer(ClusterReply.queued) }
        // Whoever has sent more already reads the outcome of EXEC.
        if hasMoreInput && fits { return answer(ClusterReply.queued) }
        switch placement {
        case .slot(let slot): tryOut(request, slot: slot)
        case .anywhere: tryOut(request, slot: transaction?.slot ?? -1)
        case .eachKey: answer(ClusterReply.queued)
        }
    }

    private func add(_ request: Span<UInt8>, _ placement: SplitTransaction.Placement = .anywhere) {
        transaction?.placements.append(placement)
        transaction?.requests.append(request)
        transaction?.count += 1
    }

    private func abort(_ reply: [UInt8]) {
        transaction?.isAborted = true
        answer(reply)
    }

    /// Notes that a transaction has run, or that a command was refused that was tried out.
    func noteOutcome(_ answer: GatheredAnswer) {
        guard let unit = units[answer.place] else { return }
        if !unit.isTrial, answer.reply.first == UInt8(ascii: "*") { links.transactionRan(at: answer.node) }
        guard unit.isTrial, unit.triedFor == transaction?.number, answer.reply.first == UInt8(ascii: "-") else { return }
        transaction?.isAborted = true
    }

    /// Lets one master say what it thinks of a command in a transaction, without running it.
    private func tryOut(_ request: Span<UInt8>, slot: Int) { submit(SentTransaction(trying: request, slot: slot, for: transaction?.number)) }

    private func execute(_ exec: Span<UInt8>) {
        guard let sent = transaction else { return }
        transaction = nil
        if sent.isAborted {
            endWatch()
            return links.isMonitored ? showAborted(sent, exec) : answer(ClusterReply.aborted)
        }
        noteCluster(ofPool: map.pool(ofSlot: sent.slot ?? -1))
        let clientCommands = sent.clientCommands
        if sent.isSplit {
            spreading = SpreadCommands(sent, self)
            if spreading == nil { SplitTransaction(sent, self).start() }
            return keepForMirrors(clientCommands.span, isTransaction: true)
        }
        let former = watch
        watch = nil
        var requests = sent.requests
        requests.append(exec)
        var unit = SentTransaction(slot: sent.slot ?? -1, requests: requests, count: sent.count + 1, answerIndex: sent.count, watch: former)
        unit.rewrites = sent.rewrites
        let outcome = sent.companions.isEmpty ? nil : Precondition()
        if let outcome { observers[nextPlace] = { outcome.state = $0.isResult ? .met(at: $0.node) : .failed } }
        submit(unit)
        keepForMirrors(clientCommands.span, isTransaction: true)
        for (request, pools) in sent.companions {
            let own = expectGathered()
            silentPlaces.insert(own)
            var follower = WaitingRequest(place: own, slot: -1, request: request, target: .every(.everyServing(except: nil), pools: pools))
            follower.precondition = outcome
            follower.runsAlone = true
            wait(follower)
        }
    }

    /// Lets a node abort the transaction, so that MONITOR shows its MULTI and EXEC. None of its commands is sent: a GET without a key is.
    private func showAborted(_ aborted: ClusterTransaction, _ exec: Span<UInt8>) {
        let multi = aborted.requests.prefix(CommandWriter.encode("MULTI").count)
        submit(SentTransaction(slot: -1, requests: multi + CommandWriter.encode("GET") + [UInt8](exec), count: 3, answerIndex: 2))
    }

    /// - Parameter isSilent: whether the client does not get its answer.
    func submit(_ unit: SentTransaction, isSilent: Bool = false, after precondition: Precondition? = nil) {
        links.useOwnLinks()
        let place = expectGathered()
        units[place] = unit
        if isSilent { silentPlaces.insert(place) }
        wait(WaitingRequest(place: place, slot: unit.slot, request: [], target: .transaction, precondition: precondition))
    }

    func send(_ unit: SentTransaction, _ answer: ReplyLane.Awaited, _ lane: ReplyLane) {
        units[answer.place]?.refusal = nil
        if !unit.rewrites.isEmpty { gathered[answer.place]?.rewrites[0] = .results(unit.rewrites) }
        endWatchOfOthers(at: lane.node, except: answer.place)
        lane.outgoing.append(unit.requests)
        lane.outgoingCount += unit.count
        lane.noteWrite(answer.place)
        for index in 0..<unit.count {
            lane.awaited.append(index == unit.answerIndex ? answer : ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1))
        }
    }

    /// Notes that the end of a transaction also ends the watching of keys for later ones on the same link. It is sent after their WATCH
    /// only if it had to be repeated.
    private func endWatchOfOthers(at node: ClusterMap.Node, except place: Int) {
        if watch?.node == node { watch?.isLost = true }
        for other in units.keys where other != place && units[other]?.watch?.node == node { units[other]?.watch?.isLost = true }
    }

    // MARK: Refusals

    /// Notes that a node refused a command within a transaction.
    func noteRefusalInTransaction(_ error: Span<UInt8>, _ lane: ReplyLane) {
        guard let place = lane.awaited.all.first(where: { $0.place != ReplyLane.discarded })?.place else { return }
        units[place]?.refusal = [UInt8](error)
    }

    /// Handles a refusal of EXEC itself.
    func transactionRefused(_ place: Int, _ error: Span<UInt8>, by node: ClusterMap.Node) {
        guard let unit = units[place] else { return }
        if unit.isTrial {
            // As a part of a split transaction, it would fail after the others have run.
            let isMisplaced =
                observers[place] != nil && unit.slot >= 0 && Redirection(error)?.slot.map { $0 != ShardMap.hashSlot(of: unit.slot) } == true
            return isMisplaced ? complete(place, ClusterReply.crossSlot) : acceptTrial(place)
        }
        repeatTransaction(place, error, by: node)
        pump(now: now)
    }

    /// Accepts a command that was only tried out, because no node has an opinion of it. EXEC tells.
    func acceptTrial(_ place: Int) {
        gathered[place] = GatheredAnswer(place: place)
        complete(place, ClusterReply.queued)
    }

    /// Sends a transaction again that was aborted only because its slot is elsewhere. Returns false for any other.
    func repeatsTransaction(_ answer: GatheredAnswer) -> Bool {
        guard let refusal = units[answer.place]?.refusal, answer.reply.starts(with: Array("-EXECABORT".utf8)) else { return false }
        repeatTransaction(answer.place, refusal.span, by: -1)
        return true
    }

    /// Returns whether the keys of a transaction may have changed while nobody watched.
    func isWatchLost(_ place: Int) -> Bool {
        guard let watch = units[place]?.watch else { return false }
        return watch.isLost || map.owner(of: watch.slot) != watch.node || links.linkNumber(of: watch.node) != watch.linkNumber
    }

    func answerLostWatch(_ place: Int) {
        unwatch(units.removeValue(forKey: place)?.watch)
        gathered[place] = GatheredAnswer(place: place)
        complete(place, protocolVersion == 3 ? ClusterReply.null : ClusterReply.nullArray)
    }

    /// - Parameter error: why it did not run; empty if it was not sent.
    func repeatTransaction(_ place: Int, _ error: Span<UInt8> = Span(), by node: ClusterMap.Node = -1) {
        guard let unit = units[place] else { return }
        guard unit.watch == nil else { return answerLostWatch(place) }
        if let named = Redirection(error)?.slot {
            guard unit.namedSlot ?? named == named else {
                (units[place], gathered[place]) = (nil, GatheredAnswer(place: place))
                return complete(place, ClusterReply.crossSlot)
            }
            units[place]?.namedSlot = named
        }
        if unit.slot >= 0 { refusedSlots.insert(unit.slot) }
        let since = gathered[place]?.refusedSince ?? 0
        let answer = GatheredAnswer(place: place)
        gathered[place] = answer
        answer.refusedSince = since == 0 ? now : since
        var again = WaitingRequest(place: place, slot: unit.slot, request: [], target: .transaction)
        again.since = answer.refusedSince
        if error.count > 0 {
            units[place]?.refusalCount += 1
            again.redirect(Redirection(error), map, by: node, count: unit.refusalCount + 1, now: now)
            links.mapIsDoubted()
        }
        insert(again)
    }

    // MARK: Watched keys

    func watch(_ request: Span<UInt8>) {
        let plan = Plan(keysOf: request, .unknown, map, commands)
        if case .refused(let refusal) = plan { return answer(refusal.reply) }
        guard case .slot(let slot) = plan else { return answer(ClusterReply.crossSlot) }
        if let watch, watch.slot != slot { return answer(map.refusal(ofSlots: watch.slot, slot)) }
        watch = watch ?? WatchedSlot(slot: slot)
        let short = rewritten(request, slot: slot)?.bytes
        var waiting = WaitingRequest(place: expectGathered(), slot: slot, request: short ?? [UInt8](request), target: .owner)
        waiting.isWatch = true
        wait(waiting)
    }

    /// Notes on which link keys are watched.
    func watchBegins(_ request: WaitingRequest, at node: ClusterMap.Node) {
        // The EXEC that it is for may wait already.
        let exec = units.isEmpty ? nil : units.filter { $0.key > request.place && $0.value.watch != nil }.keys.min()
        guard var watched = exec.flatMap({ units[$0]?.watch }) ?? watch else { return }
        let number = links.linkNumber(of: node)
        if watched.linkNumber >= 0, watched.linkNumber != number || watched.node != node {
            watched.isLost = true
            unwatch(watched)
        }
        watched.node = node
        watched.linkNumber = number
        watched.sentCount += 1
        if let exec { units[exec]?.watch = watched } else { watch = watched }
    }

    /// Notes that a node does not watch the keys of a WATCH, which goes elsewhere. Keys of earlier ones stay behind.
    func watchWasRefused() {
        if watch?.sentCount == 1 { watch?.linkNumber = -1 }
        watch?.sentCount -= 1
    }

    /// Lets the open transaction fail at its EXEC, if there is one.
    public func abortTransaction() { transaction?.isAborted = true }

    func endWatch() {
        guard let former = watch else { return }
        watch = nil
        // Those that wait have nothing to watch for any longer.
        let needless = waiting.filter { $0.isWatch && $0.place > (units.keys.max() ?? -1) }
        for request in needless {
            waitingBytes -= request.request.count
            waiting.removeAll { $0.place == request.place }
            complete(request.place, ClusterReply.ok)
        }
        if former.linkNumber >= 0, links.linkNumber(of: former.node) == former.linkNumber {
            prepare(former.node, by: CommandWriter.encode("UNWATCH"))
        }
    }

    /// Ends the watching of keys on a link that gets no EXEC after all. The next client would find them there.
    private func unwatch(_ former: WatchedSlot?) {
        guard let former, former.linkNumber >= 0, links.linkNumber(of: former.node) == former.linkNumber else { return }
        endWatchOfOthers(at: former.node, except: -1)
        prepare(former.node, by: CommandWriter.encode("UNWATCH"))
    }

    /// Answers for a request that is not sent, because of what has become of earlier ones.
    func drop(_ place: Int) {
        unwatch(units.removeValue(forKey: place)?.watch)
        complete(place, ClusterReply.aborted)
    }
}
