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
/// Commands of one slot run in the order sent, whatever happens. A command that waits holds up only those of its slot.
public final class ClusterSession {
    // The owner of the session keeps both for as long.
    unowned(unsafe) let links: any ClusterLinks
    unowned(unsafe) let answers: any ClusterAnswers
    public internal(set) var map: ShardMap
    /// The routes of all commands, once the client has used one that a server has described.
    public var learned: CommandRoutes?
    public var commands: CommandRoutes { learned ?? map.commands }
    /// What any reply may take, in milliseconds. Every impatience with a node begins after that.
    public var usualReplyMilliseconds = 0
    /// The most that nodes may send for one ``CrossSlotRead``, in bytes.
    let crossSlotBytesMax: Int
    /// 2 or 3.
    public var protocolVersion = 2

    /// Monotonic milliseconds, as of the last call that knew them.
    var now = 0
    /// One for each node that the client has used.
    private(set) var lanes: [ReplyLane] = []
    /// The lane of each unanswered request, oldest first. Those in ``gathered`` have none.
    var places = FirstInFirstOut<Int16>()
    /// The place of the oldest unanswered request.
    var head = 0
    /// Answers that are not passed on as they come, by place.
    var gathered = GatheredAnswers()
    /// Until when the answers at these places are waited for, in monotonic milliseconds. Nobody gets them, and a node may hang.
    var patience: [Int: Int] = [:]
    /// How long that is, in milliseconds.
    static let patienceMilliseconds = 50
    /// Unanswered requests that any master can answer, by place, and when to ask another one.
    var substitutes: [Int: (request: [UInt8], at: Int)] = [:]
    /// Requests that cannot be sent now, in the order of their places.
    var waiting: [WaitingRequest] = [] {
        didSet { if waiting.isEmpty { waitingBytes = 0 } }
    }
    /// Whether a part of the reply at ``head`` was passed on.
    var isReplyBegun = false
    /// What the mirrors must know of that reply; nil if they get nothing of its request.
    var outline: ReplyOutline?
    /// Messages that came meanwhile.
    var pushes: [UInt8] = []
    /// Places of the proxy's own requests, whose replies the client does not get.
    var silentPlaces: Set<Int> = []
    /// A request that each node gets before the next command of the client, such as CLIENT CACHING; empty for none.
    public var companion: [UInt8] = []
    /// How long the answer to the next request is held back once it has come, in milliseconds.
    public var delayMilliseconds = 0
    public var dice = Dice()
    /// Number of answers that are held back, or will be.
    var delayedCount = 0
    /// Whether the client has sent more than the request that is being handled.
    public var hasMoreInput = false
    /// Whether the request that is being submitted has lost a link before.
    public var isRerun = false
    /// Up to this place, requests of one slot may be in flight to two nodes.
    var unsettledUntil = 0
    /// Slots of which a node has refused a request since the last reply. One request at a time finds out who serves them.
    var refusedSlots: Set<Int> = []
    /// Scripts whose probes are on their way, by place.
    var refusedScripts: [Int: RefusedScript] = [:]
    /// The place of the last request about all keys that was sent.
    var lonePlace = -1
    var transaction: ClusterTransaction?
    var queuedMemory = HeldBytes()
    /// Bytes of the open transaction, in whole steps: all threads share the count.
    public var queuedBytes: Int { (transaction?.requests.count ?? 0) & ~0x3FFF }
    /// A transaction that is being tried out, whose answer has no place yet.
    var spreading: SpreadCommands?
    var watch: WatchedSlot?
    /// Whether a replica may answer the request that is being submitted.
    var mayAskReplica = false
    /// Whether the request that is being submitted is an XREAD with BLOCK.
    var isBlockingRead = false
    /// What the client has read and written, on whatever links.
    public var reads = ReadHistory()
    /// Transactions in flight, by the place of their EXEC.
    var units: [Int: SentTransaction] = [:]

    /// What must hear of the answers at these places.
    var observers: [Int: (GatheredAnswer) -> Void] = [:]
    /// The large requests that have lost a link before they were sent whole.
    var cutShort: [(place: Int, part: Int32)] = []
    /// The place of the last WAIT.
    var waitPlace = -1
    /// What the mirrors get of the unanswered requests if these run, in the order of their places.
    var copies = FirstInFirstOut<(place: Int, copy: MirrorCopy)>()
    /// Whether the client has ever had a blocking command mirrored.
    var hasBlockingCopies = false
    public internal(set) var databases = RequestDatabases()
    /// The nodes that have had no link for a request of the current command, or of the current ``pump(now:)``. They are not asked for each one.
    var unreadyNodes: [ClusterMap.Node] = []
    /// Who sends the next request.
    public var sender = MirrorCopy.Sender()

