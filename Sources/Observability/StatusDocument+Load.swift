/// Traffic, clients and warnings.
extension StatusDocument {
    static func traffic(_ facts: StatusFacts) -> String {
        let steps = facts.history.steps
        let seconds = TrafficHistory.stepMilliseconds / 1000
        let latency = steps.last?.latencyMicroseconds.map { DurationText.short(microseconds: $0) } ?? "–"
        func card(_ name: String, _ value: String, _ picture: String = "") -> String {
            "<div class=\"card figure\"><h2>\(name)</h2><p class=\"number\">\(value)</p>\(picture)</div>"
        }
        func spark(_ values: [Int?], _ label: String, _ text: (Int) -> String = { "\($0)" }) -> String {
            Sparkline.svg(values, label: label) + "<p class=\"scale\">most: \(text(values.compactMap { $0 }.max() ?? 0))</p>"
        }
        // A few errors in a step must not be rounded to none.
        func rate(_ count: Int) -> String {
            let tenths = count * 10 / seconds
            return tenths < 100 && tenths % 10 != 0 ? "\(tenths / 10).\(tenths % 10)" : "\(tenths / 10)"
        }
        let pools = facts.counters.allPools
        let waiting = pools.clientsWaiting
        return "<section><h1 class=\"minor\">Traffic, last 15 minutes</h1><div class=\"cards\">"
            + card("commands/s", rate(steps.last?.commands ?? 0), spark(steps.map { $0.commands }, "commands per second", rate))
            + card("errors/s", rate(steps.last?.errors ?? 0), spark(steps.map { $0.errors }, "errors per second", rate))
            + card(
                "latency of Redis", latency,
                spark(steps.map(\.latencyMicroseconds), "microseconds to a reply") { DurationText.short(microseconds: $0) })
            + card(
                "clients", "\(facts.counters.connections.total)",
                "<p>\(facts.counters.connections[.resp]) Redis, \(facts.counters.connections[.http]) HTTP\(waiting > 0 ? ", <strong class=\"bad\">\(waiting) wait for a master</strong>" : "")</p><p>\(pools.links) links to Redis</p>"
            )
            + "</div></section>"
    }

    /// Returns the collapsible tables of servers, clients, commands and responses.
    static func load(_ facts: StatusFacts) -> String {
        "<section>" + facts.report.tables.map { details($0, now: facts.now) }.joined() + responses(facts.counters) + clients(facts.clients)
            + "</section>"
    }

    private static func details(_ report: ReportTable, now: Int) -> String {
        let columns = report.columns.indices.filter { column in report.rows.contains { !$0[column].text(now: now).isEmpty } }
        guard !columns.isEmpty else { return "" }
        let rows = report.rows.map { row in
            columns.map { column in
                let text = row[column].text(now: now)
                return if case .code = row[column], !text.isEmpty { code(text) } else { HTMLText.escaped(text) }
            }
        }
        return "<details class=\"card\" id=\"\(report.id)\"\(report.id == "nodes" ? " open" : "")><summary>\(report.title)</summary>"
            + table(columns.map { report.columns[$0].head }, rows) + "</details>"
    }

    private static func responses(_ counters: LoopCounters) -> String {
        var rows = [
            ["commands over RESP", "\(counters.commands - counters.httpCommands)"], ["commands over HTTP", "\(counters.httpCommands)"],
            ["bytes from clients", DurationText.bytes(counters.bytesFromClients)],
            ["bytes to clients", DurationText.bytes(counters.bytesToClients)],
        ]
        for hundreds in 2...5 {
            let count = LoopCounters.HTTPFormat.allCases.reduce(0) { $0 + counters.httpResponses(hundreds: hundreds, $1) }
            if count > 0 { rows.append(["HTTP \(hundreds)xx", "\(count)"]) }
        }
        let pools = counters.allPools
        let refusals = [
            ("refused: no master", pools.refusedNoMaster), ("outcome unknown", pools.unknownOutcomes),
            ("wrong passwords", counters.authenticationFailures),
            ("protocol errors", counters.protocolErrors), ("refused for memory", counters.memoryRefusals),
            ("disconnected: did not read", counters.outputLimitDisconnects),
        ]
        for (name, count) in refusals where count > 0 { rows.append([name, "\(count)"]) }
        return "<details class=\"card\"><summary>Since the start</summary>" + table(["what", "how many"], rows) + "</details>"
    }

    private static func clients(_ clients: [ClientFacts]) -> String {
        guard !clients.isEmpty else { return "" }
        let rows = clients.map { client in
            [
                code(client.address), client.front, HTMLText.escaped(client.name), HTMLText.escaped(client.user), "\(client.database)",
                DurationText.text(client.idleMilliseconds),
                DurationText.bytes(client.heldBytes) + (client.isWaiting ? " <strong class=\"bad\">waits</strong>" : ""),
            ]
        }
        return "<details class=\"card\"><summary>Clients that hold most memory</summary>"
            + table(["address", "front", "name", "user", "db", "silent for", "memory"], rows) + "</details>"
    }

    static func problems(_ facts: StatusFacts) -> String {
        guard !facts.problems.isEmpty else { return "<section><h1 class=\"minor\">Last warnings</h1><p>None.</p></section>" }
        let lines = facts.problems.reversed().map { problem in
            "<li><span class=\"event\">\(age(problem.atMilliseconds, facts.now))\(problem.count > 1 ? ", \(problem.count) times" : "")</span> \(HTMLText.escaped(problem.text))</li>"
        }
        return "<section><h1 class=\"minor\">Last warnings</h1><ul class=\"log\">\(lines.joined())</ul></section>"
    }

    private static func age(_ at: Int, _ now: Int) -> String { DurationText.text(now - at) + " ago" }
}
