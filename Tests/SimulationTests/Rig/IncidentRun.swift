@testable import Proxy
@testable import Watch

/// Plays an ``Incident`` once, with or without the actions of Mastergate, while a client of each kind writes.
final class IncidentRun {
    struct Outcome {
        struct Client {
            let name: String
            let hasConfirmedWrites: Bool
            let lostCount: Int
            let waitMilliseconds: Int
        }

        let clients: [Client]
        /// Whether there is one master in the end, which all sentinels name and all replicas follow.
        let isSettled: Bool
        let ledCount: Int
        /// What the servers lack after the ``Sequel``.
        var lostData: Set<String> = []
    }

    static let downAfterMilliseconds = 3000
    static let failoverTimeoutMilliseconds = 15_000
    /// When the last server and the last instance are back, and the firewall is gone.
    private static let troubleMilliseconds = 4000
    private static let firewallMilliseconds = 6000
    private static let settlingMilliseconds = 45_000

    private let incident: Incident
    private let world: World
    private let acts: Bool
    /// Nil for an instance that is away.
    private var proxies: [VirtualProxy?]
    private var writers: [SteadyWriter] = []

    init(_ incident: Incident, in world: World, acts: Bool) {
        self.incident = incident
        self.world = world
        self.acts = acts
        proxies = incident.instances.map { _ in nil }
    }

    private var timeline: Timeline { world.timeline }
    private var master: ModelRedis { world.servers[0] }

    func play() -> Outcome {
        prepareServers()
        for (index, instance) in incident.instances.enumerated() {
            if instance.fate != .startsLate { start(index) }
            let connect = { [unowned self] in proxies[index].map(world.connect) }
            writers.append(SteadyWriter("the client of instance \(index)", timeline, hasConfirmedWrites: incident.confirmsWrites, connect: connect))
        }
        writers += [.askingSentinels(in: world), .checkingRoles(in: world)]
        timeline.run(for: 700)
        beginCircumstance()
        timeline.run(for: timeline.random.number(100...200))
        inflictEvent()
        for index in proxies.indices { timeline.after(incident.instances[index].fateMilliseconds) { [self] in inflictFate(on: index) } }
        timeline.run(for: Self.troubleMilliseconds)
        let isSettled = timeline.run(atMost: Self.settlingMilliseconds) { self.isSettled }
        var outcome = Outcome(
            clients: writers.map { $0.outcome(at: world.rightMaster) },
            isSettled: isSettled, ledCount: proxies.compactMap { $0?.pool.finder?.recorder?.ledCount }.reduce(0, +))
        guard isSettled else { return outcome }
        writers = []
        outcome.lostData = Sequel(world: world, withoutInstances: withoutInstances).play(
            incident.sequel, restartsInstances: incident.sequelRestartsInstances)
        return outcome
    }

    private func withoutInstances(_ work: () -> Void) {
        proxies.indices.forEach(kill)
        work()
        proxies.indices.forEach(start)
    }

    private var isSettled: Bool {
        guard let master = world.rightMaster, master.isMaster, master.process.isAlive else { return false }
        let areAgreed = world.sentinels.allSatisfy { $0.master == master.endpoint && $0.failover == nil && $0.unreachable.isEmpty }
        let areAttached = world.servers.allSatisfy { $0 === master || !$0.process.isAlive || $0.source === master }
        return areAgreed && areAttached && writers.allSatisfy { timeline.now - $0.acknowledgedAt <= 2 * SteadyWriter.pauseMilliseconds }
    }

