import Diagnosis
import Logging
import Observability

/// Logs each finding once when it has lasted, and once when it is gone.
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
        for finding in findings {
            let subject = Subject(id: finding.id, severity: finding.severity, pool: finding.pool, server: finding.server)
            sightings[subject] = former[subject, default: 0] + 1
            guard sightings[subject] == Self.sightingsMin else { continue }
            let warns = finding.severity >= .warning && FindingKind(rawValue: finding.id)?.isLoggedAsEvent != true
            var metadata = subject.metadata
            metadata["cure"] = "\(finding.cure)"
            log.log(level: warns ? .warning : .info, "\(finding.problem)", metadata: metadata)
        }
        for (subject, count) in former where count >= Self.sightingsMin && sightings[subject] == nil {
            log.info("a finding is gone", metadata: subject.metadata)
        }
    }
}
