import Bytes
import RESP
import Sentinel

/// Decides whether Mastergate leads the failover of one master, and each step of it. Pure: it receives the time and returns actions.
///
///     idle ──a cause──▶ examining ──▶ voting ──▶ stoppingWrites ──▶ confirming ──▶ promoting ──▶ announced
///                        ▲   │ └──in a cluster: the replica stands for election       │
///                        │   └──the master is back──▶ yielding ──nobody has votes──▶ left to the sentinels
///                        └──an obstacle, at any step; after 3 s the failover is left to the sentinels──┘
///
/// Only a living master has its writes stopped; one that shuts down has that done first, before it falls silent. Each step is one that a
/// leading sentinel takes, so the sentinels can finish after any of them.
package struct FailoverLead: ~Copyable {
    package enum Scope: Sendable { case everybody, servers, deciders }

    package enum Action: Sendable {
        /// Ask afresh, and call ``examined(_:now:)``.
        case examine(Scope, afterMilliseconds: Int)
        /// Call ``voteAnswered(by:_:now:)`` for each.
        case requestVotes([SentinelTestimony], epoch: UInt64)
        /// Make the master take no more writes, and call ``writesStopped(at:now:)``.
        case stopWrites
        /// Change the roles on the connections that brought the evidence, and call ``rolesChanged(areObeyed:now:)``.
        case promote(Endpoint, followers: [Endpoint])
        /// Tell the sentinels, and have the other followers and the former master follow. The attempt is over.
        case announce(Announcement)
        /// Make a replica of a cluster ask for the masters' votes. The attempt is over.
        case nominate(Endpoint, isForced: Bool)
        /// The attempt is over.
        case leave(LeadObstacle)
    }

    package struct Announcement: Sendable {
        package let claim: MasterClaim
        package let panel: SentinelPanel
        /// The followers whose turn it is. A ``Convergence`` takes care of the others.
        package let next: [Endpoint]
        /// What is left of the lease.
        package let limitMilliseconds: Int
    }

    /// A mandate is an election that has been won.
    private enum State {
        case idle
        case examining
        case voting(Election)
        case stoppingWrites(mandate: Election?)
        case confirming(mandate: Election)
        case promoting(mandate: Election, Succession, ordered: [Endpoint])
        case yielding(until: Int)
    }

    /// The longest time from a cause to the last hello.
    package static let limitMilliseconds = windowMilliseconds + VoteLedger.leaseMilliseconds
    /// How long the master's writes must stay stopped: until its demotion after that hello.
    package static let pauseMilliseconds = limitMilliseconds + 500
    /// How long after the cause an election may begin.
    private static let windowMilliseconds = 3000
    /// The witnesses of a death notice it within milliseconds of each other, so the first attempts follow quickly.
    private static let quickMilliseconds = 50
    private static let quickRetryMilliseconds = 5
    private static let retryMilliseconds = 30

    private var state = State.idle
    private var votes: VoteLedger
    private var cause = FailoverCause.planned
    private var beganAt = 0
    private var position: StreamPosition?
    private var areWritesStopped = false
    /// The last obstacle of the present attempt.
    package private(set) var obstacle: LeadObstacle?

    package init(random: UInt64) { votes = VoteLedger(delayMilliseconds: 50 + Int(random % 150)) }

    // MARK: At any time

    package mutating func epochHeard(_ epoch: UInt64) { votes.heard(currentEpoch: epoch) }

    /// Learns of votes, so that old ones are not taken for a rival's when the master ends.
    package mutating func sentinelsTestified(_ panel: SentinelPanel, now: Int) {
        if case .idle = state { votes.testified(panel, now: now) }
    }

    package mutating func cancelled() { state = .idle }

    /// Begins an attempt, in place of any other.
    ///
    /// - Parameters:
    ///   - position: the last one that was seen at the master.
    ///   - isCluster: whether the master hands over by itself.
    package mutating func began(_ cause: FailoverCause, at position: StreamPosition?, isCluster: Bool, now: Int) -> Action {
        self.cause = cause
        self.position = position
        beganAt = now
        obstacle = nil
        areWritesStopped = false
        guard cause == .shutdown, !isCluster else { return examine(afterMilliseconds: 0) }
        state = .stoppingWrites(mandate: nil)
        return .stopWrites
    }

    // MARK: Answers

    package mutating func examined(_ evidence: FailoverEvidence, now: Int) -> Action {
        switch state {
        case .examining where evidence.master == .answers, .confirming where evidence.master == .answers: return masterAnswered(evidence, now: now)
        case .examining: return stand(on: evidence, now: now)
        case .confirming(let mandate): return promote(on: evidence, mandate, now: now)
        case .yielding(let end): return yield(on: evidence, until: end, now: now)
        case .idle, .voting, .stoppingWrites, .promoting: return leave(Self.unawaitedAnswer)
        }
    }

    /// Returns nil while other answers are awaited, and for an answer that comes too late.
    ///
    /// - Parameter replies: nil if the sentinel has not answered in time.
    package mutating func voteAnswered(by sentinel: SentinelID, in epoch: UInt64, _ replies: [ReplyValue]?, now: Int) -> Action? {
        guard case .voting(var election) = state, election.epoch == epoch else { return nil }
        let vote = election.vote(in: replies)
        switch vote {
        case .given: votes.voteReceived(in: epoch)
        case .taken(let rivalEpoch): votes.voteLost(in: rivalEpoch, now: now)
        case .withheld: votes.heard(currentEpoch: epoch)
        }
        let step = election.count(vote, of: sentinel)
        state = .voting(election)
        switch step {
        case .wait: return nil
        case .ask(let sentinels): return .requestVotes(election.panel.voters.filter { sentinels.contains($0.id) }, epoch: epoch)
        case .lost: return retry(votes.hasRival(now: now) ? .otherLeader : LeadObstacle(.notElected, "the sentinels gave too few votes"), now: now)
        case .won:
            guard cause == .planned, !areWritesStopped else { return confirm(election) }
            state = .stoppingWrites(mandate: election)
            return .stopWrites
        }
    }

    /// - Parameter offset: the master's last one; nil if that is unknown.
    package mutating func writesStopped(at offset: UInt64?, now: Int) -> Action {
        guard case .stoppingWrites(let mandate) = state else { return leave(Self.unawaitedAnswer) }
        guard let offset, let historyID = position?.historyID else { return leave(.noPosition) }
        position = StreamPosition(historyID: historyID, offset: offset)
        areWritesStopped = true
        return mandate.map { confirm($0) } ?? examine(afterMilliseconds: 0)
    }

    package mutating func rolesChanged(areObeyed: Bool, now: Int) -> Action {
        guard case .promoting(let mandate, let succession, let ordered) = state else { return leave(Self.unawaitedAnswer) }
        guard areObeyed else { return retry(LeadObstacle(.tooSlow, "a replica has not changed its role"), now: now) }
        guard now < mandate.expiresAt else { return retry(Self.leaseIsOver, now: now) }
        state = .idle
        let claim = MasterClaim(succession.successor, epoch: mandate.epoch)
        let next = succession.followers.filter { !ordered.contains($0) }.prefix(max(0, mandate.panel.parallelSyncs - ordered.count))
        return .announce(Announcement(claim: claim, panel: mandate.panel, next: Array(next), limitMilliseconds: mandate.expiresAt - now))
    }

    // MARK: Steps

    private static let leaseIsOver = LeadObstacle(.tooSlow, "the votes have expired")
    private static let unawaitedAnswer = LeadObstacle(.tooSlow, "an answer has come after its step was over")

    private func isOver(now: Int) -> Bool { now - beganAt >= Self.windowMilliseconds }

    private mutating func examine(afterMilliseconds milliseconds: Int) -> Action {
        state = .examining
        return .examine(.everybody, afterMilliseconds: milliseconds)
    }

    private mutating func confirm(_ mandate: Election) -> Action {
        state = .confirming(mandate: mandate)
        return .examine(.servers, afterMilliseconds: 0)
    }

    private func succession(on evidence: FailoverEvidence) throws(LeadObstacle) -> Succession {
        if let obstacle = evidence.obstacle(to: cause, historyID: position?.historyID) { throw obstacle }
        let succession = try Succession(among: evidence.replicas, demand(), isOutOfReach: evidence.deciders.wouldDepose)
        if case .cluster(let panel) = evidence.deciders, let obstacle = panel.obstacle(toElectionOf: succession.successor) { throw obstacle }
        if cause.isSign, !succession.isPromoted, let obstacle = evidence.obstacleToWrites { throw obstacle }
        return succession
    }

    private func demand() throws(LeadObstacle) -> Succession.Demand {
        if case .rescue(let holders) = cause { return .mostOf(holders) }
        guard let position else { throw .noPosition }
        return cause == .processEnded || areWritesStopped ? .position(position) : .history(position.historyID)
    }

    private mutating func stand(on evidence: FailoverEvidence, now: Int) -> Action {
        if case .sentinels(let panel) = evidence.deciders { votes.testified(panel, now: now) }
        let succession: Succession
        do { succession = try self.succession(on: evidence) } catch { return retry(error, now: now) }
        guard !isOver(now: now) else { return leave(obstacle ?? Self.leaseIsOver) }
        guard case .sentinels(let panel) = evidence.deciders else {
            guard !succession.isPromoted else { return retry(.otherLeader, now: now) }
            state = .idle
            return .nominate(succession.successor, isForced: cause == .processEnded)
        }
        guard !votes.hasRival(now: now) else { return retry(.otherLeader, now: now) }
        var election = Election(panel, votes, now: now)
        let first = election.begin()
        state = .voting(election)
        return .requestVotes(panel.voters.filter { first.contains($0.id) }, epoch: election.epoch)
    }

    private mutating func promote(on evidence: FailoverEvidence, _ mandate: Election, now: Int) -> Action {
        let succession: Succession
        do { succession = try self.succession(on: evidence) } catch { return retry(error, now: now) }
        guard now < mandate.expiresAt else { return retry(Self.leaseIsOver, now: now) }
        // A follower that is quicker than the successor is turned away for a second, so followers come after it. But if this process dies
        // in between, the sentinels may choose a laggard, which must have copied the successor by then.
        let followers = cause == .processEnded ? Array(succession.laggards.prefix(mandate.panel.parallelSyncs)) : []
        state = .promoting(mandate: mandate, succession, ordered: followers)
        return .promote(succession.successor, followers: followers)
    }

    /// A leader looks at the master after its votes, and this looks at the votes after the master. So one of the two sees the other, and no
    /// instance serves a restarted master that another one replaces.
    private mutating func masterAnswered(_ evidence: FailoverEvidence, now: Int) -> Action {
        guard case .sentinels = evidence.deciders else { return leave(.masterLives) }
        state = .yielding(until: now + votes.patienceMilliseconds)
        return .examine(.deciders, afterMilliseconds: 0)
    }

    private mutating func yield(on evidence: FailoverEvidence, until end: Int, now: Int) -> Action {
        guard now < end, case .sentinels(let panel) = evidence.deciders else { return leave(.masterLives) }
        votes.testified(panel, now: now)
        let isClear = panel.hasMajority && !votes.hasRival(now: now) && panel.obstacle(to: cause) != .otherLeader
        return isClear ? leave(.masterLives) : .examine(.deciders, afterMilliseconds: Self.retryMilliseconds)
    }

    /// After the end of a process, another instance may succeed where this one cannot, so this one keeps looking.
    private mutating func retry(_ next: LeadObstacle, now: Int) -> Action {
        guard !isOver(now: now), next.isPassing || cause == .processEnded else { return leave(next) }
        obstacle = next
        return examine(afterMilliseconds: now - beganAt < Self.quickMilliseconds ? Self.quickRetryMilliseconds : Self.retryMilliseconds)
    }

    private mutating func leave(_ last: LeadObstacle) -> Action {
        state = .idle
        obstacle = last
        return .leave(last)
    }
}
