import Access
import Bytes
import EventLoop
import Logs
import RESP
import Sentinel
import Servers

/// What a ``SentinelConnection`` reports to the watcher.
protocol SentinelConnectionDelegate: AnyObject {
    /// Whether every master has been found, so that reconnecting is not urgent.
    var areMastersKnown: Bool { get }
    func sentinel(_ connection: SentinelConnection, answered answer: SentinelQuerySession.Answer)
    func sentinel(_ connection: SentinelConnection, announced event: SentinelEvent)
    /// Called when it was connected, disconnected, subscribed or unsubscribed.
    func sentinelChanged(_ connection: SentinelConnection)
    /// Called when a connection was lost, could not be established, or was refused.
    func sentinelFailed(_ connection: SentinelConnection, _ failure: ServerFailure)
}

/// The two connections to one sentinel: one for queries and one for its events.
final class SentinelConnection {
    /// Why an address is tried.
    enum Origin: Equatable {
        case seed(SocketAddress)
        /// A further connection to a configured address. With `isSeed`, whoever answers counts as configured.
        case sample(SocketAddress, isSeed: Bool)
        case peer(SentinelPeer)
    }

    /// The pause between attempts while the sentinel refuses us, in milliseconds. Only a changed configuration would help.
    private static let refusedPauseMilliseconds = 1000
    /// The longest pause between attempts while a master is unknown, in milliseconds.
    private static let pauseWithoutMasterMilliseconds = 250
    /// The pause after an announced name has not resolved, in milliseconds. A liar may announce many.
    private static let unresolvedPauseMilliseconds = 5000
    /// Most events per second that are handled. A sentinel that sends more is still queried.
    private static let eventsPerSecond = 100

    let origin: Origin
    /// The sentinel's name or address as configured or announced, which its certificate must carry.
    let endpoint: Endpoint
    /// The sentinel that has answered last; until then, the one that is expected.
    var id: SentinelID
    /// Nil until a sentinel has answered.
    private(set) var identity: SentinelQuerySession.Identity?
    /// Whether the last subscription has reached another sentinel than the queries do.
    private(set) var isSplit = false
    private var hasSubscription = false
    /// Whether the ACL has refused the last subscription.
    private(set) var isSubscriptionForbidden = false
    private(set) var lastEvent: String?
    /// The names of masters that it does not monitor.
    private(set) var unmonitored: Set<String> = []
    /// The names of the masters that it monitors; asked only if one is missing.
    private(set) var monitoredNames: [String] = []
    /// The latest claim, by master name.
    private(set) var claims: [String: MasterClaim] = [:]
    /// The latest report on the present connection, by master name.
    private(set) var reports: [String: SentinelReport] = [:]
    /// Nil if the sentinel refuses to tell.
    private(set) var isInTilt: Bool? = false
    /// When the queries were sent that will be answered next, in monotonic milliseconds.
    private(set) var askedAt = 0

    private let context: WatchContext
    private unowned let delegate: any SentinelConnectionDelegate
    private let target: ReconnectingStream.Target
    private var query: ReconnectingStream?
    private var subscription: ReconnectingStream?
    private var querySession: SentinelQuerySession
    private var subscriptionSession = SentinelSubscriptionSession()
    private var poll: LoopTimer?
    private var failoverAnswered: ((ServerFailure?) -> Void)?
    private let exchanges = SentinelExchanges()
    private var fitnessWaiters: [(Bool) -> Void] = []
    /// What was shown on the last connection.
    private var login = ChangingLogin.Login(nil)
    private let steps: LoggedSteps
    private lazy var events = SentinelEventLog(context.log, address, steps)
    private var eventPace = LinePace(linesMax: SentinelConnection.eventsPerSecond, milliseconds: 1000)
    /// Whether it has refused us since it last reported its run ID.
    private var isRefusing = false
    private var isUnresolved = false

    init(_ context: WatchContext, _ origin: Origin, _ endpoint: Endpoint, _ steps: LoggedSteps, delegate: any SentinelConnectionDelegate) {
        self.steps = steps
        self.context = context
        self.origin = origin
        self.endpoint = endpoint
        self.delegate = delegate
        querySession = SentinelQuerySession(masterNames: context.settings.sentinel.masterNames)
        switch origin {
        case .seed(let address), .sample(let address, _):
            target = .address(address)
            id = SentinelID(address.description)
        case .peer(let peer):
            target = .name(peer.endpoint, isUrgent: false)
            id = peer.id
        }
    }

