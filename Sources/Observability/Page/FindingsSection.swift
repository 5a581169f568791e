/// The top of the status page: its colour, its headline, and each finding with its cure. Red means that commands fail.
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

    /// An instance can be ready while Redis refuses commands, or while slots have no master.
    private var areCommandsFailing: Bool {
        findings.first?.severity == .critical || facts.masters.contains { $0.cluster?.unservedSlotCount ?? 0 > 0 }
    }

    private var warningCount: Int { findings.count { $0.severity == .warning } }

    var state: StatusFacts.State {
        if areCommandsFailing { return .unavailable }
        return facts.state == .serving && warningCount > 0 ? .degraded : facts.state
    }

    var headline: String {
        if facts.state == .unavailable { return findings.first?.severity == .critical ? "Not ready" : "Not ready: \(facts.stateText)" }
        if areCommandsFailing { return "Commands are failing" }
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
