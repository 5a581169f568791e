/// The answers to an operator's questions.
package struct OperatorReport: Sendable {
    private static let slowestMax = 10
    private static let incidentsMax = 40
    private static let senderColumns = [("client", "client"), ("name", "name"), ("user", "user")]
    private static let useColumns = [("commands", "commands"), ("bytes", "bytes"), ("errors", "errors")]

    package private(set) var tables: [ReportTable] = []
    private(set) var slowCount = 0
    private(set) var errorCount = 0
    private var hidesKeys = false

    package init() {}

    /// - Parameters:
    ///   - pools: the counters of each, by name.
    ///   - since: when the process began, in milliseconds since 1970.
    package init(
        _ traffic: TrafficFindings, nodes: [NodeFacts], logs: [SlowLogArchive], pools: [(name: String, counters: PoolCounters)], since: Int,
        awaitsReplicas: Bool, hidesKeys: Bool
    ) {
        self.hidesKeys = hidesKeys
        // SLOWLOG has whole seconds.
        let logged = logs.flatMap(\.incidents).filter { $0.atMilliseconds + 1000 > since }
        let isLogPartial = nodes.contains { $0.master == nil && $0.isAnswering && !$0.tellsSlowLog }
        let slow = SlowCommands.causes(
            late: traffic.late, logged: logged.isEmpty && !nodes.contains(where: \.tellsSlowLog) ? nil : logged, isLogPartial: isLogPartial,
            gaps: logs.flatMap(\.gaps), awaitsReplicas: awaitsReplicas, links: traffic.links)
        let latest = { (all: [Incident]) in all.sorted { $0.atMilliseconds > $1.atMilliseconds } }
        let recent = Array(latest(slow).prefix(Self.incidentsMax / 2)) + latest(traffic.failures).prefix(Self.incidentsMax)
        slowCount = slow.count
        errorCount = traffic.errors.values.reduce(0, +)
        tables = [
            Self.nodes(nodes), Self.clients(traffic.ranking), Self.users(traffic.ranking), Self.errors(traffic.errors),
            incidents("incidents", "Slow and failed commands, latest first", latest(recent)),
            incidents("slowest", "Slowest commands", Array(slow.sorted { $0.microseconds > $1.microseconds }.prefix(Self.slowestMax))),
            largest(traffic.largest), Self.cache(pools), Self.commands(traffic.samples), keys(traffic.samples),
        ]
    }

    private func key(of command: ShownCommand) -> ReportTable.Cell { .code(command.key.map { hidesKeys ? ShownKey.hidden : ShownKey.masked($0) }) }
    private static func cells(_ client: ClientName) -> [ReportTable.Cell] { [.code(client.address), .text(client.name), .text(client.user)] }
    private static func cells(_ use: ClientUse) -> [ReportTable.Cell] { [.count(use.commands), .bytes(use.bytes), .count(use.errors)] }

    private static func nodes(_ nodes: [NodeFacts]) -> ReportTable {
        ReportTable(
            id: "nodes", title: "Servers",
            columns: [
                ("address", "address"), ("pool", "pool"), ("replica_of", "replica of"), ("commands_per_second", "commands/s"),
                ("connections", "connections"),
                ("memory_bytes", "memory"), ("memory_max_bytes", "limit"), ("lag_bytes", "lag"), ("problem", "problem"),
            ],
            rows: nodes.map {
                [
                    .code($0.address), .text($0.pool), .code($0.master), .count($0.commandsPerSecond), .count($0.clients),
                    .bytes($0.memoryBytes), .bytes($0.memoryBytesMax), .bytes($0.lagBytes), .text($0.problem),
                ]
            })
    }

    private static func clients(_ ranking: ClientRanking) -> ReportTable {
        ReportTable(
            id: "noisy_clients", title: "Noisiest clients, last 5 to 10 minutes",
            columns: senderColumns + [("protocol", "protocol")] + useColumns + [("closed_connections", "closed connections")],
            rows: ClientRanking.leading(ranking.clients.map { ($0, $1) }).map {
                cells($0) + [.text($0.front)] + cells($1) + [.count($1.closedConnections > 0 ? $1.closedConnections : nil)]
            })
    }

    private static func users(_ ranking: ClientRanking) -> ReportTable {
        ReportTable(
            id: "noisy_users", title: "Noisiest users, last 5 to 10 minutes", columns: [("user", "user")] + useColumns,
            rows: ClientRanking.leading(ranking.users.map { ($0, $1) }).map { [.text($0)] + cells($1) })
    }

    private static func errors(_ errors: [String: Int]) -> ReportTable {
        ReportTable(
            id: "error_kinds", title: "Kinds of error, since the start", columns: [("kind", "kind"), ("count", "count")],
            rows: errors.sorted { ($1.value, $0.key) < ($0.value, $1.key) }.map { [.code($0), .count($1)] })
    }

    private func incidents(_ id: String, _ title: String, _ incidents: [Incident]) -> ReportTable {
        ReportTable(
            id: id, title: title,
            columns: [("command", "command"), ("key", "key"), ("outcome", "outcome"), ("duration_us", "time"), ("at_ms", "when")]
                + Self.senderColumns,
            rows: incidents.map {
                let duration = ReportTable.Cell.microseconds($0.outcome == .slow ? $0.microseconds : nil)
                return [.code($0.command.name), key(of: $0.command), .text($0.outcome.rawValue), duration, .moment($0.atMilliseconds)]
                    + Self.cells($0.client)
            })
    }

    private func largest(_ replies: [TrafficFindings.LargeReply]) -> ReportTable {
        ReportTable(
            id: "largest_replies", title: "Largest replies",
            columns: [("command", "command"), ("key", "key"), ("bytes", "size"), ("at_ms", "when")] + Self.senderColumns,
            rows: replies.map {
                [.code($0.command.name), key(of: $0.command), .bytes($0.bytes), .moment($0.atMilliseconds)] + Self.cells($0.client)
            })
    }

    private static func cache(_ pools: [(name: String, counters: PoolCounters)]) -> ReportTable {
        ReportTable(
            id: "cache", title: "Cache, since the start",
            columns: [("pool", "pool"), ("hit_percent", "hit rate"), ("hits", "hits"), ("misses", "misses"), ("bytes", "memory")],
            rows: pools.filter { $1.cacheCount > 0 }.map { name, counters in
                let readCount = counters.cacheHits + counters.cacheMisses
                let hitRate: ReportTable.Cell = readCount > 0 ? .percent(counters.cacheHits * 100 / readCount) : .count(nil)
                return [.text(name), hitRate, .count(counters.cacheHits), .count(counters.cacheMisses), .bytes(counters.cacheBytes)]
            })
    }

    private static func commands(_ samples: CommandSamples) -> ReportTable {
        let sum = max(1, samples.counts.reduce(0) { $0 + $1.count })
        return ReportTable(
            id: "command_shares", title: "Commands sent to Redis (sampled)",
            columns: [("command", "command"), ("percent", "share"), ("mean_us", "mean time")],
            rows: samples.counts.prefix(15).map {
                [.code($0.name), .percent($0.count * 100 / sum), .microseconds($0.timedCount > 0 ? $0.sumMicroseconds / $0.timedCount : nil)]
            })
    }

    private func keys(_ samples: CommandSamples) -> ReportTable {
        ReportTable(
            id: "hot_keys", title: "Keys that are read most, candidates for cache.keys",
            columns: [("key", "key"), ("percent", "share of reads")],
            rows: samples.keys.frequent.map { [.code(hidesKeys ? ShownKey.hidden : $0.text), .percent($0.percent)] })
    }
}
