import Bytes

extension MasterAgreement {
    /// Most candidates asked at a time, since a lying sentinel may name several.
    private static let probesMax = 4
    /// How far an epoch may be ahead of the one that a majority has reached. A failover raises it by one or a few; a jump to the
    /// highest possible epoch would leave none for the next master.
    private static let epochLeapMax: UInt64 = 1000

    /// Returns whether `epoch` is plausible: at most a little ahead of the epoch that a majority has reached. Silent sentinels
    /// count with their last answer.
    func isWithinReach(_ epoch: UInt64) -> Bool {
        guard let reached = reachedByMajority(reports.values.compactMap(\.claim?.epoch)) ?? adopted?.epoch else { return true }
        return epoch <= reached || epoch - reached <= Self.epochLeapMax
    }

    /// Returns the highest value that a majority has reached; nil if there are too few values.
    func reachedByMajority<Value: Comparable>(_ values: [Value]) -> Value? { values.sorted(by: >).dropFirst(majority - 1).first }

    mutating func decide(_ now: Int) -> [Action] {
        var actions = quorumChange(now) + newContradictions(now)
        let candidates = candidates(now)
        probes = probes.filter { candidates.contains($0.key) }
        guard let strongest = candidates.first else { return actions }
        if let adopted, !isSuspended, strongest.epoch > adopted.epoch, strongest.endpoint != adopted.endpoint,
            fresh(now).compactMap(\.claim).count(where: {
                $0.epoch > adopted.epoch && $0.endpoint != adopted.endpoint && servers.contains($0.endpoint) && isWithinReach($0.epoch)
            }) >= majority
        {
            isSuspended = true
            actions.append(.suspend(adopted))
        }
        for claim in candidates.prefix(Self.probesMax) {
            if mayAsk(claim, now) {
                probes[claim] = Probe(startedAt: now, refusedAt: nil, firstAskedAt: probes[claim]?.firstAskedAt ?? now)
                actions.append(.probe(claim))
            }
            // Try a weaker claim only if the stronger one is not confirmed.
            guard isStuck(claim, now) else { break }
        }
        return actions
    }

    private func mayAsk(_ claim: MasterClaim, _ now: Int) -> Bool {
        guard let probe = probes[claim] else { return true }
        guard let refusedAt = probe.refusedAt else { return now - probe.startedAt >= timing.probeTimeoutMilliseconds }
        let isLate = now - probe.firstAskedAt > timing.lowerEpochMilliseconds
        return now - refusedAt >= (isLate ? timing.lateProbeRetryMilliseconds : timing.probeRetryMilliseconds)
    }

    private func isStuck(_ claim: MasterClaim, _ now: Int) -> Bool {
        guard let probe = probes[claim] else { return false }
        return probe.refusedAt != nil || now - probe.firstAskedAt >= timing.probePatienceMilliseconds
    }

    /// Returns whether `claim` may be adopted now that its server says that it is master. Every stronger claim must have failed to
    /// confirm.
    mutating func mayAdopt(_ claim: MasterClaim, _ now: Int) -> Bool {
        let candidates = candidates(now)
        guard let place = candidates.firstIndex(of: claim) else { return false }
        return candidates[..<place].allSatisfy { isStuck($0, now) }
    }

    /// Returns the claims that should be adopted, strongest first; empty if the adopted one stands.
    mutating func candidates(_ now: Int) -> [MasterClaim] {
        let answers = fresh(now)
        let credible = answers.filter { answer in !answer.isOutsider || answers.count { $0.claim?.endpoint == answer.claim?.endpoint } >= majority }
        let claims = credible.compactMap(\.claim).filter { knows($0.endpoint) && isWithinReach($0.epoch) }
        guard let adopted else {
            return ordered(claims.map { atEpochOfMajority($0, claims) }, claims).filter { !isOutvoted($0, answers) }
        }
        let others = claims.filter { $0.endpoint != adopted.endpoint }
        // A sentinel may report that the adopted server became master again in a later epoch. Claims with an epoch in between are
        // then outdated, unless a majority makes them.
        let shield = claims.reduce(adopted.epoch) { $1.endpoint == adopted.endpoint ? max($0, $1.epoch) : $0 }
        var result: [MasterClaim] = []
        if let claim = helloCandidate(others.reduce(shield) { max($0, $1.epoch) }, now) { result.append(claim) }
        result += ordered(others.filter { $0.epoch > shield || $0.epoch > adopted.epoch && votes($0, claims) >= majority }, claims)
            .filter { !isOutvoted($0, answers) }
        let lifted = claims.filter { $0.endpoint == adopted.endpoint }.map { atEpochOfMajority($0, claims) }.max { $0.epoch < $1.epoch }
        if let lifted, lifted.epoch > adopted.epoch, claims.count(where: { $0.endpoint == lifted.endpoint }) >= majority { result.append(lifted) }
        // A suspended master whose successor was forgotten, and which is named again, must confirm like any other.
        if let claim = claimOfMajority(claims), claim.epoch == adopted.epoch, claim.endpoint != adopted.endpoint || isSuspended {
            result.append(claim)
        }
        if let claim = lowerEpochCandidate(claims, adopted, now) { result.append(claim) }
        return result.distinct
    }

