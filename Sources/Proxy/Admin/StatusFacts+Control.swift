import Certificates
import Diagnosis
import EventLoop
import Logs
import Observability
import Sentinel
import Watch

extension StatusFacts {
    /// Asks the servers and the loops, and passes the current facts to `done`.
    static func collect(_ control: ControlPlane, _ done: @escaping (StatusFacts) -> Void) {
        let pools = control.pools.current
        var nodes = [[NodeFacts]?](repeating: nil, count: pools.count)
        let askLoops = {
            control.former.describe { former in
                control.askLoops(\.facts) { loops in
                    var facts: StatusFacts = StatusFacts(control, loops, nodes: nodes.flatMap { $0 ?? [] })
                    facts.formerProcesses = former.map { "Since an upgrade, \($0). The figures here and the metrics leave those out." }
                    done(facts)
                }
            }
        }
        if pools.isEmpty { askLoops() }
        for (index, pool) in pools.enumerated() {
            pool.survey.ask(pool) { facts in
                nodes[index] = facts
                if !nodes.contains(nil) { askLoops() }
            }
        }
    }

    private init(_ control: ControlPlane, _ loops: [LoopFacts], nodes: [NodeFacts]) {
        self.init()
        now = MonotonicClock.wallMilliseconds()
        counters = control.sum(loops.map(\.counters))
        let pools = control.pools.current
        let counted = pools.map { [counters] in ($0.name, counters.pools.dropFirst($0.context.pool).first ?? PoolCounters()) }
        report = OperatorReport(
            loops.reduce(into: TrafficFindings()) { $0.add($1.traffic) }, nodes: nodes, logs: pools.map(\.survey.slowLog), pools: counted,
            since: control.startedAtMilliseconds, awaitsReplicas: pools.contains { $0.settings.redis.writes.areConfirmed },
            hidesKeys: control.settings.admin.hidesKeys ?? (control.settings.asksForLogin || loops.contains(where: \.redisAsksForLogin)))
        clients = Array(loops.flatMap(\.clients).sorted { $0.heldBytes > $1.heldBytes }.prefix(LoopFacts.clientsMax))
        machine = MachineName.current()
        let settings = control.settings
        func certificate(_ front: Front) -> String {
            control.tls[front]?.certificateSecondsLeft.map {
                $0 > 0 ? " (certificate for \(DurationText.text($0 * 1000)))" : " (certificate has expired)"
            } ?? ""
        }
        listeners =
            settings.listen.effectiveAddresses.map { "RESP \($0.endpoint)" }
            + settings.listen.effectiveTLSAddresses.map { "RESP over TLS \($0.endpoint)\(certificate(.resp))" }
            + settings.http.effectiveAddresses.map { "HTTP \($0.endpoint)" }
            + settings.http.effectiveTLSAddresses.map { "HTTP over TLS \($0.endpoint)\(certificate(.http))" }
        version = control.version
        uptime = DurationText.text(now - control.startedAtMilliseconds)
        findings = control.health.findings
        let headline = Diagnosis.headline(findings)
        criticalSince = control.health.criticalSince
        state = findings.contains { $0.severity == .critical } ? .unavailable : headline == nil ? .serving : .degraded
        let lead = state == .unavailable ? "Commands fail:" : "Serving, but"
        stateText = Readiness.problem(control) ?? headline.map { "\(lead) \($0)" } ?? "Serving"
        let readers = control.readingReplicas(counters)
        masters = pools.map { [findings] pool in
            var master = Master(pool.watch.topology, isAnswering: pool.isAnswering, now: now)
            (master.failovers, master.failoversUnderWay) = (pool.failovers, pool.failoversUnderWay)
            master.replicas = pool.shards.flatMap(\.replicas)
            master.nodes = nodes.filter { $0.pool == pool.name }
            master.machines = control.health.inspector.machines(of: pool)
            master.votesNeeded = control.health.inspector.votesNeeded(in: pool)
            master.outlook = StatusText.outlook(of: pool, findings, now: now)
            (master.writes, master.losses) = (control.pools.writeFacts(of: pool), pool.context.losses.last)
            master.rules = control.ruleFigures(of: pool, counters)
            master.replicaReads = readers.filter { $0.pool == pool.name }.map { ($0.address, $0.counters.commandsByClass.reduce(0, +)) }
            master.cluster = control.cluster(of: pool)
            if pools.count > 1, counters.pools.indices.contains(pool.context.pool) { master.load = counters.pools[pool.context.pool] }
            return master
        }
        hasFaults = settings.pools.contains { if case .routes(_, let faults) = $0.source { !faults.isEmpty } else { false } }
        history = control.history
        problems = control.configuration.problems.all
        configuration = control.effectiveYAML
    }
}

extension StatusFacts.Master {
    fileprivate init(_ topology: Topology, isAnswering: Bool, now: Int) {
        self.init()
        name = topology.masterName
        address = topology.master?.endpoint.description
        epoch = Int(clamping: topology.master?.epoch ?? 0)
        held = DurationText.text(now - topology.sinceMilliseconds)
        if case .unavailable(let reason) = topology.availability {
            problem = reason
        } else if topology.isPaused {
            problem = "paused by an operator"
        } else if !isAnswering, topology.master != nil {
            problem = topology.masterState.problem ?? "does not answer"
        }
        isPaused = topology.isPaused
        sentinels = topology.sentinels.map { state in
            StatusFacts.Sentinel(
                address: state.endpoint.description, isAnswering: state.isAnswering, isSubscribed: state.isSubscribed,
                claim: state.claim?.endpoint.description, epoch: state.claim.map { Int(clamping: $0.epoch) },
                agrees: topology.isAgreed(by: state), problem: state.problem)
        }
    }
}
