import Bytes
import Migration
import RESP

/// The reply to INFO.
struct InfoFields {
    private var fields: [String: String] = [:]

    init(_ reply: ReplyValue) {
        for line in reply.argument.split(separator: ASCII.lineFeed) {
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
            fields[String(decoding: line[..<colon], as: UTF8.self)] = String(decoding: line[(colon + 1)...].dropLast(), as: UTF8.self)
        }
    }

    subscript(name: String) -> String { fields[name] ?? "" }

    var isMaster: Bool { self["role"] == "master" }
    var majorVersion: Int { Int(self["redis_version"].prefix { $0 != "." }) ?? 0 }
    var onlineReplicaCount: Int { fields.count { $0.key.hasPrefix("slave") && $0.value.split(separator: ",").contains("state=online") } }

    /// By database; empty databases are left out.
    var keyCounts: [Int: Int] {
        var counts: [Int: Int] = [:]
        for (name, value) in fields where name.hasPrefix("db") {
            if let database = Int(name.dropFirst(2)) { counts[database] = Int(value.dropFirst("keys=".count).prefix { $0 != "," }) }
        }
        return counts
    }

    /// Returns a value that changes whenever one of `commands` runs.
    func statistics(of commands: [String]) -> [String] { commands.map { self["cmdstat_\($0)"] } }
}
