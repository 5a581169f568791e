import Bytes
import EventLoop
import Leadership
import Logging
import Logs
import Observability
import Sentinel
import Servers

/// Watches one monitored master. Passes what sentinels and servers say to the ``MasterAgreement`` and the ``HoldPolicy``, and
/// carries out what they decide.
final class MasterWatch: PublishingWatch, MasterFinder {
    /// How often time limits are checked, in milliseconds.
    private static let tickMilliseconds = 50
    /// A master that has not answered for this long counts as having denied its role, in case a majority names an older one.
    private static let silenceMilliseconds = 10_000

    /// The sentinels' name for the master.
    let name: String
    let context: WatchContext
    let sentinels: SentinelWatcher
    private(set) var agreement: MasterAgreement
    var policy: HoldPolicy
    private var tick: LoopTimer?
    private var probes: [MasterClaim: ServerInterest] = [:]
    private var monitor: ServerInterest?
    /// The address at which the adopted master last said that it is a master.
    private var address: SocketAddress?
    var topology: Topology
    private var published: Topology?
    /// Why the candidate is not adopted, in words.
    var candidateTrouble: String?
    /// The server that the sentinels name, and that has not confirmed being the master.
    var refusedCandidate: MasterClaim?
    /// The server that a failover would replace. An instance that has started after its death has never adopted it.
    var presumedMaster: MasterClaim? { topology.master ?? refusedCandidate }
    var lastRefusal: String?
    /// Limits how many hellos per second trigger queries, because anyone who may publish on a server can forge them.
    private var helloPace = LinePace(linesMax: 10, milliseconds: 1000)
    var refusalLines = LinePace(linesMax: 50, milliseconds: 10_000)
    private var masterState: ServerState { monitor?.observer.state ?? .unknown }
    var isAnswering: Bool { masterState.isServing && monitor?.observer.record.report(on: .role).map(mayBeMaster) == true }
    /// Whether the present silence of the master has been recorded.
    private var isSilenceRecorded = false
    private(set) var replicas = ReplicaView()
    let failovers: FailoverRecorder
    var recorder: FailoverRecorder? { failovers }
    private lazy var hellos = HelloListeners(context) { [unowned self] in helloReceived($0, from: $1) }
    private(set) lazy var changes = ChangeDriver(self)
    /// When a majority has last named the adopted master, and the master before it; in monotonic milliseconds.
    private var backedAt = Int.min
    private(set) var predecessorBackedAt = Int.min
    var noticing = NoticingTime()
    private(set) var sightings = MasterSightings()
    private(set) var prospects = PromotionProspects()
    private(set) var aliases = ServerAliases()
    var holdTime = HoldTime()
    private let isolation: IsolationWatch
    /// Runs while the route that a reload has left open may be used, although this watch has not found its master yet.
    private var inheritance: LoopTimer?

    init(_ context: WatchContext, _ sentinels: SentinelWatcher, masterName: String, poolName: String) {
        self.context = context
        self.sentinels = sentinels
        name = masterName
        let settings = context.settings.sentinel
        var timing = MasterAgreement.Timing()
        timing.answerMilliseconds = settings.connectTimeoutMilliseconds
        timing.freshnessMilliseconds = max(settings.silenceTimeoutMilliseconds, 2 * settings.pollIntervalMilliseconds)
        timing.probeTimeoutMilliseconds = context.settings.redis.probeTimeoutMilliseconds
        agreement = MasterAgreement(timing: timing, now: context.loop.nowMilliseconds)
        policy = HoldPolicy(leaseMilliseconds: context.leaseMilliseconds)
        isolation = IsolationWatch(context, masterName: masterName)
        topology = Topology(masterName: poolName)
        failovers = FailoverRecorder(context, masterName: poolName)
    }

    private var now: Int { context.loop.nowMilliseconds }

