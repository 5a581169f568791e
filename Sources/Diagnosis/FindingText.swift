import Bytes
import Observability
import Rendering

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

    package static func json(_ findings: [Finding]) -> String {
        let objects = findings.map { finding in
            let texts: KeyValuePairs = [
                "id": finding.id, "severity": finding.severity.name, "pool": finding.pool, "server": finding.server, "problem": finding.problem,
                "cure": finding.fix.text,
            ]
            let steps: [String] = finding.fix.allSteps.map { "{\"text\":\(quoted($0.text)),\"command\":\($0.command.map(quoted) ?? "null")}" }
            let fields: [String] =
                texts.map { "\"\($0.key)\":\(quoted($0.value))" }
                + ["\"steps\":[\(steps.joined(separator: ","))]", "\"cause\":\(finding.cause.map(quoted) ?? "null")"]
            return "{\(fields.joined(separator: ","))}"
        }
        return "[\(objects.joined(separator: ","))]"
    }

    static func quoted(_ text: String) -> String {
        var output: [UInt8] = []
        JSONString.append(text, to: &output)
        return String(decoding: output, as: UTF8.self)
    }
}
