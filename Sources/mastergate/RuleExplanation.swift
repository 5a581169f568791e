import RESP
import Routing
import Settings
import Watch

/// Puts the ``RunPlan`` for one key into words, one line for each rule.
struct RuleExplanation {
    private let settings: Settings
    private let commands = CommandRoutes.acrossPools
    /// In lower case; nil for the rules of all commands.
    private let command: String?
    /// The command's row in the table; nil if it is not listed.
    private let row: Int?

    init(_ settings: Settings, command: String?) {
        (self.settings, self.command) = (settings, command?.lowercased())
        row = command.flatMap { CommandTable.standard.place(of: Array($0.utf8).span, second: Span()) }
    }

    /// Returns nil if there is no such service.
    ///
    /// - Parameter service: the name in `listen.address`; nil for addresses without a name.
    func lines(of key: String, service: String?) -> [String]? {
        guard let index = settings.service(named: service) else { return nil }
        let service = settings.services[index]
        let pool = settings.pools[service.pool]
        let first = "service: \(service.name)\(service.credentials == nil ? "" : ", with a password of its own")"
        guard case .routes(let routes, let faults) = pool.source else { return [first] + serverLines(pool) }
        let doubt = command != nil && row == nil ? ["command: not built in; the rest holds if the servers know it, and name this key"] : []
        let pools = Dictionary(settings.pools.enumerated().map { ($1.name, $0) }) { first, _ in first }
        let map = ShardMap(RoutingRules(routes, faults, pools: pools))
        let bytes = Array(key.utf8)
        let met = (map.faults?.faults ?? []).filter { mayHit($0, bytes, map) }.map(\.index).sorted()
        return [first] + doubt + met.map { "fault: \(faults[$0].yaml)" } + routeLines(bytes, routes, map)
    }

    private var hasKeys: Bool {
        guard let row, !commands.table.isContainer(row) else { return true }
        switch commands[row] {
        case .firstArgument, .keys, .split: return true
        default: return false
        }
    }

    private func mayHit(_ fault: FaultPlan.Fault, _ key: [UInt8], _ map: ShardMap) -> Bool {
        guard command.map(fault.isFor) ?? true else { return false }
        guard let scope = fault.scope, scope.isAboutKeys else { return true }
        return hasKeys && scope.includes(key.span, map)
    }

    private func routeLines(_ key: [UInt8], _ routes: [Settings.Route], _ map: ShardMap) -> [String] {
        guard hasKeys else { return ["route: none; the command has no key"] }
        guard let plan = RunPlan(key: key.span, row: row, map), let planned = plan.route(in: map),
            let route = routes.first(where: { $0.prefix.utf8.elementsEqual(planned.name) })
        else { return ["route: none; the command gets an error"] }
        let short = String(decoding: planned.serverName(of: key.span), as: UTF8.self)
        let name = planned.renamesKeys ? ", where the key is \(QuotedText.message(short))" : ""
        let keys = route.prefix.isEmpty ? "all other keys" : "prefix \(QuotedText.message(route.prefix))"
        let isRead = row.map { commands.table[$0].isReadOnly } ?? false
        let mirrors = zip(route.mirrors, planned.mirrors).filter { $1.gets(isRead: isRead) }.map { "mirror: \($0.0.yaml)" }
        return ["route: \(keys) → pool \(route.pool)\(name)"] + serverLines(settings.pools[plan.master]) + mirrors
    }

    private func serverLines(_ pool: Settings.Pool) -> [String] { [line(pool)] + (command == nil ? [] : [serverLine(pool)]) }

    private func serverLine(_ pool: Settings.Pool) -> String {
        switch row.map(commands.isForReplicas) == true ? pool.redis.reading.policy : .master {
        case .master: "server: the master"
        case .preferMaster: "server: the master; a replica while there is none"
        case .replica: "server: a replica"
        case .preferReplica: "server: a replica; the master if there is none"
        case .any: "server: the master or a replica"
        }
    }

    private func line(_ pool: Settings.Pool) -> String {
        let servers =
            switch pool.source {
            case .sentinels: "the master \(pool.masterName) of the sentinels \(pool.sentinel.addresses.map(\.description).joined(separator: ", "))"
            case .fixed(let servers): servers.map(\.description).joined(separator: ", ")
            case .cluster(let nodes): "the Redis Cluster of \(nodes.map(\.description).joined(separator: ", "))"
            case .routes: "several pools"
            }
        return "pool: \(pool.name), \(servers); reads: \(pool.redis.reading.policy.rawValue)"
    }
}
