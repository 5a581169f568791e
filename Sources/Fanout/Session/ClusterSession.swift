import Bytes
import Forwarding
import RESP
import Routing

/// Makes several servers behave like one towards one client: carries out the ``Plan`` of each command, and gives the client one reply for
/// each, in the order that it sent them.
///
///     request ──▶ slot ──▶ owner is there ──▶ lane of the owner ──▶ reply, in its turn
///                   └──▶ nobody is there ──▶ waiting ◀── MOVED, ASK, TRYAGAIN, CLUSTERDOWN, lost link
///
/// Commands for one key run in the order sent, except in the moment before a move of their slot is noticed (``MovingSlotGuard``). A command
/// that waits for a master holds up only those of its slot.
public final class ClusterSession {
    // The owner of the session keeps both for as long.
    unowned let links: any ClusterLinks
    unowned let answers: any ClusterAnswers
    public internal(set) var map: ShardMap
    /// The routes of all commands, once the client has used one that a server has described.
    public var learned: CommandRoutes?
    public var commands: CommandRoutes { learned ?? map.commands }
    /// What any reply may take, in milliseconds. Every impatience with a node begins after that.
    public var usualReplyMilliseconds = 0
    /// The most that nodes may send for one ``CrossSlotRead``, in bytes.
    let crossSlotBytesMax: Int
    /// 2 or 3.
    public var protocolVersion = 2 { willSet { recordPlainCopies() } }

    /// Monotonic milliseconds, as of the last call that knew them.
    var now = 0
    /// One for each node that the client has used.
    private(set) var lanes: [ReplyLane] = []
    var pending = PendingRequests()
    /// They are made under the present ``map``, ``sender`` and ``protocolVersion``.
    var plainCopies = PlainCopies()
    /// Requests that cannot be sent now, in the order of their places. A slice drops its first ones without moving the rest.
    var waiting: ArraySlice<WaitingRequest> = [] {
        didSet {
            guard waiting.isEmpty else { return }
            waitingBytes = 0
            waitingSlots = WaitingSlots()
        }
    }
    /// It can name too many, until the next ``pump(now:)``.
    var waitingSlots: WaitingSlots = WaitingSlots()
    /// The requests that have last waited behind one about all keys, and when. That is no wait for a master.
    var lastExcuse: (places: Range<Int>, at: Int) = (0..<0, 0)
    private var heldWaiting: HeldBytes = HeldBytes()
    /// Whether a part of the oldest request's reply was passed on.
    var isReplyBegun = false
    /// Messages that came meanwhile.
    var pushes: [UInt8] = [] { didSet { heldPushes.change(toLarge: pushes.count) } }
    private var heldPushes: HeldBytes = HeldBytes()
    var invalidations = RepeatedInvalidations()
    public var dice = Dice()
    /// Up to this place, requests of one slot may be in flight to two nodes.
    var unsettledUntil = 0
    /// Whether the routes have changed, and the requests that wait are still planned by the former ones (``Replanning``).
    public internal(set) var hasFormerPlans = false
    /// Slots of which a node has refused a request since the last reply. One request at a time finds out who serves them.
    var refusedSlots: Set<Int> = []
    /// The same for the slot of each ``RefusedScript``.
    var probedSlots: [Int] = []
    var movingSlots = MovingSlotGuard()
    /// The place of the last request about all keys that was sent.
    var lonePlace = -1
    /// Nil until it is needed. The getter of a lazy property would count references for each command.
    private var transactionRunner: TransactionRunner?
    /// The lanes whose links have accepted a plain request since the last ``flush()``, as bits. The next plain ones need not ask again.
    private var acceptingLanes: UInt64 = 0
    /// What the client has read and written, on whatever links.
    public var reads = ReadHistory()
    public internal(set) var databases = RequestDatabases()
    /// The nodes that have had no link for a request of the current command, or of the current ``pump(now:)``. They are not asked for each one.
    var unreadyNodes: [ClusterMap.Node] = []
    /// Who sends the next request.
    public var sender = MirrorCopy.Sender() { willSet { recordPlainCopies() } }
    /// The scripts of standalone routes.
    public var scripts: WrappedScripts?

