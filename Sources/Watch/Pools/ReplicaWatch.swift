import Access
import Bytes
import Diagnosis
import EventLoop
import Logging
import Routing
import Servers
import Settings

/// Learns from the observers how much of the master's data each replica has, and tells every loop which of them may answer reads.
///
///     master answers ──▶ its replicas are asked ──▶ ``ReplicaProgress`` ──▶ every loop gets ``ReadServers``
///
/// A frozen replica keeps its connections open. So a slow replica loses its links, but only if a healthy server can take its reads.
final class ReplicaWatch {
    /// The wait between two reports of a master, in milliseconds. Reads stay with the master that long after a write.
    private static let intervalMilliseconds = Pace.information
    private static let firstIntervalMilliseconds = 10
    /// How long to wait for the first answers before there are no replicas, in milliseconds.
    private static let introductionMilliseconds = 2000

    private final class Group {
        /// The index of the master's pool.
        let pool: Int
        let since: Int
        var progress = ReplicaProgress()
        var master: Endpoint?
        /// The replicas that the master names itself.
        var named: [Endpoint] = []
        /// Those that the watch takes for sound.
        var online: [Endpoint] = []
        var servers: [Endpoint: ServerInterest] = [:]
        /// The routes of the loops' links to the replicas that get reads.
        var links: [Endpoint: WatchContext] = [:]
        /// The servers that have neither answered nor failed yet.
        var awaited: Set<Endpoint> = []
        var published: ReadServers?

        init(_ pool: Int, now: Int) { (self.pool, since) = (pool, now) }

        /// The sentinels list every address that a replica has ever had.
        func isGone(_ server: Endpoint) -> Bool { server != master && servers[server]?.observer.failure != nil && !(named + online).contains(server) }
    }

    private let context: WatchContext
    private weak var watch: (any MasterFinder)?
    private var groups: [Int: Group] = [:]
    private var timer: LoopTimer?
    private var followedAt = 0

    init(_ context: WatchContext, _ watch: (any MasterFinder)?) {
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
        groups.values.forEach(drop)
    }

    private func drop(_ group: Group) {
        for server in group.servers.keys { remove(server, from: group) }
        groups[group.pool] = nil
        context.events.readServersChanged(nil, ofPool: group.pool)
    }

    private func remove(_ endpoint: Endpoint, from group: Group) {
        let server = group.servers.removeValue(forKey: endpoint)
        server?.observer.identified(asStranger: false)
        server?.cancel()
        group.links.removeValue(forKey: endpoint).map(context.events.dropNode)
        group.awaited.remove(endpoint)
        group.progress.lost(endpoint)
    }

    /// Observes all servers that the watch knows now.
    private func follow() {
        followedAt = now
        let known = watch?.shards ?? []
        for place in known {
            let group = groups[place.pool] ?? Group(place.pool, now: now)
            groups[place.pool] = group
            let hasOtherMaster = exchange(&group.master, with: place.master) != place.master
            group.online = place.replicas.filter(\.isOnline).map(\.endpoint)
            // The watch and the master may know the same replica by different names.
            let endpoints = Set((place.followers.isEmpty ? group.named : place.followers) + (place.master.map { [$0] } ?? []))
            for endpoint in endpoints where group.servers[endpoint] == nil { add(endpoint, to: group) }
            for endpoint in group.servers.keys where !endpoints.contains(endpoint) { remove(endpoint, from: group) }
            let master = place.master.flatMap { group.servers[$0] }
            if hasOtherMaster {
                master?.observer.identified(asStranger: false)
                master?.ask()
            }
            // The master's first report tells its replicas from strangers.
            for (endpoint, server) in group.servers where server === master || place.master.map(group.awaited.contains) != true {
                // Usually the replicas are asked sooner, when the master has answered.
                server.intervalMilliseconds = group.isGone(endpoint) ? Pace.follower : (server === master ? 1 : 2) * Self.intervalMilliseconds
                if group.awaited.contains(endpoint) { server.ask() }
            }
            publish(group)
        }
        for (pool, group) in groups where !known.contains(where: { $0.pool == pool }) { drop(group) }
    }

    private func add(_ endpoint: Endpoint, to group: Group) {
        group.awaited.insert(endpoint)
        group.servers[endpoint] = context.observers.observe(endpoint, .replication) { [unowned self, unowned group] event in
            guard let server = group.servers[endpoint] else { return }
            if endpoint == group.master { masterObserved(event, endpoint, server, group) } else { replicaObserved(event, endpoint, server, group) }
        }
    }

    private func masterObserved(_ event: ServerInterest.Event, _ endpoint: Endpoint, _ server: ServerInterest, _ group: Group) {
        if server.hasOutcome { group.awaited.remove(endpoint) }
        guard case .answered(let answer, _) = event else { return publish(group) }
        guard let report = answer.information.replication, report.isMaster else { return }
        group.named = report.replicas
        group.progress.masterAnswered(report, askedAt: answer.askedAt)
        for (other, replica) in group.servers where other != endpoint && !group.isGone(other) { replica.ask() }
    }

    private func replicaObserved(_ event: ServerInterest.Event, _ endpoint: Endpoint, _ server: ServerInterest, _ group: Group) {
        defer { publish(group) }
        switch event {
        case .answered(let answer, let address):
            guard let report = answer.information.replication else {
                return failed(endpoint, server, group, answer.information.refusal?.failure ?? ServerFailure(.other, "unreadable answer to INFO"))
            }
            group.awaited.remove(endpoint)
            server.observer.identified(asStranger: group.progress.isStranger(report))
            if let reason = reasonToAvoid(server, in: group) { return leave(endpoint, group, reason) }
            group.progress.replicaAnswered(endpoint, report)
            if !report.isMaster { open(endpoint, server, group, at: address) }
        case .overdue: if let reason = reasonToAvoid(server, in: group) { failed(endpoint, server, group, reason) }
        case .interrupted: group.progress.interrupted(endpoint)
        case .lost(let reason): failed(endpoint, server, group, reason)
        }
    }

