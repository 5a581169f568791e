import Bytes
import Cache
import EventLoop
import Forwarding
import Observability
import RESP
import Upstream

/// A RESP client's own link to one master: for state that it leaves on a connection, or so that CLIENT LIST shows its name. It counts the
/// replies, and after a loss restores that state on the next link.
final class OwnLink: UpstreamLinkOwner {
    private let client: RESPConnection
    private var link: UpstreamLink?
    private let replies: OwnLinkReplies
    /// The remembered keys that unanswered requests may change, or a transaction.
    private var touched = TouchedKeys()
    /// Whether the link is held for the client's name, whether or not its commands use it.
    private let showsName: Bool
    /// Since when the restoration has waited for the client that gets the invalidations, in monotonic milliseconds.
    private var listenerAwaitedSince: Int?
    /// When the link last brought something, in monotonic milliseconds.
    private var receivedAt = 0
    /// Whether the server has refused the first request in flight, and the link's marker is asked about the others.
    private var isSettlingRest = false
    /// Whether the link has the client's database, protocol and name. One that was opened for a login may not.
    private var hasClientState = true
    /// Whether the link is kept only because no other client may get it, and this one may need it again.
    private var isLingering = false
    /// Whether the link has restored the client's state, and so was opened ahead of those for commands.
    private var wentFirst = false
    private static let listenerPatienceMilliseconds = 2000

    /// The pool of the link's master, for which the client's pool may stand.
    let pool: UpstreamPool
    /// Whether a reload has led the client elsewhere. The link is given up once nothing is in flight.
    private var isOutdated = false
    /// Whether the next bytes continue a request.
    private var isInPieces = false
    /// Whether the link is not read, so that no message lands within a reply from another link.
    private var holdsMessages = false
    /// The row of the last command, where the proxy answers CLIENT LIST.
    private(set) var lastRow: Int?

    private var pools: [UpstreamPool] { pool === client.pool ? [pool] : [pool, client.pool] }
    private var context: LoopContext { client.context }

    /// Becomes the client's own link if `open` returns one.
    @discardableResult private init?(for client: RESPConnection, showsName: Bool = false, open: (OwnLink) -> UpstreamLink?) {
        (self.client, self.showsName) = (client, showsName)
        pool = client.pool.server
        replies = pool.ownReplies.take(nestingDepthMax: client.pool.settings.nestingDepthMax)
        link = open(self)
        guard link != nil else { return nil }
        client.own = self
    }

    var isReady: Bool { link?.isReady == true }
    var takesRequests: Bool {
        isReady && replies.restoration == nil && (!isHeldBack && !isOutdated && link?.isDrainingForLogin != true || client.session.isMidRequest)
    }
    /// Whether the client's service is paused, although its master may not be, or other subscribers are still being restored.
    var isHeldBack: Bool { pool !== client.pool && !client.pool.hasRoute || wentFirst && pool.subscribers.holdBackCommands() }
    var goesFirst: Bool { client.session.needsRestoration }
    var blockedLink: UpstreamLink? { client.session.isBlocking ? link : nil }
    var isBetweenReplies: Bool { replies.isClean }
    var unsentBytes: Int { link?.unsentBytes ?? 0 }
    func clientDrained() { if !holdsMessages { link?.resumeReading() } }

    /// Lets messages wait while the client awaits replies from elsewhere.
    func balanceMessages() {
        let holds = client.session.isPinned && client.session.inFlight > 0 && client.session.mayReceivePushes
        guard exchange(&holdsMessages, with: holds) != holds else { return }
        if holds { link?.pauseReading() } else { link?.resumeReading() }
    }

    func writesWereOverlooked() { touched.insert(.any) }

    /// Returns its id. No other client gets the link afterwards, because a command with this id may still arrive.
    func discloseID() -> Int? {
        link?.isSpent = true
        return link?.serverID
    }

    // MARK: Taking one

