import Access
import Bytes
import EventLoop
import Forwarding
import RESP
import Routing

/// A connection to the master: opened, authenticated by ``UpstreamSession``, then a pipe for its owner's bytes. The pool lends it
/// to one owner after another.
///
///     settling ──▶ ready ◀──▶ preparing for the next owner, identifying the server
///         └──────────┴──────────────┴──▶ over
///
/// | way to end it | unsent requests | the owner |
/// |---|---|---|
/// | ``release()`` | are still sent | is not notified |
/// | ``releaseAnswered()``: by RST | there are none | is not notified |
/// | ``discard()`` | are dropped | is not notified |
/// | ``abandon(_:)``: the server misbehaves | are dropped | is notified that the link is lost |
/// | ``fence()``: the server is no longer the master | are dropped, by RST | is notified that it is fenced |
public final class UpstreamLink: StreamSocketDelegate {
    /// How long a client keeps a link that no other client may get, in case it needs one again; in milliseconds.
    public static let lingerMilliseconds = 1000

    public let generation: UInt64
    /// The link's state at the server: user, database, protocol version, name.
    public var carried: SessionState
    private enum Phase {
        case settling
        /// The server has not accepted the next owner's state yet.
        case preparing
        case identifying
        case ready
        case over
    }

    private var phase = Phase.settling
    /// The server's reply while it is being identified.
    private var identification: ReplyStream?
    /// Whether the owner's bytes can be sent.
    public var isReady: Bool { if case .ready = phase { true } else { false } }
    /// The library that the server shows for the link.
    var library: ClientLibrary?
    /// Whether somebody may use the link after its current owner.
    enum Reuse {
        case allowed
        /// The network may have forgotten the link.
        case ifAlive
        /// Its state may have changed.
        case never
    }

    private(set) var reuse = Reuse.allowed
    public var isSpent: Bool { reuse != .allowed }
    /// Whether a script may have made up replies, so that real ones are still to come.
    public var mayOweReplies = false
    /// The link's id at the server; nil if unknown.
    public var serverID: Int? { session.clientID }
    /// The mark of the server's run id, which tells whose cursors it issues; nil if the server was not identified yet.
    private(set) var serverMark: ScanCursor.Mark?
    /// Whether the server was too busy to tell, so that the next scan asks again.
    private var isMarkProvisional = false
    private var mustIdentifyServer = false
    /// Whether the link is kept only until its blocking command ends: its server is no longer the master, or it is half-closed.
    public private(set) var isUnblocking = false
    public private(set) var isHalfClosed = false
    private var isHalfCloseDue = false
    /// Whether the server has closed the half-closed link, and its last replies still wait for the replicas.
    private(set) var isEndPostponed: Bool = false
    /// The link's id at the server, if a client was told it.
    private var knownID: (id: Int, number: ClientNumber)?
    /// Whether it only checks if Redis serves clients without a password, and is not for any client.
    var isForAccessCheck = false
    /// Whether new clients do without it, so that its end says nothing about the server.
    var isOptional = false
    /// The last commands on it, if links are checked.
    var trail: LinkTrail?
    /// When it was opened, in monotonic milliseconds.
    let startedAt: Int
    /// The master's ``ServerCensus/knownOffset`` at that time.
    let knownOffset: UInt64
    private var settledAt: Int = .max
    /// When its handshake, or its preparation for the next owner, began.
    private(set) var askedAt = 0
    /// When the link was last used. Set by the pool.
    var idleSince = 0
    /// Whether the pool has ever taken it back.
    var hasBeenIdle: Bool = false
    private(set) var owner: (any UpstreamLinkOwner)?
    public let pool: UpstreamPool
    private var session = UpstreamSession()
    private var handshake: UpstreamHandshake
    var socket: StreamSocket?
    private var settleDeadline: LoopTimer?
    /// When the handshake was sent, in monotonic microseconds; nil once its first reply has come.
    private var greetedAt: Int?
    /// Replies to the proxy's own requests that are awaited before the owner's.
    var repliesToDiscard = 0
    private var discardFramer: ReplyFramer?
    /// Which of these replies must be successes: how many come before them, and how many they are.
    private var binding = (before: 0, count: 0)
    /// The WAIT in flight; nil for none.
    private var wait: WaitInFlight?
    /// Where the streams ended when the last blocking read began; nil unless that read has a `$`.
    private var streamEnds: StreamEndsReader?
    /// Nil unless reads at replicas must find what the link writes.
    private var writes: LinkWrites?
    private let server: RecentWrites.Server
    private let address: SocketAddress
    /// Nil until the link has settled, and unless writes are confirmed or the master is cut off.
    private(set) var confirmed: ConfirmedLink?
    public var confirmsWrites: Bool { confirmed?.confirms ?? false }
    /// Whether a ``WriteRefusal`` can be among its replies.
    public var mayRefuseWrites: Bool { confirmed != nil }
    /// Whether its journal can no longer match replies with requests, and so can neither set nor hide markers.
    public var hasLostCount: Bool { confirmed?.isUncountable == true }

