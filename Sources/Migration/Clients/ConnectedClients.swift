import RESP

/// What the applications' connections to a server use, from CLIENT LIST.
package struct ConnectedClients {
    package private(set) var databasesByUser: [String: Set<Int>] = [:]
    package var users: Set<String> { Set(databasesByUser.keys) }
    package var databases: Set<Int> { Set(databasesByUser.values.joined()) }
    /// Those of replicas and sentinels, which do not move.
    package private(set) var serviceUsers: Set<String> = []

    /// - Parameter ownName: that of the connection that has asked.
    package init(_ reply: ReplyValue, ownName: String) {
        for line in reply.argument.split(separator: UInt8(ascii: "\n")) {
            let parts = line.split(separator: UInt8(ascii: " "))
            let field = { (name: String) in
                parts.first { $0.starts(with: name.utf8) }.map { String(decoding: $0.dropFirst(name.count), as: UTF8.self) } ?? ""
            }
            // A connection that has sent nothing has not chosen its user yet.
            guard field("name=") != ownName, field("cmd=") != "NULL" else { continue }
            if field("name=").hasPrefix("sentinel-") || field("flags=").contains("S") {
                serviceUsers.insert(field("user="))
                continue
            }
            databasesByUser[field("user="), default: []].insert(Int(field("db=")) ?? 0)
        }
    }
}