    var shards: [Shard] {
        let master = topology.master?.endpoint
        let areListed: Bool = !replicas.listed.isEmpty
        let replicas = topology.replicas.map { state in
            var replica = Replica(state.endpoint, isOnline: state.isOnline, lagBytes: state.lagBytes.map { Int(clamping: $0) })
            replica.awaitsMaster = state.isAnswering && !state.isOnline
            replica.successorAddress = state.isOnline && state.isPromotable ? state.endpoint : nil
            replica.isCandidate = areListed
            return replica
        }
        return [Shard(pool: context.pool, master: master, replicas: replicas, source: .deciders)]
    }

    var candidates: [Endpoint] { topology.master == nil ? refusedCandidate.map { [$0.endpoint] } ?? [] : [] }

    func start() {
        context.replication.expectsReplicas = true
        context.replication.follow(self)
        if context.routes.hasPlace {
            let settings = context.settings.sentinel
            inheritance = LoopTimer(context.loop, milliseconds: settings.startWaitMilliseconds + settings.connectTimeoutMilliseconds) {
                [unowned self] in
                inheritance = nil
                troubleChanged()
            }
        }
        tick = LoopTimer(context.loop, milliseconds: Self.tickMilliseconds, repeating: true) { [unowned self] in
            follow(agreement.timePassed(now: now))
            failovers.timePassed { _ in !isAnswering || isSilenceRecorded || changes.isChangingMaster }
            changes.adaptLeader()
            changes.reviewMembers()
        }
    }

    func stop() {
        changes.stop()
        context.replication.follow(nil)
        tick = nil
        inheritance = nil
        closeProbes()
        monitor?.cancel()
        isolation.stop()
        hellos.close()
    }

    func quorumPolicyChanged() {
        apply(policy.leaseWasSet(to: context.leaseMilliseconds))
        follow(agreement.timePassed(now: now))
    }

    // MARK: What the sentinels say

    /// Handles a sentinel's event about this master or about the sentinel itself.
    func eventReceived(_ event: SentinelEvent, from sentinel: SentinelID, at address: Endpoint) {
        let text = "\(event.name) \(event.details)"
        let master = topology.master?.endpoint
        let subject = event.masterAddress.map { aliases[$0] }
        // A sentinel that learned late of an earlier failover reports it with that failover's master.
        let isNews = subject == nil || subject == master
        if let master, event.masterName == name, event.isSignOfTrouble, isNews {
            failovers.noteTrouble(text, from: "sentinel \(address)", master: master.description)
        } else if event.masterName ?? name == name {
            failovers.note(text, from: "sentinel \(address)")
        }
        if event.name == "+new-epoch", let epoch = UInt64(event.details) { changes.leader?.lead.epochHeard(epoch) }
        guard event.masterName == name else { return }
        switch PromotionHint(event) {
        case .begins:
            guard subject == master else { return }
            let limit = context.settings.failover.earlyHoldMilliseconds
            apply(policy.promotionAnnounced(by: sentinel, limitMilliseconds: limit, now: now))
        case .isUnderWay(let replica):
            if subject == master, agreement.knows(aliases[replica]) { prepareLinks(to: aliases[replica]) }
        case .isGivenUp:
            apply(policy.promotionAborted(by: sentinel, now: now))
            changes.advance { change, _ in change.sentinelAborted() }
        case nil: break
        }
    }

    /// Handles a hello on a server's channel. If it names a newer master, all sentinels are asked.
    private func helloReceived(_ hello: SentinelHello, from server: Endpoint) {
        if hello.masterName == name { changes.leader?.lead.epochHeard(hello.currentEpoch) }
        guard hello.masterName == name, let adopted = topology.master, hello.claim.epoch > adopted.epoch, hello.claim.endpoint != adopted.endpoint
        else { return }
        // A server that no majority of the sentinels has ever named is not one of this master's replicas.
        guard agreement.knows(hello.claim.endpoint), helloPace.takes(now: now) else { return }
        failovers.noteTrouble("hello: \(hello.claim)", from: "server \(server)", master: adopted.endpoint.description)
        askArbiters()
        let before = agreement.pendingHello
        follow(agreement.helloReceived(hello.claim, now: now))
        guard let pending = agreement.pendingHello, pending != before else { return }
        apply(policy.successorClaimed(limitMilliseconds: context.settings.failover.earlyHoldMilliseconds, now: now))
    }

