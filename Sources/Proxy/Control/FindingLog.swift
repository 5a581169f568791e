import Diagnosis
import Logging
import Observability

/// Logs each finding once when it has lasted, and once when it is gone. Only a cause has its fix. Causes and critical findings are warnings.
struct FindingLog {
    private struct Subject: Hashable {
        let id: String
        let severity: Finding.Severity
        let pool: String
        let server: String

        var metadata: Logger.Metadata { ["finding": id, "pool": pool, "server": server].filter { !$0.value.isEmpty }.mapValues { .string($0) } }
    }

    /// What passes sooner, as in a failover, is not worth a line.
    private static let sightingsMin = 3

    private var sightings: [Subject: Int] = [:]

    mutating func update(_ findings: [Finding], _ log: Logger) {
        let former = exchange(&sightings, with: [:])
        for group in FindingGroup.all(of: findings) {
            for finding in group.members {
                let subject = Subject(id: finding.id, severity: finding.severity, pool: finding.pool, server: finding.server)
                sightings[subject] = former[subject, default: 0] + 1
                if sightings[subject] == Self.sightingsMin { Self.write(finding, of: group, subject.metadata, to: log) }
            }
        }
        for (subject, count) in former where count >= Self.sightingsMin && sightings[subject] == nil {
            // A notice also ends when its server dies, which is no news of a cure.
            log.log(level: subject.severity >= .warning ? .info : .debug, "a finding is gone", metadata: subject.metadata)
        }
    }

    private static func write(_ finding: Finding, of group: FindingGroup, _ subject: Logger.Metadata, to log: Logger) {
        var metadata: Logger.Metadata = subject
        let levelMin: Logger.Level = finding.severity == .critical ? .warning : .info
        if let cause = finding.cause {
            metadata["cause"] = "\(cause)"
            return log.log(level: levelMin, "\(finding.problem)", metadata: metadata)
        }
        metadata["cure"] = "\(finding.fix.text)"
        let warns: Bool = group.members.contains { $0.severity >= .warning && FindingKind(rawValue: $0.id)?.isLoggedAsEvent != true }
        log.log(level: warns ? .warning : levelMin, "\(finding.problem)", metadata: metadata)
    }
}