    private func prepareServers() {
        world.flags["writes-confirm"] = incident.confirmsWrites ? "replicas" : "none"
        for sentinel in world.sentinels {
            sentinel.downAfterMilliseconds = Self.downAfterMilliseconds
            sentinel.failoverTimeoutMilliseconds = Self.failoverTimeoutMilliseconds
        }
        for server in world.servers {
            server.hasConfigurationFile = incident.circumstance != .rolesAreFixed
            server.replicasMin = [.replicaRestarts, .replicaLoads].contains(incident.circumstance) ? 1 : 0
        }
        guard incident.circumstance == .replicaIsHidden else { return }
        world.servers[1].priority = 50
        for sentinel in world.sentinels { sentinel.unreachable = [world.servers[1].endpoint] }
        timeline.after(Self.firewallMilliseconds) { [world] in for sentinel in world.sentinels { sentinel.unreachable = [] } }
    }

    private func beginCircumstance() {
        let (replica, sentinel) = (world.servers[2], world.sentinels[0])
        switch incident.circumstance {
        case .calm, .replicaIsHidden: break
        case .replicaRestarts:
            replica.crash()
            timeline.after(1500) { replica.restart(from: replica.data) }
        case .replicaLoads: replica.restart(from: replica.data, loadingFor: 1500)
        case .sentinelIsInTilt: sentinel.enterTilt()
        case .sentinelRestarts:
            sentinel.crash()
            timeline.after(1000) { sentinel.restart() }
        case .rolesAreFixed:
            guard incident.event == .restart || incident.event == .supervisedCrash else { return }
            timeline.after(Self.troubleMilliseconds - 200) { [world] in for server in world.servers.dropFirst() { server.restart(from: server.data) }
            }
        }
    }

    private func inflictEvent() {
        timeline.note("event: \(incident.event)")
        switch incident.event {
        case .crash: master.crash()
        case .supervisedCrash:
            master.hasAppendOnlyFile = incident.keepsData
            master.crash()
            supervise(after: incident.masterAwayMilliseconds)
        case .restart:
            master.shutDown(after: 100)
            supervise(after: 101 + incident.masterAwayMilliseconds)
        case .plannedFailover: failOver(isForced: false)
        case .forcedFailover:
            kill(0)
            master.crash()
            timeline.after(100) { [self] in start(0) }
            timeline.after(1800) { [self] in failOver(isForced: true) }
        }
    }

    private func supervise(after milliseconds: Int) {
        timeline.after(milliseconds) { [master, incident] in
            master.restart(from: incident.keepsData ? master.data : nil, loadingFor: incident.loadingMilliseconds)
        }
    }

    /// Without Mastergate's actions, the operator asks a sentinel.
    private func failOver(isForced: Bool) {
        guard acts else { return world.sentinels[1].forceFailover() }
        proxies[0]?.operate {
            $0.pools.all[0].watch.failOver(isForced: isForced) { [timeline = self.timeline] in timeline.note("the command ends: \($0)") }
        }
    }

    private func inflictFate(on index: Int) {
        let instance = incident.instances[index]
        switch instance.fate {
        case .runs: break
        case .startsLate: start(index)
        case .restarts:
            kill(index)
            timeline.after(instance.awayMilliseconds) { [self] in start(index) }
        case .reloads:
            // Other seeds make a new watch take over.
            world.flags["sentinel"] = (0..<3).filter { $0 != index }.map { "sentinel\($0):26379" }.joined(separator: ",")
            proxies[index]?.operate { $0.reloads.demand() }
        }
    }

    private func start(_ index: Int) {
        guard proxies[index] == nil else { return }
        let instance = incident.instances[index]
        var flags = ["failover-leader": acts && instance.leads ? "mastergate" : "redis"]
        flags["failover-empty-master"] = !acts ? "serve" : instance.insistsOnReplacement ? "replace" : nil
        flags["sentinel-on-quorum-loss"] = acts ? nil : "serve"
        do { proxies[index] = try world.startProxy(flags) } catch { preconditionFailure("Cannot start an instance: \(error)") }
    }

    private func kill(_ index: Int) {
        timeline.note("instance \(index) dies")
        for thread in proxies[index].take()?.threads ?? [] { thread.process.end() }
        writers.dropFirst(index).first?.disconnect()
    }
}