    public init(_ links: any ClusterLinks, _ answers: any ClusterAnswers, _ map: ShardMap, crossSlotBytesMax: Int = .max) {
        self.crossSlotBytesMax = crossSlotBytesMax
        (self.links, self.answers) = (links, answers)
        self.map = map
    }

    var transactions: TransactionRunner {
        let runner = transactionRunner ?? TransactionRunner(self)
        transactionRunner = runner
        return runner
    }

    public var isInTransaction: Bool { queuedCount != nil }
    /// Number of commands in it; nil if there is none.
    public var queuedCount: Int? { transactionRunner?.queuedCount }
    public var queuedBytes: Int { transactionRunner?.queuedBytes ?? 0 }
    /// Whether keys are watched on a link.
    public var isWatching: Bool { transactionRunner?.isWatching == true }
    /// Whether a link may still watch keys. The EXEC or UNWATCH that ends a watch may wait, and is never sent if the client leaves.
    public var mayLeaveWatchedKeys: Bool { transactionRunner?.hasEverWatched == true && !isIdle }
    /// The master of those keys.
    public var watchingNode: ClusterMap.Node? { transactionRunner?.watchedSlot.flatMap { map.owner(of: $0) } }
    /// The nodes that the client has used, in the order of their lanes.
    public private(set) var nodes: [ClusterMap.Node] = []
    /// Returns the number of replies that `node` owes.
    public func awaitedCount(of node: ClusterMap.Node) -> Int { lanes.first { $0.node == node }?.awaited.count ?? 0 }

    public var unansweredCount: Int { pending.count + (holdsUpRequests ? 1 : 0) }
    /// The place of the request whose answer is passed on next.
    public var nextAnsweredPlace: Int { pending.head }
    /// Whether no request may be submitted now.
    public var holdsUpRequests: Bool { transactionRunner?.holdsUpRequests == true }
    /// Whether a request waits for one reply about a moving slot. The next ones are best kept back, because each reply would have to look
    /// at all that wait. They are taken again if the reply is a refusal, which can last.
    @inline(__always) public var awaitsMovingSlot: Bool { !movingSlots.isIdle && hasGuardedRequest() }
    /// Whether nothing ties the client to its links.
    public var isIdle: Bool { unansweredCount == 0 && !isWatching && lanes.allSatisfy { $0.awaited.isEmpty } }
    /// Whether a request could not be sent yet.
    public var holdsRequests: Bool { !waiting.isEmpty }
    public var waitingCount: Int { waiting.count }
    public internal(set) var waitingBytes = 0
    /// The memory of requests that wait, and of what is kept of those in flight, in bytes.
    public var heldRequestBytes: Int { pending.records.reduce(heldWaiting.count) { $0 + $1.keptBytes + ($1.answer?.requestBytes ?? 0) } }
    /// Bytes of replies and messages that are not complete, or wait for earlier ones.
    public var heldReplyBytes: Int {
        lanes.reduce(heldMessageBytes) { $0 + $1.held.count } + pending.records.reduce(0) { $0 + ($1.answer?.heldBytes ?? 0) }
    }
    public var heldMessageBytes: Int { pushes.count + invalidations.byteCount }
    /// Whether waiting requests must be tried again soon, even if nothing happens.
    public var isWaiting: Bool { !waiting.isEmpty || pending.timedCount > 0 || holdsUpRequests }
    /// Whether the mirrors may get more once the answers are in.
    public var hasCopies: Bool { !plainCopies.isEmpty || pending.records.contains { !$0.copies.isEmpty } }
    /// Whether the next answer is complete, and held back for a millisecond only.
    public var holdsWokenAnswer: Bool { pending[pending.head].map { $0.options.delayMilliseconds == 1 && $0.answer?.isComplete == true } ?? false }