    /// Pins the client to its own link. Returns false if there is none, or none yet.
    static func take(for client: RESPConnection) -> Bool {
        let (state, isForLogin) = (client.session.state, client.session.needsLinkForLogin)
        if client.own?.link.map({ $0.carried != state || !$0.mayTakeRequests }) == true { client.own?.dropIfLingering() }
        // Writes on it could not be confirmed one by one. Another subscription would do the same to any link.
        if client.own?.link?.hasLostCount == true, !client.session.needsLinkForSubscription { client.own?.dropIfLingering() }
        // A link that is held for the client's name may still have its former user. One that is settling has the state of that time.
        if let link = client.own?.link,
            link.carried.identity != state.identity && !client.session.isPinned || !link.isReady && link.carried != state && !isForLogin
        {
            client.own?.drop()
        }
        if let link = client.own?.link {
            guard var preparation = LinkPreparation(from: link.carried, to: state) else {
                link.abandon("it is another user's")
                return false
            }
            if isForLogin { preparation.confirmName() }
            client.own?.isLingering = false
            link.prepare(state, preparation)
        } else {
            // A read gets only one more try, and idle links may have ended together with the lost one.
            let isNew = client.session.isRerunning
            guard let wanted = stateOfNewLink(for: client),
                OwnLink(for: client, open: { $0.pool.links.link(carrying: wanted, isNew: isNew, for: $0) }) != nil
            else {
                return false
            }
            client.own?.hasClientState = wanted.named(as: state) == state
        }
        client.session.pinned(now: client.context.loop.nowMilliseconds)
        client.dropSharedLink()
        // CLIENT LIST shows the proxy's numbers there.
        if client.pool.cluster != nil { client.knowsNumber = true }
        guard let link = client.own?.link, link.isReady else {
            client.waitForLink()
            return true
        }
        if client.session.showsLibrary { link.show(client.session.library) }
        client.stopWaiting()
        return true
    }

    /// Returns nil if the client must wait. If Redis accepts no more links without a password, only an existing one will do; if there is none,
    /// the client counts as refused, like one that connects now.
    private static func stateOfNewLink(for client: RESPConnection) -> SessionState? {
        let (pool, refused) = (client.pool.server, SessionState.unauthenticated)
        if client.session.state.identity == refused, pool.access.hasChanged(for: refused) { client.session.state.identity = 0 }
        // It has nothing that the client's current user may not be allowed to choose.
        if client.session.needsLinkForLogin {
            return SessionState(identity: pool.access.refusesWithoutPassword || client.session.state.identity == refused ? refused : 0)
        }
        if client.session.state.identity == 0, pool.access.refusesWithoutPassword, !pool.idle.holdsOwn {
            if pool.sharedLinks.freesLink(identity: 0) { return nil }
            client.session.state.identity = refused
        }
        return client.session.state
    }

    /// Lets the server's CLIENT LIST show the client's name and library, as long as few clients have a name. Returns whether the client can be
    /// answered: the server shows them, or cannot.
    static func showName(of client: RESPConnection) -> Bool {
        let state = client.session.state
        guard client.group == nil, !client.isRefusing, !exchange(&client.begunSlowPath.isNameHidden, with: false) else { return true }
        client.own?.dropIfLingering()
        if client.own == nil, !state.name.isEmpty {
            OwnLink(for: client, showsName: true) { client.pool.dedicatedLinks.namedLink(carrying: state, for: $0) }
        }
        guard let link = client.own?.link else { return true }
        if link.isReady, var preparation = LinkPreparation(from: link.carried, to: state) {
            preparation.confirmName()
            link.prepare(state, preparation)
        }
        if link.isReady { link.show(client.session.library) } else { client.waitForLink() }
        return link.isReady
    }

    /// Restores the client's state from a lost link on a new one. Returns false while that is in progress.
    static func restore(for client: RESPConnection) -> Bool {
        guard client.session.inFlight == 0 else { return false }
        guard !client.pool.binding(of: client.owner).fansOut else {
            restoreAtRouter(client, on: nil)
            return true
        }
        guard client.session.isPinned || take(for: client) else {
            client.waitForLink()
            return false
        }
        guard let own = client.own, own.takesRequests else { return false }
        guard let restoration = client.session.beginRestoration() else {
            own.listenerAwaitedSince = own.listenerAwaitedSince ?? client.context.loop.nowMilliseconds
            client.waitForLink()
            return false
        }
        own.listenerAwaitedSince = nil
        own.replies.restoration = restoration
        own.link?.send(restoration.requests)
        return false
    }

    /// Holds the commands of all clients back for as long as the subscriptions of `client` are being restored.
    static func noteRestoration(of client: RESPConnection) {
        let (state, master) = (client.begunSlowPath, client.pool.server)
        guard client.socket != nil, client.session.restoresSubscriptions, !client.pool.binding(of: client.owner).fansOut else {
            state.subscriberTicket = nil
            return
        }
        guard state.subscriberTicket?.pool !== master else { return }
        state.subscriberTicket = master.subscribers.expect { [weak client, weak state] in
            state?.subscriberTicket = nil
            // A paused service restores nothing, and publishes nothing either.
            if client?.pool.hasRoute == true { client?.leave() }
        }
    }