    func sentinelsBecameKnown(_ sentinels: Set<SentinelID>, majority: Int) {
        aliases.keep(sentinels)
        noticing.keep(sentinels)
        sightings.keep(sentinels)
        isolation.keep(sentinels)
        follow(agreement.sentinelsBecameKnown(sentinels, majority: majority, now: now))
        publishIfChanged()
    }

    func sentinelReported(_ sentinel: SentinelID, _ told: SentinelReport, askedAt: Int, isOutsider: Bool) {
        let report = aliases.unify(told, by: sentinel, majority: agreement.majority) { [agreement, context] spelling, other in
            !agreement.knows(spelling) && (agreement.knows(other) || context.isName(spelling, of: other))
        }
        prospects.forget(before: askedAt - agreement.freshnessMilliseconds)
        prospects.reported(report, by: sentinel, askedAt: askedAt, isOutsider: isOutsider)
        let named = report.replicas.map(\.endpoint)
        follow(agreement.sentinelReported(sentinel, report.claim, replicas: named, askedAt: askedAt, isOutsider: isOutsider, now: now))
        reviewReplicas()
        // A sentinel of another group promotes no replica of this one, so confirmed writes must not wait for its trust.
        let isOfOtherGroup = isOutsider && topology.master.map { $0.endpoint != report.claim?.endpoint } == true
        if !isOfOtherGroup {
            sightings.reported(report, by: sentinel, askedAt: askedAt)
            isolation.sentinelReported(report, by: sentinel)
        }
        if let master = topology.master, sightings.callDown(master.endpoint, majority: agreement.known.count / 2 + 1) {
            monitor?.observer.calledDown()
        }
        if let milliseconds = report.downAfterMilliseconds { noticing.said(milliseconds, by: sentinel) }
        adaptHold()
        publishIfChanged()
        changes.reviewMembers()
    }

    private func reviewReplicas() {
        guard let master = topology.master?.endpoint else { return }
        replicas.update(for: master, by: prospects, isKnown: agreement.knows, now: now)
        let role: ServerRole? = monitor?.observer.record.role
        replicas.noteFollowers((role?.replicaOffsets ?? [:]).keys, of: master)
        hellos.follow(master, replicas.all)
        topology.replicas = replicas.all
    }

    /// Returns whether `sentinel` names the adopted server, in any spelling.
    func isNamed(by sentinel: SentinelConnection) -> Bool {
        sentinel.claims[name].map { aliases[$0.endpoint] == presumedMaster?.endpoint } ?? false
    }

    // MARK: What the servers say

    private func probe(_ claim: MasterClaim) {
        // The first question to a slow candidate stands.
        guard probes[claim] == nil else { return }
        let candidate = context.observers.observe(claim.endpoint, [.role, .condition]) { [unowned self] in candidateObserved(claim, $0) }
        probes[claim] = candidate
        candidate.observer.checkAddress()
        candidate.ask()
    }

    private func closeProbes() { for probe in exchange(&probes, with: [:]).values { probe.cancel() } }

    private func candidateObserved(_ claim: MasterClaim, _ event: ServerInterest.Event) {
        var isMaster = false
        switch event {
        case .answered(let report, _): isMaster = isConfirmed(claim, by: report)
        case .lost(let reason): noteRefusal(claim, reason)
        case .overdue: noteRefusal(claim, .silence)
        case .interrupted: return
        }
        if probes[claim]?.isWaiting == false { probes.removeValue(forKey: claim)?.cancel() }
        follow(agreement.roleAnswered(claim, isMaster: isMaster, now: now))
    }

