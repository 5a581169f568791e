import Bytes
import Durability
import EventLoop
import Forwarding
import Leadership
import Logging
import Observability
import Sentinel
import Servers

/// Serves configured servers without sentinels. A single server is used as soon as it answers. Of several servers, the one that reports
/// being the master is used. Names are followed to new addresses.
///
///     unknown ──answers──▶ serving ──becomes a replica──▶ held ──a master answers──▶ serving
///                                                          └──timed out──▶ serving, although it is a replica
final class FixedUpstream: PublishingWatch, MasterFinder {
    /// How often names are resolved again.
    private static let lookupMilliseconds = 5000
    /// The longest wait for another master at a numeric address; see ``patienceMilliseconds(with:)``.
    private static let addressPatienceMilliseconds = 2000

    let context: WatchContext
    private let servers: [Endpoint]
    private var monitors: [Endpoint: ServerInterest] = [:]
    private var log: UpstreamLog
    /// The server in use.
    private var current: Endpoint?
    /// Whether the server in use was doubted and has not answered since. Until it does, no other server is chosen.
    private var isDoubted = false
    /// The servers that have been replicas since they were last in use, so that the role of master means a promotion.
    private var formerReplicas: Set<Endpoint> = []
    private var lookupTimer: LoopTimer?
    /// Whether the server in use has reported being a master.
    private var wasMaster = false
    /// Since when it has reported being a replica instead.
    private var replicaSince: Int?
    var topology: Topology
    var isAnswering: Bool { current.map { state(of: $0).isServing && (role(of: $0) != nil || isDoubted) } ?? false }

    init(_ context: WatchContext, _ endpoints: [Endpoint], name: String) {
        self.context = context
        servers = endpoints
        log = UpstreamLog(context)
        topology = Topology(masterName: name)
        let names = endpoints.map(\.description).joined(separator: ", ")
        topology.availability = .unavailable(endpoints.count > 1 ? "none of \(names) is a master that answers" : "\(names) has not answered yet")
    }

    func start() {
        context.replication.expectsReplicas = servers.count > 1
        context.replication.follow(self)
        context.publish(topology)
        let interval = context.settings.redis.probeIntervalMilliseconds
        for server in servers where monitors[server] == nil {
            monitors[server] = context.observers.observe(server, .role, every: interval) { [unowned self] in monitored(server, $0) }
        }
        ask()
        guard servers.contains(where: { $0.address == nil && $0.unixPath == nil }) else { return }
        lookupTimer = LoopTimer(context.loop, milliseconds: Self.lookupMilliseconds, repeating: true) { [unowned self] in lookUp() }
    }

    private func ask() { for server in servers { monitors[server]?.ask() } }

    private func state(of server: Endpoint) -> ServerState { monitors[server]?.observer.state ?? .unknown }

    /// Returns nil for a server that runs no commands now.
    private func role(of server: Endpoint) -> ServerRole? {
        guard let monitor = monitors[server], monitor.observer.failure == nil, let role = monitor.record?.role else { return nil }
        return role.isUnusable ? nil : role
    }

    /// Returns how long to wait for another master at the name or address of `server`, which has become a replica.
    ///
    /// This is less than commands wait, so that waiting clients finally get the server's own error. A numeric address rarely leads to
    /// another server: only if another machine takes it over.
    private func patienceMilliseconds(with server: Endpoint) -> Int {
        let hold = context.settings.failover.holdMilliseconds
        let isName = server.address == nil && server.unixPath == nil
        return isName ? hold / 4 * 3 : min(hold / 2, Self.addressPatienceMilliseconds)
    }

    /// Reconnects to servers whose names have new addresses.
    private func lookUp() { for server in servers { monitors[server]?.observer.checkAddress() } }

    /// Commands wait until a master has answered, at the current address of the name.
    func masterDoubted(_ reason: String) {
        context.routes.facts.verdict.doubts = [.unconfirmed]
        if let current {
            isDoubted = true
            monitors[current]?.observer.renewConnection()
            monitors[current]?.askAfresh()
        }
        ask()
    }

    func linkFailed(at links: WatchContext) { ask() }

    /// Does nothing: there are no sentinels that could have chosen another master meanwhile.
    func confirmAfterSleep() {}

    var recorder: FailoverRecorder? { nil }

    var shards: [Shard] {
        // One server may be listed by its name and by its address.
        var seen = Set([current.flatMap { monitors[$0]?.record?.id }])
        let replicas = servers.filter { $0 != current }.compactMap { server -> Replica? in
            if let id = monitors[server]?.record?.id, state(of: server).isServing, !seen.insert(id).inserted { return nil }
            guard case .replica = role(of: server) else { return Replica(server, isOnline: false) }
            return Replica(server, isOnline: state(of: server).isServing)
        }
        return [Shard(pool: context.pool, master: current, replicas: replicas, source: servers.count > 1 ? .configuration : .nowhere)]
    }

