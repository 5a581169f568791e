import Bytes
import EventLoop
import Leadership
import RESP
import Sentinel

/// Takes the steps of a leading sentinel for one monitored master, as ``FailoverLead`` decides (`failover.leader: mastergate`).
///
/// It exists only once a master is adopted. An instance that has never reached the master leaves the failover to a sentinel.
final class SentinelLeader: LedShard {
    /// Makes the master take no more writes, and passes on its last offset; nil if that is unknown.
    typealias WriteStop = (@escaping (UInt64?) -> Void) -> Void

    /// How long a vote or a role change may take.
    private static let stepMilliseconds = 500

    var lead: FailoverLead
    private(set) var signs: MasterSigns?
    let clusterTag: String? = nil
    /// What the sentinels have said at the last survey; nil before the first.
    private(set) var lastPanel: SentinelPanel?
    private unowned let watch: MasterWatch
    private let context: WatchContext
    private var claim: MasterClaim
    private var attempt: LeadAttempt?
    private var change: MasterChange?
    private var stopWrites: WriteStop = { $0(nil) }
    private var done: ((LeadObstacle?) -> Void)?
    private var deadlines: [LoopTimer] = []

    init(_ watch: MasterWatch, of claim: MasterClaim) {
        self.watch = watch
        self.claim = claim
        context = watch.context
        lead = FailoverLead(random: context.random())
        watchSigns()
    }

    var replicas: [Endpoint] { watch.shards.flatMap(\.replicas).map(\.endpoint) }
    var isPaused: Bool { watch.topology.isPaused }
    /// Whether commands wait because the master has closed its connections.
    var holdsCommands: Bool { attempt?.cause == .processEnded }

    /// Watches `next` in place of the former master.
    func follow(_ next: MasterClaim) {
        guard exchange(&claim, with: next).endpoint != next.endpoint else { return }
        endAttempt()
        signs.take()?.close()
        watchSigns()
    }

    func stop() {
        finish(LeadObstacle(.heldByOperator, "failover.leader has been changed"))
        endAttempt()
        signs.take()?.close()
    }

    private func watchSigns() {
        guard !context.isReadOnly else { return }
        signs = MasterSigns(context, claim.endpoint, permitTag: "") { [unowned self] in signSeen($0) }
    }

    /// Asks the sentinels whether a failover could be led, and changes nothing.
    func survey(_ surveyed: @escaping () -> Void) {
        _ = askSentinels { [weak self] panel, isComplete in
            guard isComplete else { return }
            if let self {
                lastPanel = panel
                lead.sentinelsTestified(panel, now: context.loop.nowMilliseconds)
            }
            surveyed()
        }
    }

    /// Leads `change`, in place of any attempt under way.
    ///
    /// - Parameter done: gets why that has failed; nil once the sentinels are told. It is not called if the change ends otherwise.
    func lead(_ change: MasterChange, for cause: FailoverCause, stopWrites: @escaping WriteStop, _ done: @escaping (LeadObstacle?) -> Void) {
        endAttempt()
        self.change = change
        self.stopWrites = stopWrites
        self.done = done
        let next = LeadAttempt(context, cause, for: self)
        attempt = next
        watch.failovers.leadDecided(.otherLeader, shard: "", isExpected: true)
        if holdsCommands { watch.holdCommands(forMilliseconds: FailoverLead.limitMilliseconds) }
        next.begin()
    }

    func isLeading(_ change: MasterChange) -> Bool { attempt != nil && self.change === change }

    func changeEnded(_ change: MasterChange) { if self.change === change { endAttempt() } }

    private func signSeen(_ cause: FailoverCause) {
        let master = claim.endpoint
        guard !watch.isChangingMaster || attempt?.cause == .shutdown || attempt?.cause == .processEnded else { return }
        // The pause would only keep a master from going on whose shutdown fails.
        if cause == .shutdown, isPaused || !watch.replicas.contains(where: { $0.isOnline && $0.mayBePromoted }) { return }
        let sign = cause == .shutdown ? "the master is shutting down" : "the master has closed its connections"
        watch.failovers.noteTrouble(sign, master: master.description)
        watch.changeMaster(master).begin(for: cause)
    }

    // MARK: Actions

    func askDeciders(_ heard: @escaping (FailoverEvidence.Deciders, Bool) -> Void) -> FailoverEvidence.Deciders {
        .sentinels(askSentinels { heard(.sentinels($0), $1) })
    }

    func attemptIsHeldUp(by obstacle: LeadObstacle) { watch.failovers.leadDecided(obstacle, shard: "", isExpected: true) }

    func perform(_ action: FailoverLead.Action, in attempt: LeadAttempt) {
        switch action {
        case .requestVotes(let sentinels, let epoch): for sentinel in sentinels { requestVote(of: sentinel, in: epoch, attempt) }
        case .stopWrites: stopWrites { [weak attempt] offset in attempt?.advance { $0.writesStopped(at: offset, now: $1) } }
        case .promote(let successor, let followers): changeRoles(to: successor, followers: followers, attempt)
        case .announce(let announcement): announce(announcement, attempt)
        case .leave(let obstacle):
            watch.failovers.leadDecided(obstacle, shard: "")
            context.log.notice("Mastergate leads no failover", metadata: ["master": "\(watch.name)", "reason": "\(obstacle)"])
            finish(obstacle)
        case .examine, .nominate: perform(.leave(.unknownStep), in: attempt)
        }
    }