    /// Returns one claim per epoch, newest first. If an epoch has several servers, only the one that a majority names remains.
    private func ordered(_ wanted: [MasterClaim], _ claims: [MasterClaim]) -> [MasterClaim] {
        let epochs = Set(wanted.map(\.epoch)).sorted(by: >)
        return epochs.compactMap { epoch in
            let inEpoch = Set(wanted.filter { $0.epoch == epoch })
            guard inEpoch.count > 1 else { return inEpoch.first }
            return inEpoch.first { claim in votes(claim, claims) >= majority }
        }
    }

    /// Returns whether at least as many sentinels name another server in the same epoch. It may not be known yet: a liar that names no other
    /// server of the group can delay that. Later epochs count too until a master is adopted, for the same reason.
    private func isOutvoted(_ claim: MasterClaim, _ answers: [Report]) -> Bool {
        let rivals: [MasterClaim] = answers.compactMap(\.claim).filter { adopted == nil ? $0.epoch >= claim.epoch : $0.epoch == claim.epoch }
        let supporters = answers.count { $0.claim?.endpoint == claim.endpoint && $0.claim?.epoch ?? 0 >= claim.epoch }
        return Dictionary(grouping: rivals, by: \.endpoint).contains { $0.key != claim.endpoint && $0.value.count >= supporters }
    }

    /// Returns the claim with the highest epoch that a majority confirms for its server, so that one sentinel cannot raise it;
    /// unchanged if no majority names the server.
    private func atEpochOfMajority(_ claim: MasterClaim, _ claims: [MasterClaim]) -> MasterClaim {
        let epochs: [UInt64] = claims.filter { $0.endpoint == claim.endpoint }.map(\.epoch)
        return MasterClaim(claim.endpoint, epoch: reachedByMajority(epochs) ?? claim.epoch)
    }

    /// Returns whether a majority currently names the server of `claim`. This decides if the server cannot say itself that it is
    /// a master.
    package mutating func isNamedByMajority(_ claim: MasterClaim, now: Int) -> Bool {
        fresh(now).count { $0.claim?.endpoint == claim.endpoint } >= majority
    }

    private func votes(_ claim: MasterClaim, _ claims: [MasterClaim]) -> Int { claims.count { $0 == claim } }

    /// Returns the claim from a hello channel, once the sentinels have had time to answer themselves and too few did.
    private mutating func helloCandidate(_ newest: UInt64, _ now: Int) -> MasterClaim? {
        guard let (claim, at) = hello else { return nil }
        let answered = reports.values.count { $0.askedAt >= at }
        guard claim.epoch > newest, answered < majority else {
            hello = nil
            return nil
        }
        return now - at >= timing.helloWaitMilliseconds ? claim : nil
    }

    /// Returns an older claim that a majority has made for long enough: the master was removed and monitored again, or only one
    /// sentinel knew the adopted epoch. If a sentinel still names the adopted epoch or a later one, the claim must be for the
    /// same server, or the adopted server must have said that it is not a master.
    private mutating func lowerEpochCandidate(_ claims: [MasterClaim], _ adopted: MasterClaim, _ now: Int) -> MasterClaim? {
        let isEpochNamed = claims.contains { $0.epoch >= adopted.epoch }
        guard let claim = claimOfMajority(claims), claim.epoch < adopted.epoch,
            !isEpochNamed || hasAbdicated || claim.endpoint == adopted.endpoint
        else {
            lowerClaim = nil
            return nil
        }
        if lowerClaim?.claim != claim { lowerClaim = (claim, now) }
        guard let since = lowerClaim?.since, now - since >= timing.lowerEpochMilliseconds else { return nil }
        return claim
    }

    private func claimOfMajority(_ claims: [MasterClaim]) -> MasterClaim? { claims.first { votes($0, claims) >= majority } }

    func fresh(_ now: Int) -> [Report] {
        reports.values.filter { now - $0.at <= timing.freshnessMilliseconds }
    }

    /// Reports sentinels that have contradicted a majority for long enough, each of them once.
    private mutating func newContradictions(_ now: Int) -> [Action] {
        guard let adopted, !isSuspended, agreeingCount(now: now) >= majority else {
            contradictions = [:]
            return []
        }
        var actions: [Action] = []
        for (sentinel, report) in reports {
            guard let claim = report.claim, now - report.at <= timing.freshnessMilliseconds,
                claim.endpoint != adopted.endpoint || claim.epoch > adopted.epoch
            else {
                contradictions[sentinel] = nil
                continue
            }
            let contradiction = contradictions[sentinel] ?? (now, false)
            let isDue = now - contradiction.since >= timing.contradictionMilliseconds
            contradictions[sentinel] = (contradiction.since, isDue)
            if isDue, !contradiction.isReported { actions.append(.contradicted(by: sentinel, claim)) }
        }
        return actions
    }

    private mutating func quorumChange(_ now: Int) -> [Action] {
        let answering = fresh(now).count
        let holds = !known.isEmpty && answering >= majority
        // Before the first answers can have arrived, their absence means nothing.
        let isBeginning = hasQuorum == nil || trustedFrom > startedAt
        if !holds, isBeginning, now - trustedFrom < timing.freshnessMilliseconds { return [] }
        // Neither does the silence of sentinels that have only just become known.
        let awaited = known.count { reports[$0] == nil && now - (knownSince[$0] ?? now) < timing.answerMilliseconds }
        if !holds, !known.isEmpty, answering + awaited >= majority { return [] }
        guard exchange(&hasQuorum, with: holds) != holds else { return [] }
        return [holds ? .quorumReached(answering: answering, known: known.count) : .quorumLost(answering: answering, known: known.count)]
    }
}
