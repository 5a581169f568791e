import Bytes
import Observability

/// Findings as `mastergate status` and `mastergate doctor` print them.
package enum FindingText {
    /// A large cluster can have one consequence at each node.
    private static let consequencesMax: Int = 12

    package static func lines(_ findings: [Finding]) -> [String] {
        FindingGroup.all(of: findings).flatMap(lines).map { VisibleText.escaped($0, keepingLines: false) }
    }

    private static func lines(_ group: FindingGroup) -> [String] {
        var lines: [String] = ["\(group.severity.name) [\(group.lead.id)] \(group.lead.summary)"]
        for (index, step) in group.lead.fix.allSteps.enumerated() {
            lines += step.command.map { ["  \(index + 1). \(step.text):", "       \($0)"] } ?? ["  \(index + 1). \(step.text)"]
        }
        guard !group.consequences.isEmpty else { return lines }
        lines.append("  These steps also fix:")
        lines += group.consequences.prefix(consequencesMax).map { "    \($0.severity.name) [\($0.id)] \($0.summary)" }
        return lines + (group.consequences.count > consequencesMax ? ["    and \(group.consequences.count - consequencesMax) more"] : [])
    }

    package static func json(_ finding: Finding) -> JSONObject {
        [
            "id": finding.id, "severity": finding.severity.name, "pool": finding.pool, "server": finding.server, "problem": finding.problem,
            "cure": finding.fix.text, "cause": finding.cause,
            "steps": finding.fix.allSteps.map { ["text": $0.text, "command": $0.command] as JSONObject },
        ]
    }
}
