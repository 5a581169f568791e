import Bytes
import EventLoop
import Leadership
import RESP
import Sentinel

/// Takes the steps of a leading sentinel for one monitored master, as ``FailoverLead`` decides (`failover.leader: mastergate`).
///
/// It exists only once a master is adopted. An instance that has never reached the master leaves the failover to a sentinel.
final class SentinelLeader: LedShard {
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

    /// Watches `next` in place of the former master.
    func follow(_ next: MasterClaim) {
        guard exchange(&claim, with: next).endpoint != next.endpoint else { return }
        cancel()
        signs.take()?.close()
        watchSigns()
    }

    func stop() {
        if attempt != nil { fail() }
        signs.take()?.close()
    }

    private func watchSigns() {
        guard !context.isReadOnly else { return }
        signs = MasterSigns(context, claim.endpoint, permitTag: "") { [unowned self] in watch.changes.signSeen($0, at: claim.endpoint) }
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

    /// Begins an attempt, in place of any other. Its end goes to the ``MasterChange``, unless it is cancelled.
    func begin(_ cause: FailoverCause) {
        cancel()
        attempt = LeadAttempt(context, cause, for: self)
        watch.failovers.leadDecided(.otherLeader, shard: "", isExpected: true)
        attempt?.begin()
    }

    /// - Parameter offset: the master's last one; nil if that is unknown.
    func writesStopped(at offset: UInt64?) { attempt?.advance { $0.writesStopped(at: offset, now: $1) } }

    func cancel() {
        attempt.take()?.end()
        deadlines = []
    }

    // MARK: Actions

    func askDeciders(_ heard: @escaping (FailoverEvidence.Deciders, Bool) -> Void) -> FailoverEvidence.Deciders {
        .sentinels(askSentinels { heard(.sentinels($0), $1) })
    }

    func attemptIsHeldUp(by obstacle: LeadObstacle) { watch.failovers.leadDecided(obstacle, shard: "", isExpected: true) }

    func perform(_ action: FailoverLead.Action, in attempt: LeadAttempt) {
        switch action {
        case .requestVotes(let sentinels, let epoch): for sentinel in sentinels { requestVote(of: sentinel, in: epoch, attempt) }
        case .stopWrites: watch.changes.advance { $0.writeStopRequested(in: $1) }
        case .promote(let successor, let followers): changeRoles(to: successor, followers: followers, attempt)
        case .announce(let announcement): announce(announcement, attempt)
        case .leave(let obstacle):
            watch.failovers.leadDecided(obstacle, shard: "")
            context.log.notice("Mastergate leads no failover", metadata: ["master": "\(watch.name)", "reason": "\(obstacle)"])
            fail()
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
        cancel()
        watch.changes.advance { change, _ in change.leadSucceeded(with: claim.endpoint) }
    }

    /// Returns a function that passes on its first argument only. After the time of a step, `fallback` is that argument.
    private func once<Value>(orElse fallback: Value, _ receive: @escaping (Value) -> Void) -> (Value) -> Void {
        var isOver = false
        let first = { (value: Value) in if !exchange(&isOver, with: true) { receive(value) } }
        deadlines.append(LoopTimer(context.loop, milliseconds: Self.stepMilliseconds) { first(fallback) })
        return first
    }

    private func fail() {
        cancel()
        watch.changes.advance { $0.leadFailed(in: $1) }
    }
}