    /// Holds at the end of each event. Only a build with assertions evaluates any of it.
    @inline(always) private func assertInvariants() {
        assert(zip(waiting, waiting.dropFirst()).allSatisfy { $0.place <= $1.place }, "A waiting request could overtake an earlier one")
        assert(waiting.last?.place ?? -1 < pending.nextPlace, "A request waits without a place")
        assert(waitingBytes == waiting.reduce(0) { $0 + $1.request.count }, "The counted bytes are not those of the waiting requests")
        assert(waiting.allSatisfy { waitingSlots.contains($0.slot) }, "A new request could overtake a waiting one of its slot")
        assert(lanes.map(\.node) == nodes, "A request could go into the lane of another node")
        assert(lanes.allSatisfy { $0.arrived.first?.place ?? .max >= pending.head }, "A reply is held although its turn has passed")
        assert(!isReplyBegun || !pending.isEmpty, "A reply has begun that nobody awaits")
        assert(pushes.isEmpty || isReplyBegun, "A message waits for no reply")
        assert((0...pending.count).contains(pending.timedCount), "An answered request is still timed")
    }

    /// Counts the requests that wait towards ``HeldMemory``.
    func countWaiting() { heldWaiting.change(toLarge: waitingBytes + waiting.count * WaitingRequest.recordBytes) }

    /// Forgets the requests that wait, without an answer.
    public func dropWaiting() {
        waiting = []
        countWaiting()
    }

    // MARK: Requests

    /// Handles one whole request, whose row is one of the table of ``commands``. Call ``flush()`` after the last one.
    public func submit(_ request: Span<UInt8>, _ known: Request, _ given: SubmitOptions = SubmitOptions(), now: Int) {
        self.now = now
        if !unreadyNodes.isEmpty { unreadyNodes = [] }
        var options = given
        let first = pending.nextPlace
        let delay = options.delayMilliseconds
        defer { if delay > 0 { delayAnswers(from: first, by: delay) } }
        if !options.isPlain { acceptingLanes = 0 }
        guard options.isPlain || !transactions.take(request, known, options) else { return }
        options.mayBlock = known.kind.blocks(request)
        guard let row = known.row else { return run(request, known, .oneMaster, for: expect(options)) }
        // Each use of a variable reference would count it.
        let map = map
        options.mayAskReplica = map.hasReplicas && commands.isForReplicas(at: row) && !isWatching && links.mayAskReplicas
        let isVerbatim = map.dividesPlainly || map.dividesReadsPlainly && commands.isForReplicas(at: row)
        guard hasOneKey(at: row, argumentCount: known.frame.argumentCount) else {
            return submit(request, known, Plan(request, known, map, commands), isVerbatim: isVerbatim, options)
        }
        let slot = map.slot(of: request.extracting(known.frame.second))
        if slot != ShardMap.noSlot {
            noteCluster(ofSlot: slot)
            if sendAtOnce(request, slot: slot, isVerbatim: isVerbatim, withOneKey: known, options, map) { return }
        }
        run(request, known, Plan(slot: slot), for: expect(options))
    }

    private func hasOneKey(at row: Int, argumentCount: Int) -> Bool {
        learned?.hasOneKey(at: row, argumentCount: argumentCount) ?? map.commands.hasOneKey(at: row, argumentCount: argumentCount)
    }

    /// Handles a request of a listed command, unless its first argument is its only key.
    @inline(never) private func submit(_ request: Span<UInt8>, _ known: Request, _ plan: Plan, isVerbatim: Bool, _ options: SubmitOptions) {
        switch plan {
        case .slot(let slot):
            noteCluster(ofSlot: slot)
            if sendAtOnce(request, slot: slot, isVerbatim: false, options, map) { return }
        case .split(_, let merge):
            if map.isRouted { noteCluster(ofSlot: map.slot(of: request.extracting(known.frame.second))) }
            if isVerbatim, splitAtOnce(request, commands.route(at: known.row).traits, .by(merge), options) { return }
        case .acrossSlots(let pool): noteCluster(ofSlot: ShardMap.slot(inPool: pool))
        case .refused: break
        case .oneMaster, .anyMaster, .channelMaster, .every, .scan, .sweep: noteCluster(ofSlot: -1)
        }
        run(request, known, plan, for: expect(options))
    }