    private static func restoreAtRouter(_ client: RESPConnection, on link: UpstreamLink?) {
        guard let (state, transaction) = client.session.takeRestoration(), let router = client.pool.group.router(for: client.owner) else {
            return link?.release() ?? ()
        }
        let keepsLink = state.options.isEmpty && transaction.isEmpty && link?.isUnblocking != true
        if !keepsLink { link?.release() }
        router.adopt(client.session.state)
        router.restore(state, on: keepsLink ? link : nil)
        client.dropSharedLink()
        client.session.shared(router.queueAgain(transaction))
    }

    /// Follows a reload. The client stays on the link if its master is still the only one.
    func follow(_ move: ServiceMove) {
        isOutdated = move.pool.server !== pool
        guard isOutdated, let link else { return }
        var hasMoved = false
        client.session.withOwnRequests { requests in
            let last = KeptRequest.all(in: requests).last ?? []
            hasMoved = !move.pool.group.map.treats(last.span, like: move.formerMap)
        }
        pool.recall.add(link, endsBlocking: hasMoved && client.session.isBlocking)
        _ = leavesIfOutdated()
    }

    private func leavesIfOutdated() -> Bool {
        guard isOutdated, let link else { return false }
        guard client.session.isPinned, link.isReady, replies.restoration == nil else {
            drop()
            client.session.unpinned()
            client.session.forgetLinkID()
            return true
        }
        // The rest of a large request must not complete it at a master that may have lost its keys.
        if client.session.isMidRequest, client.session.awaitedCount == 1, client.pool.group.map.masterOfAllKeys != pool.index {
            giveUp()
            return true
        }
        guard client.session.awaitedCount == 0, replies.isClean || client.session.isEndless, !client.session.isLinkEnding else { return false }
        forget()
        let survives = client.session.ownLinkLost(unsentBytes: 0, replyHasBegun: replies.partialBytes > 0, isForReload: true) != nil
        if !survives || !client.session.needsRestoration || !client.pool.binding(of: client.owner).fansOut {
            link.release()
        } else {
            Self.restoreAtRouter(client, on: link)
        }
        if !survives || pool.recovery.disconnects(after: [], wasBlocked: false) { client.leave() }
        return true
    }

    /// Closes a link that has lingered for long enough, and lets redirected invalidations follow their client to another link.
    func sweep(now: Int) {
        if leavesIfOutdated() { return client.proceed() }
        if isLingering, now - receivedAt > UpstreamLink.lingerMilliseconds || !pool.links.arePlentiful { return drop() }
        if let listenerAwaitedSince, now - listenerAwaitedSince > Self.listenerPatienceMilliseconds { return client.leave() }
        if client.session.hasListenerMoved, client.session.awaitedCount == 0 { giveUp() }
    }

    /// Tells a client that listens to invalidations that it may have missed some. If no message fits in, the end of its connection does.
    private static func reportGap(to client: RESPConnection) {
        guard client.own?.isBetweenReplies == true, client.session.listensToInvalidations else { return client.leave() }
        client.answer(TrackingRequest.message(TrackingRequest.allKeys, protocolVersion: client.session.state.protocolVersion))
    }

    func linkBecameReady(_ link: UpstreamLink) {
        client.pool.shortScripts.linkBecameReady(for: client.owner, now: context.loop.turnStamp)
        client.stopWaiting()
        if client.session.showsLibrary || showsName { link.show(client.session.library) }
        client.proceed()
    }

    // MARK: Requests

    /// - Parameter atOnce: whether the bytes are sent now, not at the end of the loop's turn.
    func forward(_ bytes: UnsafeRawBufferPointer, atOnce: Bool) -> RESPConnection.StepResult {
        context.watchedKeys?.sent(bytes.bindMemory(to: UInt8.self).span, .shared) { key, _ in touched.insert(key) }
        context.writes.sent(bytes, of: client.owner, to: pool)
        count(bytes)
        if atOnce { link?.sendNow(bytes) } else { link?.send(bytes) }
        if atOnce, client.session.isMonitoring { replies.monitorFilter?.turnOff() }
        for event in client.session.takeScripts() { context.noteScriptEvent(event, client.pool) }
        return .done
    }

    private func count(_ bytes: UnsafeRawBufferPointer) {
        guard !exchange(&isInPieces, with: client.session.isMidRequest), let group = client.pool.cluster else { return }
        lastRow = group.countPinned(bytes.bindMemory(to: UInt8.self).span, at: pool)
    }

