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

/// Learns from the observers how much of the master's data each replica has, and tells every loop which of them may answer reads.
///
///     master answers ──▶ its replicas are asked ──▶ ``ReplicaProgress`` ──▶ every loop gets ``ReadServers``
///
/// A frozen replica keeps its connections open. So a slow replica loses its links, but only if a healthy server can take its reads.
final class ReplicaWatch {
    /// The wait between two reports of a master, in milliseconds. Reads stay with the master that long after a write.
    private static let intervalMilliseconds = ServerObserver.informationMilliseconds
    private static let firstIntervalMilliseconds = 10
    /// How long to wait for the first answers before there are no replicas, in milliseconds.
    private static let introductionMilliseconds = 2000

    private final class Server {
        var interest: ServerInterest?
        /// Whether it has answered or failed to.
        var isKnown = false
        var state: ServerState { interest?.observer.state ?? .unknown }
        /// The route of the loops' links to it; nil until it has answered as a replica.
        var links: WatchContext?
        var isOpen = false
        var isNear = true
        /// When it was asked the last question that it has answered, in monotonic milliseconds.
        var provenAt = 0
        /// The middle of the wait that has made it slow; nil if none has.
        var lateSince: Int?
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
        server.interest?.observer.identified(asStranger: false)
        server.interest?.cancel()
        server.links?.routes.close()
    }

