/// Something that is wrong with a set-up, and its fix.
package struct Finding: Hashable, Sendable {
    package enum Severity: Comparable, Sendable {
        /// A question that could not be asked, so the answer is unknown.
        case unchecked
        /// A risk that may be intended.
        case notice
        /// Commands succeed, but the next failover or restart may go wrong.
        case warning
        /// Commands fail now.
        case critical

        package var name: String { "\(self)" }
    }

    /// Stable, since alerts and scripts match it.
    package var id: String
    package var severity: Severity
    /// Empty if the finding concerns the process.
    package var pool: String
    /// The address of the server or sentinel, which `problem` names too; empty if the finding concerns the whole pool.
    package var server: String
    package var problem: String
    /// A consequence has the fix of its cause.
    package var fix: Fix
    /// The id of the finding that this one follows from; nil if it is a cause itself.
    package var cause: String?

    /// The problem, after the name of its pool.
    package var summary: String { pool.isEmpty ? problem : "\(pool): \(problem)" }

    package init(id: String, severity: Severity, pool: String = "", server: String = "", problem: String, fix: Fix) {
        self.id = id
        self.severity = severity
        self.pool = pool
        self.server = server
        self.problem = problem
        self.fix = fix
    }
}
