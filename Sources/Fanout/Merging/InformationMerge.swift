import RESP
import Routing

/// Makes the masters' replies to INFO the one that a single server would give.
///
/// Most lines are the first master's. Memory, traffic, clients and keys are added up, and nothing says that there is a cluster:
/// by these lines, clients decide how to speak to a server.
///
/// Source: https://redis.io/docs/latest/commands/info/
enum InformationMerge {
    private static let added: Set<String> = [
        "blocked_clients", "connected_clients", "tracking_clients", "clients_in_timeout_table", "used_memory", "used_memory_rss",
        "used_memory_peak", "maxmemory", "used_memory_overhead", "used_memory_dataset", "used_memory_lua", "used_memory_scripts",
        "used_memory_functions",
        "total_connections_received", "total_commands_processed", "instantaneous_ops_per_sec", "total_net_input_bytes", "total_net_output_bytes",
        "rejected_connections", "expired_keys", "evicted_keys", "keyspace_hits", "keyspace_misses", "total_error_replies", "total_reads_processed",
        "total_writes_processed", "rdb_changes_since_last_save", "tracking_total_keys", "tracking_total_items",
    ]

    /// - Parameter replies: whole replies, each a bulk or verbatim string.
    static func merged(_ replies: [[UInt8]]) -> [UInt8] {
        let texts = replies.compactMap { ReplyValue($0.span)?.text }
        guard let first = texts.first else { return replies[0] }
        var sums: [Substring: Int64] = [:]
        var databases: [Substring: [Int64]] = [:]
        var statistics: [Substring: [Substring]] = [:]
        for line in texts.joined(separator: "\r\n").split(separator: "\r\n") {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let (name, value) = (line[..<colon], line[line.index(after: colon)...])
            if added.contains(String(name)), let number = Int64(value) {
                sums[name, default: 0] &+= number
            } else if name.hasPrefix("errorstat_") || name.hasPrefix("cmdstat_") {
                statistics[name, default: []].append(value)
            } else if name.hasPrefix("db"), name.dropFirst(2).allSatisfy(\.isNumber) {
                let numbers = value.split(separator: ",").map { Int64($0.split(separator: "=").last ?? "") ?? 0 } + [0, 0, 0]
                // The average time to live counts once for each key that has one.
                databases[name] = zip(databases[name] ?? [0, 0, 0], [numbers[0], numbers[1], numbers[2] &* numbers[1]]).map { $0 &+ $1 }
            }
        }
        var lines: [String] = []
        for line in first.split(separator: "\r\n", omittingEmptySubsequences: false) {
            let name = line.prefix { $0 != ":" }
            // A client would go to a replica by its address, and get MOVED.
            let isReplica = name.hasPrefix("slave") && name.dropFirst(5).allSatisfy(\.isNumber)
            if isReplica || databases[name] != nil || statistics[name] != nil { continue }
            let readable = name.hasSuffix("_human") ? sums[name.dropLast("_human".count)].map { "\(name):\(size($0))" } : nil
            lines.append(fixed[name] ?? readable ?? sums[name].map { "\(name):\($0)" } ?? String(line))
            if line == "# Commandstats" || line == "# Errorstats" {
                let kind = line == "# Errorstats" ? "errorstat_" : "cmdstat_"
                for (name, values) in statistics.sorted(by: { $0.key < $1.key }) where name.hasPrefix(kind) {
                    // What every master gets has run once for its client.
                    let isSpread = CommandRoutes.standard.isSpread(String(name.dropFirst(kind.count)))
                    lines.append("\(name):\(isSpread ? String(values[0]) : added(values))")
                }
            }
            guard line == "# Keyspace" else { continue }
            for (name, numbers) in databases.sorted(by: { $0.key < $1.key }) {
                lines.append("\(name):keys=\(numbers[0]),expires=\(numbers[1]),avg_ttl=\(numbers[2] / max(1, numbers[1]))")
            }
        }
        return ClusterReply.text(Array(lines.joined(separator: "\r\n").utf8), protocolVersion: replies[0].first == UInt8(ascii: "=") ? 3 : 2)
    }

    /// Adds the numbers of lists such as `calls=2,usec=7,usec_per_call=3.50`.
    private static func added(_ values: [Substring]) -> String {
        var sums: [(name: Substring, sum: Int64)] = []
        for field in values.flatMap({ $0.split(separator: ",") }) {
            let parts = field.split(separator: "=", maxSplits: 1)
            guard let name = parts.first, let number = parts.last.flatMap({ Int64($0) ?? Double($0).flatMap { Int64(exactly: $0.rounded(.down)) } })
            else { continue }
            if let index = sums.firstIndex(where: { $0.name == name }) { sums[index].sum &+= number } else { sums.append((name, number)) }
        }
        let (calls, time) = (sums.first { $0.name == "calls" }?.sum ?? 0, sums.first { $0.name == "usec" }?.sum ?? 0)
        return sums.map { name, sum in
            guard name == "usec_per_call" else { return "\(name)=\(sum)" }
            return "\(name)=\(quotient(time, calls))"
        }.joined(separator: ",")
    }

    /// Returns a quotient with two decimals; 0 if there is none.
    private static func quotient(_ dividend: Int64, _ divisor: Int64) -> String {
        let hundredths = divisor > 0 ? dividend &* 100 / divisor : 0
        return "\(hundredths / 100).\(hundredths % 100 / 10)\(hundredths % 10)"
    }

    /// Returns a number of bytes as Redis writes it for people, such as `1.50M`.
    private static func size(_ bytes: Int64) -> String {
        for (unit, shift) in [("T", 40), ("G", 30), ("M", 20), ("K", 10)] where bytes >= 1 << shift { return quotient(bytes, 1 << shift) + unit }
        return "\(bytes)B"
    }

    private static let fixed: [Substring: String] = [
        "redis_mode": "redis_mode:standalone", "server_mode": "server_mode:standalone", "cluster_enabled": "cluster_enabled:0", "role": "role:master",
        "connected_slaves": "connected_slaves:0",
    ]
}