    private func askSentinels(_ heard: @escaping (SentinelPanel, _ isComplete: Bool) -> Void) -> SentinelPanel {
        var panel = SentinelPanel(on: claim, majority: watch.agreement.majority)
        let answering = watch.sentinels.monitors(of: watch.name).filter(\.isAnswering)
        var awaitedCount = answering.count
        if answering.isEmpty { context.loop.atTurnEnd { heard(panel, true) } }
        for sentinel in answering {
            let runID = sentinel.identity?.runID ?? "*"
            let (id, address) = (sentinel.id, watch.sentinels.address(of: sentinel))
            let spelled = watch.isNamed(by: sentinel) ? sentinel.claims[watch.name]?.endpoint : nil
            sentinel.send(SentinelTestimony.questions(to: runID, on: watch.name, at: spelled ?? claim.endpoint)) {
                [aliases = watch.aliases] replies in
                if let testimony = SentinelTestimony(replies ?? [], by: id, runID: runID, at: address, spelling: { aliases[$0] }) {
                    panel.testimonies.append(testimony)
                }
                awaitedCount -= 1
                heard(panel, awaitedCount == 0)
            }
        }
        return panel
    }

    private func connection(to sentinel: SentinelTestimony) -> SentinelConnection? {
        watch.sentinels.monitors(of: watch.name).first { $0.id == sentinel.id && $0.isAnswering }
    }

    private func requestVote(of sentinel: SentinelTestimony, in epoch: UInt64, _ attempt: LeadAttempt) {
        let answered = once(orElse: nil) { [weak attempt] (replies: [ReplyValue]?) in
            attempt?.advance { $0.voteAnswered(by: sentinel.id, in: epoch, replies, now: $1) }
        }
        connection(to: sentinel)?.send(sentinel.voteRequest(in: epoch), answered)
    }

    private func changeRoles(to successor: Endpoint, followers: [Endpoint], _ attempt: LeadAttempt) {
        watch.failovers.note("the sentinels have voted; promoting \(successor)")
        let answered = once(orElse: false) { [weak attempt] areObeyed in attempt?.advance { $0.rolesChanged(areObeyed: areObeyed, now: $1) } }
        var awaitedCount = followers.count + 1
        for server in [successor] + followers {
            attempt[server]?.order(SentinelProtocol.roleChange(following: server == successor ? nil : successor)) { reply in
                guard let reply, SentinelProtocol.isRoleChanged(by: reply) else { return answered(false) }
                awaitedCount -= 1
                if awaitedCount == 0 { answered(true) }
            }
        }
    }

    private func announce(_ announcement: FailoverLead.Announcement, _ attempt: LeadAttempt) {
        let (claim, voters) = (announcement.claim, announcement.panel.voters)
        // A sentinel in TILT mode gives no vote, but its clients must hear of the new master as early as all others.
        for sentinel in announcement.panel.members {
            // A hello that comes late could fall into the sentinels' own failover.
            guard let hello = sentinel.announcement(of: claim) else { continue }
            connection(to: sentinel)?.send([hello], limitMilliseconds: announcement.limitMilliseconds) { _ in }
        }
        for replica in attempt.handOver(announcement.next) {
            replica.order(SentinelProtocol.roleChange(following: claim.endpoint)) { _ in replica.close() }
        }
        // The promotion has ended all connections to the successor, so this is the earliest moment.
        watch.prepareLinks(to: claim.endpoint)
        watch.failovers.leadDecided(nil, shard: "")
        context.log.notice("Mastergate has led a failover", metadata: ["master": "\(watch.name)", "new": "\(claim)"])
        if voters.contains(where: \.hasReconfigurationScript) {
            context.log.warning(
                "each sentinel runs its client-reconfig-script as observer, and none as leader", metadata: ["master": "\(watch.name)"])
        }
        let (change, done) = (change, done)
        // Commands wait until the successor is adopted.
        endAttempt(releasing: false)
        change?.promoted(claim.endpoint)
        done?(nil)
    }

    /// Returns a function that passes on its first argument only. After the time of a step, `fallback` is that argument.
    private func once<Value>(orElse fallback: Value, _ receive: @escaping (Value) -> Void) -> (Value) -> Void {
        var isOver = false
        let first = { (value: Value) in if !exchange(&isOver, with: true) { receive(value) } }
        deadlines.append(LoopTimer(context.loop, milliseconds: Self.stepMilliseconds) { first(fallback) })
        return first
    }

    private func finish(_ obstacle: LeadObstacle) {
        let done = done
        endAttempt()
        done?(obstacle)
    }

    private func endAttempt(releasing: Bool = true) {
        let held = holdsCommands
        attempt.take()?.end()
        change = nil
        done = nil
        stopWrites = { $0(nil) }
        deadlines = []
        if held, releasing { watch.expectFailover(false) }
    }
}
