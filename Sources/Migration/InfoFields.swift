import RESP

/// The reply to INFO.
package struct InfoFields {
    private var fields: [String: String] = [:]

    package init(_ reply: ReplyValue) {
        for line in reply.argument.split(separator: UInt8(ascii: "\n")) {
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
            fields[String(decoding: line[..<colon], as: UTF8.self)] = String(decoding: line[(colon + 1)...].dropLast(), as: UTF8.self)
        }
    }

    package subscript(name: String) -> String { fields[name] ?? "" }

    package var isMaster: Bool { self["role"] == "master" }
    package var majorVersion: Int { Int(self["redis_version"].prefix { $0 != "." }) ?? 0 }
    package var onlineReplicaCount: Int { fields.count { $0.key.hasPrefix("slave") && $0.value.split(separator: ",").contains("state=online") } }

    package var replicas: [(host: String, port: UInt16)] {
        fields.filter { $0.key.hasPrefix("slave") }.values.sorted().compactMap { line in
            let parts = line.split(separator: ",")
            guard let host = parts.first(where: { $0.hasPrefix("ip=") })?.dropFirst("ip=".count),
                let port = parts.first(where: { $0.hasPrefix("port=") }).flatMap({ UInt16($0.dropFirst("port=".count)) })
            else { return nil }
            return (String(host), port)
        }
    }

    /// By database; empty databases are left out.
    package var keyCounts: [Int: Int] {
        var counts: [Int: Int] = [:]
        for (name, value) in fields where name.hasPrefix("db") {
            if let database = Int(name.dropFirst(2)) { counts[database] = Int(value.dropFirst("keys=".count).prefix { $0 != "," }) }
        }
        return counts
    }

    /// The commands that have run since the server's start, with subcommands as in `xgroup|create`.
    package var usedCommands: [String] {
        fields.filter { $0.key.hasPrefix("cmdstat_") && !$0.value.hasPrefix("calls=0,") }.keys.map { String($0.dropFirst("cmdstat_".count)) }.sorted()
    }

    /// Returns a value that changes whenever one of `commands` runs.
    package func statistics(of commands: [String]) -> [String] { commands.map { self["cmdstat_\($0)"] } }
}