    private func isConfirmed(_ claim: MasterClaim, by report: ServerReport) -> Bool {
        if report.role.isMaster {
            lastRefusal = nil
            return true
        }
        let isTrusted = (mayBeMaster(report) || awaitsExamination(report)) && agreement.isNamedByMajority(claim, now: now)
        if !isTrusted || report.role == .undisclosed { noteRefusal(claim, report.role.failure, isAdopted: isTrusted) }
        return isTrusted
    }

    /// Returns whether a server is a master, or cannot tell although clients need it: for their own password, or for SCRIPT KILL.
    /// Then the sentinels' word counts.
    private func mayBeMaster(_ report: ServerReport) -> Bool {
        switch report.role {
        case .master: true
        case .undisclosed: context.clientsBringPassword
        case .refused: report.condition == .busy
        case .replica, .sentinel: false
        }
    }

    /// Returns whether a server is a master that loads data which may be stale. It must be examined the moment that its load ends, or else its
    /// replicas copy it first.
    private func awaitsExamination(_ report: ServerReport) -> Bool {
        let isMaster: Bool = report.roleReply.map { ServerRole($0).isMaster } ?? false
        return isMaster && report.condition == .loading && context.settings.redis.replacesEmptyMaster
    }

    private func startMonitor(_ endpoint: Endpoint) {
        monitor?.cancel()
        let interval = context.settings.redis.probeIntervalMilliseconds
        monitor = context.observers.observe(endpoint, .role, every: interval) { [unowned self] in masterObserved($0) }
    }

    private func masterObserved(_ event: ServerInterest.Event) {
        let hasStoppedServing = topology.masterState.isServing && !masterState.isServing
        switch event {
        case .answered(let report, let address):
            monitor?.topics = .role
            masterAnswered(monitor?.observer.record.report(on: .role) ?? report, from: address)
        case .overdue: masterStayedSilent(.silence)
        case .lost(let reason):
            masterStayedSilent(reason)
            if hasStoppedServing { context.log.warning("master does not answer", metadata: ["master": "\(name)", "error": "\(reason)"]) }
        case .interrupted: break
        }
        if hasStoppedServing { askArbiters() }
        publishIfChanged()
    }

    private func masterAnswered(_ report: ServerReport, from address: SocketAddress) {
        if mayBeMaster(report) { return masterConfirmedRole(address) }
        switch report.role {
        case .replica, .sentinel:
            let doubt = policy.masterDeniedRole("its role is \(report.role)")
            if !doubt.isEmpty { monitor?.observer.renewConnection() }
            apply(doubt)
            follow(agreement.masterAnswered(isMaster: false, now: now))
        default:
            policy.masterWithheldRole()
            // A master that has restarted at a new address must be examined the moment that its load ends.
            if report.condition == .loading, context.settings.redis.replacesEmptyMaster { followAddress(address) }
        }
    }

    private func masterStayedSilent(_ reason: ServerFailure) {
        guard exchange(&isSilenceRecorded, with: true) else {
            failovers.noteTrouble("the master does not answer: \(reason)", master: topology.master?.endpoint.description)
            return askArbiters()
        }
        if let monitor, now - monitor.observer.answeredAt > Self.silenceMilliseconds { follow(agreement.masterAnswered(isMaster: false, now: now)) }
    }

    private func masterConfirmedRole(_ from: SocketAddress) {
        isSilenceRecorded = false
        // The route must lead to the new address before a hold ends, or the old address would be used once more.
        followAddress(from)
        policy.masterConfirmedRole(now: now)
        follow(agreement.masterAnswered(isMaster: true, now: now))
    }

    private func followAddress(_ current: SocketAddress) {
        if exchange(&address, with: current) != current { publishVerdict() }
    }

