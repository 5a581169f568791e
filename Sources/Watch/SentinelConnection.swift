import Access
import Bytes
import EventLoop
import Logs
import RESP
import Sentinel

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
    /// The pause between attempts while the sentinel refuses us, in milliseconds. Only a changed configuration would help.
    private static let refusedPauseMilliseconds = 1000
    /// The longest pause between attempts while a master is unknown, in milliseconds.
    private static let pauseWithoutMasterMilliseconds = 250
    /// Most events per second that are handled. A sentinel that sends more is still queried.
    private static let eventsPerSecond = 100

    let address: SocketAddress
    /// The sentinel's name or address as configured or announced, which its certificate must carry.
    let endpoint: Endpoint
    /// Whether it is in the configuration. All others are forgotten when no sentinel mentions them any longer.
    let isSeed: Bool
    /// The sentinel's run ID, once known.
    var runID: String?
    /// Whether another connection already reaches the same sentinel. Then this one stays closed.
    private(set) var isDuplicate = false
    private(set) var isSubscribed = false
    private(set) var lastEvent: String?
    /// When the last event arrived, in milliseconds since 1970.
    private(set) var lastEventAt = 0
    /// Whether it has ever reported its run ID.
    var hasAnswered = false
    /// The names of masters that it does not monitor.
    var unmonitored: Set<String> = []
    /// The names of the masters that it monitors; asked only if one is missing.
    private(set) var monitoredNames: [String] = []
    /// The masters whose sentinels have endorsed it by majority. Seeds don't need this.
    var endorsedFor: Set<String> = []
    /// The latest claim, by master name.
    var claims: [String: MasterClaim] = [:]
    /// The latest report on the present connection, by master name.
    private(set) var reports: [String: SentinelReport] = [:]
    /// Nil if the sentinel refuses to tell.
    private(set) var isInTilt: Bool? = false
    /// When another sentinel last mentioned it, or it answered itself, in monotonic milliseconds.
    var lastKnownAt: Int
    /// When the queries were sent that will be answered next, in monotonic milliseconds.
    private(set) var askedAt = 0

    private let context: WatchContext
    private unowned let delegate: any SentinelConnectionDelegate
    private var query: ReconnectingStream?
    private var subscription: ReconnectingStream?
    private var querySession: SentinelQuerySession
    private var subscriptionSession = SentinelSubscriptionSession()
    private var poll: LoopTimer?
    private var failoverAnswered: ((ServerFailure?) -> Void)?
    private var fitnessWaiters: [(Bool) -> Void] = []
    /// What was shown on the last connection.
    private var login = ChangingLogin.Login(nil)
    private var events: SentinelEventLog
    private var eventPace = LinePace(linesMax: SentinelConnection.eventsPerSecond, milliseconds: 1000)
    /// Whether it has refused us since it last reported its run ID.
    private var isRefusing = false

    init(
        _ context: WatchContext, _ address: SocketAddress, _ endpoint: Endpoint, isSeed: Bool, runID: String?,
        delegate: any SentinelConnectionDelegate
    ) {
        self.context = context
        self.address = address
        self.endpoint = endpoint
        self.isSeed = isSeed
        self.runID = runID
        self.delegate = delegate
        events = SentinelEventLog(context.log, address)
        lastKnownAt = context.loop.nowMilliseconds
        querySession = SentinelQuerySession(masterNames: context.settings.sentinel.masterNames)
    }

    /// The ID under which the agreement counts it.
    var id: SentinelID { SentinelID(runID ?? address.description) }

    var isConnected: Bool { query?.isOpen ?? false }
    /// A connection proves nothing: the kernel accepts one for a frozen sentinel too.
    var isAnswering: Bool { isConnected && !reports.isEmpty }

    /// Returns whether it has a vote on a master. A sentinel that only others have mentioned must have answered, because it may not
    /// exist.
    func counts(for masterName: String) -> Bool {
        !isDuplicate && !unmonitored.contains(masterName) && (isSeed || hasAnswered && endorsedFor.contains(masterName))
    }

    func start() {
        // Subscribe before the first query, so that no event is missed between the two.
        subscription = makeStream()
        query = makeStream()
        subscription?.connect()
        query?.connect()
        schedulePoll()
    }

    private func makeStream() -> ReconnectingStream {
        let settings = context.settings.sentinel
        return ReconnectingStream(
            context, to: .address(address), peer: "sentinel",
            backoff: ReconnectBackoff(minMilliseconds: settings.reconnectMinMilliseconds, maxMilliseconds: settings.reconnectMaxMilliseconds),
            silenceLimitMilliseconds: settings.silenceTimeoutMilliseconds,
            options: { [context, endpoint] in context.sentinelConnectOptions(serverName: endpoint.host) }, delegate: self)
    }

    func stop() {
        poll = nil
        query?.close()
        subscription?.close()
        query = nil
        subscription = nil
        isSubscribed = false
        fitnessChecked(false)
    }

    func markDuplicate() {
        isDuplicate = true
        stop()
    }

    /// Sends all queries now, or after the answers to those in flight.
    func ask() {
        guard let query, query.isOpen else { return }
        if !querySession.isAsking { askedAt = context.loop.nowMilliseconds }
        query.send(querySession.ask())
    }

    /// Requests an immediate failover. `done` receives the sentinel's refusal, or nil if the failover has begun.
    func failOver(_ masterName: String, _ done: @escaping (ServerFailure?) -> Void) {
        guard let query, query.isOpen else { return done(ServerFailure(.closed, "the sentinel is not connected")) }
        failoverAnswered?(ServerFailure(.other, "another failover was asked for"))
        failoverAnswered = done
        query.send(querySession.failOver(masterName))
    }

    /// Tells `done` whether the sentinel would act on a request now: it answers, and is not in TILT mode.
    func checkFitness(_ done: @escaping (Bool) -> Void) {
        guard let query, query.isOpen else { return done(false) }
        fitnessWaiters.append(done)
        if fitnessWaiters.count == 1 { query.send(querySession.askForTilt()) }
    }

    private func fitnessChecked(_ isFit: Bool) { for done in exchange(&fitnessWaiters, with: []) { done(isFit) } }

    private func failoverEnded(_ refusal: ServerFailure?) {
        let done = failoverAnswered
        failoverAnswered = nil
        done?(refusal)
    }

    private func schedulePoll() {
        let interval = context.settings.sentinel.pollIntervalMilliseconds
        let jitter = Int(context.random() % UInt64(max(1, interval / 5)))
        poll = LoopTimer(context.loop, milliseconds: interval - interval / 10 + jitter) { [unowned self] in
            ask()
            subscription?.checkSilence()
            query?.checkSilence()
            subscription?.send(subscriptionSession.ping())
            events.timePassed(now: context.loop.nowMilliseconds)
            schedulePoll()
        }
    }

    private func received(_ event: SentinelEvent) {
        let now = context.loop.nowMilliseconds
        guard eventPace.takes(now: now) else { return events.dropped() }
        (lastEvent, lastEventAt) = ("\(event.name) \(event.details)", MonotonicClock.wallMilliseconds())
        events.received(event, now: now)
        delegate.sentinel(self, announced: event)
    }

    private func received(_ notice: SentinelSubscriptionSession.Notice) {
        switch notice {
        case .subscribed:
            isSubscribed = true
            delegate.sentinelChanged(self)
            ask()
        case .event(let event): received(event)
        case .refused(let text):
            if context.sentinelRefused(login, text) { return subscription?.reconnect() ?? () }
            isRefusing = true
            delegate.sentinelFailed(self, ServerFailure(reply: text))
        }
    }

    private func received(_ answer: SentinelQuerySession.Answer) {
        switch answer {
        case .failoverAnswered(let refusal): return failoverEnded(refusal.map { ServerFailure(reply: $0) })
        case .tiltAnswered(let isInTilt):
            self.isInTilt = querySession.isTiltWithheld ? nil : isInTilt
            return fitnessChecked(!isInTilt)
        case .refused(let text):
            if context.sentinelRefused(login, text) { return query?.reconnect() ?? () }
            isRefusing = true
        case .identified: isRefusing = false
        case .reported(let masterName, let report): reports[masterName] = report
        case .monitors(let names): monitoredNames = names
        }
        delegate.sentinel(self, answered: answer)
    }
}

