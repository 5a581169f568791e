/// The status page, ordered by what an operator asks at three in the morning. It is complete without scripts; with them it renews
/// itself on changes.
package enum StatusDocument {
    /// Returns the whole document. `nonce` is the one in the Content-Security-Policy, which admits the page's style and script.
    package static func html(_ facts: StatusFacts, nonce: String) -> String {
        """
        <!doctype html>
        <html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
        <title>\(HTMLText.escaped(title(facts)))</title><style nonce="\(nonce)">\(style)</style></head>
        <body><main id="page">\(body(facts))</main>
        <script nonce="\(nonce)">\(script)</script></body></html>

        """
    }

    private static func title(_ facts: StatusFacts) -> String {
        let masters = facts.masters.compactMap(\.address).joined(separator: ", ")
        return "\(facts.state.rawValue)\(masters.isEmpty ? "" : ": \(masters)") · Mastergate"
    }

    /// Returns the part of the page that the script renews.
    package static func body(_ facts: StatusFacts) -> String {
        var html =
            "<header class=\"\(facts.state.rawValue)\"><p class=\"state\"><span class=\"dot\" aria-hidden=\"true\"></span>\(HTMLText.escaped(facts.stateText))</p>"
        let machine = facts.machine.isEmpty ? "" : " on \(HTMLText.escaped(facts.machine))"
        html += "<p class=\"meta\">Mastergate \(HTMLText.escaped(facts.version))\(machine), up \(HTMLText.escaped(facts.uptime))</p>"
        html += "<p class=\"meta wide\">\(facts.listeners.map(HTMLText.escaped).joined(separator: " · "))</p></header>"
        for master in facts.masters { html += section(master, now: facts.now) }
        html += traffic(facts)
        html += load(facts)
        html += problems(facts)
        html += "<details><summary>Effective configuration</summary><pre>\(HTMLText.escaped(facts.configuration))</pre></details>"
        html +=
            "<footer><a href=\"?format=json\">JSON</a> <a href=\"metrics\">metrics</a> <a href=\"readyz\">readyz</a> <a href=\"openapi.json\">openapi</a> <a href=\"try\">try a command</a> <button hidden data-command=\"reload\">Read the configuration again</button>"
        if facts.hasFaults {
            html +=
                " <button hidden data-command=\"faults?state=on\">Inject the faults</button> <button hidden data-command=\"faults?state=off\">Inject no faults</button>"
        }
        html += "</footer>"
        return html
    }

    private static func section(_ master: StatusFacts.Master, now: Int) -> String {
        var html = "<section><h1><small>\(HTMLText.escaped(master.name))</small> "
        if let cluster = master.cluster, !cluster.shards.isEmpty {
            html += "\(count(cluster.shards.count, "master"))</h1><p>A Redis Cluster behind one address."
        } else if let rules = master.rules {
            html += "\(count(rules.routes.count, "route"))</h1><p>Leads to other pools."
        } else if let address = master.address {
            html += "\(HTMLText.escaped(address))</h1><p>Master for \(HTMLText.escaped(master.held)), config epoch \(master.epoch)."
        } else {
            html += "no master</h1><p>"
        }
        if let problem = master.problem { html += " <strong class=\"bad\">\(HTMLText.escaped(problem))</strong>" }
        html += "</p>" + (master.outlook.map { "<p>\(HTMLText.escaped($0))</p>" } ?? "")
        if let load = master.load {
            // Clients that come by routes count where they have connected.
            html += "<p>\(load.clients > 0 ? count(load.clients, "client") + ", " : "")\(count(load.links, "link"))"
            html += load.clientsWaiting > 0 ? ", <strong class=\"bad\">\(load.clientsWaiting) wait for this master</strong></p>" : "</p>"
        }
        html += master.losses.reversed().map { "<p class=\"bad\">\(HTMLText.escaped($0.text))</p>" }.joined()
        html += buttons(master)
        if let cluster = master.cluster { html += shards(cluster) }
        if !master.sentinels.isEmpty {
            html += "<div class=\"cards\"><div class=\"card\"><h2>Sentinels</h2>"
            html += table(["address", "says", "epoch", "last event"], master.sentinels.map(row))
            html += "</div><div class=\"card\"><h2>Replicas</h2>"
            html +=
                master.replicas.isEmpty
                ? "<p class=\"bad\">None: nobody could take over.</p>" : table(["address", "state", "behind"], master.replicas.map(row))
            html += "</div></div>"
        } else if master.cluster == nil {
            html += card("Replicas", ["address", "state"], master.replicas.map { row($0).dropLast() })
        }
        html += card("Confirmed writes", ["master", "replicas in step", "to mind"], master.writes.map(row))
        html += card("Reads from replicas", ["replica", "reads"], master.replicaReads.map { [code($0.address), "\($0.count)"] })
        if let figures = master.rules { html += rules(figures) }
        for (index, record) in master.failovers.reversed().prefix(5).enumerated() {
            html += failover(record, isOpen: index == 0, isUnderWay: index < master.failoversUnderWay, now: now, isDown: master.isDown)
        }
        return html + "</section>"
    }

    /// Returns the buttons for an operator. They are shown by the script, because a page without scripts cannot send PUT.
    private static func buttons(_ master: StatusFacts.Master) -> String {
        var commands = [master.isPaused ? ("resume", "Resume") : ("pause", "Pause")]
        if !master.sentinels.isEmpty, !master.replicas.isEmpty { commands.append(("failover", "Fail over to a replica")) }
        let name = HTMLText.escaped(master.name)
        return "<p class=\"commands\">"
            + commands.map { "<button hidden data-command=\"\($0.0)\" data-master=\"\(name)\">\($0.1)</button>" }.joined(separator: " ") + "</p>"
    }

    private static func row(_ sentinel: StatusFacts.Sentinel) -> [String] {
        let says =
            !sentinel.isAnswering
            ? mark(false, "does not answer")
            : sentinel.agrees
                ? mark(sentinel.isSubscribed, sentinel.isSubscribed ? "agrees" : "agreed last, sends no events")
                : mark(false, sentinel.claim.map { "names \($0)" } ?? "names none")
        return [
            code(sentinel.address), says, sentinel.epoch.map(String.init) ?? "",
            sentinel.lastEvent.map { "<span class=\"event\">\(HTMLText.escaped($0))</span>" } ?? "",
        ]
    }

    private static func row(_ replica: StatusFacts.Replica) -> [String] {
        let state = replica.awaitsMaster ? "<span class=\"warn\">\(replica.state)</span>" : mark(replica.isOnline, replica.state)
        return ["<code class=\"whole\">\(HTMLText.escaped(replica.address))</code>", state, replica.lagBytes.map { "\($0) B" } ?? ""]
    }

    private static func row(_ writes: WriteFacts) -> [String] {
        let replicas = writes.replicasInStep.isEmpty ? mark(false, "none") : writes.replicasInStep.map(code).joined(separator: " ")
        return [code(writes.master), replicas, HTMLText.escaped(writes.concerns.joined(separator: "; "))]
    }

    private static func failover(_ record: FailoverRecord, isOpen: Bool, isUnderWay: Bool, now: Int, isDown: Bool) -> String {
        let rest = FailoverRecord.fate(isUnderWay: isUnderWay, isDown: isDown)
        let change = record.newMaster.map { "\(record.oldMaster ?? "none") → \($0)" } ?? "\(record.oldMaster ?? "none") \(rest)"
        let time = record.switchedAfterMilliseconds.map { " in \($0) ms" } ?? ""
        var html = "<details class=\"card\"\(isOpen ? " open" : "")><summary>\(record.title): \(HTMLText.escaped(change))\(time)</summary>"
        html += "<div class=\"scroll\">\(FailoverPicture.svg(record, isUnderWay: isUnderWay, now: now, isDown: isDown))</div>"
        html +=
            "<p class=\"legend\"><span class=\"mark\">●</span> heard or decided <span class=\"held\">▬</span> commands wait <span class=\"switch\">┆</span> switched</p>"
        // These counts are available only once the failover is over.
        if !isUnderWay {
            html += "<p class=\"counts\">\(count(record.clientsHeld, "client")) waited · \(count(record.requestsRunAgain, "command")) run again · "
            html += "\(record.requestsRefused) refused · \(record.outcomesUnknown) unknown · \(count(record.linksCut, "link")) cut"
            html += record.lostBytes > 0 ? " · <strong class=\"bad\">\(record.lostBytes) bytes of acknowledged writes lost</strong></p>" : "</p>"
        }
        html += "<details><summary>\(count(record.entries.count, "event"))</summary>"
        html += table(["ms", "who", "what"], record.entries.map { ["\($0.milliseconds)", HTMLText.escaped($0.source), HTMLText.escaped($0.text)] })
        return html + "</details></details>"
    }

    static func count(_ number: Int, _ what: String) -> String { "\(number) \(what)\(number == 1 ? "" : "s")" }

    static func table(_ heads: [String], _ rows: [[String]]) -> String {
        // On a narrow screen each row of a broad table becomes a paragraph, in which each cell carries its heading.
        let isBroad = heads.count > 3
        let cell = { (head: String, content: String) in "<td\(isBroad ? " data-head=\"\(head)\"" : "")>\(content)</td>" }
        let head = heads.map { "<th scope=\"col\">\($0)</th>" }.joined()
        let body = rows.map { "<tr>" + zip(heads, $0).map(cell).joined() + "</tr>" }.joined()
        return "<div class=\"scroll\"><table\(isBroad ? " class=\"broad\"" : "")><thead><tr>\(head)</tr></thead><tbody>\(body)</tbody></table></div>"
    }

    /// Returns a table with a heading; nothing if it has no rows.
    static func card(_ heading: String, _ heads: [String], _ rows: [[String]]) -> String {
        rows.isEmpty ? "" : "<div class=\"card\"><h2>\(heading)</h2>\(table(heads, rows))</div>"
    }

    static func code(_ text: String) -> String { "<code>\(HTMLText.escaped(text))</code>" }

    /// Returns a marked text. The sign makes the mark readable without colour.
    static func mark(_ isGood: Bool, _ text: String) -> String {
        "<span class=\"\(isGood ? "good" : "bad")\">\(isGood ? "✓" : "✗") \(HTMLText.escaped(text))</span>"
    }
}
