/// The part of the status page for one pool: its master or masters, sentinels, replicas, rules and failovers.
struct PoolSection {
    private static let failoversMax = 5

    let pool: StatusFacts.Master
    let now: Int

    var html: String {
        let parts = [
            heading, load, losses, buttons, pool.cluster.map(Self.shards) ?? sentinelsAndReplicas,
            Markup.card("Confirmed writes", ["master", "replicas in sync"], pool.writes.map(Self.row)),
            Markup.card("Reads from replicas", ["replica", "reads"], pool.replicaReads.map { [Markup.code($0.address), CountText.text($0.count)] }),
            pool.rules.map(Self.rules) ?? "", failovers,
        ]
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

    private var sentinelsAndReplicas: String {
        let rows = pool.replicas.map(Self.row)
        guard !pool.sentinels.isEmpty else { return Markup.card("Replicas", ["address", "state"], rows) }
        let sentinels = Markup.card("Sentinels", ["address", "state", "epoch", "last event"], pool.sentinels.map(Self.row))
        let replicas = rows.isEmpty ? Markup.mark(.warn, "none") : Markup.table(["address", "state", "lag"], rows)
        return "<div class=\"cards\">\(sentinels)<div class=\"card\"><h2>Replicas</h2>\(replicas)</div></div>"
    }

    private var failovers: String {
        pool.failovers.reversed().prefix(Self.failoversMax).enumerated().map { index, record in
            FailoverPanel(record: record, pool: pool.name, isUnderWay: index < pool.failoversUnderWay, isDown: pool.isDown, now: now)
                .html(isOpen: index == 0)
        }.joined()
    }

    private static func row(_ sentinel: StatusFacts.Sentinel) -> [String] {
        [Markup.code(sentinel.address), state(of: sentinel), sentinel.epoch.map(String.init) ?? "", sentinel.lastEvent.map(Markup.note) ?? ""]
    }

    private static func state(of sentinel: StatusFacts.Sentinel) -> String {
        guard sentinel.isAnswering else { return Markup.mark(.warn, "does not answer") }
        guard sentinel.agrees else { return Markup.mark(.warn, sentinel.claim.map { "reports \($0) as master" } ?? "reports no master") }
        return sentinel.isSubscribed ? Markup.mark(.good, "agrees") : Markup.mark(.warn, "Pub/Sub connection down")
    }

    private static func row(_ replica: Replica) -> [String] {
        let state = Markup.mark(replica.isOnline ? .good : .warn, replica.awaitsMaster ? "not connected to a master" : replica.state)
        return ["<code class=\"whole\">\(HTMLText.escaped(replica.address))</code>", state, replica.lagBytes.map(DurationText.bytes) ?? ""]
    }

    private static func row(_ writes: WriteFacts) -> [String] {
        let replicas = writes.replicasInStep.map(Markup.code).joined(separator: " ")
        return [Markup.code(writes.master), replicas.isEmpty ? Markup.mark(.warn, "none") : replicas]
    }

    private static func shards(_ cluster: ClusterState) -> String {
        func state(_ isAnswering: Bool, otherwise tone: Markup.Tone) -> String {
            isAnswering ? Markup.mark(.good, "answers") : Markup.mark(tone, "does not answer")
        }
        var rows = cluster.shards.map { shard in
            [
                Markup.code(shard.address), "\(shard.slotCount) \(Markup.note(ClusterState.text(shard.slots)))", "\(shard.epoch)",
                CountText.text(shard.linkCount), state(shard.isAnswering, otherwise: .bad),
                shard.replicas.map { "\(Markup.code($0.address)) \(state($0.isOnline, otherwise: .warn))" }.joined(separator: "<br>"),
            ]
        }
        if !cluster.unownedSlots.isEmpty { rows.append([Markup.mark(.bad, "no master"), ClusterState.text(cluster.unownedSlots), "", "", "", ""]) }
        return Markup.card("Masters", ["address", "slots", "epoch", "connections", "state", "replicas"], rows)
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