    /// Carries out the plan of a request whose answer is gathered.
    @inline(never) func run(_ request: Span<UInt8>, _ known: Request, _ plan: Plan, for record: PendingRequest) {
        let traits = commands.route(at: known.row).traits
        switch plan {
        case _ where known.kind == .waitsForReplicas:
            record.waitsForReplicas = true
            var waiting = WaitingRequest(record, [UInt8](request), .written)
            waiting.runsAlone = true
            wait(waiting)
        case .slot(let slot): wait(WaitingRequest(record, [UInt8](request), slot: slot))
        case .split(_, let merge): split(request, traits, .by(merge), for: record)
        case .acrossSlots: readAcrossSlots(request, for: record)
        case .oneMaster: wait(WaitingRequest(record, [UInt8](request), .oneMaster))
        case .anyMaster: askAnyMaster([UInt8](request), for: record)
        case .channelMaster: wait(WaitingRequest(record, [UInt8](request), .channelMaster))
        case .every(let route, let pools):
            record.answer = GatheredAnswer(place: record.place, changesData: known.kind != .read && !traits.isReadOnly)
            var waiting = WaitingRequest(record, [UInt8](request), .every(route, pools: pools))
            waiting.runsAlone = map.hasClusters && !traits.flags.isDisjoint(with: [.readOnly, .write])
            wait(waiting)
        case .scan: scan(request, for: record)
        case .sweep(let slots):
            record.sweep = KeyspaceSweep(request, of: map.routes?.standaloneServers ?? [], slots: slots)
            var waiting = WaitingRequest(record, [UInt8](request), slot: slots[0])
            waiting.runsAlone = true
            wait(waiting)
        case .refused(let refusal): complete(record, refusal.reply)
        }
    }

    @inline(__always) func noteCluster(ofSlot slot: Int) {
        if map.hasClusters, map.isRouted, map.cluster(ofSlot: slot) != nil { answers.lastRequestRuns(inPool: map.pool(ofSlot: slot)) }
    }

    /// Handles a request that every master must know, each in its own form. The answer is the first error, or the first reply.
    /// One whose link is lost counts as successful: the next link to that master has to be prepared anyway.
    public func submit(_ requests: [(node: ClusterMap.Node, request: [UInt8])], now: Int) {
        self.now = now
        let record = expect(SubmitOptions())
        record.answer = GatheredAnswer(place: record.place, partCount: requests.count)
        record.answer?.needsEveryPart = false
        for (part, request) in requests.enumerated() {
            wait(WaitingRequest(record, request.request, .node(request.node), slot: ReplyLane.bound, part: part))
        }
    }

    /// Sends a request to all masters that are there. The client gets no reply, but none to later requests before it has run, unless a
    /// master takes too long.
    public func submitSilently(_ request: [UInt8], except excepted: ClusterMap.Node? = nil, now: Int) {
        self.now = now
        let record = expectSilently()
        record.patienceEndsAt = now + Self.patienceMilliseconds
        pending.time(record)
        wait(WaitingRequest(record, request, .every(.everyServing(except: excepted), pools: map.pools.map(\.index))))
    }

    /// Sends a request of the proxy, which has the servers' names, to the master of `slot`.
    public func ask(_ request: [UInt8], slot: Int, now: Int, answered: @escaping ([UInt8]) -> Void = { _ in }) {
        self.now = now
        let record = expectSilently { answered($0.reply) }
        record.isVerbatim = true
        wait(WaitingRequest(record, request, slot: slot))
    }