    init(_ pool: UpstreamPool, _ route: MasterRoute, _ handshake: UpstreamHandshake, carrying state: SessionState, owner: any UpstreamLinkOwner) {
        self.pool = pool
        self.owner = owner
        self.handshake = handshake
        carried = state
        ownLogin = .init(user: handshake.user, password: handshake.password)
        trail = pool.settings.checksLinks ? LinkTrail() : nil
        generation = route.generation
        server = route.server
        address = route.address
        startedAt = pool.loop.nowMilliseconds
        knownOffset = pool.census.knownOffset
        let socket =
            pool.inMemoryTransport?(self) ?? pool.promotions.take(for: route, self)
            ?? StreamSocket(pool.loop, to: route.address, options: pool.connectOptions(serverName: route.serverName), delegate: self)
        socket.watermarkBytes = pool.settings.redis.linkBufferBytes
        self.socket = socket
        followWrites()
        startSettleDeadline("\(route.address)")
    }

    private var unsentAtEnd = 0
    private var isWritingOver = false

    var shownUser: [UInt8] {
        let shown = handshake.client.map(\.user) ?? (handshake.password == nil ? nil : handshake.user)
        return shown ?? Array("default".utf8)
    }

    /// Notes that Redis has accepted a client's `login`, which was alone on the link.
    func loggedIn(by login: MasterQuestion.Login) {
        carried.identity = pool.users.identity(user: login.user, password: login.password)
        carried.protocolVersion = login.protocolVersion ?? carried.protocolVersion
        handshake.client = UpstreamHandshake.Client(user: login.user, password: login.password)
        if carried.identity == 0 {
            ownLogin = pool.settings.login
        }
    }

    /// Whether Redis has refused the link's own password since. Then no other link could replace it for the clients that still use it.
    var hasFormerPassword: Bool = false
    /// Redis 8.8 does not answer a refused login while an earlier reply is unsent.
    var takesLogin: Bool { !isHeld && repliesToDiscard == 0 && !hasFormerPassword }

    /// The proxy's own user and password, as they were shown on it.
    var ownLogin: ChangingLogin.Login
    /// Nil unless it is to show a new password.
    var renewal: LinkRenewal?
    /// Whether the owner should send nothing for a moment, so that the link can log in again. The pool's waiters are notified afterwards.
    public var isDrainingForLogin: Bool { renewal?.holdsRequests(on: self) == true }

    var loginChance: LoginChance {
        guard isReady, !isHeld, !isUnblocking, carried.identity == 0, repliesToDiscard == 0, wait == nil, renewal?.isSent != true else {
            return .notNow
        }
        return owner?.loginChance ?? .notNow
    }

    /// Bytes waiting to be sent; after the end, those that never reached the kernel.
    public var unsentBytes: Int { confirmed?.unsentBytes(socketBytes: socketBytes) ?? socketBytes }
    var socketBytes: Int { socket?.unsentBytes ?? unsentAtEnd }
    /// Whether sending is held until the master is confirmed.
    var isHeld: Bool { socket?.isWritingHeld ?? (confirmed?.isSettling == true) }

