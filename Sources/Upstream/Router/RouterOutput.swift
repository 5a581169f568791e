import Bytes
import EventLoop
import Fanout
import Forwarding
import RESP

/// Gets what becomes of the requests that it gives to a ``Router``. All bytes are valid during the call only.
public protocol RouterClient: AnyObject {
    var replyTaking: ReplyTaking { get }
    /// Whether it has closed its connection, and waits only for what is in flight.
    var hasEnded: Bool { get }
    /// How long its writes wait for a master, if that is less than the hold.
    var patienceMilliseconds: Int? { get }
    /// Returns whether held requests must wait until it is known that the client is still there; see ``DepartureCheck``.
    func mayHaveLeftUnseen() -> Bool
    /// Receives bytes of replies, in order. `count` replies end in them. A part of the next, or messages if it takes them together, may follow.
    func receivedRouted(_ bytes: UnsafeRawBufferPointer, completing count: Int)
    /// Receives whole messages that answer nothing, between two replies.
    func receivedMessages(_ bytes: UnsafeRawBufferPointer)
    /// The next request has no reply.
    func requestFailed(_ failure: RequestFailure)
    /// Returns why it is disconnected in place of such a failure; see ``RecoveryPolicy``.
    func disconnectionInPlaceOfError(awaitsData: Bool) -> CloseReason?
    /// The rest of the current reply is lost. Returns whether its beginning could be forgotten: then the request is answered anew.
    func forgetsBegunReply() -> Bool
    func receivesLargeReply()
    func routerTakesPiece()
    /// The client must be disconnected.
    func routerDisconnects(_ reason: CloseReason)
    /// Its subscriptions were not restored in time. It must close the router, and must not subscribe again in silence.
    func missedMessages()
}

extension RouterClient {
    public var patienceMilliseconds: Int? { nil }
    public func disconnectionInPlaceOfError(awaitsData: Bool) -> CloseReason? { nil }
    public func receivesLargeReply() {}
    public func mayHaveLeftUnseen() -> Bool { false }
    public func routerTakesPiece() {}
    public func missedMessages() { routerDisconnects(.messagesMissed) }
}

/// Collects the answers of a ``Router``, and gives them to its client at the end of the loop's turn, all in one.
final class RouterOutput: ClusterAnswers, TurnEndWorker {
    private enum Event {
        case reply, messages, retraction, room
        case disconnection(CloseReason)
        case failure(RequestFailure)
    }

    private struct Awaited {
        let kind: CommandKind
        let (blocks, isSilent): (Bool, Bool)
        /// The pool of the cluster behind routes whose metrics count it as well.
        var cluster: Int32 = -1
    }

    /// What few replies need.
    private struct Treatment {
        /// The number of requests before this one.
        let number: Int
        var translator: ReplyTranslator?
        /// What the proxy must note if the request succeeds.
        var effects: [() -> Void] = []
    }

    var pool: UpstreamPool
    private(set) var receiver: (any RouterClient)?
    private var bytes = ByteBuffer()
    /// Each with the offset in ``bytes`` at which it happens.
    private var events: [(end: Int, event: Event)] = []
    private var isDue = false
    private var awaited = FirstInFirstOut<Awaited>()
    private var treatments = FirstInFirstOut<Treatment>()
    /// The effects of the commands in the open transaction.
    private var queuedEffects: [() -> Void] = []
    private var (answeredCount, blockingCount, silentCount) = (0, 0, 0)
    /// The first byte of the current reply; nil if it has not begun.
    private var marker: UInt8?
    private var isInsertedError = false
    private(set) var lastWasError = false
    /// One request at a time is timed: its number, and when it came.
    private var timed: (number: Int, since: Int)?

    /// Whose errors these are; nil for the proxy's own.
    private let client: RequestLedger.Owner?

    init(_ pool: UpstreamPool, _ receiver: any RouterClient, client: RequestLedger.Owner?) {
        (self.pool, self.receiver, self.client) = (pool, receiver, client)
    }

    var byteCount: Int { bytes.count }
    var isIdle: Bool { awaited.isEmpty && events.isEmpty }
    var awaitedCount: Int { awaited.count }
    var hasUndelivered: Bool { !events.isEmpty }
    var hasBegunReply: Bool { marker != nil }
    var awaitsBlockingCommand: Bool { blockingCount > 0 }