    static let patienceMilliseconds = 50

    /// Gives an answer to the next request, which does not run. In a transaction, EXEC fails as well.
    public func refuse(_ reply: [UInt8], afterMilliseconds delay: Int) {
        abortTransaction()
        let place = expect()
        if delay > 0 { delayAnswers(from: place, by: delay) }
        complete(place, reply)
    }

    public func abortTransaction() { transactions.abort() }

    /// Later answers wait behind delayed ones, but their own delays run at the same time.
    private func delayAnswers(from first: Int, by milliseconds: Int) {
        for place in max(first, pending.head)..<pending.nextPlace {
            let record = pending.record(at: place)
            record.options.delayMilliseconds = milliseconds
            record.gather()
            pending.time(record)
        }
    }

    /// Sends what was submitted.
    public func flush() {
        assertInvariants()
        acceptingLanes = 0
        for index in lanes.indices where lanes[index].outgoingCount > 0 {
            let lane = lanes[index]
            let count = exchange(&lane.outgoingCount, with: 0)
            var requests = lane.outgoing.takeAll()
            requests.withUnsafeBytes { links.send($0, count: count, to: lane.node) }
            requests.consume(requests.count)
            lane.outgoing.putBack(requests)
        }
    }

    /// Sends a request of one slot if nothing is in its way. Returns whether it has.
    ///
    /// - Parameter known: the request, if its first argument is its only key; otherwise nil.
    @inline(always) func sendAtOnce(
        _ request: Span<UInt8>, slot: Int, isVerbatim: Bool, withOneKey known: Request? = nil, _ options: SubmitOptions, _ map: ShardMap
    ) -> Bool {
        guard options.areUsual else { return false }
        let mirrored = isVerbatim ? nil : known.flatMap { plainlyMirrored(request, $0, options) }
        guard isVerbatim || mirrored != nil else { return rewriteAndSend(request, slot: slot, onlyKeyOf: known?.frame, options) }
        guard let (lane, awaited) = takePlace(for: request, as: nil, slot: slot, options, map) else { return false }
        if let (key, isRead) = mirrored { addPlainCopies(of: request, key: key, isRead: isRead, at: awaited.place, map) }
        lanes[lane].append(request, awaited)
        if known == nil, map.isMoving(slot) { guardIfNeeded(slot, behind: request) }
        return true
    }

    /// - Parameter request: as the node gets it.
    @inline(never) func guardIfNeeded(_ slot: Int, behind request: Span<UInt8>) {
        if MovingSlotGuard.isNeeded(for: request, commands) { movingSlots.close(slot) }
    }

    /// Does the same for a request that the routes may change, or whose copies need a record.
    @inline(never) private func rewriteAndSend(_ request: Span<UInt8>, slot: Int, onlyKeyOf frame: RequestFrame?, _ options: SubmitOptions) -> Bool {
        let sent = rewritten(request, pool: map.pool(ofSlot: slot), onlyKeyOf: frame)
        guard let (lane, awaited) = takePlace(for: request, as: sent, slot: slot, options, map) else { return false }
        if let preparation = sent?.preparation { prepare(nodes[lane], by: preparation) }
        noteSent(request, as: sent, awaited, isMirrored: true)
        func append(_ bytes: Span<UInt8>) {
            lanes[lane].append(bytes, awaited)
            if map.isMoving(slot) { guardIfNeeded(slot, behind: bytes) }
        }
        if let bytes = sent?.bytes { append(bytes.span) } else { append(request) }
        return true
    }