extension SentinelConnection: ReconnectingStreamDelegate {
    func streamOpened(_ stream: ReconnectingStream) {
        login = context.sentinelLogin.shown
        if stream === query {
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
        stream.succeeded()
        do {
            if stream === query {
                let (answers, output) = try querySession.received(bytes)
                for answer in answers where stream.isOpen { received(answer) }
                if !output.isEmpty { askedAt = context.loop.nowMilliseconds }
                stream.send(output)
            } else {
                for notice in try subscriptionSession.received(bytes) where stream.isOpen { received(notice) }
            }
        } catch { stream.fail(ServerFailure(.unreadable, "unreadable reply: \(error.kind)")) }
    }

    func streamLost(_ stream: ReconnectingStream, _ failure: ServerFailure) {
        if stream === query { fitnessChecked(false) }
        if stream === query { failoverEnded(ServerFailure(.closed, "the sentinel was lost before it answered")) } else { isSubscribed = false }
        delegate.sentinelFailed(self, failure)
        delegate.sentinelChanged(self)
    }

    func pauseLimits(for stream: ReconnectingStream) -> (least: Int, most: Int) {
        (isRefusing ? Self.refusedPauseMilliseconds : 0, delegate.areMastersKnown ? .max : Self.pauseWithoutMasterMilliseconds)
    }
}