    /// Whether it leads to the master in use, as the user that a new link would have.
    public var mayTakeRequests: Bool { !isHeld && generation == pool.route?.generation && handshake.user == pool.users.login.shown.user }

    /// Makes sure that no other owner ever gets the link.
    public func spend() { reuse = .never }

    /// Notes that the network may have forgotten the link. A client's password may have been replaced, so that no such link can be opened again.
    func withdraw() { reuse = reuse != .never && carried.identity > 0 ? .ifAlive : .never }

    /// Notes that the server has answered on the link while nothing else was in flight.
    func provedAlive() { reuse = reuse == .never ? .never : .allowed }

    /// Lends the settled link to `owner` after `preparation`, whose replies are discarded.
    func lend(to owner: any UpstreamLinkOwner, _ state: SessionState, _ preparation: LinkPreparation) {
        lend(to: owner)
        guard isReady else { return refuseEarlyUse() }
        prepare(state, preparation)
    }

    /// Lends the settled link to `owner` as it is.
    func lend(to owner: any UpstreamLinkOwner) {
        writes?.abandoned(now: MonotonicClock.nowMilliseconds())
        isOptional = false
        self.owner = owner
        if pool.isCutOff || confirmed != nil { adaptJournal() }
        assertInvariants()
    }

    /// Without confirmed writes, a link has a journal only to keep writes from a master that is cut off. That changes between two owners.
    @inline(never) private func adaptJournal() {
        guard isReady, !confirmsWrites, repliesToDiscard == 0, renewal == nil else { return }
        if pool.isCutOff {
            confirmed = confirmed ?? ConfirmedLink(self, confirms: false, version: session.serverVersion)
        } else if confirmed?.isIdle ?? false {
            confirmed.take()?.stop()
        }
    }

    /// Returns what gives the link this `state`; nil if that has another user.
    public func preparation(for state: SessionState) -> LinkPreparation? {
        // A client's user may lack the right to CLIENT SETNAME, but no rule can forbid HELLO.
        LinkPreparation(from: carried, to: state, namesByHello: carried.identity > 0 && session.serverVersion != .beforeHello)
    }

    /// Gives the link this `state` by `preparation`, whose replies are discarded. Nothing may be in flight. If the server may
    /// refuse, the link is not ready until it has accepted. Does nothing to a link that is not ready.
    public func prepare(_ state: SessionState, _ preparation: LinkPreparation) {
        guard isReady else { return }
        carried = state
        guard preparation.replyCount > 0 else { return }
        binding = (repliesToDiscard, preparation.bindingCount)
        repliesToDiscard += preparation.replyCount
        if trail != nil { preparation.requests.withUnsafeBytes { trail?.note($0) } }
        preparation.requests.withUnsafeBytes(transmit)
        guard preparation.bindingCount > 0 else { return }
        phase = .preparing
        startSettleDeadline("the server")
    }

    /// Delays ``isReady`` until the server is identified. Nothing may be in flight.
    func identifyServer() {
        guard serverMark == nil else { return }
        mustIdentifyServer = true
        if isReady { becomeReady() }
    }

    /// Makes the link ready and notifies its owner, unless the server must be identified first.
    private func becomeReady() {
        guard mustIdentifyServer, serverMark == nil else {
            endSettleDeadline()
            phase = .ready
            owner?.linkBecameReady(self)
            return
        }
        phase = .identifying
        identification = ReplyStream(bytesMax: 64 << 10)
        OwnCommand.encode("INFO", "server").withUnsafeBytes(transmit)
        startSettleDeadline("the server")
    }

    /// Reads which server this is. If the user may not know, there is no mark.
    private func readIdentification(_ bytes: UnsafeRawBufferPointer) {
        identification?.append(bytes)
        do {
            guard let reply = try identification?.next() else { return }
            serverMark = reply.text.flatMap { ScanCursor.mark(inInformation: $0) } ?? ScanCursor.unmarked
            identification = nil
            becomeReady()
        } catch {
            abandon("unreadable reply: \(error.kind)")
        }
    }

