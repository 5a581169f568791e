/// The top of the status page: its headline, and each finding with its cure.
struct FindingsSection {
    /// More would push the pools off the screen, so the rest is folded.
    private static let openMax = 8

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
        let card = open.isEmpty ? "" : "<div class=\"card\">\(Self.entries(open))</div>"
        let panel = Markup.panel(id: "findings", open.isEmpty ? "Findings" : "More findings", notes: counts, Self.entries(folded))
        return "<section aria-label=\"Findings\">\(card)\(panel)</section>"
    }

    private static func label(_ severity: Finding.Severity) -> String { severity == .unchecked ? "not checked" : severity.name }

    /// Neighbours with the same cure share an entry.
    private static func entries(_ findings: ArraySlice<Finding>) -> String {
        var rest = findings
        var html = ""
        while let first = rest.first {
            let alike = rest.prefix { $0.id == first.id && $0.severity == first.severity && $0.cure == first.cure }
            rest.removeFirst(alike.count)
            let tone = first.severity == .critical ? " bad" : first.severity == .warning ? " warn" : ""
            html += "<div class=\"finding\(tone)\"><strong>\(label(first.severity))</strong> \(Markup.note(first.id))"
            html += alike.map { "<p>\(Markup.prose($0.summary))</p>" }.joined()
            html += "<p><strong>Fix:</strong> \(Markup.prose(first.cure))</p></div>"
        }
        return html
    }
}
