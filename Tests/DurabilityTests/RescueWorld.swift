import Bytes
import TestSupport

@testable import Durability
@testable import Sentinel

/// Three servers, three sentinels and up to three proxies, in which a master comes to lack confirmed writes. The real state machines decide.
final class RescueWorld {
    enum Fault: CaseIterable { case stalePromotion, longLoading, oldSnapshot }
    enum Rule { case whole, noRescue, noFence, waitForLoading }

    private final class Server {
        let endpoint: Endpoint
        var writes: [Int] = []
        var sample = ReplicationHistory.Sample()
        /// The index of the server that it follows.
        var master: Int?
        var isCutOff = false
        var loadsUntil = 0
        var fencedUntil = 0
        var syncBeganAt: Int?
        var linkedAt = 0

        init(_ port: UInt16) { endpoint = Endpoint(host: "host", port: port) }
    }

    private final class Proxy {
        var rescue = MasterRescue()
        var servedStreamID = ""
        var nextTurnAt = 0
    }

    private static let stepMilliseconds = 20
    /// Ten times `down-after-milliseconds`.
    private static let linkDownMillisecondsMax = 10_000
    private var random: SeededGenerator
    private let rule: Rule
    private let servers = (1...3).map { Server($0) }
    private var proxies: [Proxy] = []
    private var syncMilliseconds = 0
    private var now = 0
    private var acknowledged: [Int] = []
    private var hasReadStaleData = false

    /// The master of each epoch.
    private var masters = [0]
    /// When each sentinel hears of the last epoch.
    private var informedAt = [0, 0, 0]
    private var lastLeader: Int?
    private var failovers: [(leader: Int, promotesAt: Int)] = []

    init(seed: UInt64, rule: Rule) {
        random = SeededGenerator(seed: seed)
        self.rule = rule
        proxies = (0..<number(1...3)).map { _ in Proxy() }
        syncMilliseconds = [200, 5000][number(0...1)]
        for replica in servers.dropFirst() { replica.master = 0 }
    }

    private func number(_ range: ClosedRange<Int>) -> Int { range.lowerBound + Int(random.next() >> 11) % range.count }
    private var masterIndex: Int { masters[masters.count - 1] }
    private var master: Server { servers[masterIndex] }
    private var linked: [Server] { servers.filter { $0.master == masterIndex && $0.linkedAt == now } }

    /// Returns what is wrong in the end.
    func play(_ fault: Fault) -> String? {
        run(number(200...600))
        let snapshot = (writes: master.writes, sample: master.sample)
        servers[2].isCutOff = fault == .stalePromotion
        run(number(300...900))
        if fault == .stalePromotion {
            servers[2].isCutOff = false
            promote(2, by: number(0...2))
        } else {
            master.writes = snapshot.writes
            master.sample = snapshot.sample
            master.loadsUntil = fault == .longLoading ? now + Self.linkDownMillisecondsMax + number(100...1000) : 0
            beginStream(at: master)
        }
        let epochs = masters.count
        run(rule == .waitForLoading ? 35_000 : 9000)
        let before = acknowledged.count
        run(500)
        if let lost = Set(acknowledged).subtracting(master.writes).min() { return "write \(lost) is lost" }
        if hasReadStaleData { return "a stale master was served" }
        if masters.count != epochs + 1 { return "\(masters.count - epochs) failovers" }
        return acknowledged.count > before ? nil : "writes stand still"
    }

    private func run(_ milliseconds: Int) {
        for _ in 0..<milliseconds / Self.stepMilliseconds {
            now += Self.stepMilliseconds
            finishFailovers()
            replicate()
            for proxy in proxies where now >= proxy.nextTurnAt { takeTurn(proxy) }
        }
    }

    // MARK: Servers

    private func beginStream(at server: Server) {
        server.sample.former = (server.sample.id, server.sample.offset)
        server.sample.id = "\(now)"
    }