    /// Takes the reply to an `INFO server` that the owner has sent among other requests.
    func identified(by information: [UInt8]) {
        endSettleDeadline()
        serverMark = ScanCursor.mark(inInformation: String(decoding: information, as: UTF8.self)) ?? ScanCursor.unmarked
        isMarkProvisional = information.starts(with: "-BUSY".utf8)
    }

    public var trace: ServerTrace {
        ServerTrace(
            address: "\(address)", process: pool.context.processes.process(at: address, since: settledAt), linkID: serverID,
            lifetime: startedAt...max(startedAt, pool.loop.nowMilliseconds))
    }

    /// Returns the mark for one scan.
    func takeServerMark() -> ScanCursor.Mark? { exchange(&isMarkProvisional, with: false) ? serverMark.take() : serverMark }

    /// Notes that clients wait for the server's answer to a question of the proxy.
    func noteQuestion() { pool.links.handshakes[ObjectIdentifier(self)] = pool.loop.nowMilliseconds }
    func noteAnswer() { pool.links.handshakes[ObjectIdentifier(self)] = nil }

    private func startSettleDeadline(_ name: @escaping @autoclosure () -> String) {
        noteQuestion()
        askedAt = pool.loop.nowMilliseconds
        guard let limit = pool.settings.replyTimeoutMilliseconds else { return }
        settleDeadline = LoopTimer(pool.loop, milliseconds: limit) { [unowned self] in
            end(.unreachable("\(name()) did not finish the handshake in time"))
        }
    }

    private func endSettleDeadline() {
        settleDeadline = nil
        noteAnswer()
    }

    /// Notes that a client was told the link's id, or its own number in place of it.
    public func isKnown(by id: Int, as number: ClientNumber) {
        guard knownID == nil else { return }
        spend()
        knownID = (id, number)
        pool.context.noteLinkID(id, as: number, pool: pool.index)
    }

    /// Sends a WAIT or WAITAOF that covers the writes of `client` on all links. Nothing of the owner may be in flight.
    public func sendWait(_ request: UnsafeRawBufferPointer, about client: RequestLedger.Owner) {
        let wait = WaitInFlight(request, of: client, pool, version: session.serverVersion)
        self.wait = wait
        // What makes the server wait changes no key of a client.
        let followed = writes.take()
        send(wait.requests)
        writes = followed
    }

    /// Returns whether the server's own answer to a WAIT of `client` within a transaction is true.
    public func mayQueueWait(of client: RequestLedger.Owner) -> Bool {
        ReplicaWait.followsAnyCommand(session.serverVersion) && pool.context.writes.waited(client)
    }

    /// Asks for `ends` ahead of their read, which the owner sends next. Nothing of the owner may be in flight.
    public func ask(for ends: StreamEnds) {
        streamEnds = StreamEndsReader(ends)
        send(Array(ends.questions.joined()))
    }

    /// Notes that the read has its reply.
    public func forgetStreamEnds() { streamEnds = nil }

    /// Returns the verdicts on the owner's requests. A read with `$` is the only one in flight.
    public func resuming(_ verdicts: [ReturnedRequest]) -> [ReturnedRequest] { verdicts.map { RecoveryPolicy.verdict($0, from: streamEnds?.ends) } }

    @inline(never) private func deliver(_ bytes: UnsafeRawBufferPointer, after reader: StreamEndsReader) {
        if !reader.received(bytes, pass: { owner?.link(self, received: $0) }) { abandon("unreadable reply to XREVRANGE") }
    }

    /// Passes replies to the owner.
    @inline(__always) private func deliver(_ bytes: UnsafeRawBufferPointer) {
        if let streamEnds { return deliver(bytes, after: streamEnds) }
        guard let wait else { return owner?.link(self, received: bytes) ?? () }
        wait.received(bytes, on: self) { output, isOver in
            if isOver { self.wait = nil }
            owner?.link(self, received: output)
        }
    }

    /// Holds what is to be sent until ``resumeWriting()``.
    func holdWriting() { socket?.holdWriting() }

