import Bytes

/// Which servers each sentinel could promote, by its last report. Pure.
package struct PromotionProspects: Sendable {
    /// How certain it must be that no quorum of the sentinels is cut off from a successor.
    package enum Reach: Sendable {
        case any
        /// No quorum says that it is cut off.
        case undisputed
        /// The sentinels that have fallen silent count as cut off, because the connections through a partition resume one by one.
        case confirmed
    }

    /// An outsider is a sentinel that the others do not know.
    private var reports: [SentinelID: (report: SentinelReport, askedAt: Int, isOutsider: Bool)] = [:]
    /// For each of those, whether it would consider the replicas that have answered it. It can list hundreds, so they are not searched.
    private var eligibility: [SentinelID: [Endpoint: Bool]] = [:]
    /// The sentinels that have ever reported, as long as others list them.
    private var heard: Set<SentinelID> = []

    package init() {}

    package mutating func reported(_ report: SentinelReport, by sentinel: SentinelID, askedAt: Int, isOutsider: Bool = false) {
        reports[sentinel] = (report, askedAt, isOutsider)
        eligibility[sentinel] = Dictionary(report.replicas.filter(\.isIdentified).map { ($0.endpoint, $0.mayBePromoted) }) { $0 || $1 }
        heard.insert(sentinel)
        heard = heard.filter { id in reports[id] != nil || reports.values.contains { $0.report.peers.contains { $0.id == id } } }
    }

    package mutating func forget(before time: Int) {
        reports = reports.filter { $0.value.askedAt >= time }
        eligibility = eligibility.filter { [reports] in reports[$0.key] != nil }
    }

    /// Returns whether any sentinel would consider `server`; nil if none has had an answer from it.
    package func mayPromote(_ server: Endpoint) -> Bool? {
        let verdicts = eligibility.values.compactMap { $0[server] }
        return verdicts.isEmpty ? nil : verdicts.contains(true)
    }

    /// Returns whether every sentinel that reaches `replica` finds that it has been without its master for too long.
    package func isTooOld(_ replica: Endpoint) -> Bool {
        let verdicts = reports.values.flatMap { entry in
            entry.report.replicas.filter { $0.endpoint == replica && $0.isAnswering }.map(entry.report.isTooOld)
        }
        return !verdicts.isEmpty && verdicts.allSatisfy(\.self)
    }

    /// Returns the reports that name `master`, the newest first.
    func reports(naming master: Endpoint) -> [SentinelReport] {
        let informed = reports.filter { $0.value.report.claim?.endpoint == master }
        return informed.sorted { ($0.value.askedAt, $0.key) > ($1.value.askedAt, $1.key) }.map(\.value.report)
    }

    /// Returns the run ids of the processes at `server` to which a sentinel is connected.
    package func processes(at server: Endpoint) -> Set<String> { Set(members.compactMap { $0.report.runIDs[server] }) }

    /// Returns who should take over from `master` if that is dead, by the sentinel that would be asked first.
    package func forcedPromotion(after master: Endpoint) -> ForcedPromotion? {
        reports.sorted { $0.key < $1.key }.map(\.value.report).filter { $0.monitored == master }.compactMap(ForcedPromotion.init).first
    }

    /// Whether a sentinel is still at work on a failover.
    package var isFailoverUnderWay: Bool { reports.values.contains { $0.report.isFailingOver } }

    /// Returns the former master that the leader of the failover to `master` still monitors, and the replicas whose copies it awaits.
    package func unfinishedFailover(to master: Endpoint) -> (predecessor: Endpoint, awaited: [Endpoint])? {
        let leader = members.map(\.report).first { $0.isFailingOver && $0.claim?.endpoint == master && $0.monitored != master }
        guard let leader, let predecessor = leader.monitored else { return nil }
        return (predecessor, leader.replicas.filter { $0.flags.contains("reconf_inprog") }.map(\.endpoint))
    }

    /// The strictest `parallel-syncs`, and the longest `failover-timeout`.
    package var parallelSyncs: Int { members.map(\.report.parallelSyncs).min() ?? 1 }
    package var failoverTimeoutMilliseconds: Int { members.map(\.report.failoverTimeoutMilliseconds).max() ?? 0 }

    /// Since when every sentinel that answers has been asked.
    package var allAskedSince: Int? { members.map(\.askedAt).min() }

    /// Returns whether any sentinel is replacing `master`, or names a newer one.
    package func isContested(_ master: MasterClaim) -> Bool {
        members.map(\.report).contains { report in
            let isNewer = report.claim.map { $0.epoch > master.epoch && $0.endpoint != master.endpoint } ?? false
            return isNewer || report.isFailingOver && report.monitored == master.endpoint
        }
    }

    private var members: [(report: SentinelReport, askedAt: Int, isOutsider: Bool)] { reports.filter { !$0.value.isOutsider }.map(\.value) }

    /// Returns the sentinels that may be asked to replace `master` now, because they would choose one of `successors`.
    ///
    /// There are none while a failover of `master` is under way or done: a forced one takes no vote, so a second would promote another server.
    ///
    /// The leader that has promoted `master` still monitors the predecessor, until the replicas have copied `master`. A failover to any other
    /// server makes that leader drop its work. One to the predecessor does not: the leader finishes, and the sentinels are split for good.
    ///
    /// A quorum that cannot reach the successor promotes the former master again, which splits the sentinels in that way too.
    ///
    /// - Parameters:
    ///   - successors: nil for any server.
    ///   - reach: what must be known of the sentinels' connections to the successor.
    package func leaders(replacing master: MasterClaim, byOneOf successors: Set<Endpoint>?, reach: Reach = .any) -> Set<SentinelID> {
        let claims: [MasterClaim] = members.compactMap(\.report.claim)
        guard !claims.contains(where: { $0.epoch > master.epoch && $0.endpoint != master.endpoint }) else { return [] }
        let informed = reports.mapValues(\.report).filter { $1.monitored == master.endpoint && $1.claim?.epoch ?? 0 >= master.epoch }
        guard !informed.values.contains(where: { $0.isFailingOver }) else { return [] }
        let predecessors = reports.values.map(\.report).filter { $0.isFailingOver }.compactMap(\.monitored)
        let able = informed.filter { _, report in
            let favourites = Self.favourites(of: report)
            return favourites.isDisjoint(with: predecessors) && favourites.isSubset(of: successors ?? favourites)
        }
        let willing = able.mapValues(Self.favourites).filter { !$1.isEmpty }
        // A sentinel without a favourite is asked only for the reason of its refusal. But it may have found one by then.
        let choices = willing.isEmpty ? able.mapValues { _ in successors ?? [] } : willing
        return Set(choices.filter { $1.allSatisfy { isReached($0, reach) } }.keys)
    }

    /// Returns whether too few sentinels are cut off from `replica` to replace it as their master.
    package func isReached(_ replica: Endpoint, _ reach: Reach) -> Bool {
        // A sentinel that does not list the replica says nothing of it.
        let listing = members.map(\.report).filter { $0.replicas.contains { $0.endpoint == replica } }
        return switch reach {
        case .any: true
        case .undisputed: !listing.wouldDepose(replica)
        case .confirmed: !listing.wouldDepose(replica, silentCount: silentCount)
        }
    }

    /// Sentinels list a replaced peer for ever. One that nobody in a whole group hears is gone, and could win no election.
    private var silentCount: Int {
        let living: [SentinelReport] = members.map(\.report)
        let areWhole: Bool = living.count >= SentinelReport.wholeGroupCount
        return heard.count { sentinel in reports[sentinel] == nil && (!areWhole || living.contains { $0.hears(sentinel) }) }
    }

    /// Returns the replicas among which a sentinel would choose: by priority, then by offset. It may also take one that it does not list.
    private static func favourites(of report: SentinelReport) -> Set<Endpoint> {
        let usable = report.promotableReplicas
        let best = usable.filter(\.isIdentified).min { report.rank(of: $0) < report.rank(of: $1) }
        // A replica that has not answered the sentinel yet may do so before the choice.
        return Set(usable.filter { !$0.isIdentified || $0.priority == best?.priority && ($0.offset ?? best?.offset) == best?.offset }.map(\.endpoint))
    }
}