    public init(_ links: any ClusterLinks, _ answers: any ClusterAnswers, _ map: ShardMap, crossSlotBytesMax: Int = .max) {
        self.crossSlotBytesMax = crossSlotBytesMax
        (self.links, self.answers) = (links, answers)
        self.map = map
    }

    /// The place of the next request.
    var nextPlace: Int { head + places.count }
    /// Whether a transaction is being queued.
    public var isInTransaction: Bool { transaction != nil }
    /// Number of commands in it; nil if there is none.
    public var queuedCount: Int? { transaction.map { $0.count - 1 } }
    /// Whether keys are watched on a link.
    public var isWatching: Bool { watch != nil }
    /// The nodes that the client has used, in the order of their lanes.
    public private(set) var nodes: [ClusterMap.Node] = []
    /// Returns the number of replies that `node` owes.
    public func awaitedCount(of node: ClusterMap.Node) -> Int { lanes.first { $0.node == node }?.awaited.count ?? 0 }

    /// Number of unanswered requests.
    public var unansweredCount: Int { places.count + (holdsUpRequests ? 1 : 0) }
    /// Whether no request may be submitted now.
    public var holdsUpRequests: Bool { spreading != nil }
    /// Whether nothing ties the client to its links.
    public var isIdle: Bool { unansweredCount == 0 && watch == nil && lanes.allSatisfy { $0.awaited.isEmpty } }
    /// Whether a request could not be sent yet.
    public var holdsRequests: Bool { !waiting.isEmpty }
    public var waitingCount: Int { waiting.count }
    /// Bytes of requests that wait.
    public internal(set) var waitingBytes = 0
    /// Bytes of replies that are not complete, or wait for earlier ones.
    public var heldReplyBytes: Int { lanes.reduce(0) { $0 + $1.held.count } + gathered.values.reduce(0) { $0 + $1.heldBytes } }
    /// Whether waiting requests must be tried again soon, even if nothing happens.
    public var isWaiting: Bool { !waiting.isEmpty || !patience.isEmpty || !substitutes.isEmpty || delayedCount > 0 || holdsUpRequests }

    // MARK: Requests

    /// Handles one whole request, whose row is one of the table of ``commands``. Call ``flush()`` after the last one.
    public func submit(_ request: Span<UInt8>, _ known: Request, now: Int) {
        let (frame, kind, tablePlace) = (known.frame, known.kind, known.row)
        self.now = now
        if !unreadyNodes.isEmpty { unreadyNodes = [] }
        let first = nextPlace
        defer {
            if !companion.isEmpty, transaction == nil { companion = [] }
            if delayMilliseconds > 0 { delayReplies(from: first) }
            mayAskReplica = false
            isBlockingRead = false
        }
        let second = request.extracting(frame.second)
        if transaction != nil { return queue(request, known) }
        switch kind {
        case .multi where frame.argumentCount == 1:
            transaction = ClusterTransaction(number: nextPlace, slot: watch?.slot, multi: request)
            return answer(ClusterReply.ok)
        case .watch where frame.argumentCount > 1: return watch(request)
        case .unwatch where watch != nil:
            endWatch()
            return answer(ClusterReply.ok)
        case .waitsForReplicas:
            var waiting = WaitingRequest(place: expectGathered(), slot: -1, request: [UInt8](request), target: .written)
            waiting.runsAlone = true
            return wait(waiting)
        default: break
        }
        isBlockingRead = kind == .readBlocksWhenTold && kind.blocks(request)
        if map.hasReplicas { considerReplicas(at: tablePlace) }
        if let tablePlace, map.dividesPlainly || map.dividesReadsPlainly && commands.isForReplicas(at: tablePlace),
            commands.hasOneKey(at: tablePlace, argumentCount: frame.argumentCount)
        {
            let slot = map.slot(of: second)
            guard slot != ShardMap.noSlot else { return answer(ClusterReply.noRoute) }
            noteCluster(ofPool: map.pool(ofSlot: slot))
            return send(request, slot: slot)
        }
        run(request, known, Plan(request, known, map, commands))
        keepForMirrors(request, isTransaction: false)
    }

