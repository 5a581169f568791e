import Access
import Bytes
import Diagnosis
import Sentinel
import Settings
import Watch

/// Asks the servers and sentinels in the picture of one pool what the findings need beyond what its watch knows.
package final class Checkup {
    package enum Depth {
        /// INFO alone, unless the server or the settings are new.
        case vitals
        /// Also the configuration, logins and rights.
        case audit
        /// Also the questions that were refused before.
        case everything
    }

    private let context: ServerContext
    /// Whether to try commands where ACL DRYRUN is refused, and to check the rights for ``Hint``s. A running instance spares Redis those questions.
    private let isThorough: Bool
    private var servers: [Endpoint: ServerCheckup] = [:]
    private var sentinels: [SentinelID: SentinelCheckup] = [:]
    /// The masters in the last round. What a server has said in another role is outdated.
    private var masters: Set<Endpoint> = []
    private var restoreKey: String?

    init(_ context: ServerContext, isThorough: Bool) {
        self.context = context
        self.isThorough = isThorough
    }

    var isWaiting: Bool { servers.values.contains(where: \.isWaiting) || sentinels.values.contains(where: \.isWaiting) }

    /// Returns the certificates of the servers and sentinels, by their addresses.
    func certificates(in picture: PoolPicture) -> [String: CertificateTerm] {
        var terms: [String: CertificateTerm] = [:]
        for (endpoint, server) in servers { terms["\(endpoint)"] = server.certificate }
        for witness in picture.sentinels.map(witness) { terms[witness.address] = witness.certificate }
        return terms
    }

    /// Returns whether a server has appeared, become a master or fallen silent since the last round.
    func isOutdated(by picture: PoolPicture) -> Bool {
        let hasNewMember: Bool = picture.groups.contains { group in
            group.master.map(masters.contains) == false || group.replicas.contains { servers[$0.endpoint] == nil }
        }
        return hasNewMember || picture.candidates.contains { servers[$0] == nil } || picture.restoreKey != restoreKey
    }

    /// - Parameter listsClients: whether an operator waits for the result, so that the servers may be asked for all their clients.
    func ask(_ picture: PoolPicture, depth: Depth, listsClients: Bool) {
        masters = Set(picture.groups.compactMap(\.master))
        restoreKey = picture.restoreKey
        let replicas: Set<Endpoint> = Set(picture.groups.flatMap(\.replicas).map(\.endpoint))
        let endpoints: Set<Endpoint> = masters.union(replicas).union(picture.candidates)
        for endpoint in Set(servers.keys).subtracting(endpoints) { servers.removeValue(forKey: endpoint)?.stop() }
        let accounts: [ServerAudit.Account] = accounts(for: picture.evidence.settings)
        for endpoint in endpoints {
            let server: ServerCheckup = servers[endpoint] ?? ServerCheckup(context, endpoint, triesRights: isThorough)
            servers[endpoint] = server
            server.hasPeers = !replicas.isEmpty
            if listsClients { server.listsClients = true }
            server.ask(accounts, depth: depth, restoreKey: replicas.contains(endpoint) ? restoreKey : nil)
        }
        for id in Set(sentinels.keys).subtracting(picture.sentinels.compactMap(\.id)) { sentinels.removeValue(forKey: id)?.stop() }
        for monitor in picture.sentinels {
            guard let id = monitor.id, let place = monitor.place else { continue }
            let sentinel: SentinelCheckup = sentinels[id] ?? SentinelCheckup()
            sentinels[id] = sentinel
            sentinel.ask(at: place.address, serverName: place.serverName, context, depth: depth)
        }
    }

    func stop() {
        for server in exchange(&servers, with: [:]).values { server.stop() }
        for sentinel in exchange(&sentinels, with: [:]).values { sentinel.stop() }
    }

    /// - Parameter isFinal: whether a server that has not answered yet counts as silent.
    func evidence(in picture: PoolPicture, isFinal: Bool) -> PoolEvidence {
        var evidence: PoolEvidence = picture.evidence
        evidence.groups = picture.groups.compactMap { self.evidence(of: $0, isFinal: isFinal) }.sorted { $0.master.address < $1.master.address }
        evidence.candidates = picture.candidates.compactMap { servers[$0]?.evidence }.sorted { $0.address < $1.address }
        evidence.sentinels = picture.sentinels.map(witness).sorted { $0.address < $1.address }
        if picture.restoreKey != nil, servers.values.contains(where: \.hasRestoreKey) {
            evidence.restorableMasters.formUnion(masters.map(\.description))
        }
        return evidence
    }

    /// Returns nil until the master of `group` has had its checkup.
    private func evidence(of group: PoolPicture.Group, isFinal: Bool) -> PoolEvidence.Group? {
        guard let endpoint = group.master, masters.contains(endpoint), let master = servers[endpoint] else { return nil }
        guard isFinal || ([endpoint] + group.replicas.map(\.endpoint)).allSatisfy({ servers[$0]?.hasResult == true }) else { return nil }
        let replicas: [ServerEvidence] = group.replicas.compactMap { replica in
            var evidence: ServerEvidence? = servers[replica.endpoint]?.evidence
            evidence?.isReportedOnline = replica.isReportedOnline
            evidence?.isEligible = replica.isEligible
            return evidence
        }
        return PoolEvidence.Group(master: master.evidence, replicas: replicas.sorted { $0.address < $1.address })
    }

    private func witness(_ monitor: PoolPicture.Monitor) -> PoolEvidence.Witness {
        var witness: PoolEvidence.Witness = monitor.witness
        guard let checkup = monitor.id.flatMap({ sentinels[$0] }) else { return witness }
        witness.certificate = checkup.certificate
        if checkup.isFailoverForbidden { witness.missingRules.append("+sentinel|failover") }
        return witness
    }

    private func accounts(for pool: Settings.Pool) -> [ServerAudit.Account] {
        let rights: RequiredRights = RequiredRights(pool, in: context.settings, includesHints: isThorough)
        let links: ChangingLogin.Login = ChangingLogin.Login(context.settings.redis.credentials)
        let watch: ChangingLogin.Login = context.redisLogin.configured
        let ofLinks = { [context] (needed: [RedisRight]) in ServerAudit.Account(settings: context.linkCredentials, login: links, rights: needed) }
        guard links != watch else { return [ofLinks(rights.links + rights.watch)] }
        // Without a password, clients log in as users that Mastergate does not know beforehand.
        let ofWatch: ServerAudit.Account = ServerAudit.Account(settings: context.watchCredentials, login: watch, rights: rights.watch)
        return links.password == nil ? [ofWatch] : [ofLinks(rights.links), ofWatch]
    }
}