    /// Observes all servers that the watch knows now.
    private func follow() {
        followedAt = now
        let known = watch?.replicaGroups ?? []
        for place in known {
            let group = groups[place.pool] ?? Group(place.pool, now: now)
            groups[place.pool] = group
            let hasOtherMaster = exchange(&group.master, with: place.master) != place.master
            // The watch and the master may know the same replica by different names.
            let endpoints = Set((place.replicas.isEmpty ? group.named : place.replicas) + (place.master.map { [$0] } ?? []))
            for endpoint in endpoints where group.servers[endpoint] == nil { add(endpoint, to: group) }
            for (endpoint, server) in group.servers where !endpoints.contains(endpoint) {
                end(server)
                group.servers[endpoint] = nil
                group.progress.lost(endpoint)
            }
            let master = place.master.flatMap { group.servers[$0] }
            if hasOtherMaster {
                master?.interest?.observer.identified(asStranger: false)
                master?.interest?.ask()
            }
            // The master's first report tells its replicas from strangers.
            for server in group.servers.values where server === master || master?.isKnown != false {
                // Usually the replicas are asked sooner, when the master has answered.
                server.interest?.intervalMilliseconds = (server === master ? 1 : 2) * Self.intervalMilliseconds
                if !server.isKnown { server.interest?.ask() }
            }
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
        server.interest = context.observers.observe(endpoint, .replication) { [unowned self, unowned group, unowned server] event in
            noteTimes(of: event, server)
            if endpoint == group.master { masterObserved(event, server, group) } else { replicaObserved(event, endpoint, server, group) }
        }
    }

    private func noteTimes(of event: ServerInterest.Event, _ server: Server) {
        if case .answered(let answer, _) = event { server.provenAt = answer.askedAt }
        if case .overdue = event { server.lateSince = server.lateSince ?? now - context.settings.redis.probeTimeoutMilliseconds / 2 }
        if server.state != .slow { server.lateSince = nil }
    }

    private func masterObserved(_ event: ServerInterest.Event, _ server: Server, _ group: Group) {
        if case .lost = event { server.isKnown = true }
        guard case .answered(let answer, let address) = event else { return publish(group) }
        server.isNear = isNear(address, zone: answer.identity?.zone)
        server.isKnown = true
        guard let report = answer.information.replication, report.isMaster else { return }
        group.named = report.replicas
        group.progress.masterAnswered(report, askedAt: answer.askedAt)
        for replica in group.servers.values where replica !== server { replica.interest?.ask() }
    }

    private func replicaObserved(_ event: ServerInterest.Event, _ endpoint: Endpoint, _ server: Server, _ group: Group) {
        defer { publish(group) }
        switch event {
        case .answered(let answer, let address):
            guard let report = answer.information.replication else {
                return failed(endpoint, server, group, answer.information.refusal?.failure ?? ServerFailure(.other, "unreadable answer to INFO"))
            }
            server.isKnown = true
            server.interest?.observer.identified(asStranger: group.progress.isStranger(report))
            if let reason = reasonToAvoid(server, in: group) { return leave(endpoint, server, group, reason) }
            group.progress.replicaAnswered(endpoint, report)
            if !report.isMaster { open(endpoint, server, address, zone: answer.identity?.zone) }
        case .overdue: if let reason = reasonToAvoid(server, in: group) { failed(endpoint, server, group, reason) }
        case .interrupted: group.progress.interrupted(endpoint)
        case .lost(let reason): failed(endpoint, server, group, reason)
        }
    }

    /// Returns why a replica should answer no reads; nil if it may.
    private func reasonToAvoid(_ server: Server, in group: Group) -> ServerFailure? {
        let problem = server.state.problem.map { ServerFailure(.other, $0) }
        guard server.state == .slow else { return server.state.isServing ? nil : problem }
        let replicas = group.progress.usable().filter(\.isConnected).map(\.endpoint)
        let hasSubstitute = group.servers.contains { endpoint, other in
            // When all become slow at once, those that were asked later still seem healthy.
            guard other.state == .healthy, other.provenAt > server.lateSince ?? Int.min else { return false }
            return endpoint == group.master ? reading.policy != .replica : replicas.contains(endpoint)
        }
        return hasSubstitute ? problem : nil
    }

    private func failed(_ endpoint: Endpoint, _ server: Server, _ group: Group, _ reason: ServerFailure) {
        if !exchange(&server.isKnown, with: true) {
            let manner = context.mannerTowardsServers.unproven(true, isAnnounced: context.areReplicasAnnounced)
            let words = TroubleCause.words(server.state == .unknown ? .silence : reason, of: .redis, manner) ?? reason.description
            context.log.warning("a replica cannot be used for reads", metadata: ["replica": "\(context.tried(endpoint))", "error": "\(words)"])
        }
        leave(endpoint, server, group, reason)
    }

    private func open(_ endpoint: Endpoint, _ server: Server, _ address: SocketAddress, zone: String?) {
        let links = server.links ?? context.events.makeNode(ofPool: context.pool, named: "\(endpoint)", as: .replica)
        server.links = links
        server.isNear = isNear(address, zone: zone)
        _ = links.routes.open(address, serverName: server.interest?.observer.serverName ?? endpoint.host)
        server.isOpen = true
    }

    private func isNear(_ address: SocketAddress, zone: String?) -> Bool {
        guard !reading.zone.isEmpty else { return true }
        if let range = try? CIDRRange(parsing: reading.zone), let ip = address.ip { return range.contains(ip) }
        return zone == reading.zone
    }

    /// Cuts the links to a replica, so that the reads in flight run elsewhere.
    private func leave(_ endpoint: Endpoint, _ server: Server, _ group: Group, _ reason: ServerFailure) {
        group.progress.lost(endpoint)
        guard server.isOpen else { return }
        context.log.notice("a replica no longer gets reads", metadata: ["replica": "\(endpoint)", "error": "\(reason)"])
        server.isOpen = false
        server.links?.routes.close()
    }

    /// Returns whether every replica that the master knows has answered, or has had time to.
    private func isComplete(_ group: Group) -> Bool {
        if now - group.since > Self.introductionMilliseconds { return true }
        guard let master = group.master.flatMap({ group.servers[$0] }), master.isKnown else { return false }
        return group.servers.count > group.named.count && group.servers.values.allSatisfy(\.isKnown)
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
        // The loops notice by themselves when a master closes or refuses connections.
        let master = group.master.flatMap { group.servers[$0]?.interest?.observer }
        let isMasterSilent = master?.state == .unreachable && master?.isOverdue == true && !replicas.isEmpty
        let isComplete = isComplete(group)
        var servers = ReadServers(
            named: reading.policy.rawValue, isConsistent: reading.isConsistent, replicas: replicas, isMasterSilent: isMasterSilent,
            isComplete: isComplete)
        servers.isMasterNear = group.master.flatMap { group.servers[$0]?.isNear } ?? true
        servers.isMasterSlow =
            master?.state == .slow && states.contains { $0.isConnected && group.servers[$0.endpoint]?.interest?.observer.state == .healthy }
        guard servers != group.published else { return }
        if servers.replicas.map(\.node) != group.published?.replicas.map(\.node) {
            let names = states.map { "\($0.endpoint)" }.joined(separator: ", ")
            context.log.info("replicas that answer reads", metadata: ["replicas": "\(names.isEmpty ? "none" : names)"])
        }
        group.published = servers
        context.events.readServersChanged(servers, ofPool: group.pool)
    }
}
