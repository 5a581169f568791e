/// The part of the status page for one pool: its master or masters, sentinels, replicas, rules and failovers.
struct PoolSection {
    private static let failoversMax = 5

    let pool: StatusFacts.Master
    let now: Int

    var html: String {
        let parts = [heading, load, losses, buttons, MemberTable(pool: pool).html, pool.rules.map(Self.rules) ?? "", failovers]
        return "<section>\(parts.joined())</section>"
    }

    private var heading: String {
        var html = "<h1><small>\(HTMLText.escaped(pool.name))</small> "
        if let cluster = pool.cluster, !cluster.shards.isEmpty {
            html += "\(CountText.text(cluster.shards.count, "master"))</h1><p>A Redis Cluster behind one address."
        } else if let rules = pool.rules {
            html += "\(CountText.text(rules.routes.count, "route"))</h1><p>Routes keys to other pools."
        } else if let address = pool.address {
            html += "\(HTMLText.escaped(address))</h1><p>Master for \(HTMLText.escaped(pool.held))"
            html += pool.sentinels.isEmpty ? "." : ", config epoch \(pool.epoch)."
        } else {
            html += "no master</h1><p>"
        }
        if let problem = pool.problem { html += " " + Markup.mark(pool.isPaused ? .warn : .bad, problem) }
        return html + "</p>" + (pool.outlook.map { "<p>\(HTMLText.escaped($0))</p>" } ?? "")
    }

    private var load: String {
        guard let load = pool.load else { return "" }
        // Clients that come by routes count where they have connected.
        var parts = load.clients > 0 ? [CountText.text(load.clients, "client")] : []
        parts.append("\(CountText.text(load.links, "connection")) to Redis")
        if load.clientsWaiting > 0 { parts.append(Markup.alarm("\(CountText.text(load.clientsWaiting, "client")) waiting for this master")) }
        return "<p>\(parts.joined(separator: ", "))</p>"
    }

    private var losses: String {
        pool.losses.reversed().map { "<p class=\"warn\">At \(ClockText.text($0.atMilliseconds)), \(HTMLText.escaped($0.text))</p>" }.joined()
    }

    /// The script shows them, because a page without scripts cannot send PUT.
    private var buttons: String {
        var commands = [pool.isPaused ? ("resume", "Resume") : ("pause", "Pause")]
        if !pool.sentinels.isEmpty, !pool.replicas.isEmpty { commands.append(("failover", "Fail over to a replica")) }
        let name = HTMLText.escaped(pool.name)
        let buttons = commands.map { "<button hidden data-command=\"\($0)\" data-master=\"\(name)\">\($1)</button>" }
        return "<p class=\"commands\">\(buttons.joined(separator: " "))</p>"
    }

    private var failovers: String {
        pool.failovers.reversed().prefix(Self.failoversMax).enumerated().map { index, record in
            FailoverPanel(record: record, pool: pool.name, isUnderWay: index < pool.failoversUnderWay, isDown: pool.isDown, now: now)
                .html(isOpen: index == 0)
        }.joined()
    }

    private static func rules(_ figures: RuleFigures) -> String {
        let routes = figures.routes.map {
            [$0.prefix.isEmpty ? "all other keys" : Markup.code($0.prefix), HTMLText.escaped($0.pool), CountText.text($0.keyCount)]
        }
        let mirrors = figures.mirrors.map { pool, counters in
            [HTMLText.escaped(pool)]
                + [counters.mirrored, counters.mirrorDropped, counters.mirrorErrors, counters.mirrorDiffering].map(CountText.text)
        }
        let faults = figures.faults.enumerated().map { ["\($0 + 1)", Markup.code($1.text), CountText.text($1.hitCount)] }
        return Markup.card("Routes", ["prefix", "pool", "keys in commands"], routes)
            + Markup.card("Mirrors", ["pool", "sent", "dropped", "refused", "different replies"], mirrors)
            + Markup.card("Faults", ["number", "fault", "injected"], faults)
    }
}
