import Bytes
import EventLoop
import Forwarding
import Logging
import Observability
import Sentinel

/// Serves configured servers without sentinels. A single server is used as soon as it answers. Of several servers, the one that reports
/// being the master is used. Names are followed to new addresses.
///
///     unknown ──answers──▶ serving ──becomes a replica──▶ held ──a master answers──▶ serving
///                                                          └──timed out──▶ serving, although it is a replica
final class FixedUpstream: PoolWatch {
    /// How often names are resolved again.
    private static let lookupMilliseconds = 5000
    /// The longest wait for another master at a numeric address; see ``patienceMilliseconds(with:)``.
    private static let addressPatienceMilliseconds = 2000
    /// How often a persistent problem is logged.
    private static let reminderMilliseconds = 10_000

    /// One of the servers, and its last answer.
    private final class Candidate {
        let endpoint: Endpoint
        var monitor: ServerInterest?
        var role: ServerRole?
        var address: SocketAddress?
        /// Whether it was doubted and has not answered since. Until it does, no other server is chosen.
        var isDoubted = false
        /// Whether it has been a replica since it was last in use, so that the role of master means a promotion.
        var wasReplica = false
        /// Whether it was logged that the server does not disclose its role.
        var isUnknownRoleLogged = false
        /// The last warning about its role.
        var roleWarning: String?
        /// Why it cannot be used, as last logged, and when.
        var trouble: String?
        var troubleLoggedAt = 0

        var state: ServerState { monitor?.observer.state ?? .unknown }

        init(_ endpoint: Endpoint) { self.endpoint = endpoint }
    }

    private let context: WatchContext
    private let servers: [Candidate]
    /// The index of the server in use.
    private var current: Int?
    private var lookupTimer: LoopTimer?
    /// Whether the server in use has reported being a master.
    private var wasMaster = false
    /// Since when it has reported being a replica instead.
    private var replicaSince: Int?
    private(set) var topology: Topology
    var isAnswering: Bool { current.map { servers[$0].state.isServing && (servers[$0].role != nil || servers[$0].isDoubted) } ?? false }

    init(_ context: WatchContext, _ endpoints: [Endpoint], name: String) {
        self.context = context
        servers = endpoints.map(Candidate.init)
        topology = Topology(masterName: name)
        let names = endpoints.map(\.description).joined(separator: ", ")
        topology.availability = .unavailable(endpoints.count > 1 ? "none of \(names) is a master that answers" : "\(names) has not answered yet")
    }

    func start() {
        context.replication.expectsReplicas = servers.count > 1
        context.replication.follow(self)
        context.publish(topology)
        let interval = context.settings.redis.probeIntervalMilliseconds
        for (index, server) in servers.enumerated() {
            server.monitor = context.observers.observe(server.endpoint, .role, every: interval) { [unowned self] in monitored(index, $0) }
        }
        ask()
        guard servers.contains(where: { $0.endpoint.address == nil && $0.endpoint.unixPath == nil }) else { return }
        lookupTimer = LoopTimer(context.loop, milliseconds: Self.lookupMilliseconds, repeating: true) { [unowned self] in lookUp() }
    }

    private func ask() { for server in servers { server.monitor?.ask() } }

    /// Returns how long to wait for another master at the name or address of `server`, which has become a replica.
    ///
    /// This is less than commands wait, so that waiting clients finally get the server's own error. A numeric address rarely leads to
    /// another server: only if another machine takes it over.
    private func patienceMilliseconds(with server: Candidate) -> Int {
        let hold = context.settings.failover.holdMilliseconds
        let isName = server.endpoint.address == nil && server.endpoint.unixPath == nil
        return isName ? hold / 4 * 3 : min(hold / 2, Self.addressPatienceMilliseconds)
    }

    /// Reconnects to servers whose names have new addresses.
    private func lookUp() { for server in servers { server.monitor?.observer.checkAddress() } }

    func pause(_ isPaused: Bool) {
        topology.isPaused = isPaused
        context.publishPause(topology)
    }

    /// Commands wait until a master has answered, at the current address of the name.
    func masterDoubted(_ reason: String) {
        context.routes.hold(.unconfirmed)
        if let current {
            (servers[current].role, servers[current].isDoubted) = (nil, true)
            servers[current].monitor?.observer.renewConnection()
            servers[current].monitor?.askAfresh()
        }
        ask()
    }

    func linkFailed() { ask() }

    /// Does nothing: there are no sentinels that could have chosen another master meanwhile.
    func confirmAfterSleep() {}

    var recorder: FailoverRecorder? { nil }

    var knownReplicas: [StatusFacts.Replica]? {
        guard servers.count > 1 else { return nil }
        return servers.indices.filter { $0 != current }.map { index in
            let isOnline = if case .replica = servers[index].role { servers[index].state.isServing } else { false }
            return StatusFacts.Replica(address: "\(servers[index].endpoint)", isOnline: isOnline, lagBytes: nil)
        }
    }

    var replicaGroups: [ReplicaGroup] {
        let master = current.map { servers[$0].endpoint }
        return [ReplicaGroup(pool: context.pool, master: master, replicas: servers.map(\.endpoint).filter { $0 != master })]
    }

    func failOver(_ done: @escaping (PlannedFailover.Outcome) -> Void) { done(.failed("the upstream is fixed, so there is nothing to fail over to")) }

    func stop() {
        context.replication.follow(nil)
        lookupTimer = nil
        for server in servers { server.monitor?.cancel() }
    }