    /// Keeps the client's reads from replicas that lack what it has written or seen here.
    private func noteForReplicas() {
        guard client.pool.cluster?.map.hasReplicas == true, !client.session.hasAllRun else { return }
        context.reads[client.owner].wrote(at: MonotonicClock.nowMilliseconds())
    }

    /// Sends a WAIT or WAITAOF.
    func waitForReplicas(_ request: [UInt8], isQueued: Bool) -> RESPConnection.StepResult {
        request.withUnsafeBytes(count)
        if isQueued {
            link?.send(link?.mayQueueWait(of: client.owner) == true ? request : ReplicaWait.standIn(for: request.span) ?? request)
        } else {
            request.withUnsafeBytes { link?.sendWait($0, about: client.owner) }
        }
        return .done
    }

    /// Sends an XREAD with `$`.
    func readNewEntries(_ request: [UInt8]) -> RESPConnection.StepResult {
        request.withUnsafeBytes(count)
        if let ends = StreamEnds(request.span) { link?.ask(for: ends) }
        link?.send(request)
        return .done
    }

    func linkDrained(_ link: UpstreamLink) { client.balanceReading() }
    var awaitedReplyCount: Int? { client.session.areOwnRepliesCounted ? client.session.ownAwaitedCount : 0 }
    var hasOnlyBlockingCommand: Bool { client.session.isBlocking && client.session.awaitedCount == 1 && replies.isClean }

    func owedReplyCount(on link: UpstreamLink) -> Int {
        let blockedBefore = context.loop.nowMilliseconds - UpstreamLink.blockedAfterMilliseconds
        return client.session.owedOnOwnLink(heldBytes: link.heldBackBytes, blockedBefore: blockedBefore)
    }

    var loginChance: LoginChance {
        guard replies.restoration == nil, !client.session.needsRestoration, !isOutdated else { return .notNow }
        return client.session.loginChance(isBetweenReplies: client.session.isMonitoring ? replies.partialBytes == 0 : replies.isClean)
    }

    func linkTakesRequestsAgain() { client.proceed() }
    func replace(_ link: UpstreamLink) { if pool.settings.keepsClients { giveUp() } }

