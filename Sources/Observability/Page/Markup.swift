/// The building blocks of the status page. Cells and contents are HTML already; other text is escaped here.
enum Markup {
    enum Tone: String { case good, warn, bad }

    static func table(_ heads: [String], _ rows: [[String]]) -> String {
        // On a narrow screen each row of a broad table becomes a paragraph, in which each cell carries its heading.
        let isBroad = heads.count > 3
        let cell = { (head: String, content: String) in "<td\(isBroad ? " data-head=\"\(head)\"" : "")>\(content)</td>" }
        let head = heads.map { "<th scope=\"col\">\($0)</th>" }.joined()
        let body = rows.map { "<tr>" + zip(heads, $0).map(cell).joined() + "</tr>" }.joined()
        return "<div class=\"scroll\"><table\(isBroad ? " class=\"broad\"" : "")><thead><tr>\(head)</tr></thead><tbody>\(body)</tbody></table></div>"
    }

    /// Returns a table with a heading; nothing if it has no rows.
    static func titled(_ heading: String, _ heads: [String], _ rows: [[String]]) -> String {
        rows.isEmpty ? "" : "<h2>\(HTMLText.escaped(heading))</h2>\(table(heads, rows))"
    }

    static func card(_ heading: String, _ heads: [String], _ rows: [[String]]) -> String {
        rows.isEmpty ? "" : "<div class=\"card\">\(titled(heading, heads, rows))</div>"
    }

    /// Returns a card that folds; nothing if it has no content. By its `id` it stays open when the page is renewed.
    static func panel(id: String, _ title: String, notes: [String], isOpen: Bool = false, _ content: String) -> String {
        guard !content.isEmpty else { return "" }
        return "<details class=\"card\" id=\"\(HTMLText.escaped(id))\"\(isOpen ? " open" : "")>"
            + "<summary>\(HTMLText.escaped(title)) \(note(notes.joined(separator: " · ")))</summary>\(content)</details>"
    }

    static func code(_ text: String) -> String { "<code>\(HTMLText.escaped(text))</code>" }
    static func note(_ text: String) -> String { "<span class=\"note\">\(HTMLText.escaped(text))</span>" }
    static func alarm(_ text: String) -> String { "<strong class=\"bad\">\(HTMLText.escaped(text))</strong>" }

    /// Shows what stands between backticks as code.
    static func prose(_ text: String) -> String {
        let parts = text.split(separator: "`", omittingEmptySubsequences: false).map(String.init)
        return parts.enumerated().map { $0.isMultiple(of: 2) ? HTMLText.escaped($1) : code($1) }.joined()
    }

    /// The sign makes the mark readable without colour.
    static func mark(_ tone: Tone, _ text: String) -> String {
        "<span class=\"\(tone.rawValue)\">\(tone == .good ? "✓" : "✗") \(HTMLText.escaped(text))</span>"
    }
}
