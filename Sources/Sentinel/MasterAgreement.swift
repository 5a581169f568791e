import Bytes

/// Decides which server is the master, from the sentinels' claims. Pure: it receives the time and returns actions.
///
///     undecided ──a majority has answered──▶ candidate ──ROLE says master──▶ adopted(epoch)
///     adopted(e) ──any sentinel names a higher epoch──▶ candidate ──ROLE says master──▶ adopted(e')
///     adopted(e) ──a majority names another server in e──▶ candidate ──ROLE says master──▶ adopted(e)
///     suspended(e) ──a majority names the same server in e again──▶ candidate ──ROLE says master──▶ adopted(e)
///     adopted(e) ──a server's hello channel names a higher epoch, and no majority of sentinels answers──▶ candidate ──…
///     adopted(e) ──a majority names a lower epoch for 3 s, and nobody names e or higher──▶ candidate ──…──▶ adopted(lower)
///
/// A higher epoch wins even if only one sentinel reports it, because the sentinels assign epochs by majority vote. But a sentinel
/// may lie. So a server is asked for its role only if a majority has named it, as master or replica, and an epoch far beyond the
/// one that a majority has reached is ignored (``isWithinReach(_:)``).
///
/// Several servers in one epoch result from a forced `SENTINEL FAILOVER`, which skips the vote; then the majority of the known
/// sentinels decides. A lower epoch is outdated, unless the master was removed and monitored again everywhere, or the adopted
/// server says that it is not a master. Events never decide; they only trigger queries.
package struct MasterAgreement: Sendable {
    /// Waits and time limits, in milliseconds.
    package struct Timing: Sendable, Equatable {
        /// How long a newly known sentinel may take to answer before its silence counts.
        package var answerMilliseconds = 1000
        /// Maximum age of a sentinel's last answer for it to count.
        package var freshnessMilliseconds = 2000
        /// How long a majority must name a lower epoch before it is believed.
        package var lowerEpochMilliseconds = 3000
        /// How long the sentinels have to confirm a claim from a server's hello channel.
        package var helloWaitMilliseconds = 150
        /// Pause between two ROLE queries to a candidate that did not confirm.
        package var probeRetryMilliseconds = 50
        /// The same for a candidate that has not confirmed for a while: the claim may never come true.
        package var lateProbeRetryMilliseconds = 1000
        /// Timeout of a ROLE query.
        package var probeTimeoutMilliseconds = 1000
        /// After this long without an answer, the next candidate is asked as well.
        package var probePatienceMilliseconds = 200
        /// How long a sentinel may contradict a majority before it is reported: some learn of a switch up to 2 s late.
        package var contradictionMilliseconds = 2500
        package init() {}
    }

    package enum Action: Sendable, Equatable {
        /// Ask this server for its ROLE and pass the answer to ``roleAnswered(_:isMaster:now:)``.
        case probe(MasterClaim)
        /// Use this master from now on. The same server may be adopted again with a newer epoch. First cut every link to any
        /// other server.
        case adopt(MasterClaim)
        /// A majority says that the adopted master has been replaced, but its successor has not confirmed yet. Send nothing more
        /// to the adopted master.
        case suspend(MasterClaim)
        /// Fewer than a majority of the known sentinels answer.
        case quorumLost(answering: Int, known: Int)
        /// A majority of the known sentinels answers (again).
        case quorumReached(answering: Int, known: Int)
        /// This sentinel names another master or a newer epoch than a majority does. Reported once, until it agrees again.
        case contradicted(by: SentinelID, MasterClaim)
    }

    struct Report {
        var claim: MasterClaim?
        /// The servers that it names, as master or replica.
        var servers: Set<Endpoint>
        var at: Int
        var askedAt: Int
        var isOutsider: Bool
    }

    struct Probe {
        var startedAt: Int
        /// When ROLE reported another role or was not answered; nil while waiting for the answer.
        var refusedAt: Int?
        var firstAskedAt: Int
    }

    let timing: Timing
    let startedAt: Int
    /// Answers to questions asked before this time don't count. A majority also gets time to answer from here on.
    var trustedFrom: Int
    package private(set) var known: Set<SentinelID> = []
    /// Since when each of them has been known.
    var knownSince: [SentinelID: Int] = [:]
    var reports: [SentinelID: Report] = [:]
    var servers = KnownServers()
    /// The ROLE queries to candidates.
    var probes: [MasterClaim: Probe] = [:]
    var lowerClaim: (claim: MasterClaim, since: Int)?
    /// The newest claim from a server's hello channel that the sentinels have not confirmed yet.
    var hello: (claim: MasterClaim, at: Int)?
    var hasQuorum: Bool?
    /// Since when each sentinel has contradicted a majority, and whether that was reported.
    var contradictions: [SentinelID: (since: Int, isReported: Bool)] = [:]
    /// Whether the adopted master last said that it is not a master.
    var hasAbdicated = false

    /// The master in use; nil until the first one is confirmed.
    package internal(set) var adopted: MasterClaim?
    /// Whether a majority has named a successor that has not confirmed yet.
    package internal(set) var isSuspended = false

    /// - Parameter now: monotonic milliseconds, as in all other calls.
    package init(timing: Timing = Timing(), now: Int) {
        self.timing = timing
        startedAt = now
        trustedFrom = now
    }

    /// Number of sentinels that form a majority; see ``Electorate``.
    package private(set) var majority = 1

    package var freshnessMilliseconds: Int { timing.freshnessMilliseconds }

    /// Returns the number of sentinels that recently named the adopted master.
    package func agreeingCount(now: Int) -> Int {
        fresh(now).count { $0.claim?.endpoint == adopted?.endpoint && adopted != nil }
    }

    /// Returns whether a server belongs to the group: a majority of the sentinels has named it, or it is the adopted master.
    package func knows(_ server: Endpoint) -> Bool { servers.contains(server) || server == adopted?.endpoint }

    /// Returns whether this sentinel was reported as contradicting a majority and still does.
    package func isContradicted(by sentinel: SentinelID) -> Bool { contradictions[sentinel]?.isReported ?? false }

    /// Sets the sentinels that count. The answers of all others are dropped.
    ///
    /// - Parameter majority: nil for more than half of `sentinels`.
    package mutating func sentinelsBecameKnown(_ sentinels: Set<SentinelID>, majority: Int? = nil, now: Int) -> [Action] {
        known = sentinels
        knownSince = Dictionary(uniqueKeysWithValues: sentinels.map { ($0, knownSince[$0] ?? now) })
        self.majority = majority ?? sentinels.count / 2 + 1
        reports = reports.filter { sentinels.contains($0.key) }
        contradictions = contradictions.filter { sentinels.contains($0.key) }
        return decide(now)
    }

    /// Records a sentinel's answer; `claim` is nil if it knows no address of that master.
    ///
    /// - Parameters:
    ///   - replicas: the other servers of the group that it names.
    ///   - askedAt: when it was asked. Answers to questions asked before ``processResumed(now:)`` don't count.
    ///   - isOutsider: whether the others do not know it. Then its claim counts only if a majority names the same server.
    package mutating func sentinelReported(
        _ sentinel: SentinelID, _ claim: MasterClaim?, replicas: [Endpoint] = [], askedAt: Int? = nil, isOutsider: Bool = false, now: Int
    ) -> [Action] {
        guard known.contains(sentinel), askedAt ?? now >= trustedFrom else { return [] }
        let named = Set(replicas + (claim.map { [$0.endpoint] } ?? []))
        reports[sentinel] = Report(claim: claim, servers: named, at: now, askedAt: askedAt ?? now, isOutsider: isOutsider)
        servers.record(named, among: fresh(now).map(\.servers), majority: majority, keeping: adopted?.endpoint, now: now)
        return decide(now)
    }

    /// Records a claim from a server's hello channel. It counts only if no majority of the sentinels answers.
    package mutating func helloReceived(_ claim: MasterClaim, now: Int) -> [Action] {
        guard let adopted, knows(claim.endpoint), isWithinReach(claim.epoch), claim.epoch > adopted.epoch, claim.epoch > hello?.claim.epoch ?? 0
        else { return [] }
        hello = (claim, now)
        return decide(now)
    }

    /// The claim from a hello that the sentinels have not confirmed yet.
    package var pendingHello: MasterClaim? { hello?.claim }

    /// The latest time since which a majority of the known sentinels has been asked and has named the adopted master; nil if no
    /// majority has.
    package var confirmedAt: Int? {
        guard let adopted, !known.isEmpty else { return nil }
        return reachedByMajority(reports.values.filter { $0.claim?.endpoint == adopted.endpoint }.map(\.askedAt))
    }

    /// Records the answer to a ``Action/probe(_:)``; `isMaster` is also false if there was no answer.
    package mutating func roleAnswered(_ claim: MasterClaim, isMaster: Bool, now: Int) -> [Action] {
        guard probes[claim] != nil else { return [] }
        guard isMaster else {
            probes[claim]?.refusedAt = now
            return decide(now)
        }
        // The sentinels may have changed their minds while the query was in flight.
        guard mayAdopt(claim, now) else {
            probes[claim] = nil
            return decide(now)
        }
        probes = [:]
        adopted = claim
        isSuspended = false
        hasAbdicated = false
        lowerClaim = nil
        contradictions = [:]
        if let hello, hello.claim.epoch <= claim.epoch { self.hello = nil }
        return [.adopt(claim)] + decide(now)
    }

    /// Records what the adopted master last said about its own role.
    package mutating func masterAnswered(isMaster: Bool, now: Int) -> [Action] {
        hasAbdicated = adopted != nil && !isMaster
        return decide(now)
    }

    /// Discards all answers and hellos from before the process was suspended, because it may have missed anything meanwhile.
    package mutating func processResumed(now: Int) {
        reports = [:]
        probes = [:]
        lowerClaim = nil
        hello = nil
        contradictions = [:]
        trustedFrom = now
    }

    /// Returns whether the adopted master still stands after ``processResumed(now:)``: half of the known sentinels have answered since,
    /// or have had a second to do so, and no candidate is left.
    package mutating func isConfirmed(now: Int) -> Bool {
        // A candidate that was asked and is not a master doesn't count, whoever names it.
        guard adopted != nil, !isSuspended, candidates(now).allSatisfy({ probes[$0]?.refusedAt != nil }) else { return false }
        return fresh(now).count >= (known.count + 1) / 2 || now - trustedFrom >= timing.probeTimeoutMilliseconds
    }

    /// Re-evaluates the state. Must be called at least every ``Timing/probeRetryMilliseconds`` while a candidate awaits
    /// confirmation.
    package mutating func timePassed(now: Int) -> [Action] { decide(now) }
}