    private func replicate() {
        // The sentinels' greetings raise the offset of a stale master too.
        master.sample.offset += 1
        for replica in servers where !replica.isCutOff {
            guard let source = replica.master.map({ servers[$0] }), now >= max(source.loadsUntil, source.fencedUntil) else {
                replica.syncBeganAt = nil
                continue
            }
            let shared = source.sample.former.flatMap { $0.id == replica.sample.id ? $0.offset : nil }
            let continues = replica.sample.id == source.sample.id || shared.map { replica.sample.offset <= $0 } == true
            replica.syncBeganAt = continues ? nil : replica.syncBeganAt ?? now
            guard replica.syncBeganAt.map({ now - $0 >= syncMilliseconds }) ?? true else { continue }
            replica.writes = source.writes
            replica.sample = source.sample
            replica.linkedAt = now
        }
    }

    // MARK: Sentinels

    private func promote(_ index: Int, by leader: Int) {
        for (other, server) in servers.enumerated() where other != masterIndex { server.master = other == index ? nil : index }
        beginStream(at: servers[index])
        masters.append(index)
        lastLeader = leader
        informedAt = (0..<3).map { $0 == leader ? now : now + number(20...2000) }
    }

    private func finishFailovers() {
        guard let failover = failovers.first, now >= failover.promotesAt else { return }
        failovers.removeFirst()
        let fit = servers.indices.filter { servers[$0].master != nil && now - servers[$0].linkedAt <= Self.linkDownMillisecondsMax }
        if let best = fit.max(by: { servers[$0].sample.offset < servers[$1].sample.offset }) { promote(best, by: failover.leader) }
    }

    private func report(of sentinel: Int) -> SentinelReport {
        let epoch = masters.count - (now >= informedAt[sentinel] ? 1 : 2)
        let isReconfiguring = sentinel == lastLeader && linked.isEmpty
        let monitored = servers[masters[isReconfiguring ? epoch - 1 : epoch]]
        var report = SentinelReport()
        report.claim = MasterClaim(servers[masters[epoch]].endpoint, epoch: UInt64(epoch))
        report.monitored = monitored.endpoint
        report.flags = isReconfiguring || failovers.contains { $0.leader == sentinel } ? ["failover_in_progress"] : []
        report.replicas = servers.filter { $0 !== monitored }.map { ReplicaState(endpoint: $0.endpoint, flags: [], isLinkUp: false, offset: 0) }
        return report
    }

    // MARK: Proxies

    private func takeTurn(_ proxy: Proxy) {
        proxy.nextTurnAt = now + number(20...100)
        guard proxy.servedStreamID == master.sample.id || admitsMaster(proxy) else { return }
        proxy.servedStreamID = master.sample.id
        if master.writes.count < acknowledged.count { hasReadStaleData = true }
        guard !linked.isEmpty else { return }
        // Only the first has clients that write.
        if proxy === proxies[0] {
            master.writes.append(now)
            replicate()
            acknowledged.append(now)
        }
        proxy.rescue.streamAdvanced(to: master.sample.offset, of: master.sample.id, isReplicated: true, now: now)
    }

    private func admitsMaster(_ proxy: Proxy) -> Bool {
        let isLoading = now < master.loadsUntil
        if rule == .noRescue { return !isLoading }
        if rule == .waitForLoading, isLoading { return false }
        var prospects = PromotionProspects()
        for sentinel in 0..<3 { prospects.reported(report(of: sentinel), by: SentinelID("\(sentinel)"), askedAt: now) }
        let applicant = MasterRescue.Master(master.sample, isLoading: isLoading, hasReplica: !linked.isEmpty)
        let others = prospects.servers(beside: master.endpoint)
        guard proxy.rescue.masterReported(applicant, servers: others, limitMilliseconds: 20_000, now: now) == .hold else { return true }
        for server in servers where others.contains(server.endpoint) { proxy.rescue.serverReported(server.endpoint, server.sample) }
        let holders = proxy.rescue.holders
        if !holders.isEmpty, rule != .noFence { master.fencedUntil = now + 200 }
        let claim = MasterClaim(master.endpoint, epoch: UInt64(masters.count - 1))
        if let leader = prospects.leaders(replacing: claim, byOneOf: Set(holders)).min().flatMap({ Int($0.text) }), report(of: leader).flags.isEmpty {
            failovers.append((leader, now + number(200...1200)))
        }
        return false
    }
}
