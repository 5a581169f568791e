import Access
import Bytes
import Observability
import RESP
import Watch

/// The admin port in Redis's own protocol, for use with redis-cli: `redis-cli -p 9379 MASTERGATE STATUS`.
final class AdminConsole {
    struct Reply {
        var bytes: [UInt8]
        /// Whether the connection must be closed after it.
        var isLast = false
    }

    static let limits = RESPLimits(bulkBytesMax: 1024, argumentCountMax: 16, inlineBytesMax: 1024, unauthenticatedBulkBytesMax: 1024)

    private var mayCommand: Bool
    private let token: Secret?

    init(mayCommand: Bool, token: Secret?) {
        self.mayCommand = mayCommand
        self.token = token
    }

    private static let help = [
        "MASTERGATE STATUS: masters, sentinels, replicas and the last failovers, as text",
        "MASTERGATE SENTINELS: each sentinel and the master that it names", "MASTERGATE LINKS: connections to Redis",
        "MASTERGATE CLIENTS: clients by protocol, and those that wait for a master", "MASTERGATE CONFIG: the effective configuration, secrets masked",
        "MASTERGATE TOP: the noisiest clients and users", "MASTERGATE SLOWLOG: slow and failed commands, with their clients",
        "MASTERGATE KEYS: the largest replies, and the keys that are read most", "MASTERGATE ERRORS: errors by kind",
        "MASTERGATE NODES: load, memory and lag of each server", "MASTERGATE CACHE: the hit rate", "MASTERGATE COMMANDS: the share of each command",
        "MASTERGATE RELOAD: read the configuration again", "MASTERGATE PAUSE [master]: hold commands back",
        "MASTERGATE RESUME [master]: let commands go on",
        "MASTERGATE FAILOVER [master] [FORCE]: move the master to a replica; with FORCE, even if a finding advises against the move",
        "MASTERGATE LOGLEVEL level: set the log level until the configuration is read again",
        "MASTERGATE FAULTS on|off: inject the configured faults, or leave them out until the configuration changes",
        "MASTERGATE UPGRADE: start the program again from its file, and let the new process take all new clients",
        "MASTERGATE DRAIN: end the service as SIGTERM does", "AUTH token: permit commands that change something, if the address does not",
    ]

    /// The tables of the ``OperatorReport`` that each subcommand shows.
    private static let questions = [
        "TOP": ["noisy_clients", "noisy_users"], "SLOWLOG": ["incidents", "slowest"], "KEYS": ["largest_replies", "hot_keys"],
        "ERRORS": ["error_kinds"], "NODES": ["nodes"], "CACHE": ["cache"], "COMMANDS": ["command_shares"],
    ]

    /// Runs a command, and passes the reply to `done` on the control loop.
    func answer(_ arguments: [[UInt8]], _ endpoint: AdminEndpoint, _ done: @escaping (Reply) -> Void) {
        let words = arguments.map { String(decoding: $0, as: UTF8.self) }
        func say(_ value: ReplyValue) { done(Reply(bytes: ReplyWriter.bytes(of: value, protocolVersion: 2))) }
        switch words.first?.uppercased() {
        case nil: done(Reply(bytes: []))
        case "PING": say(words.count > 1 ? .bulkString(arguments[1]) : .simpleString("PONG"))
        case "QUIT": done(Reply(bytes: Array("+OK\r\n".utf8), isLast: true))
        // redis-cli sends this before its first prompt.
        case "COMMAND": say(.array([]))
        case "CLIENT", "SELECT": say(.simpleString("OK"))
        case "AUTH":
            let shown = arguments.count > 1 ? arguments[arguments.count - 1] : []
            guard let token, token.matches(shown.span) else { return say(.error("WRONGPASS this is not admin.token")) }
            mayCommand = true
            say(.simpleString("OK"))
        case "MASTERGATE":
            run(words.count > 1 ? words[1].uppercased() : "HELP", Array(words.dropFirst(2)), endpoint, say)
        default: say(.error("ERR this is Mastergate's admin port; see MASTERGATE HELP. Redis is at listen.address"))
        }
    }

    private static func links(_ counters: LoopCounters) -> [String] {
        let pools = counters.allPools
        return [
            "links:\(pools.links)", "links_begun:\(pools.linksOpened)", "links_failed:\(pools.linksFailed)", "links_fenced:\(pools.linksFenced)",
            "unsent_bytes:\(pools.linkBufferBytes)",
        ]
    }

