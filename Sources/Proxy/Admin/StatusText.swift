import Bytes
import Diagnosis
import EventLoop
import Observability
import Sentinel
import Servers
import Watch

/// The state of the watch as text for people, as printed by `mastergate status`.
enum StatusText {
    static func text(_ control: ControlPlane, _ facts: StatusFacts) -> String {
        let now = MonotonicClock.wallMilliseconds()
        let findings = control.health.findings
        var lines = ["mastergate: \(Readiness.problem(control) ?? Readiness.text(despite: findings))"]
        if let former = facts.formerProcesses { lines.append(VisibleText.escaped(former, keepingLines: false)) }
        for pool in control.pools.current {
            let topology = pool.watch.topology
            lines.append("")
            if let cluster = control.cluster(of: pool), !cluster.shards.isEmpty {
                lines.append("\(topology.masterName): a cluster of \(cluster.shards.count) masters\(topology.isPaused ? ", paused" : "")")
                lines += [outlook(of: pool, findings, now: now)].compactMap { $0.map { "  \($0)" } }
                lines += cluster.shards.flatMap(shard)
            } else {
                lines += master(topology, problem: pool.finder?.masterProblem, now: now)
                lines += [outlook(of: pool, findings, now: now)].compactMap { $0.map { "  \($0)" } }
                lines += topology.sentinels.map { sentinel($0, topology) }
                lines += pool.shards.flatMap(\.replicas).map(replica)
            }
            lines += control.pools.writeFacts(of: pool).map { "  \($0.text)" }
            lines += pool.context.losses.last.map { "  \(DurationText.text(now - $0.atMilliseconds)) ago, \($0.text)" }
            let records = pool.failovers.suffix(failoversMax)
            let isDown = Readiness.problem(of: pool, control) != nil || pool.finder?.cluster?.problem != nil
            lines += records.indices.map {
                failover(records[$0], isUnderWay: $0 >= records.endIndex - pool.failoversUnderWay, isDown: isDown, now: now)
            }
        }
        if !findings.isEmpty { lines += [""] + FindingText.lines(findings) }
        for table in facts.report.tables where !table.rows.isEmpty { lines += [""] + Self.lines(table) }
        return lines.joined(separator: "\n") + "\n"
    }

    static func lines(_ table: ReportTable) -> [String] {
        table.lines(now: MonotonicClock.wallMilliseconds()) { VisibleText.escaped($0, keepingLines: false) }
    }

    /// Says when the sentinels or the cluster are due to act on a master that does not answer; nil if it answers, or the sentinels cannot act.
    static func outlook(of pool: WatchedPool, _ findings: [Finding], now: Int) -> String? {
        let cluster = pool.finder?.cluster
        if cluster == nil, Diagnosis.obstructsFailover(findings, in: pool.name) { return nil }
        let setting = cluster.map(\.nodeTimeoutMilliseconds) ?? pool.watch.topology.downAfterMilliseconds
        let awaitsFailover: (ClusterState.Shard) -> Bool = { !$0.isAnswering && $0.problem != ServerState.refusing.problem && !$0.replicas.isEmpty }
        guard cluster?.shards.contains(where: awaitsFailover) ?? (!pool.isAnswering && pool.watch.topology.masterState != .refusing),
            let patience = setting.map({ min(max(0, $0), 1 << 40) }),
            let trouble = pool.failovers.suffix(pool.failoversUnderWay).last(where: { $0.newMaster == nil })
        else { return nil }
        let (who, name) = cluster == nil ? ("The sentinels", "down-after-milliseconds") : ("The other masters", "cluster-node-timeout")
        let left = trouble.beganAtMilliseconds + patience - now
        let due = left > 0 ? "in about \(DurationText.text(max(1000, left)))" : "now; if they do not, the findings say why"
        return "\(who) consider a master dead after \(DurationText.text(patience)) (\(name)), so they are due to act \(due)."
    }

    private static let failoversMax = 5

    private static func master(_ topology: Topology, problem: String?, now: Int) -> [String] {
        guard let master = topology.master else {
            // Keys are divided among other pools, each of which has its own lines.
            guard case .unavailable(let reason) = topology.availability else { return ["\(topology.masterName): leads to other pools"] }
            return ["\(topology.masterName): no master: \(reason)"]
        }
        var line = "\(topology.masterName): \(master.endpoint), epoch \(master.epoch), for \(DurationText.text(now - topology.sinceMilliseconds))"
        if topology.isPaused { line += ", paused" }
        if let problem { line += ", \(problem)" }
        if case .unavailable(let reason) = topology.availability { line += ", held: \(reason)" }
        return [line]
    }

    private static func shard(_ shard: ClusterState.Shard) -> [String] {
        ["  \(shard.address): slots \(ClusterState.text(shard.slots)), \(shard.linkCount) links\(shard.problem.map { ", \($0)" } ?? "")"]
            + shard.replicas.map { "    replica \($0.address)\($0.isOnline ? "" : ": \($0.problem ?? "does not answer")")" }
    }

    private static func sentinel(_ state: Topology.SentinelState, _ topology: Topology) -> String {
        if let problem = state.problem { return "  sentinel \(state.endpoint): \(problem)" }
        var line = "  sentinel \(state.endpoint): "
        if let claim = state.claim {
            line += topology.isAgreed(by: state) ? "agrees, epoch \(claim.epoch)" : "names \(claim.endpoint), epoch \(claim.epoch)"
        } else {
            line += "names no master"
        }
        if state.isContradicting { line += ", contradicts the majority" }
        if !state.isSubscribed { line += ", not subscribed" }
        return line + (state.lastEvent.map { ", last said \($0)" } ?? "")
    }

    private static func replica(_ replica: Replica) -> String {
        "  replica \(replica.address): \(replica.state)\(replica.lagBytes.map { ", \(DurationText.bytes($0)) behind" } ?? "")"
    }

    private static func failover(_ record: FailoverRecord, isUnderWay: Bool, isDown: Bool, now: Int) -> String {
        let old = record.oldMaster ?? "none"
        let switched = record.newMaster.map { "\(old) -> \($0)" } ?? "\(old) \(FailoverRecord.fate(isUnderWay: isUnderWay, isDown: isDown))"
        let after = record.switchedAfterMilliseconds.map { " in \(DurationText.short(milliseconds: $0))" } ?? ""
        // The commands are counted when it is over.
        let counts = isUnderWay ? "" : "; \(record.requestsRunAgain) run again, \(record.requestsRefused) refused, \(record.outcomesUnknown) unknown"
        return "  \(record.title.lowercased()), \(ClockText.text(record.beganAtMilliseconds, now: now)): \(switched)\(after)\(counts)"
            + (record.lostBytes > 0 ? ", \(record.lostBytes) bytes of acknowledged writes lost" : "")
            + (record.lead.map { "; \($0.summary)" } ?? "")
    }
}