    private func run(_ request: Span<UInt8>, _ known: Request, _ plan: Plan) {
        let traits = commands.route(at: known.row).traits
        switch plan {
        case .slot(let slot): sendRewritten(request, slot: slot)
        case .split(_, let merge):
            noteCluster(ofPool: map.pool(ofSlot: map.slot(of: request.extracting(known.frame.second))))
            split(request, traits, .by(merge))
        case .acrossSlots(let pool):
            noteCluster(ofPool: pool)
            readAcrossSlots(request)
        case .oneMaster: sendToOneMaster(request)
        case .anyMaster: askAnyMaster(request)
        case .channelMaster: wait(WaitingRequest(place: expectGathered(), slot: -1, request: [UInt8](request), target: .channelMaster))
        case .every(let route, let pools):
            let place = expectGathered(changesData: known.kind != .read && !traits.isReadOnly)
            var waiting = WaitingRequest(place: place, slot: -1, request: [UInt8](request), target: .every(route, pools: pools))
            waiting.runsAlone = map.hasClusters && !traits.flags.isDisjoint(with: [.readOnly, .write])
            wait(waiting)
        case .scan: scan(request)
        case .refused(let refusal): answer(refusal.reply)
        }
    }

    @inline(__always) func noteCluster(ofPool pool: Int) {
        if map.hasClusters, map.routes != nil, map.cluster(ofPool: pool) != nil { answers.lastRequestRuns(inPool: pool) }
    }

    func rewritten(_ request: Span<UInt8>, slot: Int) -> ServerRequest? {
        ServerRequest(request, pool: map.pool(ofSlot: slot), map.routes, commands, protocolVersion: protocolVersion)
    }

    func sendRewritten(_ request: Span<UInt8>, slot: Int) {
        noteCluster(ofPool: map.pool(ofSlot: slot))
        guard let sent = rewritten(request, slot: slot) else { return send(request, slot: slot) }
        let bytes = sent.bytes
        if sent.rewrite == nil { send(bytes.span, slot: slot) } else { send([UInt8](request), slot: slot, place: expectGathered()) }
    }

    /// Sends a client's request, or a part of one, for an answer that is gathered.
    func send(_ request: [UInt8], slot: Int, place: Int, part: Int = -1, target: WaitingRequest.Target = .owner) {
        let sent = rewritten(request.span, slot: slot)
        gathered[place]?.rewrites[max(0, part)] = sent?.rewrite
        wait(WaitingRequest(place: place, part: part, slot: slot, request: sent?.bytes ?? request, target: target))
    }

    /// Handles a request that every master must know, each in its own form. The answer is the first error, or the first reply.
    /// One whose link is lost counts as successful: the next link to that master has to be prepared anyway.
    public func submit(_ requests: [(node: ClusterMap.Node, request: [UInt8])], now: Int) {
        self.now = now
        let place = expect()
        gathered[place] = GatheredAnswer(place: place, partCount: requests.count)
        gathered[place]?.needsEveryPart = false
        for (part, request) in requests.enumerated() {
            wait(WaitingRequest(place: place, part: part, slot: ReplyLane.bound, request: request.request, target: .node(request.node)))
        }
    }

    /// Sends a request to all masters that are there. The client gets no reply, but none to later requests before it has run, unless a
    /// master takes too long.
    public func submitSilently(_ request: [UInt8], except excepted: ClusterMap.Node? = nil, now: Int) {
        self.now = now
        let place = expectGathered()
        silentPlaces.insert(place)
        patience[place] = now + Self.patienceMilliseconds
        wait(WaitingRequest(place: place, slot: -1, request: request, target: .every(.everyServing(except: excepted), pools: map.pools.map(\.index))))
    }

    /// Sends what was submitted.
    public func flush() {
        for index in lanes.indices where lanes[index].outgoingCount > 0 {
            let lane = lanes[index]
            links.send(lane.outgoing.readable, count: lane.outgoingCount, to: lane.node)
            lane.outgoing.consume(lane.outgoing.count)
            lane.outgoingCount = 0
        }
    }

    /// Sends a request of one slot, or lets it wait.
    func send(_ request: Span<UInt8>, slot: Int) {
        if companion.isEmpty, !isRerun, !isBlockingRead, let node = server(of: slot), !mustWait(slot, for: node), links.canSend(to: node) {
            let index = laneIndex(of: node)
            let awaited = ReplyLane.Awaited(place: nextPlace, part: -1, slot: Int32(slot), isRead: mayAskReplica)
            lanes[index].append(request, awaited)
            places.append(Int16(index))
        } else {
            wait(WaitingRequest(place: expectGathered(), slot: slot, request: [UInt8](request), target: .owner))
        }
    }

    /// Returns whether an earlier request of `slot` could be overtaken at `node`.
    func mustWait(_ slot: Int, for node: ClusterMap.Node) -> Bool {
        if !waiting.isEmpty, waiting.contains(where: { $0.slot == slot || $0.isForAll }) { return true }
        if isAloneInFlight || isProbed(slot) || !mayAskReplica && awaitsReplicaRead(of: slot) { return true }
        return unsettledUntil > head && isInFlight(slot, elsewhereThan: node)
    }

