import Bytes
import EventLoop
import Leadership
import RESP
import Sentinel
import Servers

/// Passes the causes and the answers of a change of master to ``MasterChange``, and performs what that state machine decides.
final class ChangeDriver {
    private unowned let watch: MasterWatch
    private let context: WatchContext
    private var change: MasterChange = MasterChange()
    private var pending: [MasterChange.Action] = []
    private var isPerforming: Bool = false
    private var tick: LoopTimer?
    /// Nil with `failover.leader: redis`, and until a master is adopted.
    private(set) var leader: SentinelLeader?
    private var outgoing: OutgoingMaster?
    private var interests: [Endpoint: ServerInterest] = [:]
    /// Only the answer to the last request counts.
    private var sentinelRequestCount: Int = 0
    private var operatorAnswered: ((FailoverOutcome) -> Void)?
    private var rescueAnswered: ((ServerFailure?) -> Void)?
    /// The master that this instance has made a replica, until its successor is adopted.
    private var demoted: Endpoint?
    private var finisher: ChangeFinisher?

    init(_ watch: MasterWatch) {
        self.watch = watch
        context = watch.context
    }

    var isChangingMaster: Bool { change.master != nil }
    /// Whether commands wait because the master has closed its connections.
    var expectsQuickFailover: Bool { change.cause == .processEnded }

    // MARK: Causes

    func failOver(isForced: Bool, _ done: @escaping (FailoverOutcome) -> Void) {
        let group: GroupState = watch.groupState
        let refusal: String? = change.refusal(isForced: isForced, in: group)
        guard refusal == nil, let master = group.master else { return done(.failed(refusal ?? "")) }
        watch.failovers.noteTrouble("an operator asks for a failover", master: master.endpoint.description)
        operatorAnswered = done
        advance { $0.operatorAsked(toReplace: master, isForced: isForced, in: $1) }
    }

    /// - Parameter done: gets why no failover has begun; nil if one has. A later call takes its place.
    func rescue(_ master: Endpoint, byOneOf holders: [Endpoint], isLate: Bool, _ done: @escaping (ServerFailure?) -> Void) {
        if !isChangingMaster { watch.failovers.noteTrouble("the master lacks writes that another server has", master: master.description) }
        rescueAnswered = done
        advance { $0.rescueAsked(toReplace: master, by: holders, isLate: isLate, in: $1) }
    }

    func signSeen(_ sign: FailoverCause, at master: Endpoint) {
        guard change.takes(sign: sign, in: watch.groupState) else { return }
        let text: String = sign == .shutdown ? "the master is shutting down" : "the master has closed its connections"
        watch.failovers.noteTrouble(text, master: master.description)
        advance { $0.signSeen(sign, at: master, in: $1) }
    }

    // MARK: What the watch learns

    /// Finishes only a change that this instance has seen. At a start, a majority of stale sentinels may name a former master, and
    /// the real one would lose its data by following it.
    func adopted(_ claim: MasterClaim, after former: MasterClaim?) {
        // An operator can have a dead master replaced that this instance has never adopted.
        let outgoing: Endpoint? = change.master == claim.endpoint ? nil : change.master
        advance { $0.masterAdopted(claim, now: $1.now) }
        let demoted: Endpoint? = demoted.take()
        finisher.take()?.stop()
        // Without a higher epoch there was no failover: the sentinels have been set up anew, or are stale.
        let isFailover: Bool = former.map { claim.epoch > $0.epoch } ?? true
        if !context.isReadOnly, isFailover, let replaced = demoted ?? former?.endpoint ?? outgoing {
            context.seenChange = SeenChange(
                to: claim, from: replaced, isDemoted: demoted != nil, formerSpellings: watch.replicas.spellings(of: replaced),
                failoverTimeoutMilliseconds: watch.prospects.failoverTimeoutMilliseconds, now: context.loop.nowMilliseconds)
        } else if context.seenChange?.master != claim {
            context.seenChange = nil
        }
        finisher = context.seenChange.map { ChangeFinisher(watch, $0) }
    }

    /// Follows `failover.leader` and the adopted master.
    func adaptLeader() {
        // A read-only watch never leads, and asks whether it could. A user with few rights would be refused, and that would be logged.
        let isCurious: Bool = context.isReadOnly && context.settings.sentinel.credentials?.user == nil
        guard context.settings.redis.leadsFailovers || isCurious, let master = watch.topology.master else {
            return leader.take()?.stop() ?? ()
        }
        leader = leader ?? SentinelLeader(watch, of: master)
        leader?.follow(master)
    }

    /// Acts on all that is known of the members. Call it after each report of a sentinel, and from time to time.
    func reviewMembers() {
        if finisher?.isOver == true { finisher.take()?.stop() }
        finisher?.review()
    }

    func stop() {
        advance { change, _ in change.watchEnded() }
        leader.take()?.stop()
        finisher.take()?.stop()
    }

    // MARK: Actions