    /// Takes the next place for a request that can be sent now, and returns the index of its lane. Returns nil if the request must wait.
    @inline(always) private func takePlace(for request: Span<UInt8>, as sent: ServerRequest?, slot: Int, _ options: SubmitOptions, _ map: ShardMap)
        -> (lane: Int, ReplyLane.Awaited)?
    {
        let isRead = options.mayAskReplica
        guard let node = server(of: slot, for: request, as: sent, isRead: isRead, map), !mustWait(slot, for: node, isRead: isRead),
            let lane = acceptingLane(of: node, isPlain: options.isPlain)
        else { return nil }
        let awaited = ReplyLane.Awaited(place: pending.nextPlace, part: -1, slot: Int32(slot), isRead: isRead)
        pending.append(lane: lane)
        return (lane, awaited)
    }

    /// Returns nil unless ``PlainCopies`` are all that the mirrors need of a request whose first argument is its only key.
    private func plainlyMirrored(_ request: Span<UInt8>, _ known: Request, _ options: SubmitOptions) -> (key: Range<Int>, isRead: Bool)? {
        guard map.mirrorsPlainly, options.isPlain, options.delayMilliseconds == 0, databases.sendingPlace == nil, let row = known.row else {
            return nil
        }
        let traits = commands.traits(at: row)
        guard MirroredCommand.isItsOwnEffect(CommandEffect(name: request.extracting(known.frame.name)), traits) else { return nil }
        return (known.frame.second, traits.isReadOnly)
    }

    private func addPlainCopies(of request: Span<UInt8>, key: Range<Int>, isRead: Bool, at place: Int, _ map: ShardMap) {
        let draw = dice.draw()
        for mirror in map.routes?.mirrors(of: request.extracting(key)) ?? [] where mirror.gets(isRead: isRead, draw: draw) {
            plainCopies.add(request, place: place, mirror: mirror.pool, draw: draw)
        }
    }

    /// Gives the requests up to `place` a ``MirrorCopy`` in place of their ``PlainCopies``, before anything but a reply in turn happens to them.
    func recordPlainCopies(upTo place: Int = .max) {
        guard !plainCopies.isEmpty, let routes = map.routes else { return }
        var copies = plainCopies.takeAll()
        copies.take(upTo: place) { entry, bytes in
            let record = pending.record(at: entry.place)
            guard record.copies.isEmpty else { return }
            let request = bytes.bindMemory(to: UInt8.self).span
            let copy = MirrorCopy(request, isTransaction: false, routes, commands, sender, protocolVersion: protocolVersion, draw: entry.draw)
            record.sent(part: -1, clientForm: nil, rewrite: nil, copy: copy)
        }
        plainCopies.putBack(copies)
    }

    /// Returns the index of the lane of `node`; nil if nothing can be sent there now.
    @inline(__always) private func acceptingLane(of node: ClusterMap.Node, isPlain: Bool) -> Int? {
        if let index = nodes.firstIndex(of: node), acceptingLanes >> index & 1 != 0 { return index }
        guard links.canSend(to: node) else { return nil }
        let index = laneIndex(of: node)
        if isPlain { acceptingLanes |= 1 << index }
        return index
    }

    /// Keeps what the routes in force ask for a request that is sent now.
    ///
    /// - Parameter sent: nil if the server gets the request as it is.
    func noteSent(_ request: Span<UInt8>, as sent: ServerRequest?, _ awaited: ReplyLane.Awaited, isMirrored: Bool) {
        let copy = isMirrored ? copy(of: request, slot: Int(awaited.slot), isTransaction: false) : nil
        guard sent != nil || copy != nil || pending[awaited.place] != nil else { return }
        let record = pending.record(at: awaited.place)
        if sent?.standsForRead == true { record.scriptedRead = [UInt8](request) }
        let isChanged = sent != nil || record.page != nil
        record.sent(part: Int(awaited.part), clientForm: isChanged ? [UInt8](request) : nil, rewrite: sent?.rewrite, copy: copy)
    }

