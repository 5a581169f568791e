import Observability

/// Turns what the observers know into findings. Every view of the health shows this list.
package enum Diagnosis {
    /// Returns the findings, the worst first.
    ///
    /// - Parameter outage: why the process serves no pool at all.
    package static func findings(_ pools: [PoolEvidence], outage: String? = nil, refusedDocuments: [String] = []) -> [Finding] {
        let process = FindingList()
        if let outage { process.add(.notServing, .critical, outage, cure: "send clients to another instance, and see the log") }
        for refusal in refusedDocuments { process.add(.documentRefused, .warning, refusal, cure: "correct Mastergate's access to Kubernetes") }
        return (process.all + pools.flatMap(findings(of:))).sorted { $0.severity > $1.severity }
    }

    /// Returns the warnings and worse in one line; nil if there are none.
    package static func headline(_ findings: [Finding]) -> String? {
        let problems = findings.filter { $0.severity >= .warning }.map(\.summary)
        let rest = problems.count > headlineProblemsMax ? ["and \(problems.count - headlineProblemsMax) more"] : []
        return problems.isEmpty ? nil : (problems.prefix(headlineProblemsMax) + rest).joined(separator: "; ")
    }

    private static let headlineProblemsMax = 8

    private static func findings(of pool: PoolEvidence) -> [Finding] {
        let list = FindingList(pool: pool.settings.name, ceiling: pool.isOnlyMirror ? .warning : .critical)
        ServiceRules(pool: pool, list: list).apply()
        if pool.settings.source == .sentinels { SentinelRules(pool: pool, list: list).apply() }
        for group in pool.groups {
            ServerRules(pool: pool, group: group, list: list).apply()
            SuccessionRules(pool: pool, group: group, list: list).apply()
        }
        return list.all
    }
}