    /// Sends what was held. While the master is cut off, the link is recalled instead, because those bytes may be writes.
    func resumeWriting() {
        guard !isWritingOver, pool.hasRoute else { return }
        if pool.isCutOff, confirmed == nil, heldBackBytes > 0 { pool.recall.add(self, endsBlocking: false) } else { socket?.resumeWriting() }
        confirmed?.proceed()
    }

    /// Stops sending for good. Unsent requests will be sent elsewhere.
    func endWriting() {
        isWritingOver = true
        socket?.holdWriting()
    }

    /// Whether its owner has nothing in flight but a blocking command.
    var hasOnlyBlockingCommand: Bool { isReady && unsentBytes == 0 && owner?.hasOnlyBlockingCommand == true }
    var isGone: Bool { socket == nil }

    /// How long a command that may block must be unanswered to count as blocked, in milliseconds.
    public static let blockedAfterMilliseconds = 100
    /// The unsent bytes that stay so until the route opens.
    public var heldBackBytes: Int { isHeld ? unsentBytes : 0 }
    /// Whether requests or replies have waited for the replicas for unusually long.
    var areReplicasLate: Bool { confirmed?.isLate ?? false }
    var isReading: Bool { socket?.isReadingWanted ?? false }
    public var hasUnreadInput: Bool { socket?.hasUnreadInput ?? false }
    var owedReplyCount: Int { isReady ? owner?.owedReplyCount(on: self) ?? 0 : 0 }

    /// Keeps the link only until its blocking command ends.
    func beginUnblocking() {
        isUnblocking = true
        spend()
        endWriting()
    }

    /// Passes on that the link's only client has closed its sending side, once all is sent. Redis then answers or cancels a blocking
    /// command, and closes the link. That end says nothing about the server.
    public func halfClose() {
        guard isReady, !isUnblocking, let socket else { return }
        spend()
        isHalfCloseDue = unsentBytes > 0 || socketBytes > 0
        guard !isHalfCloseDue else {
            confirmed?.reportsWhenSent = true
            return socket.reportWhenSent()
        }
        isHalfClosed = true
        socket.halfClose()
        beginUnblocking()
    }

    /// Allows the last commands to a former master.
    func resumeForLastCommands() { socket?.resumeWriting() }

    var isPausedByOwner: Bool { confirmed?.isPausedByOwner ?? !isReading }
    public func pauseReading() { if let confirmed { confirmed.isPausedByOwner = true } else { socket?.pauseReading() } }
    public func resumeReading() { if let confirmed { confirmed.isPausedByOwner = false } else { socket?.resumeReading() } }

    /// Closes the link without notifying its owner. Accepted requests are still sent; until then, the pool can cut it like any
    /// other link.
    public func release() {
        owner = nil
        endSettleDeadline()
        // Held requests may be meant for a former master.
        let maySend = isReady && socket?.isWritingHeld == false
        if phase != .settling { phase = .over }
        if maySend, let confirmed { socket?.send(confirmed.farewell) }
        confirmed?.stop()
        if maySend { socket?.finish() } else { socket?.close() }
    }

    /// Closes a link whose requests have all been answered. After an ordinary close, its source port would be unusable for a minute.
    public func releaseAnswered() {
        guard isReady, unsentBytes == 0 else { return release() }
        discard()
    }

    /// Cuts the link without notifying its owner.
    public func discard() {
        owner = nil
        socket?.abort()
        forget()
        confirmed?.stop()
    }

    /// Does the same, and frees its unsent requests at once.
    func discardDroppingRequests() {
        let former: StreamSocket? = socket
        discard()
        former?.abortDroppingOutput()
    }

    /// Cuts the link by RST and notifies its owner at once, so that no further byte reaches the former master.
    func fence() { cut(.fenced) }

    /// Cuts a link whose server misbehaves, and notifies its owner.
    public func abandon(_ text: String) { cut(.lost(text)) }

    private func cut(_ reason: LinkEnd) {
        socket?.abort()
        end(reason)
    }

    // MARK: Writes that reads at replicas must find

    private func followWrites() {
        guard let table = pool.context.recentWrites, !pool.settings.isReplica else { return }
        writes = LinkWrites(to: server, table, pool.context.commands.catalog)
    }

