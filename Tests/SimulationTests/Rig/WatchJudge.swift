import Bytes
import Forwarding

@testable import EventLoop
@testable import Proxy
@testable import Sentinel
@testable import Watch

/// Compares what the real watch decides with what the sentinels and servers have told it, after each turn of the control loop:
///
/// - a master is adopted only if somebody has named it and it has confirmed its role, and a server that only liars name is never asked;
/// - only a majority suspends a master, moves it within an epoch, or goes back to a lower epoch;
/// - with `sentinel.on_quorum_loss: refuse`, the route is open only within the lease;
/// - after a stall, no write is sent before the master and the sentinels have answered again;
/// - groundless holds end in time, and liars cannot repeat them at will.
final class WatchJudge {
    private struct Report {
        let claim: MasterClaim
        let answeredAt: Int
        let readAt: Int
    }

    /// How long an answer counts.
    private static let freshnessMilliseconds = 2000
    /// How long the sentinels have to answer after a stall.
    private static let answerMilliseconds = 1000
    /// How long a majority must name a lower epoch.
    private static let lowerEpochMilliseconds = 3000
    /// A tick of the watch, and a stall that is too short to count as one.
    private static let latenessMilliseconds = 500

    private(set) var violations: [String] = []
    private(set) var occurrences: Set<String> = []
    /// Whether a sentinel has aborted a promotion during the present hold. The next one can begin in the same turn, unseen.
    var hasAbort = false
    private unowned let world: World
    private unowned let proxy: VirtualProxy
    private var reports: [[Report]] = []
    /// For each server, when it gave the last answer to ROLE that the proxy has read, and what it said.
    private var roles: [Endpoint: (isMaster: Bool, answeredAt: Int)] = [:]
    private weak var watch: MasterWatch?
    private var adopted: MasterClaim?
    private var isSuspended = false
    private var heldSince: [Hold: Int] = [:]
    /// The total time of the holds after which the master stayed the same.
    private var groundless: [Hold: Int] = [:]
    /// The end of the last stall of the whole process that it must notice.
    private var wokeAt: Int?
    private var stallEnd = 0
    /// Whether the proxy has read a hello in this turn that names a newer master than the adopted one.
    private var hasReadNewerHello = false

    init(_ world: World, _ proxy: VirtualProxy) {
        self.world = world
        self.proxy = proxy
        world.sentinels.forEach(listen)
        world.sentinelJoined = { [weak self] in self?.listen(to: $0) }
        world.servers.forEach(listen)
        world.judge.writeIsSent = { [weak self] in self?.writeIsSent(to: $0.remote.endpoint) }
        proxy.control.loop.turnEnded = { [weak self] _ in self?.turnEnded() }
    }

    private var now: Int { world.timeline.now }
    private var exceptions: ExceptionCounts { world.judge.exceptions }

    func listen(to server: ModelRedis) {
        server.roleWasRead = { [weak self, unowned server] isMaster, answeredAt, reader in
            guard let self, reader === proxy.host else { return }
            roles[server.endpoint] = (isMaster, answeredAt)
        }
        server.helloWasRead = { [weak self] claim, reader in
            guard let self, let adopted, reader === proxy.host, claim.epoch > adopted.epoch else { return }
            hasReadNewerHello = true
        }
    }

    private func listen(to sentinel: ModelSentinel) {
        sentinel.reportWasRead = { [weak self, index = reports.count] claim, answeredAt, reader in
            guard let self, reader === proxy.host else { return }
            // A second connection to the same sentinel can bring an older answer later.
            guard answeredAt >= reports[index].last?.answeredAt ?? 0 else { return }
            reports[index].append(Report(claim: claim, answeredAt: answeredAt, readAt: now))
        }
        reports.append([])
    }

    /// Stops threads of the proxy for a while.
    func stall(_ threads: [VirtualSystem.Thread], for milliseconds: Int) {
        world.timeline.note("\(threads.count) threads of the proxy stall for \(milliseconds) ms")
        for thread in threads { thread.process.freeze(for: milliseconds) }
        stallEnd = max(stallEnd, now + milliseconds)
        if threads.count == proxy.threads.count, milliseconds > proxy.control.settings.failover.stallLimitMilliseconds { wokeAt = now + milliseconds }
    }

    private func violated(_ rule: String) { if violations.count < 10 { violations.append("at \(now) \(rule)") } }

    /// Returns how many sentinels have a last report that is fresh and fits.
    private func backerCount(within milliseconds: Int = freshnessMilliseconds, _ fits: (MasterClaim) -> Bool) -> Int {
        reports.compactMap(\.last).count { now - $0.readAt <= milliseconds && fits($0.claim) }
    }

    private func writeIsSent(to server: Endpoint) {
        guard let wokeAt = wokeAt.take() else { return }
        if roles[server]?.answeredAt ?? 0 < wokeAt { violated("a write goes to \(server), which has not confirmed its role since the stall") }
        let hasAnswer = reports.contains { $0.last?.answeredAt ?? 0 >= wokeAt }
        if !hasAnswer, now - wokeAt < Self.answerMilliseconds { violated("a write is sent, although no sentinel has answered since the stall") }
    }