    /// - Parameter frame: that of a request whose first argument is its only key; otherwise nil.
    func rewritten(_ request: Span<UInt8>, pool: Int, onlyKeyOf frame: RequestFrame? = nil) -> ServerRequest? {
        if frame == nil, let count = DatabaseCount.rewritten(request, pool: pool, map, takesSeveralPatterns: links.takesSeveralPatterns) {
            return count
        }
        if let standalone = standaloneRewriting(in: pool) { return standalone.rewritten(request, onlyKeyOf: frame) }
        if let frame { return ServerRequest(request, onlyKeyOf: frame, map.routes) }
        return ServerRequest(request, pool: pool, map.routes, commands, protocolVersion: protocolVersion)
    }

    var sentDatabase: Int { databases.ofSentRequest ?? sender.database }

    private func standaloneRewriting(in pool: Int) -> StandaloneRewriting? {
        guard map.hasStandaloneRoutes, let routes = map.routes, routes.isStandalone(pool: pool), let scripts else { return nil }
        return StandaloneRewriting(
            routes: routes, commands: commands, scripts: scripts, pool: pool, database: sentDatabase, protocolVersion: protocolVersion)
    }

    func copy(of requests: Span<UInt8>, slot: Int, isTransaction: Bool) -> MirrorCopy? {
        guard let routes = map.routes, routes.hasMirrors else { return nil }
        let standalone = standaloneRewriting(in: map.pool(ofSlot: slot))
        var sender = sender
        sender.database = standalone == nil ? sentDatabase : 0
        let copy = MirrorCopy(requests, isTransaction: isTransaction, routes, commands, sender, protocolVersion: protocolVersion, draw: dice.draw())
        if standalone != nil { copy?.standalone = standalone }
        return copy
    }

    /// Returns whether an earlier request of `slot` could be overtaken at `node`.
    func mustWait(_ slot: Int, for node: ClusterMap.Node, isRead: Bool) -> Bool {
        if !waiting.isEmpty, waitingSlots.contains(slot) { return true }
        if hasFormerPlans || isAloneInFlight || isProbed(slot) || isGuarded(slot) || !isRead && awaitsReplicaRead(of: slot) { return true }
        return unsettledUntil > pending.head && isInFlight(slot, elsewhereThan: node)
    }

    @inline(always) func isProbed(_ slot: Int) -> Bool {
        guard !refusedSlots.isEmpty || !probedSlots.isEmpty else { return false }
        return (refusedSlots.contains(slot) || probedSlots.contains(slot)) && isInFlight(slot, elsewhereThan: -1)
    }

    @inline(always) func isGuarded(_ slot: Int) -> Bool { !movingSlots.isIdle && movingSlots.holds(slot, lanes) }

    @inline(never) func hasGuardedRequest() -> Bool { waiting.contains { !refusedSlots.contains($0.slot) && isGuarded($0.slot) } }

    func isInFlight(_ slot: Int, elsewhereThan node: ClusterMap.Node) -> Bool { lanes.contains { $0.node != node && $0.awaits(slot: slot) } }

    private func scan(_ request: Span<UInt8>, for record: PendingRequest) {
        guard let page = ScanPage(request, map) else { return wait(WaitingRequest(record, [UInt8](request), .oneMaster)) }
        guard let master = page.master else { return failed(record, part: 0, .noMasterInCluster) }
        record.page = page
        record.answer = GatheredAnswer(place: record.place, page.merge)
        if page.endsCluster { record.observer = { [unowned self] in holdIfLastPage($0, ofPool: page.pool) } }
        // By a slot, so that it finds the successor of a master that is gone.
        let slot = map.slot(of: master)
        wait(WaitingRequest(record, [UInt8](request), slot == nil ? .node(master) : .owner, slot: slot ?? ShardMap.slot(inPool: page.pool)))
    }

    /// Lets a scan end only with a current map. If slots have moved unnoticed, the mark of its cursor then shows it.
    private func holdIfLastPage(_ answer: GatheredAnswer, ofPool pool: Int) {
        guard ClusterScan.isLastPage(answer.firstReply), let record = pending[answer.place] else { return }
        record.isHeldBack = true
        links.checkMap(ofPool: pool) { [weak self] in
            guard let self else { return }
            record.isHeldBack = false
            guard map.cluster(ofPool: pool)?.movesAgainstScans == true else { return passOnReady() }
            answer.reopen()
            complete(record, ClusterReply.crossingMoves)
        }
    }

