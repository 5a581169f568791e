/// The operator's tables on the status page, grouped by question. The counts on a closed panel tell whether it is worth opening.
struct DetailPanels {
    let facts: StatusFacts

    var html: String { "<section>\([troubles, clients, commands, warnings].joined())</section>" }

    private var troubles: String {
        let report = facts.report
        let notes = [CountText.text(report.slowCount, "slow command"), CountText.text(report.errorCount, "error")]
        return Markup.panel(id: "troubles", "Slow commands and errors", notes: notes, tables("incidents", "slowest", "error_kinds"))
    }

    private var clients: String {
        let rows = facts.clients.map { client in
            [
                Markup.code(client.address), client.front, HTMLText.escaped(client.name), HTMLText.escaped(client.user), "\(client.database)",
                DurationText.text(client.idleMilliseconds), DurationText.bytes(client.heldBytes) + (client.isWaiting ? ", waiting" : ""),
            ]
        }
        let largest = Markup.titled("Clients that hold most memory", ["address", "protocol", "name", "user", "db", "idle", "memory"], rows)
        let connected = "\(CountText.text(facts.counters.connections.total)) connected"
        return Markup.panel(id: "clients", "Clients", notes: [connected], tables("noisy_clients", "noisy_users") + largest)
    }

    private var commands: String {
        let notes = [
            CountText.text(facts.counters.commands, "command"), CountText.text(table("hot_keys")?.rows.count ?? 0, "hot key"),
            "\(DurationText.bytes(facts.counters.bytesToClients)) of replies",
        ]
        return Markup.panel(
            id: "commands", "Commands and keys", notes: notes, tables("command_shares", "hot_keys", "largest_replies", "cache") + totals)
    }

    private var totals: String {
        let counters = facts.counters
        let pools = counters.allPools
        var counts = [("commands over RESP", counters.commands - counters.httpCommands), ("commands over HTTP", counters.httpCommands)]
        for hundreds in 2...5 {
            counts.append(("HTTP \(hundreds)xx", LoopCounters.HTTPFormat.allCases.reduce(0) { $0 + counters.httpResponses(hundreds: hundreds, $1) }))
        }
        counts += [
            ("refused: no master", pools.refusedNoMaster), ("outcome unknown", pools.unknownOutcomes),
            ("wrong passwords", counters.authenticationFailures), ("protocol errors", counters.protocolErrors),
            ("refused: out of memory", counters.memoryRefusals), ("slow clients disconnected", counters.outputLimitDisconnects),
        ]
        let sizes = [
            ["received from clients", DurationText.bytes(counters.bytesFromClients)],
            ["sent to clients", DurationText.bytes(counters.bytesToClients)],
        ]
        return Markup.titled("Since the start", ["counter", "total"], sizes + counts.filter { $1 > 0 }.map { [$0, CountText.text($1)] })
    }

    private var warnings: String {
        guard let latest = facts.problems.map(\.atMilliseconds).max() else { return "" }
        let lines = facts.problems.reversed().map { problem in
            let when =
                ClockText.text(problem.atMilliseconds, now: facts.now) + (problem.count > 1 ? ", \(CountText.text(problem.count, "time"))" : "")
            return "<li>\(Markup.note(when)) \(HTMLText.escaped(problem.text))</li>"
        }
        let notes = [CountText.text(lines.count, "warning"), "the latest \(DurationText.text(facts.now - latest)) ago"]
        return Markup.panel(id: "log", "Log", notes: notes, "<ul class=\"log\">\(lines.joined())</ul>")
    }

    private func table(_ id: String) -> ReportTable? { facts.report.tables.first { $0.id == id } }

    /// Leaves out the columns that are empty.
    private func tables(_ ids: String...) -> String {
        ids.compactMap(table).map { table in
            let cells = table.rows.map { $0.map(html) }
            let columns = table.columns.indices.filter { column in cells.contains { !$0[column].isEmpty } }
            return Markup.titled(table.title, columns.map { table.columns[$0].head }, cells.map { row in columns.map { row[$0] } })
        }.joined()
    }

    private func html(_ cell: ReportTable.Cell) -> String {
        let text = cell.text(now: facts.now)
        return if case .code = cell, !text.isEmpty { Markup.code(text) } else { HTMLText.escaped(text) }
    }
}