    private func turnEnded() {
        guard let current = proxy.control.pools.all.first?.watch as? MasterWatch else { return }
        if current !== watch {
            adopted = nil
            // The holds of the former watch last until the new one has found the master, or has given the route up.
            let settings = proxy.control.settings.sentinel
            if exceptions.grant(.holdAcrossReload, if: !heldSince.isEmpty) {
                stallEnd = max(stallEnd, now + settings.startWaitMilliseconds + settings.connectTimeoutMilliseconds)
            }
        }
        watch = current
        let agreement = current.agreement
        if world.stranger.acceptedCount > 0 { violated("a server was asked that only liars name") }
        if proxy.localCount > world.connectionCount { violated("the proxy has connected to itself") }
        let hasMoved = agreement.adopted?.endpoint != adopted?.endpoint
        if let claim = agreement.adopted, claim != adopted { judgeAdoption(of: claim, majority: agreement.majority) }
        adopted = agreement.adopted
        judgeHolds(hasMasterMoved: hasMoved)
        guard let adopted else { return }
        if !exchange(&isSuspended, with: agreement.isSuspended), isSuspended {
            occurrences.insert("suspension")
            let against = backerCount { $0.epoch > adopted.epoch && $0.endpoint != adopted.endpoint }
            if against < agreement.majority { violated("\(adopted) is suspended with \(against) against it") }
        }
        let settings = proxy.control.settings.sentinel
        guard settings.onQuorumLoss == .refuse, proxy.pool.context.routes.hasPlace, proxy.holds.isEmpty else { return }
        let lease = settings.leaseMilliseconds + Self.latenessMilliseconds
        let backers = reports.count { $0.contains { $0.claim.endpoint == adopted.endpoint && now - $0.answeredAt <= lease } }
        if backers < agreement.majority { violated("the route is open, although only \(backers) have named \(adopted) within the lease") }
    }

    /// A server that only liars name is no rival.
    private func isMember(_ server: Endpoint) -> Bool { world.sentinels.contains { $0.master == server || $0.replicas.contains(server) } }

    private func judgeAdoption(of claim: MasterClaim, majority: Int) {
        if majority < 2 { violated("\(claim) is adopted while one sentinel counts as a majority") }
        // Whoever names the same server in a later epoch backs it too.
        let backers = backerCount { $0.endpoint == claim.endpoint && $0.epoch >= claim.epoch }
        if roles[claim.endpoint]?.isMaster != true { violated("\(claim) is adopted, and has not said that it is a master") }
        if backers == 0, !world.servers.contains(where: { $0.hellos.contains(claim) }) { violated("\(claim) is adopted, and nobody names it") }
        let rivals = backerCount { $0.epoch == claim.epoch && $0.endpoint != claim.endpoint && isMember($0.endpoint) }
        if rivals > 0, backers < majority { violated("\(claim) is adopted with \(backers) for it and \(rivals) against it in its epoch") }
        guard let adopted else { return }
        occurrences.insert(claim.epoch > adopted.epoch ? "higher epoch" : claim.epoch < adopted.epoch ? "lower epoch" : "same epoch")
        if claim.epoch <= adopted.epoch, backers < majority { violated("\(claim) replaces \(adopted), and only \(backers) name it") }
        guard claim.epoch < adopted.epoch, claim.endpoint != adopted.endpoint, roles[adopted.endpoint]?.isMaster == true else { return }
        // The third sentinel is the one that lies.
        let honest = reports.prefix(2).joined()
        if honest.contains(where: { $0.claim.epoch >= adopted.epoch && now - $0.readAt < Self.lowerEpochMilliseconds }) {
            violated("\(claim) replaces \(adopted), although a sentinel has just named that epoch")
        }
    }

    private func judgeHolds(hasMasterMoved: Bool) {
        let limit = proxy.control.settings.failover.earlyHoldMilliseconds
        let hasNewerHello = exchange(&hasReadNewerHello, with: false)
        for hold in proxy.holds { occurrences.insert("\(hold)") }
        for hold in [Hold.promotion, .succession] {
            guard proxy.holds.contains(hold), !hasMasterMoved else {
                if let since = heldSince.removeValue(forKey: hold), !hasMasterMoved {
                    groundless[hold, default: 0] += max(0, now - max(since, stallEnd))
                }
                continue
            }
            // One hold can end, and the next begin, within a turn.
            if hold == .succession, let since = heldSince[hold], exceptions.grant(.holdAfterHello, if: hasNewerHello && now - since >= limit) {
                heldSince[hold] = nil
                groundless[hold, default: 0] += max(0, now - max(since, stallEnd))
            }
            // Each sentinel may hold in vain for two limits and a tenth of the time, and so may all hellos together.
            let allowance = (hold == .promotion ? world.sentinels.count : 1) * (2 * limit + now / 10)
            if heldSince[hold] == nil, groundless[hold, default: 0] > allowance {
                violated("commands are held again (\(hold)) after too long in vain")
            }
            if hold == .promotion, heldSince[hold] == nil, world.network.hosts.allSatisfy({ $0.side == 0 }) { hasAbort = false }
            let since = heldSince[hold] ?? now
            heldSince[hold] = since
            let excess = now - max(since, stallEnd) - limit - Self.latenessMilliseconds
            if excess > 0, !exceptions.grant(.holdAfterAbort, if: hold == .promotion && hasAbort && excess <= limit) {
                violated("commands are held (\(hold)) since \(since)")
            }
        }
    }
}