    private func monitored(_ index: Int, _ event: ServerInterest.Event) {
        let server = servers[index]
        switch event {
        case .answered(let report, _) where report.role.isUnusable: failed(index, report.role.failure)
        case .answered(let report, let address):
            server.isDoubted = false
            server.role = report.role
            server.address = address
            if report.role != .sentinel { server.trouble = nil }
            if case .replica = report.role { server.wasReplica = true }
            if case .refused(let text) = report.role, report.condition != .busy { noteUnknownRole(server, text) }
            choose()
        case .overdue:
            server.isDoubted = false
            if current == nil { noteTrouble(server, .silence) }
            if servers.count > 1 { choose() }
        case .lost(let reason): failed(index, reason)
        case .interrupted: break
        }
        guard let current, topology.masterState != servers[current].state else { return }
        topology.masterState = servers[current].state
        context.publish(topology)
    }

    private func noteUnknownRole(_ server: Candidate, _ text: String) {
        guard !server.isUnknownRoleLogged else { return }
        server.isUnknownRoleLogged = true
        context.log.warning(
            "the upstream does not report its role; let redis.user call ROLE, INFO or HELLO",
            metadata: ["upstream": "\(server.endpoint)", "error": "\(text)", "taken": servers.count > 1 ? "no" : "as it is"])
    }

    /// Logs a warning about a server that is used although its role is unexpected.
    private func noteUnlikelyRole(_ server: Candidate, _ role: ServerRole) {
        let words: String? =
            switch role {
            case .sentinel: role.failure.description
            case .replica: "this is a replica, which refuses writes"
            case .undisclosed: "Redis wants a password: without redis.password each client must send it with AUTH, which HTTP clients cannot"
            case .master, .refused: nil
            }
        guard words != server.roleWarning else { return }
        server.roleWarning = words
        if let words {
            context.log.warning(
                "the upstream is used although its role is not confirmed", metadata: ["upstream": "\(server.endpoint)", "error": "\(words)"])
        }
    }

    /// Logs why a server cannot be used: once, and again if the reason changes or persists.
    private func noteTrouble(_ server: Candidate, _ failure: ServerFailure) {
        let now = context.loop.nowMilliseconds
        let cause = TroubleCause.words(failure, of: .redis, context.mannerTowardsServers.unproven(server.address == nil))
        let words = cause ?? failure.description
        guard words != server.trouble || now - server.troubleLoggedAt >= Self.reminderMilliseconds else { return }
        (server.trouble, server.troubleLoggedAt) = (words, now)
        context.log.warning("upstream does not answer", metadata: ["upstream": "\(server.endpoint)", "error": "\(words)", "words": "\(failure)"])
        guard current == nil else { return }
        topology.availability = .unavailable("\(server.endpoint) cannot be used yet: \(words)")
        context.publish(topology)
    }

    private func failed(_ index: Int, _ failure: ServerFailure) {
        let server = servers[index]
        server.role = nil
        server.isDoubted = false
        guard current == nil || current == index else { return }
        noteTrouble(server, failure)
        choose()
    }

    private func choose() {
        guard servers.count > 1 else {
            if let role = servers[0].role { take(0, role) }
            return
        }
        if let current, servers[current].isDoubted { return }
        var masters = servers.indices.filter { servers[$0].role?.isMaster == true && servers[$0].monitor?.observer.isOverdue == false }
        if let current, servers[current].state == .slow, !masters.contains(current), !servers[current].wasReplica {
            // Slowness alone is no reason to move to a server that has been a master all along.
            masters.removeAll { !servers[$0].wasReplica }
        }
        guard let index = masters.first(where: { $0 == current }) ?? masters.first, let role = servers[index].role else {
            if current == nil, let sentinel = servers.first(where: { if case .sentinel = $0.role { true } else { false } }) {
                noteTrouble(sentinel, ServerFailure.sentinelAsServer)
            }
            if let current, case .replica = servers[current].role { context.routes.hold(.unconfirmed) }
            return
        }
        take(index, role)
    }

    private func take(_ index: Int, _ role: ServerRole) {
        let server = servers[index]
        guard let from = server.address else { return }
        if case .replica = role, wasMaster, index == current {
            // The name may soon lead to the new master.
            let since = replicaSince ?? context.loop.nowMilliseconds
            replicaSince = since
            context.routes.hold(.unconfirmed)
            guard context.loop.nowMilliseconds - since > patienceMilliseconds(with: server) else {
                return server.monitor?.observer.renewConnection() ?? ()
            }
            context.log.warning("the upstream has become a replica, and its name leads to no master", metadata: ["upstream": "\(server.endpoint)"])
        }
        replicaSince = nil
        wasMaster = role.isMaster
        current = index
        server.wasReplica = false
        context.replication.master = server.endpoint
        noteUnlikelyRole(server, role)
        // What has no port only reads the stream, as `redis-cli --rdb` does.
        if case .master(_, let replicas) = role, replicas.keys.contains(where: { $0.port != 0 }) { context.replication.expectsReplicas = true }
        let generation = context.routes.open(from, serverName: server.endpoint.host)
        context.routes.releaseAll()
        guard topology.generation != generation else { return }
        topology.generation = generation
        topology.master = MasterClaim(server.endpoint, epoch: 0)
        topology.sinceMilliseconds = MonotonicClock.wallMilliseconds()
        // Its own commands still get through, but nobody must take it for Redis.
        topology.availability = if case .sentinel = role { .unavailable("\(server.endpoint): \(ServerFailure.sentinelAsServer)") } else { .serving }
        context.publish(topology)
        context.log.notice("upstream answers", metadata: ["upstream": "\(server.endpoint)", "address": "\(from)"])
    }
}