    /// Returns why a replica should answer no reads; nil if it may.
    private func reasonToAvoid(_ server: ServerInterest, in group: Group) -> ServerFailure? {
        let problem = server.observer.state.problem.map { ServerFailure(.other, $0) }
        guard server.observer.state == .slow else { return server.observer.state.isServing ? nil : problem }
        let replicas = group.progress.usable().filter(\.isConnected).map(\.endpoint)
        let hasSubstitute = group.servers.contains { endpoint, other in
            // When all become slow at once, those that were asked later still seem healthy.
            guard other.observer.state == .healthy,
                other.record?.report(on: .replication, askedAfter: server.observer.lateSince ?? .min) != nil
            else { return false }
            return endpoint == group.master ? reading.policy != .replica : replicas.contains(endpoint)
        }
        return hasSubstitute ? problem : nil
    }

    private func failed(_ endpoint: Endpoint, _ server: ServerInterest, _ group: Group, _ reason: ServerFailure) {
        if group.awaited.remove(endpoint) != nil {
            let contact = context.serverContact.unproven(true, isAnnounced: context.areReplicasAnnounced)
            let words = ContactFault(server.observer.state == .unknown ? .silence : reason, contact)?.description ?? reason.description
            context.log.warning("a replica cannot be used for reads", metadata: ["replica": "\(context.tried(endpoint))", "error": "\(words)"])
        }
        leave(endpoint, group, reason)
    }

    private func open(_ endpoint: Endpoint, _ server: ServerInterest, _ group: Group, at address: SocketAddress) {
        let links = group.links[endpoint] ?? context.events.makeNode(ofPool: context.pool, named: "\(endpoint)", as: .replica)
        group.links[endpoint] = links
        links.routes.lead(to: address, serverName: server.observer.serverName)
    }

    private func isNear(_ server: ServerObserver?) -> Bool {
        guard !reading.zone.isEmpty, let server, let report = server.record.report(on: .replication) else { return true }
        if let range = try? CIDRRange(parsing: reading.zone), let ip = server.address?.ip { return range.contains(ip) }
        return report.identity?.zone == reading.zone
    }

    /// Cuts the links to a replica, so that the reads in flight run elsewhere.
    private func leave(_ endpoint: Endpoint, _ group: Group, _ reason: ServerFailure) {
        group.progress.lost(endpoint)
        guard let links = group.links.removeValue(forKey: endpoint) else { return }
        context.log.notice("a replica no longer gets reads", metadata: ["replica": "\(endpoint)", "error": "\(reason)"])
        context.events.dropNode(links)
    }

    /// Returns whether every replica that the master knows has answered, or has had time to.
    private func isComplete(_ group: Group) -> Bool {
        if now - group.since > Self.introductionMilliseconds { return true }
        return group.master != nil && group.servers.count > group.named.count && group.awaited.isEmpty
    }

    private var lagLimit: ReplicaProgress.Limit {
        switch reading.lagMax {
        case .any: .none
        case .milliseconds(let most): .milliseconds(most, sparesUnmeasured: reading.isLagMaxDefault)
        case .bytes(let most): .bytes(most)
        }
    }

    private func publish(_ group: Group) {
        let master = group.master.flatMap { group.servers[$0]?.observer }
        let hasMaster: Bool = master?.isAnswering == true && master?.state.isServing == true
        let states = group.progress.usable(within: lagLimit, hasMaster: hasMaster)
        let areAllBehind: Bool = states.isEmpty && !group.progress.usable().isEmpty
        let fallsBack: Bool = reading.policy == .replica && reading.isLagMaxDefault && areAllBehind
        let policy: Settings.Reading.Policy = fallsBack ? .preferReplica : reading.policy
        let replicas = states.compactMap { state -> ReadServers.Replica? in
            guard let server = group.servers[state.endpoint], let links = group.links[state.endpoint], state.endpoint != group.master
            else { return nil }
            return ReadServers.Replica(
                node: links.pool, isConnected: state.isConnected, coveredUntil: state.coveredUntil, isNear: isNear(server.observer))
        }
        // The loops notice by themselves when a master closes or refuses connections.
        let isMasterSilent = master?.state.isOutOfReach == true && master?.isOverdue == true && !replicas.isEmpty
        let isComplete = isComplete(group)
        var servers = ReadServers(
            named: policy.rawValue, isConsistent: reading.isConsistent, replicas: replicas, isMasterSilent: isMasterSilent,
            isComplete: isComplete)
        servers.isMasterNear = isNear(master)
        servers.isMasterSlow =
            master?.state == .slow && states.contains { $0.isConnected && group.servers[$0.endpoint]?.observer.state == .healthy }
        guard servers != group.published else { return }
        if servers.replicas.map(\.node) != group.published?.replicas.map(\.node) {
            let names = states.map { "\($0.endpoint)" }.joined(separator: ", ")
            context.log.info("replicas that answer reads", metadata: ["replicas": "\(names.isEmpty ? "none" : names)"])
        }
        group.published = servers
        context.events.readServersChanged(servers, ofPool: group.pool)
    }
}