    func linkFailed(at links: WatchContext) { askArbiters() }

    /// Drops what was learned before a loop was suspended: the process may have missed anything meanwhile.
    func confirmAfterSleep() {
        agreement.processResumed(now: now)
        closeProbes()
        apply(policy.masterDoubted("the process stalled"))
    }

    func masterDoubted(_ reason: String) {
        monitor?.observer.renewConnection()
        apply(policy.masterDoubted(reason))
    }

    // MARK: Changes of master

    var groupState: GroupState {
        var group = GroupState(now: now)
        let observer = presumedMaster.flatMap { context.observers[$0.endpoint] }
        group.master = presumedMaster
        group.isServed = topology.master != nil && context.routes.isOpen
        group.isPaused = topology.isPaused
        group.isMasterSilent = observer.map { !$0.state.isServing && $0.state != .loading } ?? true
        group.lastReply = observer?.record.report(on: .role).map(RoleReply.init)
        group.replicas = replicas
        group.prospects = prospects
        group.hasAnsweringSentinel = canBeAsked
        group.canLead = changes.leader != nil
        group.earlyHoldMilliseconds = context.settings.failover.earlyHoldMilliseconds
        return group
    }

    var leadPanel: SentinelPanel? { changes.leader?.lastPanel }

    func surveyLead(_ done: @escaping () -> Void) { if let leader = changes.leader { leader.survey(done) } else { done() } }

    func failOver(isForced: Bool, _ done: @escaping (FailoverOutcome) -> Void) { changes.failOver(isForced: isForced, done) }

    // MARK: Decisions

    /// Carries out what the agreement has decided, and then what follows from it for the clients' commands.
    private func follow(_ decisions: [MasterAgreement.Action]) {
        for decision in decisions {
            switch decision {
            case .probe(let claim): probe(claim)
            case .adopt(let claim): adopt(claim)
            case .suspend(let claim):
                failovers.noteTrouble("a majority names another master", master: claim.endpoint.description)
                context.log.warning("master superseded", metadata: ["master": "\(name)", "old": "\(claim)"])
            // Sentinels that don't monitor this master have no vote, and are reported separately.
            case .quorumLost where sentinels.monitors(of: name).isEmpty: break
            case .quorumLost(let answering, _):
                context.log.error(
                    "no majority of sentinels answers",
                    metadata: [
                        "master": "\(name)", "answering": "\(answering)", "known": "\(sentinels.monitors(of: name).count)",
                        "needed": "\(agreement.majority)", "policy": "\(context.settings.sentinel.onQuorumLoss.rawValue)",
                    ])
            case .quorumReached(let answering, _):
                context.log.info(
                    "a majority of sentinels answers",
                    metadata: ["master": "\(name)", "answering": "\(answering)", "known": "\(sentinels.monitors(of: name).count)"])
            case .contradicted(let sentinel, let claim):
                noteContradiction(sentinel, claim)
                publishIfChanged()
            }
        }
        let backing = agreement.backing(now: now)
        backedAt = backing.confirmedAt ?? backedAt
        apply(policy.agreementChanged(decisions, backing, now: now))
        reviewIsolation(backing)
    }

    private func reviewIsolation(_ backing: MasterBacking) {
        let isNamed: Bool = backing.confirmedAt.map { now - $0 <= agreement.freshnessMilliseconds } ?? false
        // This instance may reach both sides of a partition.
        let isMissed: Bool =
            topology.master.map { sightings.miss($0.endpoint, answeringSince: isolation.answeringSince, majority: topology.majority) } ?? false
        isolation.review(hasMajority: policy.hasMajority && !isMissed, isBacked: isNamed && !isMissed && !prospects.isFailoverUnderWay)
        if exchange(&topology.lostReplicas, with: isolation.lostReplicas) != topology.lostReplicas { publishIfChanged() }
    }

