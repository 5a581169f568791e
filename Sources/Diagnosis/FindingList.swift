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

    func add(_ kind: FindingKind, _ severity: Finding.Severity, at server: String = "", _ problem: String, cure: String) {
        let finding = Finding(id: kind.rawValue, severity: min(severity, ceiling), pool: pool, server: server, problem: problem, cure: cure)
        if !all.contains(finding) { all.append(finding) }
    }
}