    /// The address of the current or last attempt.
    var address: Endpoint { if case .address(let address) = target { address.endpoint } else { query?.address?.endpoint ?? endpoint } }
    var peer: SentinelPeer? { if case .peer(let peer) = origin { peer } else { nil } }
    /// Whether it is only mentioned, and has never answered. Its failures change nothing in the group.
    var isHearsay: Bool { peer != nil && identity == nil }
    var isSample: Bool { if case .sample = origin { true } else { false } }
    /// A connection proves nothing: the kernel accepts one for a frozen sentinel too.
    var isAnswering: Bool { query?.isOpen == true && !reports.isEmpty }
    var hasReportedAll: Bool { context.settings.sentinel.masterNames.allSatisfy(reports.keys.contains) }
    /// Whether the events of this very sentinel are received.
    var isSubscribed: Bool { hasSubscription && subscriptionSession.runID == identity?.runID }

    func leads(to peer: SentinelPeer) -> Bool { endpoint == peer.endpoint || address == context.settings.redis.addressMap[peer.endpoint] }

    func start() {
        query = makeStream()
        query?.connect()
        schedulePoll()
    }

    /// All is asked again once the subscription stands, so no event is missed.
    func subscribe() {
        guard subscription == nil else { return }
        subscription = makeStream()
        subscription?.connect()
    }

    /// Subscribes anew if the address has led the two connections to different sentinels.
    private func matchSubscription() {
        guard hasSubscription, identity != nil, query?.isOpen == true else { return }
        isSplit = !isSubscribed
        if isSplit { subscription?.fail(ServerFailure(.other, "another sentinel has answered")) } else { subscription?.succeeded() }
    }

    private func makeStream() -> ReconnectingStream {
        let settings = context.settings.sentinel
        return ReconnectingStream(
            context, to: target, peer: "sentinel",
            backoff: ReconnectBackoff(minMilliseconds: settings.reconnectMinMilliseconds, maxMilliseconds: settings.reconnectMaxMilliseconds),
            silenceLimitMilliseconds: settings.silenceTimeoutMilliseconds,
            options: { [context, endpoint] in context.sentinelConnectOptions(serverName: endpoint.host) }, delegate: self)
    }

    func stop() {
        poll = nil
        query.take()?.close()
        subscription.take()?.close()
        hasSubscription = false
        exchanges.endAll()
        fitnessChecked(false)
        failoverEnded(ServerFailure(.closed, "the sentinel was lost before it answered"))
    }

    /// Sends the queries about `names`, or about all masters: now, or after the answers to those in flight.
    func ask(about names: Set<String>? = nil) {
        guard let query, query.isOpen else { return }
        if !querySession.isAsking { askedAt = context.loop.nowMilliseconds }
        query.send(querySession.ask(about: names))
    }

    /// Requests an immediate failover. `done` receives the sentinel's refusal, or nil if the failover has begun.
    func failOver(_ masterName: String, _ done: @escaping (ServerFailure?) -> Void) {
        guard let query, query.isOpen else { return done(ServerFailure(.closed, "the sentinel is not connected")) }
        failoverAnswered?(ServerFailure(.other, "another failover was asked for"))
        failoverAnswered = done
        query.send(querySession.failOver(masterName))
    }

    /// Sends `commands` in one write. `done` gets their replies, or nil if the connection ends first. It is never called before this has returned.
    ///
    /// - Parameter limitMilliseconds: when to reset the connection, because the commands would do harm if they came later; nil for never.
    func send(_ commands: [[String]], limitMilliseconds: Int? = nil, _ done: @escaping ([ReplyValue]?) -> Void) {
        guard let query, query.isOpen else { return context.loop.atTurnEnd { done(nil) } }
        let deadline = limitMilliseconds.map { LoopTimer(context.loop, milliseconds: $0) { [weak query] in query?.abort(.silence) } }
        exchanges.add(replyCount: commands.count, deadline: deadline, done)
        query.send(querySession.send(commands))
    }

    /// Tells `done` whether the sentinel would act on a request now: it answers, and is not in TILT mode.
    func checkFitness(_ done: @escaping (Bool) -> Void) {
        guard let query, query.isOpen else { return done(false) }
        fitnessWaiters.append(done)
        if fitnessWaiters.count == 1 { query.send(querySession.askForTilt()) }
    }

    private func fitnessChecked(_ isFit: Bool) { for done in exchange(&fitnessWaiters, with: []) { done(isFit) } }

    private func failoverEnded(_ refusal: ServerFailure?) { failoverAnswered.take()?(refusal) }