    private func adopt(_ claim: MasterClaim) {
        closeProbes()
        candidateTrouble = nil
        refusedCandidate = nil
        let old = topology.master
        topology.master = claim
        address = context.observers[claim.endpoint]?.address
        if let old, old.endpoint != claim.endpoint {
            failovers.noteTrouble("decided for \(claim), which says that it is a master", master: old.endpoint.description)
            failovers.switched(to: claim.endpoint.description)
            predecessorBackedAt = backedAt
            hellos.forget(old.endpoint)
        }
        if old?.endpoint != claim.endpoint {
            isolation.follow(claim.endpoint)
            changes.adopted(claim, after: old)
            topology.sinceMilliseconds = MonotonicClock.wallMilliseconds()
            context.log.notice("master adopted", metadata: ["master": "\(name)", "old": "\(old.map { "\($0)" } ?? "none")", "new": "\(claim)"])
        }
        isSilenceRecorded = false
        startMonitor(claim.endpoint)
        reviewReplicas()
        changes.adaptLeader()
    }

    func apply(_ actions: [HoldPolicy.Action]) {
        guard !actions.isEmpty else { return }
        publishVerdict()
        for action in actions {
            switch action {
            case .open, .close: break
            case .hold(let reason): noteHold(reason)
            case .release(let reason, let end): noteRelease(reason, end)
            case .confirm(let reason): confirmMaster(reason)
            case .leaseChanged(let isValid):
                failovers.note(isValid ? "the lease is renewed" : "the lease is over: no majority of the sentinels confirms the master")
            }
        }
    }

    /// Asks the master and all sentinels. Earlier questions do not count.
    private func confirmMaster(_ reason: String) {
        context.log.warning("nothing is sent before the master is confirmed", metadata: ["master": "\(name)", "reason": "\(reason)"])
        if let master = topology.master?.endpoint {
            failovers.noteTrouble("nothing is sent before the master is confirmed: \(reason)", master: master.description)
        }
        monitor?.topics = [.role, .condition]
        monitor?.askAfresh()
        monitor?.observer.checkAddress()
        askArbiters()
    }

    /// Hands over what the policy says of the master now.
    func publishVerdict() {
        let doubts = Set(policy.reasons.map(\.hold))
        if policy.refusal == nil, let master = topology.master, let address {
            topology.availability = .serving
            context.replication.master = master.endpoint
            context.routes.lead(to: address, serverName: master.endpoint.host, doubts: doubts)
            topology.generation = context.routes.generation
        } else if policy.refusal == .noMaster, inheritance != nil {
            context.routes.facts.verdict.doubts.formUnion(doubts)
            return
        } else {
            topology.availability = .unavailable(description(of: policy.refusal ?? .noMaster))
            context.routes.close()
            if policy.refusal == .noMajority, let master = topology.master, let address { context.replication.examine(master.endpoint, at: address) }
        }
        publishIfChanged()
    }

    /// Updates the snapshot with what changes without a decision, and publishes it if it differs from the last one.
    func publishIfChanged() {
        topology.masterState = masterState
        noteFailoverObstacle()
        topology.hasQuorum = policy.hasMajority
        topology.majority = agreement.majority
        topology.sentinels = sentinels.states(masterName: name).map { state in
            var state = state
            state.claim = state.claim.map { aliases[$0] }
            state.isContradicting = agreement.isContradicted(by: state.id)
            return state
        }
        topology.downAfterMilliseconds = noticing.milliseconds
        // Replicas acknowledge once a second, so a dead master's last report would suggest a loss that need not be.
        let role = topology.masterState.isServing ? monitor?.observer.record.role : nil
        topology.replicas = replicas.all.map { replica in
            var replica = replica
            if let ahead = role?.offset, let offset = role?.replicaOffsets[replica.endpoint] { replica.lagBytes = ahead - min(ahead, offset) }
            return replica
        }
        if exchange(&published, with: topology) != topology { context.publish(topology) }
    }
}
