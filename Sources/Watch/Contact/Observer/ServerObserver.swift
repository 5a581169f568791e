import Access
import Bytes
import EventLoop
import Logs
import Servers

/// Asks the server behind one address or name, on one connection, what all parts of the watch want to know. The answers go into that server's
/// ``ServerRecord``. The observer keeps what belongs to the way there: the ``ServerHealth`` and the last failure.
///
/// One round is in flight at a time, so a slow server gets fewer questions. A late reply is awaited on the same connection.
package final class ServerObserver {
    /// The pause between connection attempts during a gap in the network, or if the server closes one connection after another.
    private static let retryMilliseconds = 100
    private static let serverNamesMax = 4

    private let context: ServerContext
    private let endpoint: Endpoint
    private var connection: ServerConnection<ObserverQuestions>?
    private var interests: [ServerInterest] = []
    private var health = ServerHealth()
    private var roundTimer: LoopTimer?
    private var overdueTimer: LoopTimer?
    private var isDelivering = false
    private var needsNewConnection = false
    /// Whether a connection has timed out since the server's last answer.
    private var hasTimedOut = false
    private var refusalBackoff = ReconnectBackoff(minMilliseconds: 250, maxMilliseconds: 5000)
    private var pausedUntil = 0
    private var interruptedAt = 0
    private var connectionNumber = 0
    /// When the last round began that was answered.
    private var lastAskedAt: Int = .min
    /// Drawn anew for each round, and the same for all interests, so that those with one interval share their rounds.
    private(set) var jitter: UInt64 = 0
    /// When the server last answered, in monotonic milliseconds.
    package private(set) var answeredAt = 0
    /// The server that has answered last, and at which address.
    private(set) var record = ServerRecord(id: nil)
    package private(set) var address: SocketAddress?
    /// The middle of the wait that has made the server slow; nil if none has.
    private(set) var lateSince: Int?
    /// Why the server is unreachable; nil if it has answered since.
    package private(set) var failure: ServerFailure?
    /// The names for which the server's certificate is accepted, in the order in which they are tried.
    private var serverNames: [String]
    private var loggedState = ServerState.healthy
    private var logPace = LinePace(linesMax: 6, milliseconds: 60_000)

    init(_ context: ServerContext, _ endpoint: Endpoint) {
        self.context = context
        self.endpoint = endpoint
        serverNames = [endpoint.host]
        let questions = ObserverQuestions { [unowned self] in nextRound() }
        connection = ServerConnection(context, endpoint, questions) { [unowned self] in roundEnded($0) }
    }

    private var now: Int { context.loop.nowMilliseconds }

    package var state: ServerState { health.state }
    package var isOverdue: Bool { health.isOverdue }
    /// Whether the server answers, if only slowly or with errors.
    var isAnswering: Bool { address != nil && failure == nil && (!isOverdue || state == .slow) }
    var isUnused: Bool { interests.isEmpty }
    /// The name by which TLS checks the server.
    var serverName: String { connection?.serverName ?? endpoint.host }

    func add(_ interest: ServerInterest) { interests.append(interest) }

    func remove(_ interest: ServerInterest) {
        interests.removeAll { $0 === interest }
        // Until then another interest may take over the connection, as when a candidate is adopted.
        if isUnused { context.loop.atTurnEnd { [context] in context.observers.closeUnused() } }
    }

    func close() {
        roundTimer = nil
        overdueTimer = nil
        connection.take()?.close()
    }

    // MARK: What others know of the server

    func calledDown() { health.calledDown() }

    func identified(asStranger: Bool) { health.identified(asStranger: asStranger) }

    /// Accepts a certificate for `name` as well. A name that has worked stays in use.
    func addServerName(_ name: String) {
        guard context.tls.redis != nil, !serverNames.contains(name) else { return }
        serverNames = [name] + serverNames.suffix(Self.serverNamesMax - 1)
        if connection?.isIdle == true, !state.isServing { connection?.serverName = name }
        pausedUntil = 0
    }

    /// Uses a new connection from the next round on, because the name or address may lead to another server by now.
    func renewConnection() {
        needsNewConnection = true
        context.prefer(nil, for: endpoint)
    }

    /// Connects anew if the server's name no longer leads to the address in use.
    func checkAddress() {
        guard connection?.address != nil else { return }
        context.resolve(endpoint, isUrgent: false) { [weak self] result in
            guard let self, case .success(let addresses) = result, let address = connection?.address, !addresses.contains(address) else { return }
            connection?.restart()
            schedule()
        }
    }

    // MARK: Rounds

    /// Begins the next round, now or when it is due.
    func schedule() {
        roundTimer = nil
        guard let connection, connection.askedAt == nil, !isDelivering, let dueAt = interests.compactMap(\.dueAt).min() else { return }
        let hasOtherLogin = connection.login != context.redisLogin.shown
        let wait = max(dueAt, hasOtherLogin && !isOverdue ? 0 : pausedUntil) - now
        guard wait <= 0 else {
            // A reload may bring another password before a pause is over.
            let milliseconds = min(wait, context.settings.redis.probeIntervalMilliseconds)
            roundTimer = LoopTimer(context.loop, milliseconds: milliseconds) { [weak self] in self?.schedule() }
            return
        }
        if exchange(&needsNewConnection, with: false) || hasOtherLogin && connection.questions.hasRefusals { connection.restart() }
        health.asked(now: now)
        overdueTimer = LoopTimer(context.loop, milliseconds: context.settings.redis.probeTimeoutMilliseconds, repeating: true) { [weak self] in
            self?.replyBecameOverdue()
        }
        connection.ask()
    }

    private func nextRound() -> ObserverQuestions.Round {
        var round = ObserverQuestions.Round(now: now)
        for interest in interests { interest.join(&round) }
        return round
    }

    private func replyBecameOverdue() {
        guard connection?.askedAt != nil else { return }
        health.replyBecameOverdue()
        lateSince = lateSince ?? now - context.settings.redis.probeTimeoutMilliseconds / 2
        checkAddress()
        deliver(.overdue)
    }

    private func roundEnded(_ answer: ServerConnection<ObserverQuestions>.Answer) {
        overdueTimer = nil
        jitter = context.random()
        switch answer {
        case .found(var report, let address, _):
            report.receivedAt = MonotonicClock.wallMilliseconds()
            if exchange(&hasTimedOut, with: false) {
                context.process.connectionFellSilent(to: address)
            }
            remember(report, from: address)
            refusalBackoff.succeeded()
            answeredAt = now
            failure = nil
            health.answered(report.condition, now: now)
            deliver(.answered(report, from: address))
        case .lost(let failure) where failure.kind == .timedOut:
            hasTimedOut = true
            pausedUntil = now + Self.retryMilliseconds
            let action = health.connectionTimedOut(gapMilliseconds: context.gapMilliseconds, now: now)
            deliver(action == .retry ? .interrupted : .lost(failure))
        case .lost(let failure):
            if [.misnamedCertificate, .untrustedCertificate].contains(failure.kind), takeNextServerName() { return schedule() }
            let action = health.connectionClosed(isRefusal: failure.isAboutPassword || failure.isRejection)
            if action == .retry { pausedUntil = exchange(&interruptedAt, with: now) + Self.retryMilliseconds }
            if failure.isAboutCertificate || failure.isAboutPassword { pausedUntil = now + refusalBackoff.next(random: context.random()) }
            deliver(action == .retry ? .interrupted : .lost(failure))
        }
    }

    private func remember(_ report: ServerReport, from address: SocketAddress) {
        let isConnectionNew = exchange(&connectionNumber, with: report.connectionNumber) != report.connectionNumber
        let id = report.identity?.processID ?? report.cluster?.myself?.id ?? (isConnectionNew ? nil : record.id)
        if isConnectionNew || id != record.id {
            let formerAskedAt: Int = self.address == address ? lastAskedAt : .min
            context.process.processWasFound(report.identity?.processID, at: address, formerAskedAt: formerAskedAt)
        }
        lastAskedAt = report.askedAt
        if id != record.id { record = context.observers.record(of: id) }
        record.note(report, from: address)
        self.address = address
    }

    /// Returns false if all names have been tried, so that the first one is next.
    private func takeNextServerName() -> Bool {
        let next = serverNames.drop { $0 != serverName }.dropFirst().first
        connection?.serverName = next ?? serverNames[0]
        return next != nil
    }

    private func deliver(_ event: ServerInterest.Event) {
        if case .lost(let reason) = event { failure = reason }
        if state != .slow { lateSince = nil }
        isDelivering = true
        for interest in interests { interest.deliver(event, now: now) }
        isDelivering = false
        logState()
        schedule()
    }

    /// An unreachable server is logged by the watch of its pool, which knows the likely cause.
    private func logState() {
        guard state != loggedState, state != .unknown, !state.isOutOfReach, logPace.takes(now: now) else { return }
        loggedState = state
        context.log.log(
            level: state == .healthy ? .info : .warning, "a server \(state.problem ?? "is healthy again")", metadata: ["redis": "\(endpoint)"])
    }
}