    private func schedulePoll() {
        let interval = context.settings.sentinel.pollIntervalMilliseconds
        let jitter = Int(context.random() % UInt64(max(1, interval / 5)))
        poll = LoopTimer(context.loop, milliseconds: interval - interval / 10 + jitter) { [weak self] in
            guard let self else { return }
            ask()
            subscription?.checkSilence()
            query?.checkSilence()
            subscription?.send(subscriptionSession.ping())
            events.timePassed(now: context.loop.nowMilliseconds)
            if query != nil { schedulePoll() }
        }
    }

    private func received(_ event: SentinelEvent) {
        let now = context.loop.nowMilliseconds
        guard event.masterName.map(context.settings.sentinel.masterNames.contains) ?? true else { return }
        guard eventPace.takes(now: now) else { return events.dropped() }
        lastEvent = "\(event.name) \(event.details)"
        events.received(event, now: now)
        delegate.sentinel(self, announced: event)
    }

    private func received(_ notice: SentinelSubscriptionSession.Notice) {
        switch notice {
        case .subscribed:
            hasSubscription = true
            isSubscriptionForbidden = false
            matchSubscription()
            delegate.sentinelChanged(self)
            ask()
        case .event(let event): received(event)
        case .refused(let text):
            if context.sentinelRefused(login, text) { return subscription?.reconnect() ?? () }
            if !hasSubscription { isSubscriptionForbidden = ErrorCode(error: text) == .noPermission }
            isRefusing = true
            delegate.sentinelFailed(self, ServerFailure(reply: text))
        }
    }

    private func received(_ answer: SentinelQuerySession.Answer) {
        switch answer {
        case .failoverAnswered(let refusal): return failoverEnded(refusal.map { ServerFailure(reply: $0) })
        case .replied(let reply): return exchanges.received(reply)
        case .tiltAnswered(let isInTilt):
            self.isInTilt = isInTilt
            return fitnessChecked(isInTilt != true)
        case .refused(let text):
            if context.sentinelRefused(login, text) { return query?.reconnect() ?? () }
            isRefusing = true
        case .identified(let identity):
            isRefusing = false
            self.identity = identity
        case .reported(let masterName, let report):
            reports[masterName] = report
            claims[masterName] = report.claim
            if report.isMonitoring { unmonitored.remove(masterName) } else { unmonitored.insert(masterName) }
        case .monitors(let names): monitoredNames = names
        }
        delegate.sentinel(self, answered: answer)
        if case .reported = answer { matchSubscription() }
    }
}

extension SentinelConnection: ReconnectingStreamDelegate {
    func streamOpened(_ stream: ReconnectingStream) {
        login = context.sentinelLogin.shown
        if stream === query {
            exchanges.endAll()
            fitnessChecked(false)
            reports = [:]
            isInTilt = false
            querySession = SentinelQuerySession(masterNames: context.settings.sentinel.masterNames)
            askedAt = context.loop.nowMilliseconds
            stream.send(querySession.opened(user: login.user, password: login.password))
        } else {
            subscriptionSession = SentinelSubscriptionSession()
            stream.send(subscriptionSession.opened(user: login.user, password: login.password))
        }
        delegate.sentinelChanged(self)
    }

    func stream(_ stream: ReconnectingStream, received bytes: UnsafeRawBufferPointer) {
        do {
            if stream === query {
                stream.succeeded()
                let (answers, output) = try querySession.received(bytes)
                // The session awaits these replies next, so they must precede whatever an answer causes to be sent.
                stream.send(output)
                for answer in answers where stream.isOpen { received(answer) }
                if !output.isEmpty { askedAt = context.loop.nowMilliseconds }
            } else {
                for notice in try subscriptionSession.received(bytes) where stream.isOpen { received(notice) }
            }
        } catch { stream.fail(ServerFailure(.unreadable, "unreadable reply: \(error.kind)")) }
    }

    func streamLost(_ stream: ReconnectingStream, _ failure: ServerFailure) {
        isUnresolved = failure.kind == .unresolved
        if stream === query {
            exchanges.endAll()
            fitnessChecked(false)
        }
        if stream === query { failoverEnded(ServerFailure(.closed, "the sentinel was lost before it answered")) } else { hasSubscription = false }
        if stream === query || !isSplit { delegate.sentinelFailed(self, failure) }
        delegate.sentinelChanged(self)
    }

    func pauseLimits(for stream: ReconnectingStream) -> (least: Int, most: Int) {
        guard !isUnresolved else { return (Self.unresolvedPauseMilliseconds, .max) }
        return (isRefusing ? Self.refusedPauseMilliseconds : 0, delegate.areMastersKnown ? .max : Self.pauseWithoutMasterMilliseconds)
    }
}
