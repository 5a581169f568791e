/// The top of the status page: its headline, and each cause with its fix and its consequences.
struct FindingsSection {
    /// More would push the pools off the screen, so the rest is folded.
    private static let openMax = 8

    private let facts: StatusFacts
    private let groups: [FindingGroup]

    init(facts: StatusFacts) {
        self.facts = facts
        groups = FindingGroup.all(of: facts.findings)
    }

    /// It does not repeat the findings, which follow at once.
    var headline: String {
        guard groups.first?.severity != .critical else {
            return "Commands have failed or waited for \(DurationText.text(max(1000, facts.now - (facts.criticalSince ?? facts.now))))"
        }
        let warningCount = groups.count { $0.severity == .warning }
        return warningCount > 0 ? "Serving, with \(CountText.text(warningCount, "warning"))" : facts.stateText
    }

    var html: String {
        let open = groups.prefix(Self.openMax).prefix { $0.severity >= .warning }
        let folded = groups.dropFirst(open.count)
        let counts = Set(folded.map(\.severity)).sorted(by: >).map { severity in
            let count = folded.count { $0.severity == severity }
            return severity == .warning || severity == .notice ? CountText.text(count, severity.name) : "\(count) \(Self.label(severity))"
        }
        let card = open.isEmpty ? "" : "<div class=\"card\">\(open.map(Self.entry).joined())</div>"
        let panel = Markup.panel(id: "findings", open.isEmpty ? "Findings" : "More findings", notes: counts, folded.map(Self.entry).joined())
        return "<section aria-label=\"Findings\">\(card)\(panel)</section>"
    }

    private static func label(_ severity: Finding.Severity) -> String { severity == .unchecked ? "not checked" : severity.name }

    private static func entry(_ group: FindingGroup) -> String {
        let lead: Finding = group.lead
        let tone: String = group.severity == .critical ? " bad" : group.severity == .warning ? " warn" : ""
        var html: String = "<div class=\"finding\(tone)\"><strong>\(label(group.severity))</strong> \(Markup.note(lead.id))"
        html += group.members.filter { $0.id == lead.id }.map { "<p>\(Markup.prose($0.summary))</p>" }.joined()
        html += "<p><strong>Fix:</strong></p><ol>\(lead.fix.allSteps.map(item).joined())</ol>"
        let consequences: [Finding] = group.consequences.filter { $0.id != lead.id }
        guard !consequences.isEmpty else { return html + "</div>" }
        let items: String = consequences.map { "<li>\(Markup.note($0.id)) \(Markup.prose($0.problem))</li>" }.joined()
        html += "<details id=\"\(HTMLText.escaped("follows-\(lead.pool)-\(lead.id)-\(lead.server)"))\">"
        return html + "<summary>\(CountText.text(consequences.count, "consequence"))</summary><ul>\(items)</ul></details></div>"
    }

    private static func item(_ step: Fix.Step) -> String {
        "<li>\(Markup.prose(step.text))\(step.command.map { ":<code class=\"command\">\(HTMLText.escaped($0))</code>" } ?? "")</li>"
    }
}
