import Observability

/// Collects what the rules find in one pool.
final class FindingList {
    private let pool: String
    private let ceiling: Finding.Severity
    private(set) var all: [Finding] = []

    init(pool: String = "", ceiling: Finding.Severity = .critical) {
        self.pool = pool
        self.ceiling = ceiling
    }

    func has(_ kind: FindingKind) -> Bool { all.contains { $0.id == kind.rawValue } }

    func add(_ kind: FindingKind, _ severity: Finding.Severity, at server: String = "", _ problem: String, cure: String) {
        let finding = Finding(id: kind.rawValue, severity: min(severity, ceiling), pool: pool, server: server, problem: problem, cure: cure)
        guard !all.contains(finding) else { return }
        // The outage leads the list, although it is found after its causes.
        all.insert(finding, at: kind == .noMaster ? 0 : all.count)
    }
}