    func isProbed(_ slot: Int) -> Bool {
        guard !refusedSlots.isEmpty || !refusedScripts.isEmpty else { return false }
        return (refusedSlots.contains(slot) || refusedScripts.values.contains { $0.awaited.slot == slot }) && isInFlight(slot, elsewhereThan: -1)
    }

    func isInFlight(_ slot: Int, elsewhereThan node: ClusterMap.Node) -> Bool { lanes.contains { $0.node != node && $0.awaits(slot: slot) } }

    func sendToOneMaster(_ request: Span<UInt8>) {
        wait(WaitingRequest(place: expectGathered(), slot: -1, request: [UInt8](request), target: .oneMaster))
    }

    private func readAcrossSlots(_ request: Span<UInt8>) {
        guard let read = crossSlotRead(request) else {
            return answer(ClusterReply.crossSlot)
        }
        let place = expectGathered()
        gathered[place] = GatheredAnswer(
            place: place, partCount: read.parts.count, read.merge, changesData: false, bytesMax: crossSlotBytesMax)
        for (index, part) in read.parts.enumerated() {
            send(part.request, slot: part.slot, place: place, part: index)
        }
    }

    private func scan(_ request: Span<UInt8>) {
        guard let page = ScanPage(request, map) else { return sendToOneMaster(request) }
        guard let master = page.master else { return fail(expectGathered(changesData: false), .noMasterInCluster) }
        let place = expectGathered(partCount: 1, page.merge)
        if page.endsCluster { observers[place] = { [unowned self] in holdIfLastPage($0, ofPool: page.pool) } }
        // By a slot, so that it finds the successor of a master that is gone.
        let slot = map.slot(of: master)
        send(page.request, slot: slot ?? ShardMap.slot(inPool: page.pool), place: place, target: slot == nil ? .node(master) : .owner)
    }

    /// Lets a scan end only with a current map. If slots have moved unnoticed, the mark of its cursor then shows it.
    private func holdIfLastPage(_ answer: GatheredAnswer, ofPool pool: Int) {
        guard ClusterScan.isLastPage(answer.firstReply) else { return }
        answer.awaitsMap = true
        links.checkMap(ofPool: pool) { [weak self, place = answer.place] in
            guard let self else { return }
            gathered[place]?.awaitsMap = false
            guard map.cluster(ofPool: pool)?.movesAgainstScans == true else { return passOnReady() }
            gathered[place]?.reopen()
            complete(place, ClusterReply.crossingMoves)
        }
    }

    /// Sends a request to `node` whose reply nobody needs. ``ClusterLinks/canSend(to:)`` may call this before it returns true.
    public func prepare(_ node: ClusterMap.Node, by request: [UInt8]) {
        lane(of: node).append(request.span, ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1))
    }

    /// Does the same with a request on which the next ones rely. If the node refuses it, ``ClusterLinks/setupWasRefused(by:)`` is called.
    public func setUp(_ node: ClusterMap.Node, by request: [UInt8]) {
        lane(of: node).append(request.span, ReplyLane.Awaited(place: ReplyLane.discarded, part: -1, slot: -1, isSetup: true))
    }

    /// Answers a SELECT behind requests that may be unanswered.
    public func select(_ database: Int) {
        databases.left(sender.database, at: nextPlace, head: head)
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
    public func expect() -> Int { expectGathered() }

    /// Gives the answer for a place.
    public func complete(_ place: Int, _ reply: [UInt8], part: Int = 0) {
        guard let answer = gathered[place] else { return }
        reply.withUnsafeBytes { answer.append($0, to: max(0, part)) }
        answer.completed(max(0, part))
        ended(answer)
    }

    /// Answers for a place whose request has no reply.
    public func fail(_ place: Int, _ failure: RequestFailure) { failed(place, 0, failure) }

    /// Passes on a message that answers nothing, between two replies.
    public func push(_ message: Span<UInt8>) {
        if isReplyBegun { pushes.append(message) } else { message.withUnsafeBytes { answers.push($0) } }
    }

    /// Takes the next place for an answer that is not passed on as it comes.
    func expectGathered(partCount: Int = 1, _ merge: ReplyMerge = .by(.succeeded), keyPlaces: [[Int]] = [], changesData: Bool = true) -> Int {
        let place = nextPlace
        places.append(-1)
        gathered[place] = GatheredAnswer(place: place, partCount: partCount, merge, keyPlaces: keyPlaces, changesData: changesData)
        return place
    }

    /// Answers the next request without a node.
    public func answer(_ reply: [UInt8]) {
        if places.isEmpty {
            reply.withUnsafeBytes { answers.answer($0) }
            answers.answerEnded(nil)
            head += 1
        } else {
            complete(expectGathered(), reply)
        }
    }
}