    // MARK: Replies

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        guard let socket = client.socket, !isSettlingRest else { return }
        guard !isLingering else { return drop() }
        client.session.replyBytesPassed(bytes.count)
        client.noteActivity()
        noteIfLate()
        outdateTouchedKeys()
        noteForReplicas()
        client.pool.timeScripts(bytes, completing: 1, for: client.owner)
        if let restoring = replies.restoration { return read(bytes, restoring, on: link) }
        if let whole = replies.joined(with: bytes) { return whole.withUnsafeBytes { self.link(link, received: $0) } }
        defer { if !client.takesReplies, self.link != nil { link.pauseReading() } }
        // All that the server sends until it has run the QUIT is passed on.
        if client.session.isLinkEnding { return replies.beforeFarewell(bytes).withUnsafeBytes { pass($0, socket) } }
        var start = 0
        while start < bytes.count, self.link != nil {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[start...])
            if client.session.isEndless {
                replies.passed(rest)
                pass(rest, socket)
                break
            }
            let read = readReplies(rest, on: link)
            if client.session.isMonitoring { replies.monitors(context.ownTraffic, Monitor(pool.census)) }
            context.countBytes(read.passed, to: client.owner)
            socket.sendNow(UnsafeRawBufferPointer(rebasing: rest[..<read.passed]))
            if let replacement = read.replacement { client.answer(replacement) }
            if read.endsClient { return client.leave(lingering: true) }
            if read.isDisowned { return leave(disowned: link, isFenced: read.isFenced) }
            start += read.handled ?? read.passed
        }
        repliesWereRead()
        client.closeWhenSettled()
    }

    /// Gives up a link whose server has not run the first request in flight.
    private func leave(disowned link: UpstreamLink, isFenced: Bool) {
        if isFenced {
            link.discard()
            return lost(unsentBytes: .max, firstRanNot: true, isFenced: true)
        }
        isSettlingRest = link.confirmsWrites && client.session.awaitedCount > 1
        if isSettlingRest { return link.abandon("the server is no master") }
        let unsentBytes = link.unsentBytes
        link.discard()
        lost(unsentBytes: unsentBytes, firstRanNot: true)
    }

    private func noteIfLate() {
        let (now, owner) = (context.loop.nowMilliseconds, client.owner)
        let waited = now - max(exchange(&receivedAt, with: now), client.session.oldestOwnSentAt ?? now)
        guard waited >= Incident.slowMilliseconds, !client.session.isBlocking, replies.partialBytes == 0 else { return }
        context.traffic.repliesWereLate(waited, at: pool) { examine in
            client.session.withOwnRequests { KeptRequest.forEachFrame(in: $0, countMax: TrafficMeter.examinedMax) { examine(owner, $0, $1) } }
        }
    }

    /// Reports an error or a large reply, of which `last` is the end.
    private func report(_ last: Span<UInt8>, marker: UInt8, after earlierBytes: Int) {
        let (traffic, owner, byteCount) = (context.traffic, client.owner, earlierBytes + last.count)
        if marker == UInt8(ascii: "-") { traffic.sawError(earlierBytes == 0 ? last : last.extracting(0..<0), for: owner) }
        guard byteCount >= traffic.notableReplyBytes, marker != UInt8(ascii: ">") else { return }
        client.session.withOwnRequests { traffic.sawLargeReply(byteCount, to: $0, for: owner) }
    }

    /// What is remembered of the keys must be outdated before the client gets a reply.
    private func outdateTouchedKeys() { for key in touched.keys { KeyVersions.shared.changed(key) } }

    /// Passes on bytes unread, except for MONITOR's lines about the proxy's own commands.
    private func pass(_ bytes: UnsafeRawBufferPointer, _ socket: StreamSocket) {
        let shown = replies.monitorFilter?.shown(
            bytes.bindMemory(to: UInt8.self).span, traffic: context.ownTraffic, now: context.loop.nowMilliseconds)
        context.countBytes(shown?.count ?? bytes.count, to: client.owner)
        if let shown { shown.withUnsafeBytes(socket.sendNow) } else { socket.sendNow(bytes) }
    }

    /// How the bytes from the link were handled.
    private struct RepliesRead {
        /// How many bytes are for the client.
        var passed: Int
        /// How many bytes are done, if there are more: those after the passed ones are held back, replaced or discarded.
        var handled: Int?
        /// Whether the reply after the passed bytes says that the server is not a usable master.
        var isDisowned = false
        /// Whether that is taken for a migration's fence, behind which no later request has run either.
        var isFenced = false
        /// Whether that reply is an error of the proxy, in whose place the client is disconnected.
        var endsClient = false
        /// What the client gets in place of the reply after the passed bytes.
        var replacement: [UInt8]?
    }

    /// Passes every reply that ends in `bytes` to the session, up to the first one that the client must not get as it is.
    private func readReplies(_ bytes: UnsafeRawBufferPointer, on link: UpstreamLink) -> RepliesRead {
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        while start < bytes.count, !client.session.isEndless {
            let earlierBytes = replies.partialBytes
            let isWhole = earlierBytes == 0
            let outcome = replies.advance(span, from: start, client.session.replyReading, dropsPushes: !client.session.mayReceivePushes)
            guard case .reply(let marker, let end, let edges) = outcome else {
                switch outcome {
                case .held: return RepliesRead(passed: start, handled: bytes.count)
                case .discarded(let end): return RepliesRead(passed: start, handled: end)
                case .unreadable: client.session.repliesUnreadable()
                case .reply, .incomplete: break
                }
                if replies.partialBytes > pool.settings.client.largeReplyBytes { client.session.sawLargeReply() }
                return RepliesRead(passed: bytes.count)
            }
            let reply = span.extracting(start..<end)
            if marker == UInt8(ascii: "-"), isWhole, isNoMaster(reply, on: link) {
                return RepliesRead(passed: start, isDisowned: true, isFenced: pool.settings.isMoving && NotMasterReply.isOfFence(reply))
            }
            report(reply, marker: marker, after: earlierBytes)
            if marker == UInt8(ascii: "-"), isWhole, endsClient(UnsafeRawBufferPointer(rebasing: bytes[start..<end]), on: link) {
                return RepliesRead(passed: start, endsClient: true)
            }
            if reply.count > pool.settings.client.largeReplyBytes { client.session.sawLargeReply() }
            var replacement = isWhole && client.session.awaitsInformation ? presentingCluster(reply) : nil
            if isWhole, replacement == nil, client.pool.cluster != nil { replacement = client.session.withListenerNumber(reply) }
            switch client.session.ownReplyArrived(marker: marker, edges: edges) {
            case .none: break
            case .surplus: context.sawSurplusReply(at: pool, isShared: false)
            case .settled(let change):
                change.apply(to: &link.carried)
                if isWhole { replacement = withClientNumber(reply) }
            case .linkID(let id):
                if isWhole, client.knowsNumber { replacement = Array(":\(client.number.value)\r\n".utf8) }
                link.isKnown(by: id, as: client.number)
            case .serverReconfigured: for changed in pools { context.serverReconfigured(changed) }
            case .loginRefused(let user): ConnectionCommands(client: client).noteRefusalByRedis(user: user)
            case .serverPaused(let milliseconds): for paused in pools { context.serverPaused(paused, milliseconds: milliseconds) }
            case .reset:
                client.forgetAll()
                return RepliesRead(passed: bytes.count)
            case .authenticated(let user, let password, let change):
                change.apply(to: &link.carried)
                authenticated(user, password, on: link)
                if isWhole { replacement = withClientNumber(reply) }
            }
            if let replacement { return RepliesRead(passed: start, handled: end, replacement: replacement) }
            start = end
        }
        return RepliesRead(passed: start)
    }

    private func endsClient(_ error: UnsafeRawBufferPointer, on link: UpstreamLink) -> Bool {
        InsertedError.matches(error, isOfScript: client.session.isNextScript, confirmsWrites: link.confirmsWrites)
            && client.disconnectsInPlaceOfError(awaitsData: false)
    }

    /// Returns whether `reply` says that the server ran nothing because it is not a usable master.
    private func isNoMaster(_ reply: Span<UInt8>, on link: UpstreamLink) -> Bool {
        let isFencedScript = pool.settings.isMoving && client.session.isNextScript && NotMasterReply.isOfFence(reply)
        guard client.session.isNextAnsweredByServer || isFencedScript else { return false }
        let isBlocking = client.session.isBlocking
        if NotMasterReply.wantsReplicas(reply) { return pool.awaitsReplicas && client.session.awaitsOneReplyAlone }
        if link.isUnblocking { return isBlocking && NotMasterReply.isUnblocking(reply) }
        guard pool.believesDenials, NotMasterReply.matches(reply) || (isBlocking && NotMasterReply.isForcedUnblocking(reply)) else { return false }
        context.masterDenied(pool, isReadOnly: NotMasterReply.isReadOnly(reply))
        // If there is no other server, clients that are disconnected with their link should get the server's error instead.
        return client.session.canLoseOwnLink || !pool.settings.endsKnownClients
    }

    /// Handles a login that Redis has accepted.
    private func authenticated(_ user: [UInt8]?, _ password: [UInt8], on link: UpstreamLink) {
        client.loggedIn(as: pool.users.identity(user: user, password: password))
        link.carried.identity = client.session.state.identity
    }

    /// Returns the reply to INFO as that of the cluster which the port says it is; nil if it stays as it is.
    private func presentingCluster(_ reply: Span<UInt8>) -> [UInt8]? {
        guard context.settings.listen.presentsCluster,
            case .replaced(_, let text) = InformationReply.counted(reply, difference: 0, presentsCluster: true)
        else { return nil }
        return text + Array("\r\n".utf8)
    }

    /// Returns the reply to HELLO with the client's number in place of the link's id; nil for other replies.
    private func withClientNumber(_ reply: Span<UInt8>) -> [UInt8]? {
        // The client has been told the link's id before.
        let (keepsID, presentsCluster) = (client.session.keepsLink && !client.knowsNumber, context.settings.listen.presentsCluster)
        if keepsID, !presentsCluster { return nil }
        var reader = ReplyReader()
        guard let facts = ReplyValue(reply, reader: &reader), facts.elements?.contains(where: { $0.text == "proto" }) == true else { return nil }
        if !keepsID { client.knowsNumber = true }
        return GreetingReply.make(
            facts, protocolVersion: client.session.state.protocolVersion, clientID: keepsID ? nil : Int64(client.number.value),
            presentsCluster: presentsCluster)
    }

    /// Continues with what waited for replies, and returns to the shared link if nothing prevents it.
    private func repliesWereRead() {
        link?.repliesArrived()
        if !client.session.isBlocking { link?.forgetStreamEnds() }
        if !touched.isEmpty, client.session.hasAllRun { touched = TouchedKeys() }
        if leavesIfOutdated() { return client.processPending() }
        if pool !== client.pool { client.session.forgetLargeReplies() }
        if client.session.isPinOver {
            noteTraces()
            client.session.unpinned()
            // The client keeps a link whose id it knows, and one that shows its name, unless that is spent.
            isLingering = mayLinger
            if !isLingering, !client.session.keepsLink, !showsName || link?.isSpent == true, let link = forget() {
                // Otherwise an unrequested message is still arriving.
                if replies.isClean { pool.idle.takeBack(link) } else { link.release() }
                pool.ownReplies.recycle(replies)
            }
        } else if client.session.isPinned, !client.hasPendingRequests {
            return
        }
        client.processPending()
    }

    /// Whether the link would be closed now, and is fit for its client's next command.
    private var mayLinger: Bool {
        guard let link, link.isSpent, !link.mayOweReplies, !link.isUnblocking else { return false }
        return hasClientState && !showsName && !client.session.keepsLink && replies.isClean && pool.links.arePlentiful
    }

    /// Reads a new link until the client's state is restored.
    private func read(_ bytes: UnsafeRawBufferPointer, _ restoring: RestoringLink, on link: UpstreamLink) {
        var messages: [UInt8] = []
        let outcome = restoring.received(bytes, messages: &messages)
        if !messages.isEmpty { client.answer(messages) }
        switch outcome {
        case .restoring: if restoring.partialBytes > pool.settings.client.largeReplyBytes { client.leave() }
        case .refused:
            context.restorationWasRefused(by: link.pool)
            client.leave()
        case .restored(let rest):
            replies.restoration = nil
            wentFirst = true
            client.answer(client.session.restored(by: restoring))
            if client.session.listensToInvalidations, let id = link.serverID { link.isKnown(by: id, as: client.number) }
            if let listener = client.session.listener {
                context.tell(listener, pool: client.pool.index) { ($0 as? RESPConnection).map(Self.reportGap) }
            }
            if client.session.isEndless { replies.monitors(context.ownTraffic, Monitor(pool.census)) }
            if !rest.isEmpty { rest.withUnsafeBytes { self.link(link, received: $0) } }
            client.processPending()
        }
    }

    func spliceTarget(of link: UpstreamLink) -> SpliceTarget? {
        client.session.isLinkEnding || client.session.isEndless ? nil : SpliceTarget(client.socket, byteCount: replies.skippableBytes)
    }

    func link(_ link: UpstreamLink, spliced count: Int) {
        client.noteSpliced(count)
        replies.skip(count)
        if replies.partialBytes > pool.settings.client.largeReplyBytes { client.session.sawLargeReply() }
    }

    // MARK: The end

    private func noteTraces() {
        if client.session.isLinkSpent { link?.isSpent = true }
        if client.session.linkMayOweReplies { link?.mayOweReplies = true }
    }

    /// Ends its being the client's own link, and returns the link.
    @discardableResult private func forget() -> UpstreamLink? {
        guard let link = link.take() else { return nil }
        if showsName { pool.dedicatedLinks.namedLinkEnded() }
        client.own = nil
        return link
    }

    /// Gives the link up. Accepted requests are still sent.
    func drop() {
        noteTraces()
        guard let link = forget() else { return }
        if showsName, client.session.isOwnLinkClean, link.isReady, replies.isClean { pool.idle.takeBack(link) } else { link.release() }
    }

    /// Gives the link up as if it were lost, so that the client's state is restored or its loss reported.
    func giveUp() {
        guard let link, link.isReady, client.session.isPinned else { return drop() }
        let unsentBytes = link.unsentBytes
        link.discard()
        outdateTouchedKeys()
        lost(unsentBytes: unsentBytes)
    }

    func dropIfLingering() { if isLingering { drop() } }

    /// The client does not notice the link's end if it had neither state nor requests there.
    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        guard !isLingering else {
            forget()
            return
        }
        outdateTouchedKeys()
        if isSettlingRest { return lost(unsentBytes: link.unsentBytes, firstRanNot: true) }
        if client.session.isLinkEnding { return unreadLinkEnded() }
        let (wasReady, isFenced): (Bool, Bool) =
            switch reason {
            case .lost: (true, false)
            case .fenced: (true, true)
            case .handshake, .unreachable: (false, false)
            }
        if wasReady, pool.settings.keepsClients, !client.session.keepsLink || !pool.settings.endsKnownClients || client.session.listensToInvalidations
        {
            return lost(unsentBytes: link.unsentBytes, closedBy: isFenced ? nil : link.generation)
        }
        forget()
        if showsName, !wasReady, !client.session.isPinned {
            client.begunSlowPath.isNameHidden = true
            return client.proceed()
        }
        if let words = refusal(in: reason) { return refused(Array("-\(words)\r\n".utf8)) }
        // A link that never settled has nothing of the client's, even if the client was to stay there.
        let isUnused = if case .unreachable = reason { client.session.ownAwaitedCount == 0 } else { false }
        // If the client knows the link's id and the server closed the link, the client is disconnected as well.
        guard isUnused || client.session.isOwnLinkClean || client.session.needsRestoration, !client.session.keepsLink || isFenced else {
            client.pool.counters.unknownOutcomes += client.session.awaitedCount
            return client.leave()
        }
        client.session.unpinned()
        client.session.forgetLinkID()
        // An unreachable server would be tried again at once, so the next attempt is left to the pool.
        if wasReady { client.processPending() } else { client.waitForLink() }
        client.closeWhenSettled()
    }

    /// Handles the end of a link whose replies were passed on unread.
    private func unreadLinkEnded() {
        let failure = client.session.failure
        if let tail = replies.unfinishedTail { client.answer(tail + (failure == nil ? Array("+RESET\r\n".utf8) : [])) }
        if let failure { return client.close(with: failure.reply) }
        client.forgetAll()
        client.proceed()
    }

    /// Handles the loss of the link, or a server that refuses to run anything.
    ///
    /// - Parameter firstRanNot: whether the server said that it did not run the first request in flight.
    private func lost(unsentBytes: Int, firstRanNot: Bool = false, isFenced: Bool = false, closedBy generation: UInt64? = nil) {
        noteForReplicas()
        client.session.timePassed(now: context.loop.nowMilliseconds)
        let (awaited, wasBlocked) = (client.session.ownAwaitedCount, client.session.isBlocking)
        let replyHasBegun = replies.partialBytes > 0 && replies.restoration == nil
        let hadUnfinished = client.session.isInTransaction || client.session.isMidRequest
        let lostLink = forget()
        var sent: [[UInt8]] = []
        client.session.withOwnRequests { sent = KeptRequest.all(in: $0) }
        let verdicts = client.session.ownLinkLost(
            unsentBytes: unsentBytes, replyHasBegun: replyHasBegun, firstRanNot: firstRanNot,
            isForReload: isFenced || isOutdated || pool.isBeingReplaced)
        for (request, verdict) in zip(sent, verdicts ?? sent.map { _ in .unknown }) { context.traffic.lost(request.span, verdict, of: client.owner) }
        let losesUnfinished = hadUnfinished && !client.session.continuesTransaction
        guard let requests = verdicts.map({ lostLink?.resuming($0) ?? $0 }),
            !pool.recovery.disconnects(after: requests, wasBlocked: wasBlocked, losesUnfinished: losesUnfinished)
        else {
            client.pool.counters.unknownOutcomes += awaited
            return client.leave()
        }
        pool.dedicatedLinks.lost(requests.count, isBlocked: wasBlocked, closedBy: generation)
        if client.session.needsRestoration {
            Self.noteRestoration(of: client)
            client.waitForLink()
        }
        client.requeue(requests, lostAt: pool)
    }

    /// False if state from its last link could not be restored, or if a transaction is refused for good. One that meets a busy server is aborted.
    private func survivesRefusal(isBusy: Bool) -> Bool {
        guard !client.session.needsRestoration, !client.hasReturnedRequests, !client.session.isMidRequest else { return false }
        return isBusy || !client.session.needsLinkForTransaction
    }

    /// Returns Redis's error text if it refused the link because of the client's own state.
    private func refusal(in reason: LinkEnd) -> String? {
        let state = client.session.state
        return switch reason {
        // These states are temporary, and the link is opened again later.
        case .handshake(.refused(let words)) where words.hasPrefix("LOADING") || pool.users.findsIntroducer(state, words): nil
        case .handshake(.refused(let words)) where words.hasPrefix("BUSY") && !survivesRefusal(isBusy: true): nil
        case .handshake(.refused(let words)): words
        case .handshake(.full) where state.identity == SessionState.unauthenticated && !client.session.needsLinkForLogin: RedisUsers.wantsPassword
        case .handshake(.authentication(let words)) where state.identity != 0: words
        default: nil
        }
    }

    /// The request that needed the link gets the error, and the client goes on if it can.
    private func refused(_ reply: [UInt8]) {
        let isUserRefused = ClientAuthentication.isRefusal(reply)
        if isUserRefused { ConnectionCommands(client: client).noteRefusal(reply, of: Span()) }
        guard isUserRefused || !survivesRefusal(isBusy: reply.starts(with: "-BUSY".utf8)) else { return client.refusePending(.link(reply)) }
        client.answer(reply)
        client.leave()
    }
}