    var candidates: [Endpoint] { current == nil ? servers : [] }

    func failOver(isForced: Bool, _ done: @escaping (FailoverOutcome) -> Void) {
        done(.failed("the upstream is fixed, so there is nothing to fail over to"))
    }

    func stop() {
        context.replication.follow(nil)
        lookupTimer = nil
        for server in servers { monitors[server]?.cancel() }
    }

    private func monitored(_ server: Endpoint, _ event: ServerInterest.Event) {
        if case .interrupted = event { return }
        if server == current { isDoubted = false }
        switch event {
        case .answered(let report, _) where report.role.isUnusable: failed(server, report.role.failure)
        case .answered(let report, _):
            if report.role != .sentinel { log.troubleEnded(of: server) }
            if case .replica = report.role { formerReplicas.insert(server) }
            if case .refused(let error) = report.role, report.condition != .busy {
                log.noteUnknownRole(of: server, error, isTaken: servers.count == 1)
            }
            choose()
        case .overdue:
            if current == nil { noteTrouble(server, .silence) }
            if servers.count > 1 { choose() }
        case .lost(let failure): failed(server, failure)
        case .interrupted: break
        }
        guard let current, topology.masterState != state(of: current) else { return }
        topology.masterState = state(of: current)
        context.publish(topology)
    }

    private func noteTrouble(_ server: Endpoint, _ failure: ServerFailure) {
        guard let words = log.noteTrouble(of: server, failure), current == nil else { return }
        topology.availability = .unavailable("\(server) cannot be used yet: \(words)")
        context.publish(topology)
    }

    private func failed(_ server: Endpoint, _ failure: ServerFailure) {
        guard current == nil || current == server else { return }
        noteTrouble(server, failure)
        choose()
    }

    private func choose() {
        guard servers.count > 1 else { return take(servers[0]) }
        guard !isDoubted else { return }
        var masters = servers.filter { role(of: $0)?.isMaster == true && monitors[$0]?.observer.isOverdue == false }
        if let current, state(of: current) == .slow, !masters.contains(current), !formerReplicas.contains(current) {
            // Slowness alone is no reason to move to a server that has been a master all along.
            masters = masters.filter(formerReplicas.contains)
        }
        if let master = masters.first(where: { $0 == current }) ?? masters.first { return take(master) }
        if current == nil, let sentinel = servers.first(where: { role(of: $0) == .sentinel }) { noteTrouble(sentinel, .sentinelAsServer) }
        if let current, case .replica = role(of: current) { context.routes.facts.verdict.doubts = [.unconfirmed] }
    }

    private func take(_ server: Endpoint) {
        guard let role = role(of: server), let from = monitors[server]?.observer.address else { return }
        if case .replica = role, wasMaster, server == current {
            // The name may soon lead to the new master.
            let since = replicaSince ?? context.loop.nowMilliseconds
            replicaSince = since
            context.routes.facts.verdict.doubts = [.unconfirmed]
            guard context.loop.nowMilliseconds - since > patienceMilliseconds(with: server) else {
                return monitors[server]?.observer.renewConnection() ?? ()
            }
            context.log.warning("the upstream has become a replica, and its name leads to no master", metadata: ["upstream": "\(server)"])
        }
        replicaSince = nil
        wasMaster = role.isMaster
        current = server
        formerReplicas.remove(server)
        context.replication.master = server
        log.noteUse(of: server, as: role)
        // What has no port only reads the stream, as `redis-cli --rdb` does.
        if role.replicaOffsets.keys.contains(where: { $0.port != 0 }) { context.replication.expectsReplicas = true }
        context.routes.lead(to: from, serverName: server.host)
        let generation = context.routes.generation
        guard topology.generation != generation else { return }
        topology.generation = generation
        topology.master = MasterClaim(server, epoch: 0)
        topology.sinceMilliseconds = MonotonicClock.wallMilliseconds()
        // Its own commands still get through, but nobody must take it for Redis.
        topology.availability = if case .sentinel = role { .unavailable("\(server): \(ServerFailure.sentinelAsServer)") } else { .serving }
        context.publish(topology)
        context.log.notice("upstream answers", metadata: ["upstream": "\(server)", "address": "\(from)"])
    }
}

/// Something else promotes replicas here, and cannot be asked.
extension FixedUpstream: FailoverArbiter {
    func backing(ofMasterAt context: WatchContext, since: Int, against replica: Endpoint) -> ReplicasInStep.Backing { .reached }
    func mayPromote(_ follower: Endpoint, at context: WatchContext) -> Bool? { nil }
    func shard(at context: WatchContext) -> Shard? { shards.first }
    var replacer: (any MasterReplacer)? { nil }
    func askArbiters() {}
    var concerns: [WriteConcern] { [.noSentinels, .emptyMasterIsIrreplaceable] }
    func writesWereLost(_ loss: WriteLoss, at context: WatchContext) { context.losses.add(loss) }
}
