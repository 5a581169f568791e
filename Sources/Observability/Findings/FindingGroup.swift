/// One cause, and the findings that follow from it. Every view shows findings in these groups.
package struct FindingGroup: Sendable {
    package let lead: Finding
    /// Also the same finding at further servers.
    package private(set) var consequences: [Finding] = []

    package var members: [Finding] { [lead] + consequences }

    /// A cause is as bad as its worst consequence.
    package var severity: Finding.Severity { consequences.reduce(lead.severity) { max($0, $1.severity) } }

    /// Returns the groups, the worst first.
    ///
    /// - Parameter findings: each consequence stands behind its cause.
    package static func all(of findings: [Finding]) -> [FindingGroup] {
        var groups: [FindingGroup] = []
        for finding in findings {
            if finding.cause == nil || groups.isEmpty {
                groups.append(FindingGroup(lead: finding))
            } else {
                groups[groups.count - 1].consequences.append(finding)
            }
        }
        return groups.sorted { $0.severity > $1.severity }
    }
}
