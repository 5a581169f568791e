import Bytes
import Observability
import Rendering

/// Findings as `mastergate status` and `mastergate doctor` print them.
package enum FindingText {
    package static func lines(_ findings: [Finding]) -> [String] {
        findings.flatMap { ["\($0.severity.name) [\($0.id)] \($0.summary)", "  cure: \($0.cure)"] }.map {
            VisibleText.escaped($0, keepingLines: false)
        }
    }

    package static func json(_ findings: [Finding]) -> String {
        let objects = findings.map { finding in
            let fields: KeyValuePairs = [
                "id": finding.id, "severity": finding.severity.name, "pool": finding.pool, "server": finding.server, "problem": finding.problem,
                "cure": finding.cure,
            ]
            return "{\(fields.map { "\"\($0.key)\":\(quoted($0.value))" }.joined(separator: ","))}"
        }
        return "[\(objects.joined(separator: ","))]"
    }

    static func quoted(_ text: String) -> String {
        var output: [UInt8] = []
        JSONString.append(text, to: &output)
        return String(decoding: output, as: UTF8.self)
    }
}