    /// Passes an input to the state machine. If an action brings the next input, the actions of both keep their order.
    func advance(_ input: (inout MasterChange, GroupState) -> [MasterChange.Action]) {
        let group: GroupState = watch.groupState
        pending += input(&change, group)
        guard !exchange(&isPerforming, with: true) else { return }
        while !pending.isEmpty { perform(pending.removeFirst()) }
        isPerforming = false
        if !change.needsTime { tick = nil }
        guard change.needsTime, tick == nil else { return }
        tick = LoopTimer(context.loop, milliseconds: MasterChange.tickMilliseconds, repeating: true) { [weak self] in
            self?.advance { $0.timePassed(in: $1) }
        }
    }

    private func perform(_ action: MasterChange.Action) {
        switch action {
        case .holdCommands(let milliseconds): watch.holdCommands(forMilliseconds: milliseconds)
        case .releaseCommands: watch.expectFailover(false)
        case .lead(let cause): leader?.begin(cause)
        case .resumeLead(let offset): leader?.writesStopped(at: offset)
        case .cancelLead: leader?.cancel()
        case .countInFlight:
            context.events.countInFlight(atHeldPool: context.pool) { [weak watch] count in
                watch?.changes.advance { $0.inFlightCounted(count, in: $1) }
            }
        case .cutLinks: context.routes.reopen()
        case .pauseWrites(let milliseconds):
            master()?.pauseWrites(milliseconds: milliseconds) { [weak self] in self?.advance { $0.writesPaused(in: $1) } }
        case .freezeWrites:
            master()?.freeze(milliseconds: FailoverLead.pauseMilliseconds) { [weak self] offset in
                self?.advance { change, _ in change.masterFrozen(at: offset) }
            }
        case .askOffsets(let servers): for server in servers { ask(server, [.role, .replication]) }
        case .askRoles(let servers): for server in servers { ask(server, .role) }
        case .warnOfUnknownOffset:
            context.log.warning(
                "the master reports no replication offset, so the replicas may lack its last writes", metadata: ["master": "\(watch.name)"])
        case .detach(let replica): detach(replica)
        case .attach(let replica, let server): ask(replica, .role, after: [ScriptedQuestions.line("REPLICAOF", server.host, "\(server.port)")])
        case .askSentinel: askSentinel()
        case .finish(let master, let successor): finish(master, demotingTo: successor)
        case .answerRescue(let refusal): rescueAnswered.take()?(refusal)
        case .answerOperator(let outcome): operatorAnswered.take()?(outcome)
        }
    }

    private func master() -> OutgoingMaster? {
        outgoing = outgoing ?? change.master.map { OutgoingMaster(context, $0) }
        return outgoing
    }

    private func ask(_ server: Endpoint, _ topics: ServerReport.Topics, after commands: ScriptedQuestions.Script = []) {
        let interest: ServerInterest = interests[server] ?? context.observers.observe(server, topics) { [weak self] in self?.observed(server, $0) }
        interests[server] = interest
        interest.topics = topics
        interest.commands += commands
        if commands.isEmpty { interest.ask() } else { interest.askAfresh() }
    }

    private func observed(_ server: Endpoint, _ event: ServerInterest.Event) {
        guard case .answered(let report, _) = event else { return }
        advance { $0.serverAnswered(server, RoleReply(report), in: $1) }
    }

    private func detach(_ replica: Endpoint) {
        let detachment = ScriptedQuestions.line("REPLICAOF", "NO", "ONE") { [weak self, context] reply in
            guard let error = reply.errorText else { return }
            if reply.isWithheld { self?.change.detachmentRefused(by: replica) }
            context.log.warning(
                "the sentinels promote no replica after so long a load: grant +replicaof to redis.watch_user, or else to redis.user",
                metadata: ["replica": "\(replica)", "error": "\(error)"])
        }
        ask(replica, .role, after: [detachment])
    }

    private func askSentinel() {
        sentinelRequestCount += 1
        let current = { [weak watch, number = sentinelRequestCount] in watch?.changes.sentinelRequestCount == number ? watch?.changes : nil }
        let isFit = { (sentinel: SentinelConnection) in
            current().map { $0.change.fitSentinels(in: $0.watch.groupState).contains(sentinel.id) } == true
        }
        watch.sentinels.failOver(watch, where: isFit) { refusal in current()?.advance { $0.sentinelAnswered(refusal: refusal, in: $1) } }
    }

    private func finish(_ master: Endpoint, demotingTo successor: Endpoint?) {
        leader?.cancel()
        sentinelRequestCount += 1
        for interest in exchange(&interests, with: [:]).values { interest.cancel() }
        guard let successor else { return outgoing.take()?.release() ?? () }
        demoted = master
        (outgoing.take() ?? OutgoingMaster(context, master)).demote(to: successor)
    }
}

extension RoleReply {
    init(_ report: ServerReport) { self.init(report.role, report.information, askedAt: report.askedAt) }
}