    /// Sends a request to `node` whose reply nobody needs. ``ClusterLinks/canSend(to:)`` may call this before it returns true.
    public func prepare(_ node: ClusterMap.Node, by request: [UInt8]) {
        lane(of: node).append(request.span, ReplyLane.unanswered)
    }

    /// Does the same with a request on which the next ones rely. If the node refuses it, ``ClusterLinks/setupWasRefused(by:)`` is called.
    public func setUp(_ node: ClusterMap.Node, by request: [UInt8]) {
        lane(of: node).append(request.span, ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1, isSetup: true))
    }

    /// Answers a SELECT behind requests that may be unanswered.
    public func select(_ database: Int) {
        databases.left(sender.database, at: pending.nextPlace, head: pending.head)
        sender.database = database
        answer(ClusterReply.ok)
    }

    // MARK: Places

    func lane(of node: ClusterMap.Node) -> ReplyLane {
        let index = laneIndex(of: node)
        return lanes[index]
    }

    private func laneIndex(of node: ClusterMap.Node) -> Int {
        if let index = nodes.firstIndex(of: node) { return index }
        nodes.append(node)
        lanes.append(ReplyLane(node: node))
        return lanes.count - 1
    }

    public var masters: MasterChoice { MasterChoice(map: map, links: links) }

    /// Takes a place for an answer that is given by ``complete(_:_:)``.
    public func expect() -> Int { expect(SubmitOptions()).gather().place }

    /// Takes the next place for a request whose answer will be gathered.
    func expect(_ options: SubmitOptions) -> PendingRequest {
        pending.append()
        return pending.record(at: pending.nextPlace - 1, options)
    }

    /// Does the same for a request of the proxy.
    func expectSilently(observer: ((GatheredAnswer) -> Void)? = nil) -> PendingRequest {
        let record = expect(SubmitOptions())
        record.isSilent = true
        record.observer = observer
        return record
    }

    /// Gives the answer for a place.
    public func complete(_ place: Int, _ reply: [UInt8]) { if let record = pending[place] { complete(record, reply) } }

    func complete(_ record: PendingRequest, _ reply: [UInt8], part: Int = 0) {
        let answer = record.gather()
        reply.withUnsafeBytes { answer.append($0, to: max(0, part)) }
        answer.completed(max(0, part))
        ended(record)
    }

    /// Answers for a place whose request has no reply.
    public func fail(_ place: Int, _ failure: RequestFailure) { if let record = pending[place] { failed(record, part: 0, failure) } }

    /// Passes on a message that answers nothing, between two replies.
    public func push(_ message: Span<UInt8>) {
        if isReplyBegun { pushes.append(message) } else { message.withUnsafeBytes { answers.push($0) } }
    }

    /// Does the same with a message about changed keys; see ``RepeatedInvalidations``.
    public func push(invalidation message: Span<UInt8>) {
        push(message)
        // The message waits for the end of a begun reply anyway.
        invalidations.add(message, overtaking: pending.head + (isReplyBegun ? 1 : 0), by: nil)
    }

    /// Repeats an invalidation that goes to another client, if this one has not got all values that came before it.
    public func repeatIfEarly(invalidation keys: Span<UInt8>, by delivery: @escaping ([UInt8]) -> Void) {
        invalidations.add(keys, overtaking: pending.head, by: delivery)
    }

    /// Answers the next request without a node.
    public func answer(_ reply: [UInt8]) {
        guard pending.isEmpty else { return complete(expect(), reply) }
        pending.append()
        reply.withUnsafeBytes { answers.answer($0) }
        answers.answerEnded(nil)
        pending.removeFirst()
    }
}
