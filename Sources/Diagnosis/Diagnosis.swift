import Observability

/// Turns what the observers know into findings. Every view of the health shows this list.
package enum Diagnosis {
    /// Returns the findings, the worst causes first. Each cause is followed by its consequences.
    package static func findings(_ pools: [PoolEvidence], process evidence: ProcessEvidence = ProcessEvidence()) -> [Finding] {
        let process = FindingList()
        ProcessRules(process: evidence, list: process).apply()
        if pools.contains(where: { $0.hasWorkers && $0.answersUnknown }) {
            process.add(
                .workersMayExit, .notice, "clients use blocking pops, and many job workers exit at the errors UNKNOWN and NOMASTER",
                fix: [
                    "Set `failover.connections: direct`, which closes their connections instead. The price is that a library may then repeat a write."
                ])
        }
        return FindingGroup.all(of: Causes(of: process, in: nil).findings + pools.flatMap(findings(of:))).flatMap(\.members)
    }

    /// Returns the warnings and worse in one line, each behind its cause; nil if there are none.
    package static func headline(_ findings: [Finding]) -> String? {
        let groups: [FindingGroup] = FindingGroup.all(of: findings).filter { $0.severity >= .warning }
        let problems: [String] = groups.flatMap { group in
            // A cause that names several members says all that their own findings would.
            let repeatsCause: (Finding) -> Bool = { group.lead.server.isEmpty && !$0.server.isEmpty && group.lead.problem.contains($0.server) }
            return ([group.lead] + group.consequences.filter { $0.severity >= .warning && !repeatsCause($0) }).map(\.summary)
        }
        let rest = problems.count > headlineProblemsMax ? ["and \(problems.count - headlineProblemsMax) more"] : []
        return problems.isEmpty ? nil : (problems.prefix(headlineProblemsMax) + rest).joined(separator: "; ")
    }

    /// Returns whether a finding keeps the sentinels of `pool` from replacing its master by themselves.
    package static func obstructsFailover(_ findings: [Finding], in pool: String) -> Bool {
        findings.contains { finding in
            finding.pool == pool && finding.severity >= .warning && DeadMasterAdvice.obstacles.contains { $0.rawValue == finding.id }
        }
    }

    private static let headlineProblemsMax = 8

    private static func findings(of pool: PoolEvidence) -> [Finding] {
        let list = FindingList(ceiling: pool.isOnlyMirror ? .warning : .critical)
        ContactRules(pool: pool, list: list).apply()
        ServiceRules(pool: pool, list: list).apply()
        if pool.settings.source == .sentinels { SentinelRules(pool: pool, list: list).apply() }
        LossRules(pool: pool, list: list).apply()
        if pool.settings.source == .sentinels { SentinelGroupRules(pool: pool, list: list).apply() }
        for group in pool.groups where group.master.vitals?.isSentinel != true {
            ServerRules(pool: pool, group: group, list: list).apply()
            SuccessionRules(pool: pool, group: group, list: list).apply()
        }
        RightsRules(pool: pool, list: list).apply()
        LeadRules(pool: pool, list: list).apply()
        CertificateRules(pool: pool, list: list).apply()
        for group in pool.groups { AccessRules(pool: pool, group: group, list: list).apply() }
        OutageRules(pool: pool, list: list).apply()
        return Causes(of: list, in: pool).findings
    }
}
