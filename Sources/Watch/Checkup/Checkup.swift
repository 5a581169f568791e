import Access
import Bytes
import Diagnosis
import Sentinel
import Settings

/// Asks the servers and sentinels of one pool what the findings need beyond what its watch knows.
package final class Checkup {
    package enum Depth {
        /// INFO alone, unless the server or the settings are new.
        case vitals
        /// Also the configuration, logins and rights.
        case audit
        /// Also the questions that were refused before.
        case everything
    }

    private unowned let pool: WatchedPool
    private var servers: [Endpoint: ServerCheckup] = [:]
    private var sentinels: [SentinelID: SentinelCheckup] = [:]
    private var awaitedSentinelCount = 0
    /// The masters in the last round. What a server has said in another role is outdated.
    private var masters: Set<Endpoint> = []
    private(set) var hasBegun = false
    /// Whether to try commands where ACL DRYRUN is refused. A running instance spares Redis those errors.
    var isThorough = false

    init(_ pool: WatchedPool) { self.pool = pool }

    package var isWaiting: Bool {
        awaitedSentinelCount > 0 || servers.values.contains(where: \.isWaiting) || sentinels.values.contains(where: \.isWaiting)
    }

    /// The certificates of the servers and sentinels, by their addresses.
    package var certificates: [String: CertificateTerm] {
        var terms: [String: CertificateTerm] = [:]
        for (endpoint, server) in servers { terms["\(endpoint)"] = server.certificate }
        guard let watcher = pool.sentinels else { return terms }
        for sentinel in watcher.monitors(of: pool.settings.masterName) { terms["\(watcher.address(of: sentinel))"] = self[sentinel]?.certificate }
        return terms
    }

    subscript(sentinel: SentinelConnection) -> SentinelCheckup? { sentinels[sentinel.id] }

    /// Whether a server has appeared or become a master since the last round.
    package var isOutdated: Bool {
        pool.watch.shards.contains { group in
            group.master.map(masters.contains) == false || group.followers.contains { servers[$0] == nil }
        }
    }

    /// - Parameter listsClients: whether an operator waits for the result, so that the servers may be asked for all their clients.
    package func ask(_ depth: Depth, listsClients: Bool = false) {
        hasBegun = true
        let groups = pool.watch.shards
        masters = Set(groups.compactMap(\.master))
        let endpoints = masters.union(groups.flatMap(\.followers)).union(pool.watch.candidates)
        for endpoint in Set(servers.keys).subtracting(endpoints) { servers.removeValue(forKey: endpoint)?.stop() }
        let accounts = accounts
        let hasPeers = groups.contains { !$0.followers.isEmpty }
        for endpoint in endpoints {
            let server = servers[endpoint] ?? ServerCheckup(pool.context, endpoint, triesRights: isThorough)
            servers[endpoint] = server
            server.hasPeers = hasPeers
            if listsClients { server.listsClients = true }
            server.ask(accounts, depth: depth)
        }
        askSentinels(depth)
    }

    private func askSentinels(_ depth: Depth) {
        let monitors = pool.sentinels?.monitors(of: pool.settings.masterName) ?? []
        for id in Set(sentinels.keys).subtracting(monitors.map(\.id)) { sentinels.removeValue(forKey: id)?.stop() }
        for sentinel in monitors where sentinel.isAnswering {
            let checkup = sentinels[sentinel.id] ?? SentinelCheckup()
            sentinels[sentinel.id] = checkup
            checkup.ask(sentinel, pool.context, depth: depth)
            // The name tells the sentinel's machine once it is resolved.
            if let name = pool.sentinels?.announcedAddress(of: sentinel), name.address == nil {
                awaitedSentinelCount += 1
                pool.context.resolve(name, isUrgent: false) { [weak self] _ in self?.awaitedSentinelCount -= 1 }
            }
            guard sentinel.isInTilt != nil || depth == .everything else { continue }
            awaitedSentinelCount += 1
            sentinel.checkFitness { [weak self] _ in self?.awaitedSentinelCount -= 1 }
        }
        guard let leader = (pool.watch as? MasterWatch)?.changes.leader else { return }
        awaitedSentinelCount += 1
        leader.survey { [weak self] in self?.awaitedSentinelCount -= 1 }
    }

    func stop() {
        hasBegun = false
        for server in exchange(&servers, with: [:]).values { server.stop() }
        for sentinel in exchange(&sentinels, with: [:]).values { sentinel.stop() }
    }

    /// Returns nil until the master of `group` has had its checkup.
    ///
    /// - Parameters:
    ///   - links: the context of that master.
    ///   - isFinal: whether a server that has not answered yet counts as silent.
    func evidence(of group: Shard, _ links: WatchContext, isFinal: Bool) -> PoolEvidence.Group? {
        guard let endpoint = group.master, masters.contains(endpoint), let master = servers[endpoint] else { return nil }
        guard isFinal || ([endpoint] + group.followers).allSatisfy({ servers[$0]?.hasResult == true }) else { return nil }
        let replicas = group.replicas.filter { !$0.isFormerMaster }.compactMap { replica in
            var evidence = servers[replica.endpoint]?.evidence
            evidence?.isReportedOnline = replica.isOnline || replica.successorAddress != nil
            evidence?.isEligible = links.replication.arbiter?.mayPromote(replica.endpoint, at: links) ?? true
            return evidence
        }
        return PoolEvidence.Group(master: master.evidence, replicas: replicas.sorted { $0.address < $1.address })
    }

    var evidenceOfCandidates: [ServerEvidence] { pool.watch.candidates.compactMap { servers[$0]?.evidence }.sorted { $0.address < $1.address } }

    private var accounts: [ServerAudit.Account] {
        let context = pool.context
        let rights = RequiredRights(pool.settings, in: context.settings)
        let links = ChangingLogin.Login(context.settings.redis.credentials)
        let watch = context.redisLogin.configured
        let ofLinks = { (needed: [RedisRight]) in ServerAudit.Account(settings: context.linkCredentials, login: links, rights: needed) }
        guard links != watch else { return [ofLinks(rights.links + rights.watch)] }
        // Without a password, clients log in as users that Mastergate does not know beforehand.
        let ofWatch = ServerAudit.Account(settings: context.watchCredentials, login: watch, rights: rights.watch)
        return links.password == nil ? [ofWatch] : [ofLinks(rights.links), ofWatch]
    }
}
