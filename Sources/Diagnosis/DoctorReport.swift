import Bytes
import Observability
import Settings

/// What `mastergate doctor` prints.
package struct DoctorReport {
    private let pools: [PoolEvidence]
    private let findings: [Finding]
    private let hints: [(hint: Hint, pool: String?)]

    package init(_ pools: [PoolEvidence], _ settings: Settings) {
        self.pools = pools
        let documents = FindingList()
        if settings.kubernetes != nil {
            documents.add(
                .notChecked, .unchecked, "pools from the Kubernetes API are not checked",
                fix: [.run("mastergate status", after: "Ask a running instance with")])
        }
        findings = Diagnosis.findings(pools) + Causes(of: documents, in: nil).findings
        // Whoever has an outage needs no further reading.
        hints = findings.contains { $0.severity == .critical } ? [] : Hint.all(for: pools, settings)
    }

    package var exitStatus: Int32 { count(.critical) > 0 ? 2 : count(.warning) > 0 ? 1 : 0 }

    package var text: String {
        let total = "critical: \(count(.critical)), warnings: \(count(.warning)), notices: \(count(.notice)), not checked: \(count(.unchecked))"
        let topology = pools.flatMap { lines($0) + [""] }.map { VisibleText.escaped($0, keepingLines: false) }
        let found: [String] = FindingText.lines(findings) + (findings.isEmpty ? [] : [""])
        // While commands would fail, the cause comes first.
        let parts: [String] = count(.critical) > 0 ? found + topology : topology + found + hintLines
        return (parts + [total]).joined(separator: "\n") + "\n"
    }

    package var json: String {
        let hints: [JSONObject] = hints.map { hint, pool in
            ["setting": hint.path(for: pool), "value": hint.value, "gain": hint.gain, "price": hint.price, "needs_restart": hint.needsRestart]
        }
        let report: JSONObject = ["pools": pools.map(object), "findings": findings.map(FindingText.json), "hints": hints]
        return report.line
    }

    private var hintLines: [String] {
        guard !hints.isEmpty else { return [] }
        let lines: [String] = hints.flatMap { $0.hint.lines(for: $0.pool) }.map { VisibleText.escaped($0, keepingLines: false) }
        // An indent would put a pasted line into the file's last section.
        return ["Hint: these optional settings would work here. Each is a line for the configuration file.", ""] + lines + [""]
    }

    /// Counts causes, each as bad as its worst consequence.
    private func count(_ severity: Finding.Severity) -> Int { FindingGroup.all(of: findings).count { $0.severity == severity } }

    private func lines(_ pool: PoolEvidence) -> [String] {
        let heading = ["\(pool.settings.name):"]
        guard pool.settings.routes.isEmpty else { return heading + pool.settings.routes.map { "  keys \($0.prefix)* go to \($0.pool)" } }
        let servers = pool.groups.flatMap { ["  master \($0.master.address)"] + $0.replicas.map { "    replica \($0.address)" } }
        let forecast = FailoverForecast(pool)
        let unknown =
            pool.failsOver ? "The duration of a failover is not checked." : "Without sentinels or a cluster, nothing replaces a dead master."
        let duration =
            (pool.groups.isEmpty ? nil : forecast.failoverMilliseconds).map { "A failover takes about \(Self.seconds($0)). \(outlook(pool))" }
            ?? unknown
        let timeout =
            "Commands wait up to \(Self.seconds(forecast.holdMilliseconds)) for a master, "
            + "so clients need a timeout of at least \(Self.seconds(forecast.clientTimeoutMilliseconds))."
        let remedy: String = "With a shorter timeout, a write can run after its caller has given up. Raise the timeout, or lower failover.hold."
        let waiting: [String] = forecast.holdMilliseconds > 0 ? ["  \(timeout)", "  \(remedy)"] : ["  \(timeout)"]
        return heading + servers + pool.sentinels.map { "  sentinel \($0.address)" } + ["  \(duration)"] + machines(pool) + lead(pool) + waiting
    }

    private func machines(_ pool: PoolEvidence) -> [String] {
        let layout = MachineLayout(pool)
        guard pool.failsOver, pool.outage == nil, layout.members.count > 1, layout.doubt == nil else { return [] }
        return [
            "  Checked: the loss of each server, and of each of \(layout.members.count) machines. Not checked: whether those share a host or a zone."
        ]
    }

    private func lead(_ pool: PoolEvidence) -> [String] {
        guard let wouldLead = wouldLead(pool) else { return [] }
        guard wouldLead else { return ["  Mastergate would not lead a failover; the findings below say why."] }
        return ["  If the master's process ends, Mastergate leads the failover at once, as far as could be checked."]
    }

    /// Nil with `failover.leader: redis`.
    private func wouldLead(_ pool: PoolEvidence) -> Bool? {
        guard pool.settings.redis.leadsFailovers, pool.failsOver else { return nil }
        let obstacles = [FindingKind.cannotLead, .noMaster, .noReplica, .proxyListed].map(\.rawValue)
        let lacking = pool.servers.flatMap { $0.missingRights.values.joined() + $0.unknownCommands }
        return !findings.contains { $0.pool == pool.settings.name && obstacles.contains($0.id) }
            && !lacking.contains { $0.purpose == RedisRight.leadPurpose }
    }

    private func outlook(_ pool: PoolEvidence) -> String {
        let severities: [Finding.Severity] = findings.filter { $0.pool == pool.settings.name }.map(\.severity)
        if severities.contains(where: { $0 >= .warning }) { return "It may fail until the findings below are fixed." }
        return severities.contains(.unchecked) ? "Nothing that could be checked stands in its way." : "Nothing was found that stands in its way."
    }

    private func object(_ pool: PoolEvidence) -> JSONObject {
        let forecast = FailoverForecast(pool)
        let masters: [JSONObject] = pool.groups.map { ["address": $0.master.address, "replicas": $0.replicas.map(\.address)] }
        let timeout: Int? = pool.settings.routes.isEmpty ? forecast.clientTimeoutMilliseconds : nil
        return [
            "name": pool.settings.name, "masters": masters, "sentinels": pool.sentinels.map(\.address), "routes_to": pool.settings.routes.map(\.pool),
            "failover_ms": forecast.failoverMilliseconds, "would_lead": wouldLead(pool), "client_timeout_ms": timeout,
        ]
    }

    private static func seconds(_ milliseconds: Int) -> String { "\(FailoverForecast.seconds(milliseconds)) s" }
}
