/// The top of the status page: its headline, and each finding with its cure.
struct FindingsSection {
    /// More would push the pools off the screen, so the rest is folded.
    private static let openMax = 6

    private let facts: StatusFacts
    /// The most severe first.
    private let findings: [Finding]

    init(facts: StatusFacts) {
        self.facts = facts
        findings = facts.findings.sorted { $0.severity > $1.severity }
    }

    /// It does not repeat the findings, which follow at once.
    var headline: String {
        if findings.first?.severity == .critical { return "Commands fail or wait" }
        let warningCount = findings.count { $0.severity == .warning }
        return warningCount > 0 ? "Serving, with \(CountText.text(warningCount, "warning"))" : facts.stateText
    }

    var html: String {
        let open = findings.prefix(Self.openMax).prefix { $0.severity >= .warning }
        let folded = findings.dropFirst(open.count)
        let counts = Set(folded.map(\.severity)).sorted(by: >).map { severity in
            let count = folded.count { $0.severity == severity }
            return severity == .warning || severity == .notice ? CountText.text(count, severity.name) : "\(count) \(Self.label(severity))"
        }
        let card = open.isEmpty ? "" : "<div class=\"card\">\(open.map(Self.entry).joined())</div>"
        let panel = Markup.panel(id: "findings", open.isEmpty ? "Findings" : "More findings", notes: counts, folded.map(Self.entry).joined())
        return "<section aria-label=\"Findings\">\(card)\(panel)</section>"
    }

    private static func label(_ severity: Finding.Severity) -> String { severity == .unchecked ? "not checked" : severity.name }

    private static func entry(_ finding: Finding) -> String {
        let tone = finding.severity == .critical ? " bad" : finding.severity == .warning ? " warn" : ""
        return "<div class=\"finding\(tone)\"><strong>\(label(finding.severity))</strong> \(Markup.note(finding.id))"
            + "<p>\(HTMLText.escaped(finding.summary))</p><p><strong>Fix:</strong> \(HTMLText.escaped(finding.cure))</p></div>"
    }
}
