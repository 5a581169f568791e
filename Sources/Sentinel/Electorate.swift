import Bytes

/// Decides which sentinels vote on one master, and how many of them are a majority. Pure: it receives the time.
///
///     a seed leads to it, or most living voters mention it ──it answers──▶ voter
///     voter ──it is silent, and the living are enough by their own account──▶ forgotten
///     voter ──its seed leads to another sentinel, and the others do not know it──▶ forgotten
///     voter ──most seeds lead to sentinels that do not know it──▶ forgotten
///
/// Sentinels are known by their ids. The word of one sentinel neither removes two others, nor adds one against the word of another.
package struct Electorate: Sendable {
    /// Where the configured addresses and names lead now.
    package struct Seeds: Sendable {
        /// The sentinels that have answered there last.
        package var sentinels: Set<SentinelID> = []
        /// Those of them that a name leads to.
        package var named: Set<SentinelID> = []
        /// Those that were the first to answer at their addresses. A later one may belong to another installation.
        package var original: Set<SentinelID> = []
        /// Those later ones, at numeric addresses.
        package var successors: Set<SentinelID> = []
        /// How many sentinels the configuration stands for.
        package var count = 0
        /// How many of them have neither answered nor failed yet.
        package var awaitedCount = 0
        /// The number of configured entries at which no sentinel answers.
        package var silentCount = 0
        /// Whether an address is being tried for further sentinels behind it.
        package var isSampled = false

        package init() {}
    }

    private let startWaitMilliseconds: Int
    private let silenceMilliseconds: Int
    private var reports: [SentinelID: (report: SentinelReport, at: Int)] = [:]
    private var seeded: Set<SentinelID> = []
    /// The voters whose seeds lead to other sentinels now.
    private var displaced: Set<SentinelID> = []
    private var firstReportAt: Int?
    /// Since when, and until when, reports have come without a gap. Silence counts only while other sentinels are heard.
    private var contact = (since: 0, until: Int.min / 2)

    package private(set) var voters: Set<SentinelID> = []
    package private(set) var majority = 1
    /// The sentinels that most voters mention. No others are contacted, so a liar learns no password.
    package private(set) var peers: Set<SentinelPeer> = []

    /// - Parameters:
    ///   - startWaitMilliseconds: how long mentioned sentinels are awaited after the first report.
    ///   - silenceMilliseconds: after how long without a report a sentinel no longer counts as living.
    package init(startWaitMilliseconds: Int, silenceMilliseconds: Int) {
        self.startWaitMilliseconds = startWaitMilliseconds
        self.silenceMilliseconds = silenceMilliseconds
    }

    package func isStarting(now: Int) -> Bool { firstReportAt.map { now - $0 < startWaitMilliseconds } ?? false }

    /// Records a report of any sentinel. Call ``review(_:isMasterServing:now:)`` next.
    package mutating func reported(_ report: SentinelReport, by sentinel: SentinelID, now: Int) {
        guard report.isMonitoring else { return forget([sentinel]) }
        reports[sentinel] = (report, now)
        firstReportAt = firstReportAt ?? now
        contact = (now - contact.until > silenceMilliseconds / 4 * 3 ? now : contact.since, now)
    }

    package mutating func review(_ seeds: Seeds, isMasterServing: Bool, now: Int) {
        let unseated = exchange(&seeded, with: seeds.sentinels).subtracting(seeds.sentinels)
        forget(unseated.filter { !isKnownToOthers($0) })
        displaced = displaced.union(unseated).intersection(voters).subtracting(seeded)
        forget(reports.keys.filter { !voters.contains($0) && !isLiving($0) })
        let hasGroup = voters.contains { isLiving($0) || isMasterServing && !displaced.contains($0) }
        let intruders = hasGroup ? seeds.successors.filter(monitorsOtherServers) : []
        voters.formUnion(seeded.subtracting(intruders).filter { reports[$0] != nil })
        voters = voters.filter { !isDisowned($0, by: seeds) }
        peers = Set(livingReports.flatMap(\.peers)).filter { isEndorsed($0, seeds) && !isDisowned($0.id, by: seeds) }
        voters.formUnion(peers.map(\.id).filter { reports[$0] != nil })
        forgetSilent(seeds, now: now)
        let unheardCount = max(peers.count { !voters.contains($0.id) }, seeds.isSampled && voters.count == 1 ? 1 : 0)
        let size = voters.count + max(seeds.awaitedCount, isStarting(now: now) ? unheardCount : 0)
        majority = max(size / 2 + 1, Self.lowerMedian(demands(seeds, now: now)), seeds.silentCount >= 2 ? 2 : 1)
    }

    private var livingReports: [SentinelReport] { voters.filter(isLiving).compactMap { reports[$0]?.report } }

    private func isLiving(_ sentinel: SentinelID) -> Bool {
        reports[sentinel].map { contact.until - max($0.at, contact.since) <= silenceMilliseconds } ?? false
    }

    private mutating func forget(_ sentinels: some Sequence<SentinelID>) {
        for sentinel in sentinels {
            reports[sentinel] = nil
            voters.remove(sentinel)
        }
    }

    private func monitorsOtherServers(_ sentinel: SentinelID) -> Bool {
        reports[sentinel]?.report.servers.isDisjoint(with: voters.compactMap { reports[$0]?.report }.flatMap(\.servers)) == true
    }

    /// Returns whether at least half of the other voters mention `sentinel`. Only then are its epochs those of their elections.
    package func isKnownToOthers(_ sentinel: SentinelID) -> Bool {
        let others = voters.subtracting([sentinel]).compactMap { reports[$0]?.report }
        return !others.isEmpty && 2 * others.count { $0.mentions(sentinel) } >= others.count
    }

    private func isEndorsed(_ peer: SentinelPeer, _ seeds: Seeds) -> Bool {
        let judges = voters.filter { $0 != peer.id && isLiving($0) }.compactMap { reports[$0]?.report }
        let backers = judges.filter { $0.peers.contains(peer) }
        // A silent voter objects only to sentinels of other servers.
        let silent = voters.filter { !isLiving($0) }.compactMap { reports[$0]?.report.servers }
        let absentCount = seeds.awaitedCount + silent.count { $0.isDisjoint(with: backers.flatMap(\.servers)) }
        let objectorCount = absentCount + judges.count { !$0.peers.contains(peer) && !$0.isFragment }
        return 2 * backers.count >= judges.count + absentCount && backers.count > objectorCount
    }

    /// Returns whether the configuration leads to another group than that of `sentinel`.
    private func isDisowned(_ sentinel: SentinelID, by seeds: Seeds) -> Bool {
        guard !seeded.contains(sentinel) else { return false }
        let strangers = seeds.named.union(seeds.original).filter { other in
            guard isLiving(other), let report = reports[other]?.report else { return false }
            return !report.isFragment && !report.mentions(sentinel)
        }
        guard 2 * strangers.count > seeds.count, let first = strangers.first else { return false }
        if strangers.count > 1 { return true }
        // A single sentinel speaks for a group only if it has one, and has never belonged to this one.
        guard let own = reports[sentinel]?.report, let other = reports[first]?.report else { return false }
        return seeds.named.contains(first) && !other.peers.isEmpty && !own.mentions(first) && own.servers.isDisjoint(with: other.servers)
    }

    private mutating func forgetSilent(_ seeds: Seeds, now: Int) {
        let silent = voters.filter { !isLiving($0) }
        guard !silent.isEmpty else { return }
        // A stray sentinel of other servers does not stand in for a silent one.
        let living: [SentinelReport] = livingReports
        let livingCount: Int =
            living.map { own in living.count { $0.servers == own.servers || !$0.servers.isDisjoint(with: own.servers) } }.max() ?? 0
        let demands = demands(seeds, now: now)
        let needsPeers = living.contains { $0.knownCount > 2 && $0.peers.contains { silent.contains($0.id) } }
        let areEnough = livingCount == 1 ? demands == [1, 1] && !needsPeers : livingCount >= Self.lowerMedian(demands)
        if areEnough { forget(silent) }
    }

    /// Returns for each voter how many sentinels must answer by its own account.
    private func demands(_ seeds: Seeds, now: Int) -> [Int] {
        voters.compactMap { reports[$0]?.report }.map { report in
            // Behind address translation, a sentinel speaks for the peers that only it can reach. Configured ones must answer themselves.
            let vouchedCount = isStarting(now: now) ? 0 : report.peers.count { !voters.contains($0.id) && report.hears($0.id) }
            return max(report.witnessCount - vouchedCount - report.unlistedPeerCount, min(report.knownCount, seeds.count) / 2 + 1)
        }
    }

    /// A few liars change it little.
    private static func lowerMedian(_ values: [Int]) -> Int { values.isEmpty ? 1 : values.sorted()[(values.count - 1) / 2] }
}

extension SentinelReport {
    /// So many sentinels are a group, also with a quorum that is too high, or with dead peers that nobody has made them forget.
    static let wholeGroupCount = 3

    fileprivate var servers: Set<Endpoint> { Set(replicas.map(\.endpoint) + [claim?.endpoint].compactMap(\.self)) }

    /// How many sentinels must agree for this one's group to stand behind a master.
    fileprivate var witnessCount: Int {
        let quorum = SentinelQuorum(quorum).armed
        guard quorum > 1 else { return 1 }
        return quorum > knownCount ? min(quorum, Self.wholeGroupCount) : min(knownCount / 2 + 1, max(quorum, Self.wholeGroupCount))
    }

    /// Whether it knows too few peers for its own quorum, as just after its start or a reset.
    fileprivate var isFragment: Bool { witnessCount > knownCount }

    fileprivate func mentions(_ sentinel: SentinelID) -> Bool { peers.contains { $0.id == sentinel } }
}
