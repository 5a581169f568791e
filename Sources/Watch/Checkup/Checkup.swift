import Access
import Bytes
import Diagnosis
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

    package static let roundMilliseconds = 10_000

    private unowned let pool: WatchedPool
    private var servers: [Endpoint: ServerCheckup] = [:]
    private var awaitedSentinelCount = 0
    /// The masters in the last round. What a server has said in another role is outdated.
    private var masters: Set<Endpoint> = []
    private(set) var hasBegun = false
    /// Whether to audit the default user, which is seldom restricted, and to try commands where ACL DRYRUN is refused. A running instance
    /// spares Redis both.
    var isThorough = false

    init(_ pool: WatchedPool) { self.pool = pool }

    package var isWaiting: Bool { awaitedSentinelCount > 0 || servers.values.contains(where: \.isWaiting) }

    /// Whether a server has appeared or become a master since the last round.
    package var isOutdated: Bool {
        pool.watch.shards.contains { group in
            group.master.map(masters.contains) == false || group.followers.contains { servers[$0] == nil }
        }
    }

    package func ask(_ depth: Depth) {
        hasBegun = true
        let groups = pool.watch.shards
        masters = Set(groups.compactMap(\.master))
        let endpoints = masters.union(groups.flatMap(\.followers)).union(pool.watch.candidates)
        for endpoint in Set(servers.keys).subtracting(endpoints) { servers.removeValue(forKey: endpoint)?.stop() }
        let accounts = accounts
        for endpoint in endpoints {
            let server = servers[endpoint] ?? ServerCheckup(pool.context, endpoint, triesRights: isThorough)
            servers[endpoint] = server
            server.ask(accounts, depth: depth)
        }
        for sentinel in pool.sentinels?.monitors(of: pool.settings.masterName) ?? [] where sentinel.isAnswering {
            guard sentinel.isInTilt != nil || depth == .everything else { continue }
            awaitedSentinelCount += 1
            sentinel.checkFitness { [weak self] _ in self?.awaitedSentinelCount -= 1 }
        }
        guard let leader = (pool.watch as? MasterWatch)?.leader else { return }
        awaitedSentinelCount += 1
        leader.survey { [weak self] in self?.awaitedSentinelCount -= 1 }
    }

    func stop() {
        hasBegun = false
        for server in exchange(&servers, with: [:]).values { server.stop() }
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
        func account(_ settings: String, _ login: ChangingLogin.Login, _ rights: [RedisRight]) -> ServerAudit.Account {
            ServerAudit.Account(settings: settings, login: login, rights: login.user != nil || isThorough ? rights : [])
        }
        guard links != watch else { return [account(context.linkCredentials, links, rights.links + rights.watch)] }
        // Without a password, clients log in as users that Mastergate does not know beforehand.
        let ofLinks = links.password == nil ? [] : [account(context.linkCredentials, links, rights.links)]
        return ofLinks + [account(context.watchCredentials, watch, rights.watch)]
    }
}