    /// Notes the next request.
    ///
    /// - Parameters:
    ///   - isSilent: whether the client wants no reply.
    ///   - isQueued: whether a transaction is open.
    @inline(__always) func expect(_ bytes: Span<UInt8>, _ request: Request, isSilent: Bool, isQueued: Bool) {
        let (kind, number) = (request.kind, answeredCount &+ awaited.count)
        let blocks = !isQueued && kind.blocks(bytes)
        awaited.append(Awaited(kind: kind, blocks: blocks, isSilent: isSilent))
        if blocks { blockingCount += 1 } else if timed == nil { timed = (number, pool.loop.turnStamp) }
        if isSilent { silentCount += 1 }
        if kind != .read, kind != .plain { noteEffects(bytes, kind, number, isQueued: isQueued) }
    }

    private func noteEffects(_ bytes: Span<UInt8>, _ kind: CommandKind, _ number: Int, isQueued: Bool) {
        switch kind {
        case .reconfigures:
            queuedEffects.append { [pool] in for changed in [pool] + (pool.serverGroup?.servers ?? []) { pool.context.serverReconfigured(changed) } }
        case .clientPause, .clientUnpause:
            let milliseconds = RequestArguments.all(of: bytes).dropFirst(2).first.flatMap { Decimal.parseIndex($0) } ?? 0
            queuedEffects.append { [pool] in pool.context.serverPaused(pool, milliseconds: milliseconds) }
        case .discard: queuedEffects = []
        default: break
        }
        guard !queuedEffects.isEmpty, !isQueued || kind == .exec else { return }
        treatments.append(Treatment(number: number, effects: exchange(&queuedEffects, with: [])))
    }

    func translateLast(by translator: ReplyTranslator) {
        treatments.append(Treatment(number: answeredCount + awaited.count - 1, translator: translator))
    }

    func ifLastSucceeds(_ effect: @escaping () -> Void) { treatments.append(Treatment(number: answeredCount + awaited.count - 1, effects: [effect])) }

    private var treatment: Treatment? { treatments.isEmpty || treatments[0].number != answeredCount ? nil : treatments[0] }

    // MARK: ClusterAnswers

    func lastRequestRuns(inPool index: Int) {
        guard let last = awaited.last, last.cluster < 0 else { return }
        awaited.updateLast { $0.cluster = Int32(index) }
        pool.context.pools[index].tally.count(last.kind)
    }

    func answer(_ part: UnsafeRawBufferPointer) {
        if marker == nil { begins(part) }
        guard silentCount == 0 || awaited.first?.isSilent != true else { return }
        guard let translator = treatment?.translator, !translator.isDone else { return append(part) }
        translator.translated(part)?.withUnsafeBytes(append)
    }

    func answerEnded(_ failure: RequestFailure?) { endAnswer(at: bytes.count, failure) }

    func answer(_ run: UnsafeRawBufferPointer, from start: Int, ends: ArraySlice<Int>) {
        let (isPlain, shift) = (treatments.isEmpty && silentCount == 0, bytes.count &- start)
        var next = start
        for end in ends {
            let reply = UnsafeRawBufferPointer(rebasing: run[next..<end])
            if !isPlain { answer(reply) } else if marker == nil { begins(reply) }
            endAnswer(at: isPlain ? end &+ shift : bytes.count, nil)
            next = end
        }
        if isPlain { append(UnsafeRawBufferPointer(rebasing: run[start..<next])) }
    }

    func push(_ message: UnsafeRawBufferPointer) {
        append(message)
        if case .messages? = events.last?.event { events[events.count - 1].end = bytes.count } else { add(.messages) }
    }

    func retractAnswer() -> Bool {
        // A client that takes replies together has passed the beginning on.
        guard let taking = receiver?.replyTaking, taking.isSingly || taking.ends != nil else {
            disconnect(.replyCutShort)
            return false
        }
        marker = nil
        treatment?.translator?.restart()
        add(.retraction)
        return true
    }

    @inline(always) private func endAnswer(at end: Int, _ failure: RequestFailure?) {
        guard !awaited.isEmpty else { return }
        let (request, isError) = (awaited.removeFirst(), failure != nil || marker == UInt8(ascii: "-"))
        lastWasError = isError
        if isError { countError(of: request, failure) }
        if request.blocks { blockingCount -= 1 }
        if request.isSilent { silentCount -= 1 }
        if !treatments.isEmpty { endTreatment(isError: isError) }
        if let timed, timed.number == answeredCount { recordTime(of: request, since: timed.since) }
        (answeredCount, marker) = (answeredCount &+ 1, nil)
        add(isError ? event(forErrorOf: request, failure) : .reply, at: end)
    }

    private func cluster(of request: Awaited) -> UpstreamPool? { request.cluster < 0 ? nil : pool.context.pools[Int(request.cluster)] }

    @inline(never) private func countError(of request: Awaited, _ failure: RequestFailure?) {
        pool.tally.countError(request.kind)
        cluster(of: request)?.tally.countError(request.kind)
        guard let failure else { return }
        cluster(of: request)?.count(failure == .unknown ? .unknown : .notExecuted)
        failure.reply.withUnsafeBytes(begins)
    }