    /// Begins or ceases to follow writes after a reload.
    func recentWritesChanged() {
        let now = MonotonicClock.nowMilliseconds()
        writes.take()?.abandoned(now: now)
        followWrites()
        writes?.overlookedWrites(until: now)
    }

    @inline(never) private func noteWrites(in bytes: UnsafeRawBufferPointer) {
        guard let awaited = owner?.awaitedReplyCount else { return }
        writes?.sent(
            bytes.bindMemory(to: UInt8.self).span, awaited: awaited, scriptsDeclareKeys: pool.settings.redis.reading.scriptsDeclareKeys,
            now: pool.loop.nowMilliseconds)
    }

    /// Notes that ``UpstreamLinkOwner/awaitedReplyCount`` has fallen. Call it before sending more.
    @inline(__always) public func repliesArrived() {
        // The time of the turn may be from before the master ran what it has answered.
        writes?.answered(awaited: owner?.awaitedReplyCount ?? 0, now: MonotonicClock.nowMilliseconds())
    }

    // MARK: StreamSocketDelegate

    /// Redis refuses a request that is too long by its header. It says why, and closes while the rest is still being sent.
    public var readsUpToReset: Bool { true }

    public func streamOpened(_ socket: StreamSocket) {
        greetedAt = pool.loop.turnStamp
        socket.send(session.opened(handshake))
        tellMonitorsOfSettling()
    }

    /// Hides the commands that set up the link from clients' MONITOR, and tells the traffic meter its address.
    func tellMonitorsOfSettling() {
        // Even if nobody runs MONITOR: a client that starts it now would see them as well.
        guard let address = socket?.localAddress?.description else { return }
        pool.context.traffic.linkSettles(from: address)
        pool.context.linkSettles(from: Array(address.utf8), count: isForAccessCheck ? nil : session.shownCount)
    }