    private static func clients(_ counters: LoopCounters) -> [String] {
        [
            "resp:\(counters.connections[.resp])", "http:\(counters.connections[.http])", "waiting:\(counters.allPools.clientsWaiting)",
            "resp_total:\(counters.connectionsTotal[.resp])", "http_total:\(counters.connectionsTotal[.http])",
            "unread_bytes:\(counters.clientBufferBytes)",
        ]
    }

    /// Returns a line for each pool, in the style of the databases in Redis's INFO.
    private static func pools(_ control: ControlPlane, _ counters: LoopCounters) -> [String] {
        control.pools.current.compactMap { pool in
            guard counters.pools.indices.contains(pool.context.pool) else { return nil }
            let counts = counters.pools[pool.context.pool]
            return "master_\(pool.name):clients=\(counts.clients),waiting=\(counts.clientsWaiting),links=\(counts.links),"
                + "refused=\(counts.refusedNoMaster),unknown=\(counts.unknownOutcomes)"
        }
    }

    /// Returns `text` as a reply, without control characters for a terminal.
    private static func text(_ text: String) -> ReplyValue { .bulkString(Array(VisibleText.escaped(text, keepingLines: true).utf8)) }

    /// Returns names and values for each sentinel, in the style of SENTINEL SENTINELS.
    private static func sentinels(_ control: ControlPlane) -> ReplyValue {
        .array(
            control.topologies.flatMap { topology in
                topology.sentinels.map { state in
                    .array([
                        text("master"), text(topology.masterName), text("address"), text(state.endpoint.description),
                        text("answers"), text(state.isAnswering ? "yes" : "no"),
                        text("names"), state.claim.map { text($0.endpoint.description) } ?? .null,
                        text("epoch"), state.claim.map { .integer(Int64(clamping: $0.epoch)) } ?? .null,
                        text("last-event"), state.lastEvent.map(text) ?? .null,
                    ])
                }
            })
    }

    private func run(_ name: String, _ rest: [String], _ endpoint: AdminEndpoint, _ say: @escaping (ReplyValue) -> Void) {
        let control = endpoint.control
        switch name {
        case "HELP": say(.array(Self.help.map { .simpleString($0) }))
        case "STATUS": StatusFacts.collect(control) { say(Self.text(StatusText.text(control, $0))) }
        case _ where Self.questions[name] != nil:
            StatusFacts.collect(control) { facts in
                let tables = facts.report.tables.filter { Self.questions[name]?.contains($0.id) == true }
                say(Self.text(tables.map { StatusText.lines($0).joined(separator: "\n") + "\n" }.joined(separator: "\n")))
            }
        case "CONFIG": say(Self.text(control.effectiveYAML))
        case "SENTINELS": say(Self.sentinels(control))
        case "LINKS", "CLIENTS":
            control.collectCounters(includingBuffers: true) { counters in
                let lines = (name == "LINKS" ? Self.links(counters) : Self.clients(counters)) + Self.pools(control, counters)
                say(Self.text(lines.joined(separator: "\r\n") + "\r\n"))
            }
        case "FAILOVER":
            // A master may be called "force".
            let isOnlyName = control.pools.current.contains { [$0.name] == rest }
            let isForced = rest.last?.uppercased() == "FORCE" && !isOnlyName
            command(name, rest.dropLast(isForced ? 1 : 0).first, isForced: isForced, endpoint, say)
        case "RELOAD", "PAUSE", "RESUME", "LOGLEVEL", "DRAIN", "UPGRADE", "FAULTS": command(name, rest.first, endpoint, say)
        default: say(.error("ERR unknown subcommand '\(name.filter { $0.isASCII && !$0.isNewline }.prefix(64))'; MASTERGATE HELP lists them"))
        }
    }

    /// Runs a command that changes something, as a PUT to the same port does.
    ///
    /// - Parameter argument: the level for LOGLEVEL, `on` or `off` for FAULTS, otherwise the name of a master.
    private func command(
        _ name: String, _ argument: String?, isForced: Bool = false, _ endpoint: AdminEndpoint, _ say: @escaping (ReplyValue) -> Void
    ) {
        guard mayCommand else {
            return say(.error("NOPERM this address may not send commands (admin.commands_allow) without AUTH and admin.token"))
        }
        let isLogLevel = name == "LOGLEVEL"
        var parameters: [String: String] = isForced ? ["force": "true"] : [:]
        parameters[isLogLevel ? "level" : name == "FAULTS" ? "state" : "master"] = argument
        endpoint.command(isLogLevel ? "/log_level" : "/\(name.lowercased())", parameters) { page in
            let line = page.text.split(separator: "\n").joined(separator: "; ")
            say(page.status == 200 ? .simpleString(line) : .error("ERR \(line)"))
        }
    }
}
