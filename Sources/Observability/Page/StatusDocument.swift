/// The status page, ordered by what an operator asks at three in the morning. It is complete without scripts; with them it renews
/// itself on changes.
package enum StatusDocument {
    /// Returns the whole document. `nonce` is the one in the Content-Security-Policy, which admits the page's style and script.
    package static func html(_ facts: StatusFacts, nonce: String) -> String {
        """
        <!doctype html>
        <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
        <title>\(HTMLText.escaped(title(facts)))</title><style nonce="\(nonce)">\(PageAssets.style)</style></head>
        <body><main id="page">\(body(facts))</main>
        <script nonce="\(nonce)">\(PageAssets.script)</script></body></html>

        """
    }

    private static func title(_ facts: StatusFacts) -> String {
        let masters = facts.masters.compactMap(\.address).joined(separator: ", ")
        return "\(FindingsSection(facts: facts).headline)\(masters.isEmpty ? "" : ": \(masters)") · Mastergate"
    }

    /// Returns the part of the page that the script renews.
    package static func body(_ facts: StatusFacts) -> String {
        let findings = FindingsSection(facts: facts)
        var html =
            "<header class=\"\(facts.state.rawValue)\"><p class=\"state\"><span class=\"dot\" aria-hidden=\"true\"></span>\(HTMLText.escaped(findings.headline))</p>"
        let machine = facts.machine.isEmpty ? "" : " on \(HTMLText.escaped(facts.machine))"
        html += "<p class=\"meta\">Mastergate \(HTMLText.escaped(facts.version))\(machine), up \(HTMLText.escaped(facts.uptime))</p>"
        html += "<p class=\"meta wide\">\(facts.listeners.map(HTMLText.escaped).joined(separator: " · "))</p></header>"
        html += facts.formerProcesses.map { "<p class=\"meta\">\(HTMLText.escaped($0))</p>" } ?? ""
        html += findings.html
        for master in facts.masters { html += PoolSection(pool: master, now: facts.now).html }
        html += TrafficSection(facts: facts).html
        html += DetailPanels(facts: facts).html
        html +=
            "<details id=\"configuration\"><summary>Effective configuration</summary><pre>\(HTMLText.escaped(facts.configuration))</pre></details>"
        html +=
            "<footer><a href=\"?format=json\">JSON</a> <a href=\"metrics\">metrics</a> <a href=\"readyz\">readyz</a> <a href=\"openapi.json\">openapi</a> <a href=\"try\">try a command</a> <button hidden data-command=\"reload\">Reload the configuration</button>"
        if facts.hasFaults {
            html +=
                " <button hidden data-command=\"faults?state=on\">Start injecting faults</button> <button hidden data-command=\"faults?state=off\">Stop injecting faults</button>"
        }
        html += " <span id=\"manual\">Manual: <code>share/doc/mastergate/manual/Documentation.md</code> below /usr or /usr/local,"
        return html + " or <code>Sources/mastergate/Documentation.docc</code> in the sources</span></footer>"
    }
}