    @inline(never) private func endTreatment(isError: Bool) {
        guard let effects = treatment?.effects else { return }
        treatments.dropFirst()
        if !isError { for effect in effects { effect() } }
    }

    @inline(never) private func recordTime(of request: Awaited, since: Int) {
        pool.latencies.record(pool.loop.turnStamp &- since)
        cluster(of: request)?.latencies.record(pool.loop.turnStamp &- since)
        timed = nil
    }

    @inline(never) private func event(forErrorOf request: Awaited, _ failure: RequestFailure?) -> Event {
        guard exchange(&isInsertedError, with: false) || failure != nil, !request.isSilent else { return .reply }
        if let reason = receiver?.disconnectionInPlaceOfError(awaitsData: request.blocks && request.kind.mayAwaitData) {
            return .disconnection(reason)
        }
        return failure.map(Event.failure) ?? .reply
    }

    @inline(__always) private func begins(_ reply: UnsafeRawBufferPointer) {
        marker = reply.first
        if marker == UInt8(ascii: "-") { beginsError(reply) }
    }

    @inline(never) private func beginsError(_ reply: UnsafeRawBufferPointer) {
        guard let client else { return }
        pool.context.traffic.sawError(reply.bindMemory(to: UInt8.self).span, for: client)
        if reply.starts(with: "-CROSSSLOT ".utf8) { pool.group.clientGotCrossSlot() }
        isInsertedError = InsertedError.matches(
            reply, isOfScript: awaited.first?.kind.callsScript == true,
            mayRefuseWrites: pool.group.servers.contains { $0.settings.confirmsWrites || $0.isCutOff })
    }

    // MARK: Delivery

    func reportRoom() { add(.room) }
    func disconnect(_ reason: CloseReason) { add(.disconnection(reason)) }
    func stop() { receiver = nil }

    private func append(_ part: UnsafeRawBufferPointer) {
        guard receiver != nil else { return }
        bytes.append(part, &pool.loop.outputReserve)
        becomeDue()
    }

    private func add(_ event: Event, at end: Int? = nil) {
        guard receiver != nil else { return }
        events.append((end ?? bytes.count, event))
        becomeDue()
    }

    private func becomeDue() { if !exchange(&isDue, with: true) { pool.loop.atTurnEnd(self) } }

    func turnEnds() {
        isDue = false
        // The client may submit requests meanwhile, whose answers come later.
        var due = bytes.takeAll()
        var happened = exchange(&events, with: [])
        due.withUnsafeBytes { deliver($0, happened.span) }
        due.consume(due.count, retainedBytesMax: ByteBufferReserve.blockBytesMax)
        due.returnMemory(to: &pool.loop.outputReserve)
        happened.removeAll(keepingCapacity: true)
        if events.isEmpty { events = happened }
    }

    private func deliver(_ all: UnsafeRawBufferPointer, _ events: Span<(end: Int, event: Event)>) {
        var (start, index) = (0, 0)
        while index < events.count, let receiver {
            let (first, taking) = (index, receiver.replyTaking)
            while case .reply = events[first].event, !taking.isSingly, index + 1 < events.count, case .reply = events[index + 1].event { index += 1 }
            let last: Int = index
            // The client goes on at its last reply, and a RESET or QUIT would drop the messages that Redis has sent with that reply.
            if case .reply = events[first].event, case .together = taking, last + 1 < events.count, case .messages = events[last + 1].event {
                index += 1
            }
            let part = UnsafeRawBufferPointer(rebasing: all[start..<events[index].end])
            switch events[first].event {
            case .reply:
                taking.ends?.offsets = (first...last).map { events[$0].end - start }
                receiver.receivedRouted(part, completing: last - first + 1)
            case .messages: receiver.receivedMessages(part)
            case .failure(let failure): receiver.requestFailed(failure)
            case .retraction: if !receiver.forgetsBegunReply() { receiver.routerDisconnects(.replyCutShort) }
            case .disconnection(let reason): receiver.routerDisconnects(reason)
            case .room:
                deliverBeginning(part, to: receiver)
                receiver.routerTakesPiece()
            }
            (start, index) = (events[index].end, index + 1)
        }
        if let receiver { deliverBeginning(UnsafeRawBufferPointer(rebasing: all[start...]), to: receiver) }
    }

    private func deliverBeginning(_ part: UnsafeRawBufferPointer, to receiver: any RouterClient) {
        guard !part.isEmpty else { return }
        receiver.replyTaking.ends?.offsets = []
        receiver.receivedRouted(part, completing: 0)
    }
}
