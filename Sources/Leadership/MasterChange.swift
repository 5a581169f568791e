import Bytes
import Sentinel
import Servers

/// Decides each step by which Mastergate replaces a master behind sentinels, whatever the cause. Pure: it receives the time and returns actions.
///
///     idle ──a cause──▶ leading: ``FailoverLead`` takes votes ──it has promoted a replica──────────────────────────▶ idle
///       │                 │  ▲ └──the master shuts down──▶ freezing ──▶ leading                                        ▲
///       │                 ▼  │ with the votes                                                                          │
///       ├──planned──▶ draining ──▶ pausing ──▶ comparing ──without the votes──┐                                        │
///       └──a rescue or a dead master, without the votes──────────────────▶ asking ──▶ promoting ──a replica is master──┘
///                                                                           ▲  ▼
///                                                                          refused
///
/// Each state also ends when another master is adopted, when a sentinel aborts, and after 30 s. ``Convergence`` finishes the change.
package struct MasterChange: ~Copyable {
    package enum Action: Sendable, Equatable {
        case holdCommands(milliseconds: Int)
        case releaseCommands
        /// Begin an attempt to lead, in place of any other.
        case lead(FailoverCause)
        /// Tell the attempt the master's last offset; nil if that is unknown.
        case resumeLead(offset: UInt64?)
        case cancelLead
        /// Call ``inFlightCounted(_:in:)``.
        case countInFlight
        case cutLinks
        /// Call ``writesPaused(in:)``.
        case pauseWrites(milliseconds: Int)
        /// Pause a master that shuts down, and call ``masterFrozen(at:)``.
        case freezeWrites
        /// Call ``serverAnswered(_:_:in:)`` for each.
        case askOffsets([Endpoint])
        case askRoles([Endpoint])
        case warnOfUnknownOffset
        /// Make a replica follow nobody.
        case detach(Endpoint)
        /// Make a replica follow another server.
        case attach(Endpoint, to: Endpoint)
        /// Ask one of ``fitSentinels(in:)`` for a failover, and call ``sentinelAnswered(refusal:in:)``.
        case askSentinel
        /// The change is over. Make the master a replica of the successor; without one, leave the master as it was.
        case finish(Endpoint, demotingTo: Endpoint?)
        /// Nil if a failover has begun.
        case answerRescue(refusal: ServerFailure?)
        case answerOperator(FailoverOutcome)
    }

    private enum State {
        case idle, leading, freezing
        /// The commands in flight are awaited.
        case draining(CatchUp, hasCutLinks: Bool)
        case pausing(CatchUp)
        case comparing(CatchUp, pausedAt: Int)
        case asking
        /// A rescue asks again by itself.
        case refused(retryAt: Int?)
        /// A former master still calls itself one, so only a server that was seen as a replica counts.
        case promoting([Endpoint], seenAsReplicas: Set<Endpoint>)
    }

    /// What holds in all states but `idle`.
    private struct Job {
        let master: Endpoint
        var cause: FailoverCause
        /// The replicas at whose promotion by a sentinel the master is demoted, the best first; nil for any.
        var successors: [Endpoint]?
        var deadline: Int = .max
        var reach: PromotionProspects.Reach = .any
        var hasDetached: Bool = false
        /// The replica that has refused to be detached.
        var undetached: Endpoint?
        /// The replicas that were sent back to the former master.
        var returned: Set<Endpoint> = []
    }

    /// An operator waits until the successor is adopted, and so beyond the job.
    private struct Request {
        let master: MasterClaim
        let beganAt: Int
        let isForced: Bool
        /// The replicas of a dead master have all that they will ever get.
        let isMasterDead: Bool
    }

    /// How often ``timePassed(in:)`` is due while ``needsTime``.
    package static let tickMilliseconds: Int = 10
    private static let limitMilliseconds: Int = 30_000
    /// A sentinel promotes no replica of a dead master whose INFO is older than 5 s, and may ask for that only every 10 s.
    private static let retryingMilliseconds: Int = 12_000
    private static let retryMilliseconds: Int = 500

    private var state: State = .idle
    private var job: Job?
    private var request: Request?

    package init() {}

    /// The master that is being replaced; nil if none is.
    package var master: Endpoint? { job?.master }
    package var cause: FailoverCause? { job?.cause }
    package var needsTime: Bool { job != nil || request != nil }

    // MARK: Causes

    /// Returns whether a sign that the master's process ends begins a change.
    package func takes(sign: FailoverCause, in group: GroupState) -> Bool {
        guard group.canLead, job?.cause.isSign ?? true else { return false }
        // The pause would only keep a master from going on whose shutdown fails.
        return sign != .shutdown || !group.isPaused && group.replicas.promotable.contains(where: \.isOnline)
    }

    package mutating func signSeen(_ sign: FailoverCause, at master: Endpoint, in group: GroupState) -> [Action] {
        guard takes(sign: sign, in: group) else { return [] }
        let hold: [Action] = sign == .processEnded ? [.holdCommands(milliseconds: FailoverLead.limitMilliseconds)] : []
        return begin(sign, at: master, successors: [], deadline: .max) + hold + lead(sign)
    }

    /// Returns why an operator's failover does not begin; nil if it does.
    package func refusal(isForced: Bool, in group: GroupState) -> String? {
        guard !group.isPaused else { return "Mastergate is paused: resume first" }
        guard request == nil else { return FailoverOutcome.inProgress }
        guard let master = group.master else { return FailoverOutcome.noMaster }
        return group.refusal(toFailOver: master.endpoint, isForced: isForced)
    }

    /// Call it only without a ``refusal(isForced:in:)``.
    package mutating func operatorAsked(toReplace master: MasterClaim, isForced: Bool, in group: GroupState) -> [Action] {
        let isMasterDead: Bool = isForced && group.isMasterSilent
        request = Request(master: master, beganAt: group.now, isForced: isForced, isMasterDead: isMasterDead)
        let first: [Action] = begin(.planned, at: master.endpoint, successors: nil, deadline: group.now + Self.limitMilliseconds)
        job?.reach = isForced ? .any : .undisputed
        if isMasterDead { return first + [.cancelLead] + askSentinel(in: group) }
        return first + (group.canLead ? lead(.planned) : catchUp(isForLead: false, in: group))
    }

    /// A rescue repeats this until another master is adopted.
    ///
    /// - Parameters:
    ///   - holders: the servers that have the writes which `master` lacks, the best first.
    ///   - isLate: whether the rescue will soon give those writes up.
    package mutating func rescueAsked(toReplace master: Endpoint, by holders: [Endpoint], isLate: Bool = false, in group: GroupState) -> [Action] {
        let cause: FailoverCause = .rescue(holders)
        if case .leading = state, job?.cause == cause, job?.master == master { return [] }
        let first: [Action] = begin(cause, at: master, successors: holders, deadline: group.now + Self.limitMilliseconds)
        let reach: PromotionProspects.Reach = isLate ? .any : .confirmed
        job?.reach = reach
        switch state {
        // A forced failover takes no vote, so a second one would promote another server.
        case .asking: return first
        case .promoting: return first + (group.prospects.isFailoverUnderWay ? [.answerRescue(refusal: Self.busy)] : askSentinel(in: group))
        default:
            guard group.canLead else { return first + askSentinel(in: group) }
            // A lead may choose any of the holders, and hears only the sentinels that answer.
            return first + (holders.allSatisfy { group.prospects.isReached($0, reach) } ? lead(cause) : [.cancelLead] + askSentinel(in: group))
        }
    }

    // MARK: The attempt to lead

    /// The attempt wants the master to take no more writes.
    package mutating func writeStopRequested(in group: GroupState) -> [Action] {
        guard case .leading = state else { return [] }
        guard job?.cause == .shutdown else { return catchUp(isForLead: true, in: group) }
        state = .freezing
        return [.freezeWrites]
    }

    /// - Parameter offset: the master's last one; nil if it has not told that, or has refused the pause.
    package mutating func masterFrozen(at offset: UInt64?) -> [Action] {
        guard case .freezing = state else { return [] }
        state = .leading
        return [.resumeLead(offset: offset)]
    }

    /// The attempt has promoted `successor` and told the sentinels. Commands wait until the successor is adopted.
    package mutating func leadSucceeded(with successor: Endpoint) -> [Action] {
        guard let job else { return [] }
        // A master that follows its successor for a moment and then ends would cost confirmed writes a second, as any replica that dies.
        return finish(demotingTo: job.cause.isSign ? nil : successor) + (job.cause.isRescue ? [.answerRescue(refusal: nil)] : [])
    }

    package mutating func leadFailed(in group: GroupState) -> [Action] {
        switch job?.cause {
        case nil: []
        case .processEnded?, .shutdown?: giveUp()
        case .planned?: catchUp(isForLead: false, in: group)
        case .rescue?: askSentinel(in: group)
        }
    }

    // MARK: The replicas catch up

    /// - Parameter count: that of this process's commands which the master has not answered.
    package mutating func inFlightCounted(_ count: Int, in group: GroupState) -> [Action] {
        guard case .draining(let catchUp, let hasCutLinks) = state, count == 0 || hasCutLinks else { return [] }
        state = .pausing(catchUp)
        return [.pauseWrites(milliseconds: group.handoverMilliseconds ?? 0)]
    }

    /// The master has answered the pause, or has not in time.
    package mutating func writesPaused(in group: GroupState) -> [Action] {
        guard case .pausing(let catchUp) = state, let job else { return [] }
        state = .comparing(catchUp, pausedAt: group.now)
        return [.askOffsets([job.master] + catchUp.replicasToAsk(in: group))]
    }

    package mutating func serverAnswered(_ server: Endpoint, _ reply: RoleReply, in group: GroupState) -> [Action] {
        switch state {
        case .comparing(var catchUp, let pausedAt):
            if server != job?.master {
                catchUp.replicaAnswered(server, reply)
            } else if catchUp.goal == nil, reply.askedAt >= pausedAt, reply.role.isMaster || reply.role == .undisclosed {
                catchUp.goal = reply.offset
                if catchUp.goal == nil { return conclude(catchUp, in: group) }
            }
            state = .comparing(catchUp, pausedAt: pausedAt)
            return catchUp.goal != nil && catchUp.laggingReplicas(in: group).isEmpty ? conclude(catchUp, in: group) : []
        case .promoting(let candidates, let seen) where candidates.contains(server):
            if reply.role.isMaster, seen.contains(server) { return replaced(by: server) }
            if case .replica = reply.role { state = .promoting(candidates, seenAsReplicas: seen.union([server])) }
            return []
        default: return []
        }
    }

    // MARK: A sentinel leads

    /// Returns the sentinels that may be asked now, because they would choose rightly.
    package func fitSentinels(in group: GroupState) -> Set<SentinelID> { fitSentinels(in: group, reach: job?.reach ?? .any) }

    private func fitSentinels(in group: GroupState, reach: PromotionProspects.Reach) -> Set<SentinelID> {
        guard let job, let claim = group.master, claim.endpoint == job.master else { return [] }
        return group.prospects.leaders(replacing: claim, byOneOf: job.successors.map(Set.init), reach: reach)
    }

    /// - Parameter refusal: nil if the failover has begun.
    package mutating func sentinelAnswered(refusal: ServerFailure?, in group: GroupState) -> [Action] {
        guard case .asking = state, let job else { return [] }
        if let refusal { return refused(refusal, in: group) }
        let candidates: [Endpoint] = job.successors ?? group.candidates
        state = .promoting(candidates, seenAsReplicas: [])
        return [.askRoles(candidates)] + (job.cause.isRescue ? [.answerRescue(refusal: nil)] : [])
    }

    package mutating func detachmentRefused(by replica: Endpoint) { job?.undetached = replica }

    // MARK: In any state

    package mutating func sentinelAborted() -> [Action] { fail(FailoverOutcome.aborted) }

    package mutating func watchEnded() -> [Action] { fail("this master is no longer watched") }

    package mutating func masterAdopted(_ claim: MasterClaim, now: Int) -> [Action] {
        guard claim.endpoint != job?.master else { return [] }
        let actions: [Action] = replaced(by: claim.endpoint)
        guard let request, request.master.endpoint != claim.endpoint else { return actions }
        self.request = nil
        return actions + [.answerOperator(.switched(from: request.master, to: claim, milliseconds: now - request.beganAt))]
    }

    package mutating func timePassed(in group: GroupState) -> [Action] {
        if let request, group.now - request.beganAt >= Self.limitMilliseconds { return fail("no other master within 30 s") }
        guard let job else { return [] }
        guard group.now < job.deadline else { return giveUp() }
        if var catchUp, group.now - catchUp.beganAt > CatchUp.limitMilliseconds {
            // The master's silence may be the reason for the failover, so its last known offset counts.
            catchUp.goal = catchUp.goal ?? group.lastReply?.offset
            return conclude(catchUp, in: group)
        }
        switch state {
        case .draining(let catchUp, hasCutLinks: false) where group.now - catchUp.beganAt > CatchUp.inFlightLimitMilliseconds:
            // A write that is answered later would count as done, and no replica might have it.
            state = .draining(catchUp, hasCutLinks: true)
            return [.cutLinks, .countInFlight]
        case .draining: return [.countInFlight]
        case .comparing(let catchUp, _): return [.askOffsets([job.master] + catchUp.replicasToAsk(in: group))]
        case .refused(let retryAt?) where group.now >= retryAt: return askSentinel(in: group)
        case .promoting(let candidates, _): return [.askRoles(candidates)]
        case .idle, .leading, .freezing, .pausing, .asking, .refused: return []
        }
    }

    // MARK: Steps

    private static let busy: ServerFailure = ServerFailure(.other, "the sentinels are busy with a failover; try again in a few seconds")
    private static let wrongChoice: ServerFailure = ServerFailure(
        .other, "the sentinels would promote a replica that lacks the writes; see replica-priority")
    private static let outOfReach: ServerFailure = ServerFailure(
        .other, "a quorum of the sentinels does not reach the next master, and would replace it; if that lasts, `mastergate doctor` names the cause")

    private var catchUp: CatchUp? {
        switch state {
        case .draining(let catchUp, _), .pausing(let catchUp), .comparing(let catchUp, _): catchUp
        default: nil
        }
    }

    /// A new cause takes over the change of the same master, and ends that of another.
    private mutating func begin(_ cause: FailoverCause, at master: Endpoint, successors: [Endpoint]?, deadline: Int) -> [Action] {
        var actions: [Action] = job?.master == master ? [] : giveUp()
        if job?.cause == .processEnded, cause != .processEnded { actions.append(.releaseCommands) }
        job = job ?? Job(master: master, cause: cause)
        job?.cause = cause
        job?.successors = successors
        job?.deadline = deadline
        return actions
    }

    private mutating func lead(_ cause: FailoverCause) -> [Action] {
        state = .leading
        return [.lead(cause)]
    }

    private mutating func catchUp(isForLead: Bool, in group: GroupState) -> [Action] {
        guard let milliseconds = group.handoverMilliseconds else { return askSentinel(in: group) }
        state = .draining(CatchUp(in: group, isForLead: isForLead), hasCutLinks: false)
        return [.holdCommands(milliseconds: milliseconds)]
    }

    private mutating func conclude(_ catchUp: CatchUp, in group: GroupState) -> [Action] {
        guard let job else { return [] }
        if catchUp.goal == nil, request?.isForced != true { return fail(FailoverOutcome.reason(noOffsetAt: job.master)) }
        if catchUp.goal != nil, let late = catchUp.laggingReplicas(in: group).first { return fail(FailoverOutcome.reason(lagging: late)) }
        let warning: [Action] = catchUp.goal == nil ? [.warnOfUnknownOffset] : []
        guard catchUp.isForLead else { return warning + askSentinel(in: group) }
        state = .leading
        return warning + [.resumeLead(offset: catchUp.goal)]
    }

    private mutating func askSentinel(in group: GroupState) -> [Action] {
        guard var job else { return [] }
        if job.cause == .planned, let replica = job.undetached { return fail(FailoverOutcome.reason(undetached: replica)) }
        // A sentinel may know no offset of a detached replica, so the choice stands from then on.
        if job.cause == .planned, request?.isMasterDead == true, !job.hasDetached {
            job.successors = group.prospects.forcedPromotion(after: job.master)?.heirs
        }
        var actions: [Action] = []
        // After a slow load, the sentinels find every replica too old. They do not ask the age of a server that follows nobody, and they
        // make it a replica again if no failover follows.
        if let best = job.successors?.first, !job.hasDetached, !group.prospects.isFailoverUnderWay, group.prospects.isTooOld(best) {
            job.hasDetached = true
            actions.append(.detach(best))
        }
        self.job = job
        if group.hasAnsweringSentinel, fitSentinels(in: group).isEmpty {
            if group.prospects.isFailoverUnderWay { return actions + returnReplicas(in: group) + refused(Self.busy, in: group) }
            if !fitSentinels(in: group, reach: .any).isEmpty { return actions + refused(Self.outOfReach, in: group) }
            if job.successors != nil { return actions + refused(Self.wrongChoice, in: group) }
        }
        state = .asking
        return actions + [.askSentinel]
    }

    /// A failover cannot be undone before its leader is done. That leader waits for replicas to copy the stale master, which they must not,
    /// and gives up only after `failover-timeout`. It is content with a link to any server, and the former master has their data.
    private mutating func returnReplicas(in group: GroupState) -> [Action] {
        guard let job, job.cause.isRescue, let holders = job.successors, let failover = group.prospects.unfinishedFailover(to: job.master),
            failover.predecessor == holders.first
        else { return [] }
        let replicas: [Endpoint] = failover.awaited.filter { !job.returned.contains($0) }
        self.job?.returned.formUnion(replicas)
        return replicas.map { .attach($0, to: failover.predecessor) }
    }

    private mutating func refused(_ refusal: ServerFailure, in group: GroupState) -> [Action] {
        if job?.cause.isRescue == true {
            state = .refused(retryAt: nil)
            return [.answerRescue(refusal: refusal)]
        }
        // The sentinels' reports change while they learn of a detached replica.
        let mayPass: Bool = refusal.kind == .failoverImpossible || refusal.kind == .other && job?.hasDetached ?? false
        guard let request, request.isMasterDead, mayPass, group.now - request.beganAt < Self.retryingMilliseconds else {
            return fail(FailoverOutcome.reason(for: refusal))
        }
        state = .refused(retryAt: group.now + Self.retryMilliseconds)
        return []
    }

    /// A demotion would destroy the master's data, which may be better than those of an unforeseen successor.
    private mutating func replaced(by successor: Endpoint) -> [Action] {
        guard let job else { return [] }
        return finish(demotingTo: job.successors?.contains(successor) ?? true ? successor : nil)
    }

    private mutating func fail(_ reason: String) -> [Action] {
        let actions: [Action] = giveUp()
        return request.take() == nil ? actions : actions + [.releaseCommands, .answerOperator(.failed(reason))]
    }

    private mutating func giveUp() -> [Action] {
        guard let job else { return [] }
        return finish(demotingTo: nil) + (job.cause == .processEnded ? [.releaseCommands] : [])
    }

    private mutating func finish(demotingTo successor: Endpoint?) -> [Action] {
        state = .idle
        return job.take().map { [.finish($0.master, demotingTo: successor)] } ?? []
    }
}
