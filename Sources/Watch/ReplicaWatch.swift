import Access
import Bytes
import EventLoop
import Logging
import Routing
import Sentinel
import Settings

/// A master and its replicas, as far as its watch knows them.
package struct ReplicaGroup {
    /// The index of the master's pool.
    let pool: Int
    let master: Endpoint?
    let replicas: [Endpoint]
}

/// Asks the replicas of a pool how much of the master's data they have, and tells every loop which of them may answer reads.
///
///     master answers ──▶ its replicas are asked ──▶ ``ReplicaProgress`` ──▶ every loop gets ``ReadServers``
///
/// A replica that is frozen keeps its connections open. So one that is silent while others answer loses its links.
final class ReplicaWatch {
    /// The wait between two questions, in milliseconds. Reads stay with the master that long after a write.
    private static let intervalMilliseconds = 100
    private static let firstIntervalMilliseconds = 10
    /// How long a server may be silent while others answer, in milliseconds.
    private static let silenceMilliseconds = 400
    /// How long to wait for the first answers before there are no replicas, in milliseconds.
    private static let introductionMilliseconds = 2000

    private final class Server {
        var connection: ServerConnection<ReplicationQuestions>?
        var answeredAt = 0
        /// How often the connection was lost since the last answer.
        var lossCount = 0
        /// The route of the loops' links to it; nil until it has answered as a replica.
        var links: WatchContext?
        var isOpen = false
        var isNear = true
    }

    private final class Group {
        /// The index of the master's pool.
        let pool: Int
        let since: Int
        var progress = ReplicaProgress()
        var master: Endpoint?
        /// The replicas that the master names itself.
        var named: [Endpoint] = []
        var servers: [Endpoint: Server] = [:]
        var published: ReadServers?

        init(_ pool: Int, now: Int) { (self.pool, since) = (pool, now) }
    }

    private let context: WatchContext
    private weak var watch: (any PoolWatch)?
    private var groups: [Int: Group] = [:]
    private var timer: LoopTimer?
    private var followedAt = 0

    init(_ context: WatchContext, _ watch: any PoolWatch) {
        self.context = context
        self.watch = watch
    }

    private var now: Int { context.loop.nowMilliseconds }
    private var reading: Settings.Reading { context.settings.redis.reading }

    func start() {
        timer = LoopTimer(context.loop, milliseconds: Self.firstIntervalMilliseconds, repeating: true) { [unowned self] in
            // The first reads wait for the first answers.
            if now - followedAt >= Self.intervalMilliseconds || !groups.values.allSatisfy(isComplete) || groups.isEmpty { follow() }
        }
        follow()
    }

    /// Ends the questions. Reads go to the masters from then on.
    func stop() {
        timer = nil
        for (pool, group) in groups {
            for server in group.servers.values { end(server) }
            context.events.readServersChanged(nil, ofPool: pool)
        }
        groups = [:]
    }

    private func end(_ server: Server) {
        server.connection?.close()
        server.links?.routes.close()
    }

    /// Asks all servers that the watch knows now.
    private func follow() {
        followedAt = now
        let known = watch?.replicaGroups ?? []
        for place in known {
            let group = groups[place.pool] ?? Group(place.pool, now: now)
            groups[place.pool] = group
            group.master = place.master
            // The watch and the master may know the same replica by different names.
            let endpoints = Set((place.replicas.isEmpty ? group.named : place.replicas) + (place.master.map { [$0] } ?? []))
            for endpoint in endpoints where group.servers[endpoint] == nil { add(endpoint, to: group) }
            for (endpoint, server) in group.servers where !endpoints.contains(endpoint) {
                end(server)
                group.servers[endpoint] = nil
                group.progress.lost(endpoint)
            }
            let master = place.master.flatMap { group.servers[$0] }
            master?.connection?.ask()
            // Usually they are asked when the master has answered.
            if master == nil || now - (master?.answeredAt ?? 0) > 2 * Self.intervalMilliseconds { askReplicas(of: group) }
            for (endpoint, server) in group.servers where isSilent(server, in: group) { leave(endpoint, server, group, "silent while others answer") }
            publish(group)
        }
        for (pool, group) in groups where !known.contains(where: { $0.pool == pool }) {
            for server in group.servers.values { end(server) }
            groups[pool] = nil
            context.events.readServersChanged(nil, ofPool: pool)
        }
    }

    private func add(_ endpoint: Endpoint, to group: Group) {
        let server = Server()
        group.servers[endpoint] = server
        server.connection = ServerConnection(context, endpoint, ReplicationQuestions(asksForZone: !reading.zone.isEmpty)) {
            [unowned self, unowned group, unowned server] in
            answered($0, endpoint, server, group)
        }
    }

