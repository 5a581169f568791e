import Bytes
import Durability
import EventLoop
import Observability
import RESP
import Servers

/// Follows the replication stream of whichever master the route of one pool leads to. It reports lost writes, and has each master pass
/// ``MasterAdmission``. It reads the master's observer, unless it runs ``ConfirmationRounds``: these block, and need a connection of their own.
///
///     a route opens ──▶ identifying ──it continues the former master, or the loss is reported──▶ surveying and confirming
///                         ▲    └──another server has writes that it lacks──▶ being replaced          │
///                         └──────────────────────────the connection is lost──────────────────────────┘
package final class ReplicationWatch {
    private struct Place {
        let address: SocketAddress
        let serverName: String
        /// 0 without a route.
        let generation: UInt64
        var isRouted: Bool { generation != 0 }
    }

    /// The time between two surveys while writes wait for a new master's replicas.
    private static let urgentMilliseconds = 25
    private static let retryMilliseconds = 50
    /// How long the loops may take to tell the last offsets of a former master.
    private static let reportMilliseconds = 20
    /// How old the last survey may be for a round to count. A master needs longer to become a replica, copy other data and take over again.
    private static let trustMilliseconds = 5
    private static let generationsMax = 16

    private unowned let context: WatchContext
    private(set) weak var arbiter: (any FailoverArbiter)?
    private var place: Place?
    private var connection: ServerConnection<ScriptedQuestions>?
    private var interest: ServerInterest?
    /// The observer's connection on which the master was identified.
    private var connectionNumber = 0
    private var timer: LoopTimer?
    private let rounds: ConfirmationRounds
    private var history = ReplicationHistory()
    private let admission: MasterAdmission
    private var wakeTimer: LoopTimer?
    private var syncSettingsDueAt = 0
    /// The server that the history is of.
    private var process: (id: String, address: SocketAddress?, server: Endpoint?, majorVersion: Int)?
    /// The same for the last routes.
    private var processIDs: [UInt64: String] = [:]
    private var isIdentified = false
    private var survey: ServerInformation?
    private var (surveyedAt, surveyPause) = (0, Pace.information)
    /// The master's `min-replicas-to-write`, and until when writes wait for a new master to have as many.
    private var (replicasMin, goodReplicasDueAt) = (0, 0)
    private var lastRoundsAt = 0
    private var published = Protection()
    private var concerns = WriteConcerns()
    /// The watch of the cluster's node that has taken over.
    private weak var successor: ReplicationWatch?
    /// Whether the master has given its slots away, so that nobody will take over.
    private var isRetired = false
    /// Whether a migration has fenced the master, and its target has all writes.
    private var hasMoved = false
    /// Whether the master has replicas, or may get some. Without them it has no stream, and is not asked.
    var expectsReplicas = true { didSet { if expectsReplicas, !oldValue { connect() } } }
    /// The server that the route leads to. Set it before the route opens.
    var master: Endpoint?
    /// See ``Protection``.
    var markerTag: String? = "" { didSet { publish() } }
    var holdMilliseconds: Int? { didSet { publish() } }
    /// It outlasts a watch, because a reload may leave the route open.
    var isCutOff = false { didSet { if isCutOff != oldValue { publish() } } }

    init(_ context: WatchContext) {
        self.context = context
        rounds = ConfirmationRounds(context)
        admission = MasterAdmission(context)
    }

    private var now: Int { context.loop.nowMilliseconds }
    private var confirms: Bool { context.settings.redis.writes.areConfirmed }
    /// By `min-replicas-to-write` and `writes.without_replica`.
    var replicaCountForWrites: Int { max(abs(replicasMin), confirms && context.settings.redis.writes.refusesWithoutReplica ? 1 : 0) }
    /// Links that a reload has cut are settled even if it has turned confirmation off.
    private var runsRounds: Bool { confirms || now < lastRoundsAt }
    private var reportsLosses: Bool { context.settings.redis.writes.reportsLosses }
    private var isWatching: Bool { connection != nil || interest != nil }
    private var limit: Int { holdMilliseconds ?? context.settings.failover.holdMilliseconds }

    /// Whether it has confirmed the last write of the present route, because the node has lost its slots.
    var hasEnded: Bool { successor != nil || isRetired }

    /// What the status shows; nil unless writes are confirmed.
    package var facts: WriteFacts? {
        guard confirms, arbiter != nil, let place, place.isRouted else { return nil }
        return WriteFacts(
            master: "\(place.address)", replicasInStep: published.hasReplicaInStep ? rounds.roster.inStep.members.map { "\($0)" }.sorted() : [],
            concerns: concerns.all, refusesWithoutReplica: context.settings.redis.writes.refusesWithoutReplica,
            hasSuccessor: rounds.roster.hasSuccessor, laggards: isIdentified && rounds.isMaster ? rounds.roster.laggards : [])
    }

    // MARK: The route

    /// Begins to follow the masters that `arbiter` chooses; nil to end.
    func follow(_ arbiter: (any FailoverArbiter)?) {
        if arbiter == nil { admission.watchEnded() }
        self.arbiter = arbiter
        admission.replacer = arbiter?.replacer
        if arbiter == nil {
            admission.open()
            forgetOffset()
        }
        admission.watchPermit(at: master.flatMap { master in process.map { (master, $0.id) } })
        connect()
    }

    var isMasterAdmitted: Bool { admission.isMasterAdmitted }
    var clearance: RoutePublisher.Access.Clearance { admission.clearance }

    /// Called before the loops hear of it.
    func routeOpens(to address: SocketAddress, serverName: String, generation: UInt64) {
        hasMoved = false
        admission.routeClosed()
        forgetOffset()
        let isSameAddress: Bool = address == process?.address
        // Nobody has watched the master while its route was closed, and a server that is back at another address under its name has restarted.
        let mayHaveRestarted: Bool = isSameAddress ? !confirms : process != nil && process?.server == master
        if mayHaveRestarted {
            holdUntilIdentified()
        } else if process != nil, !confirms {
            admission.open()
        }
        if !isSameAddress { goodReplicasDueAt = now + limit / 4 * 3 }
        (place, successor, isRetired) = (Place(address: address, serverName: serverName, generation: generation), nil, false)
        connect()
    }

    /// Notes that a new link seems to have reached another process than the watch knows. The watch's own connection may be dead unnoticed.
    package func restartWasSuspected() {
        forgetOffset()
        holdUntilIdentified()
        connect()
    }

    private func holdUntilIdentified() { if let master { admission.connectionClosed(to: master, processID: process?.id) } }

    /// New links are compared with no offset until the master has told one.
    private func forgetOffset() { context.events.masterReached(0, ofPool: context.pool) }

    func confirmationEnds() { lastRoundsAt = now + limit }

    func routeClosed() {
        place = nil
        if hasEnded { admission.open() } else { admission.routeClosed() }
        connect()
    }

    /// Checks the data of a master while commands to it are refused. If it lacks writes, its replicas would copy it even so.
    func examine(_ master: Endpoint, at address: SocketAddress) {
        guard admission.isOn, process != nil, place?.address != address else { return }
        self.master = master
        place = Place(address: address, serverName: master.host, generation: 0)
        admission.routeClosed()
        connect()
    }

    /// Notes that a node of a cluster is no master any more, and that all slots have other owners; or that the pool is gone.
    package func retire() {
        guard successor == nil, !exchange(&isRetired, with: true) else { return }
        admission.forgetStream()
        admission.isStarting = false
        admission.open()
        connect()
    }

    /// Confirms all that the master has answered: the replicas of the migration's target have it, and the master's own will tell no more.
    func dataMoved() { if !exchange(&hasMoved, with: true) { connect() } }

    /// Notes that the next route leads to servers that have nothing to do with the present one.
    func forgetHistory() {
        history = ReplicationHistory()
        process = nil
        replicasMin = 0
        isCutOff = false
        admission.forgetStream()
    }

    /// Takes over from the node of a cluster whose slots this one has got. Call it before the route opens.
    func succeed(_ former: ReplicationWatch) {
        (history, process, replicasMin) = (former.history, former.process, former.replicasMin)
        (former.successor, successor) = (self, nil)
        former.forgetHistory()
        // A cluster's election takes the replicas' offsets into account, and the slots may have come by resharding: no rescue follows it.
        admission.forgetStream()
        admission.isStarting = false
        former.connect()
        connect()
    }

    /// Notes that the node of a cluster is the one that `former` has watched at another address. Call it before the route opens.
    func nodeMoved(from former: ReplicationWatch) { admission.takeStream(from: former.admission) }

    package func asked(_ request: ConfirmationRequest, by loop: Int) {
        switch request {
        case .markerRefused(let error): concerns.markerRefused(error, now: now)
        case .acknowledged(let offset, let generation):
            let keeper = successor ?? self
            guard processIDs[generation] == keeper.process?.id else { return }
            keeper.history.acknowledged(upTo: offset, wallMilliseconds: MonotonicClock.wallMilliseconds())
            if keeper.isIdentified { keeper.admission.streamAdvanced(to: offset, of: keeper.history.id) }
        case .round, .settle: add([ConfirmationRounds.Asked(request: request, loop: loop, pool: context.pool, at: now)])
        }
    }

    private func add(_ all: [ConfirmationRounds.Asked]) {
        // A loop waits for its round until its links are cut, so only one for links that will be may go unanswered.
        let asked = all.filter { if case .round(_, let generation) = $0.request { generation == place?.generation && !hasEnded } else { true } }
        if let successor { return successor.add(asked) }
        guard !isRetired, !hasMoved else {
            for each in asked { each.answer(time: nil, through: context.events) }
            return
        }
        rounds.add(asked)
        if isIdentified { connection?.ask() }
    }

    /// Begins anew with the present route.
    func connect() {
        interest.take()?.cancel()
        connection?.close()
        (connection, timer, isIdentified) = (nil, nil, false)
        rounds.roster.closeProbes()
        add(rounds.takeAsked())
        defer { publish() }
        guard let place, arbiter != nil, successor == nil, expectsReplicas || runsRounds else { return }
        guard runsRounds else { return observeMaster() }
        let questions = ScriptedQuestions { [unowned self] in script(isConnectionNew: $0) }
        connection = ServerConnection(context, Endpoint(host: place.serverName, port: place.address.endpoint.port), at: place.address, questions) {
            [unowned self] answer in
            wakeTimer = nil
            switch answer {
            case .found(_, _, let askedAt): roundEnded(beganAt: askedAt)
            case .lost(let failure): lost(isTimeout: failure.kind == .timedOut)
            }
        }
        connection?.ask()
    }

    private func ask(after milliseconds: Int) {
        guard milliseconds == 0 else {
            timer = LoopTimer(context.loop, milliseconds: milliseconds) { [weak self] in self?.ask(after: 0) }
            return
        }
        connection?.ask()
        guard !isIdentified else { return }
        interest?.topics = .information
        interest?.ask()
    }

    private func lost(isTimeout: Bool) {
        isIdentified = false
        // A master that is only slow may need a SCRIPT KILL.
        if !isTimeout { holdUntilIdentified() }
        ask(after: Self.retryMilliseconds)
    }

    // MARK: The observer

    private func observeMaster() {
        guard let master else { return }
        // Without topics, no report comes before the first request.
        interest = context.observers.observe(master, []) { [unowned self] event in
            switch event {
            case .answered(let report, let address): observed(report, from: address)
            case .interrupted, .lost: lost(isTimeout: interest?.observer.isOverdue == true)
            case .overdue: break
            }
        }
        ask(after: process == nil || replicasMin != 0 ? 0 : Self.reportMilliseconds)
    }

    private func observed(_ report: ServerReport, from address: SocketAddress) {
        if exchange(&connectionNumber, with: report.connectionNumber) != report.connectionNumber { isIdentified = false }
        // The master's name has moved, and the route has not followed yet.
        guard address == place?.address else { return ask(after: context.settings.redis.probeIntervalMilliseconds) }
        if !isIdentified {
            guard report.topics.contains(.information) else { return ask(after: 0) }
            identify(report.information)
        } else {
            noteIfUsable(report.information)
        }
        let needsSurveys = reportsLosses || admission.isOn || goodReplicasDueAt > now || replicasMin < 0
        interest?.intervalMilliseconds = isIdentified && needsSurveys ? surveyPause : nil
        guard isIdentified else { return }
        interest?.topics = .replication
        interest?.commands = replicasMinQuestion
        if replicasMin < 0 { interest?.ask() }
        publish()
    }

    // MARK: Rounds

    private func script(isConnectionNew: Bool) -> ScriptedQuestions.Script {
        if isConnectionNew { isIdentified = false }
        survey = nil
        guard isIdentified else {
            return surveying(["server", "keyspace", "replication", "persistence"]) + (confirms ? rounds.trial(markerTag: markerTag) : [])
        }
        let isDue = (rounds.asked.isEmpty || now - surveyedAt >= Self.trustMilliseconds) && !concerns.isBlind
        let isSameProcess = { [self] (asked: ConfirmationRounds.Asked, generation: UInt64) -> Bool? in
            concerns.isBlind ? nil : asked.pool == context.pool ? processIDs[generation].map { $0 == process?.id } : false
        }
        let round = runsRounds ? rounds.script(markerTag: markerTag, isSameProcess: isSameProcess) : []
        // Redis counts whole milliseconds.
        if let wait = rounds.shortWaitMilliseconds { wakeMaster(after: wait + 2) }
        return round + (isDue ? surveying(confirms ? ["replication"] : ["replication", "persistence"]) + syncSettingsQuestion : [])
    }

    /// An idle master looks at the timeout of a WAIT only ten times a second.
    private func wakeMaster(after milliseconds: Int) {
        guard milliseconds < 100 else { return }
        wakeTimer = LoopTimer(context.loop, milliseconds: milliseconds) { [weak self] in
            self?.connection?.wakeServer()
            self?.wakeMaster(after: 2 * milliseconds)
        }
    }

    private var syncSettingsQuestion: ScriptedQuestions.Script {
        guard admission.isOn, now >= syncSettingsDueAt else { return [] }
        return [
            ScriptedQuestions.line("CONFIG", "GET", "repl-diskless-sync*") { [unowned self] in
                concerns.syncSettingsRead($0)
                syncSettingsDueAt = $0.isWithheld ? .max : now + Pace.checkup
            }
        ]
    }

    private func surveying(_ sections: [String]) -> ScriptedQuestions.Script {
        (survey, surveyedAt) = (ServerInformation(), now)
        return sections.map { ScriptedQuestions.line("INFO", $0) { [unowned self] in survey?.add($0) } } + replicasMinQuestion
    }

    private var replicasMinQuestion: ScriptedQuestions.Script {
        guard replicasMin < 0 else { return [] }
        return [
            ScriptedQuestions.line("CONFIG", "GET", "min-replicas-to-write") { [unowned self] in
                replicasMin = $0.elements?.last?.text.flatMap { Int($0) } ?? 1
            }
        ]
    }

    private func roundEnded(beganAt: Int) {
        guard let arbiter else { return }
        guard runsRounds else { return connect() }
        guard isIdentified else { return survey.map(identify) ?? () }
        if let survey, survey.isUsableMaster, history.wasInterrupted(before: survey.sample) {
            return context.routes.reopen()
        }
        let silent = rounds.isIdle ? survey?.replication?.silentReplicas ?? [] : []
        let acknowledged = rounds.ended(beganAt: beganAt, silent: silent, arbiter, limit: limit)
        if let acknowledged { history.acknowledged(upTo: acknowledged, wallMilliseconds: MonotonicClock.wallMilliseconds()) }
        if let survey { noteIfUsable(survey) }
        // Before this instance has watched the stream, another may have dropped a replica, and confirmed writes that only the others have.
        let confirmed: UInt64? = admission.hasPosition ? rounds.roster.inStep.confirmedOffset : rounds.roster.inStep.leadingOffset
        if rounds.isMaster, let offset = confirmed ?? acknowledged { admission.streamAdvanced(to: offset, of: history.id) }
        if survey != nil || concerns.isBlind { updateConcerns() }
        publish()
        let untilSurvey = concerns.isBlind ? context.settings.redis.probeIntervalMilliseconds : max(1, surveyedAt + surveyPause - now)
        ask(after: Pace.jittered(min(rounds.pauseMilliseconds, untilSurvey), by: context.random()))
    }

    private func updateConcerns() {
        guard confirms, let arbiter, let place else { return }
        for words in concerns.update(rounds, majorVersion: process?.majorVersion ?? 0, arbiter: arbiter, now: now) {
            context.log.warning("writes are not fully protected", metadata: ["master": "\(place.address)", "reason": "\(words)"])
        }
    }

    /// Finds out which server has answered, and what it has of the former one.
    private func identify(_ survey: ServerInformation) {
        guard let place else { return }
        concerns.isBlind = survey.refusal?.isWithheld == true
        concerns.isInformationUnreadable = survey.refusal == nil && !survey.isMaster && !survey.isReplica
        guard concerns.isBlind || survey.refusal == nil && survey.isMaster else {
            if concerns.isInformationUnreadable { updateConcerns() }
            if !survey.isLoading { admission.masterWithheldData() }
            return ask(after: context.settings.redis.probeIntervalMilliseconds)
        }
        // A server that does not tell may be another one on each connection.
        let id = survey["run_id:"] ?? (processIDs[place.generation] == nil ? process?.id : nil) ?? "\(context.random())"
        var sample = survey.sample
        if id != process?.id { (sample.hasStartedEmpty, sample.hasKeys) = (survey.hasStartedEmpty, survey.hasKeys) }
        let isSameServer: Bool = place.address == process?.address || master == process?.server
        let hasRestarted = id != process?.id && isSameServer && !concerns.isBlind
        let wasReplica = id == process?.id && history.wasInterrupted(before: sample)
        // Without confirmed writes, every failover may lose some, and only a restart is worth another.
        // The first master may have restarted together with this instance.
        let mayLackWrites = process == nil || hasRestarted && (survey.isLoading || history.verdict(on: sample) != .continues)
        let isSuspect = confirms ? id != process?.id || wasReplica : mayLackWrites
        // Without a route, a rescue begins only if a sentinel answers. Otherwise it would time out, and forget which writes are missing.
        if isSuspect, !concerns.isBlind, place.isRouted || arbiter?.replacer?.canBeAsked == true, let master {
            let applicant = MasterAdmission.Applicant(
                endpoint: master, address: place.address, survey: survey, sample: sample, at: now,
                formerHolders: hasRestarted ? rounds.roster.inStep.members : [process?.server].compactMap(\.self), hasPredecessor: !isSameServer)
            guard admission.admits(applicant, holdMilliseconds: limit) else { return ask(after: MasterAdmission.pauseMilliseconds) }
        }
        guard place.isRouted, !survey.isLoading else { return ask(after: context.settings.redis.probeIntervalMilliseconds) }
        // A master that is being replaced at this moment loses nothing by what it lacks.
        if hasRestarted, !admission.isOn, !confirms, context.routes.holds.contains(.handover) { return ask(after: Self.retryMilliseconds) }
        if hasRestarted { goodReplicasDueAt = now + limit / 4 * 3 }
        syncSettingsDueAt = 0
        if id != process?.id || wasReplica {
            rounds.forgetReplicas()
            forgetOffset()
        }
        process = (id, place.address, master, survey.majorVersion)
        if !concerns.isBlind { note(survey, sample) }
        admission.open()
        admission.watchPermit(at: master.map { ($0, id) })
        // Replies of the former process, or from before the master was a replica, must not be confirmed now.
        if let former = processIDs[place.generation], former != id || wasReplica, confirms { return context.routes.reopen() }
        processIDs = processIDs.filter { $0.key + UInt64(Self.generationsMax) > place.generation }
        processIDs[place.generation] = id
        guard runsRounds || !concerns.isBlind else {
            interest.take()?.cancel()
            connection.take()?.close()
            return publish()
        }
        isIdentified = true
        publish()
        connection?.ask()
    }

    private func noteIfUsable(_ survey: ServerInformation) {
        if survey.isUsableMaster { note(survey, survey.sample) } else { surveyPause = context.settings.redis.probeIntervalMilliseconds }
    }

    private func note(_ survey: ServerInformation, _ sample: ReplicationHistory.Sample) {
        report(history.verdict(on: sample))
        let hasChanged = history.note(sample, areAcknowledged: !confirms, wallMilliseconds: MonotonicClock.wallMilliseconds())
        if !confirms { admission.streamAdvanced(to: sample.offset, of: sample.id) }
        let good = survey.number("min_slaves_good_slaves:")
        // -1 until the number is known.
        if good == nil { replicasMin = 0 } else if replicasMin == 0 { replicasMin = -1 }
        if good ?? 0 >= abs(replicasMin) { goodReplicasDueAt = 0 }
        // While the data change, the surveys show the writes that the loops have not sampled.
        let isBusy = hasChanged && reportsLosses && !confirms && sample.offset > 0
        let calmPause = min(2 * surveyPause, max(Pace.calm, context.settings.redis.probeIntervalMilliseconds))
        surveyPause = goodReplicasDueAt > now ? Self.urgentMilliseconds : max(Pace.information, isBusy ? 0 : calmPause)
    }

    private func publish() {
        var protection = Protection()
        (protection.generation, protection.markerTag, protection.holdMilliseconds) = (place?.generation ?? 0, markerTag, holdMilliseconds)
        protection.hasReplicaInStep = rounds.isMaster && rounds.roster.inStep.count > 0
        protection.lacksGoodReplicas = replicasMin != 0 && now < goodReplicasDueAt && isWatching
        protection.isCutOff = isCutOff
        protection.isWatched = connection != nil
        protection.wantsOffsets = isWatching && reportsLosses && !confirms && history.hasStream
        guard arbiter != nil, exchange(&published, with: protection) != protection else { return }
        context.events.tell(loop: nil, .protection(protection), ofPool: context.pool)
    }

    // MARK: Losses

    private func report(_ verdict: ReplicationHistory.Verdict) {
        guard reportsLosses else { return }
        let master = place.map { "\($0.address)" } ?? ""
        switch verdict {
        case .continues: break
        case .unknown:
            context.log.warning(
                "the new master has another replication history than the former one, and may lack the last writes", metadata: ["address": "\(master)"]
            )
        case .lost(let bytes, let since):
            let loss = WriteLoss(
                master: master, bytes: Int(clamping: bytes), sinceMilliseconds: since, atMilliseconds: MonotonicClock.wallMilliseconds())
            context.log.error("\(loss.text)", metadata: ["address": "\(master)", "bytes": "\(bytes)", "since_ms": "\(since)"])
            arbiter?.writesWereLost(loss, at: context)
        }
    }
}