    public func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        if let confirmed, !confirmed.isBypassed { confirmed.received(bytes) } else { receivedReplies(bytes) }
        assertInvariants()
    }

    /// Holds at the end of each event. Only a build with assertions evaluates any of it.
    @inline(__always) private func assertInvariants() {
        assert((pool.links.all[ObjectKey(self)] == nil) == isGone, "The pool cannot cut exactly the links that have a socket")
        assert(!isGone || phase == .over || confirmed?.isSettling ?? false, "A link without a socket would take requests")
        assert(binding.count == 0 || binding.before + binding.count <= repliesToDiscard, "A reply of the owner would be taken for the proxy's")
        assert(phase != .preparing || repliesToDiscard > 0, "A link waits for a preparation that has been answered")
        assert(!isUnblocking || reuse == .never, "A link that leads to a former master could be lent again")
    }

    /// Handles what the server has sent, once it need not be held any longer.
    @inline(__always) func receivedReplies(_ bytes: UnsafeRawBufferPointer) {
        if let renewal { renewal.received(bytes, on: self) } else { read(bytes) }
    }

    /// Handles all replies but those to a ``LinkRenewal``.
    @inline(__always) func read(_ bytes: UnsafeRawBufferPointer) {
        switch phase {
        case .settling: settle(bytes)
        case .ready, .preparing: if repliesToDiscard == 0 { deliver(bytes) } else { discardReplies(bytes) }
        case .identifying: readIdentification(bytes)
        case .over: break
        }
    }

    /// Sends at the end of the turn. The link must be ready.
    public func send(_ bytes: UnsafeRawBufferPointer) {
        guard isReady else { return refuseEarlyUse() }
        note(bytes)
        transmit(bytes)
    }

    /// Cuts a link that was given work which it cannot take. Its owner learns that at the end of the turn, and recovers as from any loss.
    @inline(never) private func refuseEarlyUse() {
        pool.context.notice("a connection to Redis was used while it was not ready, and is closed", ["pool": "\(pool.topology.masterName)"])
        socket?.abort()
    }

    /// Sends at the end of the turn, and returns true, if nothing has to look at `bytes`; see ``StreamSocket/addToDueOutput(_:)``.
    @inline(always) func addToDueOutput(_ bytes: UnsafeRawBufferPointer) -> Bool {
        isReady && trail == nil && writes == nil && confirmed == nil && !pool.holdsWrites && socket?.addToDueOutput(bytes) == true
    }

    @inline(__always) private func note(_ bytes: UnsafeRawBufferPointer) {
        if trail != nil { trail?.note(bytes) }
        if writes != nil { noteWrites(in: bytes) }
    }

    /// Sends `count` whole reads. The owner must report every reply to ``confirmed``.
    @inline(__always) func send(reads: UnsafeRawBufferPointer, count: Int) {
        guard confirmed?.bypasses(reads, count: count) == true else { return send(reads) }
        if writes != nil { noteWrites(in: reads) }
        socket?.send(reads)
    }

    /// Sends writes that need neither a replica nor a marker. Nothing else may be sent on the link.
    func sendUnconfirmed(_ bytes: [UInt8]) { socket?.send(bytes) }

    @inline(__always) private func transmit(_ bytes: UnsafeRawBufferPointer) {
        if let confirmed { return confirmed.send(bytes) }
        if pool.holdsWrites { holdIfWriting(bytes) }
        socket?.send(bytes)
    }

    /// Lets a write wait until a new master has the replicas without which it would refuse it. At a master that is cut off, the write
    /// then moves to a link with a journal, which can refuse it.
    @inline(never) private func holdIfWriting(_ bytes: UnsafeRawBufferPointer) {
        guard pool.context.kinds.mayWrite(bytes.bindMemory(to: UInt8.self).span, countsExec: pool.isCutOff) else { return }
        socket?.holdWriting()
        if pool.isCutOff { pool.loop.atTurnEnd { [self] in resumeWriting() } }
    }

    /// Sends a slice at the end of the turn. The owner is notified once it has been sent.
    func sendSlice(_ bytes: UnsafeRawBufferPointer) {
        send(bytes)
        if let confirmed { confirmed.reportsWhenSent = true } else { socket?.reportWhenSent() }
    }

    /// Sends at once if nothing is waiting. The link must be ready.
    public func sendNow(_ bytes: UnsafeRawBufferPointer) {
        guard confirmed == nil, !pool.holdsWrites else { return send(bytes) }
        guard isReady else { return refuseEarlyUse() }
        note(bytes)
        socket?.sendNow(bytes)
    }

    /// Sends at the end of the turn. The link must be ready.
    public func send(_ bytes: [UInt8]) { bytes.withUnsafeBytes { send($0) } }

    /// Sets the library that the server shows for the link, if the server can. Nothing may be in flight.
    public func show(_ wanted: ClientLibrary?) {
        guard library !== wanted, isReady, wanted == nil || pool.greetings.showsLibraries else { return }
        let (requests, count) = ClientLibrary.requests(from: library, to: wanted)
        library = wanted
        repliesToDiscard += count
        requests.withUnsafeBytes(transmit)
    }

    public func spliceTarget(of socket: StreamSocket) -> SpliceTarget? {
        isReady && renewal == nil && repliesToDiscard == 0 && wait == nil && streamEnds?.ends.awaitsAnswer != true && confirmed?.isBypassed != false
            ? owner?.spliceTarget(of: self) : nil
    }

    public func stream(_ socket: StreamSocket, spliced count: Int) { owner?.link(self, spliced: count) }

    private func settle(_ bytes: UnsafeRawBufferPointer) {
        if let greetedAt = greetedAt.take() { pool.roundTrip.replyArrived(afterMicroseconds: pool.loop.turnStamp &- greetedAt) }
        switch session.received(bytes) {
        case .settling: break
        case .ask(let bytes): socket?.send(bytes)
        case .ready where !isUnblocking && pool.links.suspectsRestart(behind: self, session.stream):
            pool.context.events?.suspectedRestart(of: pool)
            if !isGone { abandon("the master may have restarted") }
        case .ready:
            phase = .ready
            idleSince = pool.loop.nowMilliseconds
            settledAt = idleSince
            // What a former master says of itself must not be taken for the next one's.
            guard !isUnblocking else {
                pool.links.settled(self)
                return becomeReady()
            }
            if pool.settings.confirmsWrites || pool.isCutOff {
                confirmed = ConfirmedLink(self, confirms: pool.settings.confirmsWrites, version: session.serverVersion)
            }
            if session.demandsPassword { pool.access.noteRequiredPassword() } else { pool.access.served(self) }
            if let facts = session.facts { pool.greetings.learned(facts, protocolVersion: handshake.protocolVersion, askedAt: startedAt) }
            pool.links.settled(self)
            becomeReady()
        case .failed(let failure): end(.handshake(failure))
        }
    }

    /// Discards the replies to the proxy's own requests, and delivers what follows them.
    private func discardReplies(_ bytes: UnsafeRawBufferPointer) {
        var framer = discardFramer ?? ReplyFramer(nestingDepthMax: pool.settings.nestingDepthMax)
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        while repliesToDiscard > 0, start < bytes.count {
            switch framer.advance(span, from: start) {
            case .incomplete:
                discardFramer = framer
                return
            case .malformed(let error): return abandon("unreadable reply: \(error.kind)")
            case .reply(let marker, let replyEnd):
                if marker != UInt8(ascii: ">") {
                    repliesToDiscard -= 1
                    let isRefused = marker == UInt8(ascii: "-")
                    if binding.before > 0 {
                        binding.before -= 1
                    } else if binding.count > 0 {
                        binding.count -= 1
                        guard !isRefused else { return end(.handshake(.refused(Self.text(span.extracting(start..<replyEnd))))) }
                    }
                    // The name could not be changed, so the link's state is unknown.
                    if isRefused { spend() }
                }
                start = replyEnd
            }
        }
        discardFramer = nil
        guard repliesToDiscard == 0 else { return }
        if case .preparing = phase { becomeReady() }
        if start < bytes.count { deliver(UnsafeRawBufferPointer(rebasing: bytes[start...])) }
    }

    /// Returns an error's text, without marker and line end.
    private static func text(_ error: Span<UInt8>) -> String {
        String(decoding: [UInt8](error.extracting(1..<max(1, error.count - 2))), as: UTF8.self)
    }

    public func streamReachedEnd(_ socket: StreamSocket) {
        // Once the link has ended, only a marker could release those replies, and not every server can keep or read one.
        let awaitsRound: Bool = confirmed?.awaitsRound ?? false
        isEndPostponed = isHalfClosed && awaitsRound
        guard !isEndPostponed else { return }
        end(isReady ? .lost("closed by the server") : .unreachable("closed by the server"))
    }

    public func streamDrained(_ socket: StreamSocket) {
        if isHalfCloseDue {
            halfClose()
        }
        owner?.linkDrained(self)
    }

    public func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        end(isReady ? .lost(reason.description) : .unreachable(reason.description))
    }

    private func end(_ reason: LinkEnd) {
        guard confirmed?.isSettling != true else { return }
        defer { assertInvariants() }
        let (reason, wasReady) = (isUnblocking ? LinkEnd.fenced : reason, isReady)
        socket?.close()
        forget()
        guard let owner else { return confirmed?.stop() ?? () }
        pool.links.ended(self, reason)
        guard let confirmed, wasReady else { return closed(reason) }
        // To its owner it is a link that sends nothing, until the fate of its writes is known.
        phase = .ready
        spend()
        confirmed.settle(socketBytes: unsentAtEnd) { [self] in closed(reason) }
        if confirmed.isSettling { owner.linkIsEnding(self) }
    }

    private func closed(_ reason: LinkEnd) {
        phase = .over
        confirmed?.stop()
        owner.take()?.linkClosed(self, reason: reason)
    }

    private func forget() {
        let wasSettling: Bool = phase == .settling
        phase = .over
        endSettleDeadline()
        if let knownID { pool.context.forgetLinkID(knownID.id, as: knownID.number, pool: pool.index) }
        knownID = nil
        writes.take()?.abandoned(now: MonotonicClock.nowMilliseconds())
        unsentAtEnd = socketBytes
        socket = nil
        pool.links.forget(self, wasSettling: wasSettling)
    }
}