    private func askReplicas(of group: Group) {
        for (endpoint, server) in group.servers where endpoint != group.master { server.connection?.ask() }
    }

    private func answered(_ answer: ServerConnection<ReplicationQuestions>.Answer, _ endpoint: Endpoint, _ server: Server, _ group: Group) {
        defer { if endpoint != group.master { publish(group) } }
        switch answer {
        case .found(let report, let address, let askedAt):
            (server.answeredAt, server.lossCount) = (now, 0)
            if endpoint == group.master {
                guard report.isMaster else { return }
                group.named = report.replicas
                group.progress.masterAnswered(report, askedAt: askedAt)
                askReplicas(of: group)
            } else {
                group.progress.replicaAnswered(endpoint, report)
                if !report.isMaster { open(endpoint, server, address) }
            }
        case .lost(let reason):
            server.lossCount += 1
            group.progress.interrupted(endpoint)
            // Sentinels cut the connections of every server that they reconfigure.
            guard server.lossCount > 1 else { return server.connection?.ask() ?? () }
            if server.lossCount == 2, server.answeredAt == 0, endpoint != group.master {
                let manner = context.mannerTowardsServers.unproven(true, isAnnounced: context.areReplicasAnnounced)
                let words = TroubleCause.words(reason, of: .redis, manner) ?? reason
                context.log.warning("a replica cannot be used for reads", metadata: ["replica": "\(context.tried(endpoint))", "error": "\(words)"])
            }
            leave(endpoint, server, group, reason)
        }
    }

    private func open(_ endpoint: Endpoint, _ server: Server, _ address: SocketAddress) {
        let links = server.links ?? context.events.makeNode(ofPool: context.pool, named: "\(endpoint)", as: .replica)
        (server.links, server.isNear) = (links, isNear(server, address))
        _ = links.routes.open(address, serverName: endpoint.host)
        server.isOpen = true
    }

    private func isNear(_ server: Server, _ address: SocketAddress) -> Bool {
        guard !reading.zone.isEmpty else { return true }
        if let range = try? CIDRRange(parsing: reading.zone), let ip = address.ip { return range.contains(ip) }
        return server.connection?.questions.zone == reading.zone
    }

    /// Cuts the links to a replica, so that the reads in flight run elsewhere.
    private func leave(_ endpoint: Endpoint, _ server: Server, _ group: Group, _ reason: String) {
        group.progress.lost(endpoint)
        guard server.isOpen else { return }
        context.log.notice("reads leave a replica", metadata: ["replica": "\(endpoint)", "error": "\(reason)"])
        server.isOpen = false
        server.links?.routes.close()
    }

    private func isSilent(_ server: Server, in group: Group) -> Bool {
        guard let askedAt = server.connection?.askedAt, now - askedAt > Self.silenceMilliseconds else { return false }
        return group.servers.values.contains { now - $0.answeredAt < 2 * Self.intervalMilliseconds }
    }

    /// Returns whether every replica that the master knows has answered, or has had time to.
    private func isComplete(_ group: Group) -> Bool {
        if now - group.since > Self.introductionMilliseconds { return true }
        guard let master = group.master.flatMap({ group.servers[$0] }), master.answeredAt > 0 else { return false }
        return group.servers.count > group.named.count && group.servers.values.allSatisfy { $0.answeredAt > 0 || $0.lossCount > 1 }
    }

    private func publish(_ group: Group) {
        let states =
            switch reading.lagMax {
            case .any: group.progress.usable()
            case .milliseconds(let most): group.progress.usable(lagMax: most)
            case .bytes(let most): group.progress.usable(bytesMax: most)
            }
        let replicas = states.compactMap { state -> ReadServers.Replica? in
            guard let server = group.servers[state.endpoint], server.isOpen, let links = server.links, state.endpoint != group.master
            else { return nil }
            return ReadServers.Replica(node: links.pool, isConnected: state.isConnected, coveredUntil: state.coveredUntil, isNear: server.isNear)
        }
        let isMasterSilent = group.master.flatMap { group.servers[$0] }.map { isSilent($0, in: group) } ?? false
        let isComplete = isComplete(group)
        let servers = ReadServers(
            named: reading.policy.rawValue, isConsistent: reading.isConsistent, replicas: replicas, isMasterSilent: isMasterSilent,
            isComplete: isComplete)
        guard servers != group.published else { return }
        if servers.replicas.map(\.node) != group.published?.replicas.map(\.node) {
            let names = states.map { "\($0.endpoint)" }.joined(separator: ", ")
            context.log.info("replicas that answer reads", metadata: ["replicas": "\(names.isEmpty ? "none" : names)"])
        }
        group.published = servers
        context.events.readServersChanged(servers, ofPool: group.pool)
    }
}
