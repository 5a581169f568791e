/// Who has sent something. The closed connections of one host, name and user count as one client.
package struct ClientName: Sendable, Hashable {
    package var front = ""
    package var address = ""
    package var name = ""
    package var user = ""

    package init(front: String = "", address: String = "", name: String = "", user: String = "") {
        (self.front, self.address, self.name, self.user) = (front, address, Self.shortened(name), Self.shortened(user))
    }

    package static func shortened(_ text: String) -> String { text.utf8.count <= 64 ? text : String(decoding: text.utf8.prefix(64), as: UTF8.self) }
}

package struct ClientUse: Sendable, Equatable {
    package var commands = 0
    /// In both directions.
    package var bytes = 0
    package var errors = 0
    package var closedConnections = 0

    package init(commands: Int = 0, bytes: Int = 0, errors: Int = 0, closedConnections: Int = 0) {
        (self.commands, self.bytes, self.errors, self.closedConnections) = (commands, bytes, errors, closedConnections)
    }

    package mutating func add(_ other: ClientUse) {
        self = ClientUse(
            commands: commands + other.commands, bytes: bytes + other.bytes, errors: errors + other.errors,
            closedConnections: closedConnections + other.closedConnections)
    }
}

/// What clients and users have sent and received in a period. Pure.
package struct ClientRanking: Sendable {
    /// So many are shown for each of commands, bytes and errors.
    package static let shownMax = 10
    private static let keptMax = 512

    package private(set) var clients: [ClientName: ClientUse] = [:]
    package private(set) var users: [String: ClientUse] = [:]

    package init() {}

    package mutating func add(_ use: ClientUse, of client: ClientName) { Self.add(use, client, to: &clients) }

    /// A client that names no user is the user `default`.
    package mutating func add(_ use: ClientUse, ofUser user: String) { Self.add(use, user.isEmpty ? "default" : user, to: &users) }

    package mutating func add(_ other: ClientRanking) {
        for (client, use) in other.clients { add(use, of: client) }
        for (user, use) in other.users { add(use, ofUser: user) }
    }

    private static func add<Key>(_ use: ClientUse, _ key: Key, to table: inout [Key: ClientUse]) {
        table[key, default: ClientUse()].add(use)
        if table.count > keptMax { table = Dictionary(uniqueKeysWithValues: leading(table.map { ($0, $1) }, count: keptMax / 8)) }
    }

    /// Returns those that lead by commands, by bytes or by errors, ordered by commands.
    package static func leading<Key>(_ all: [(Key, ClientUse)], count: Int = shownMax) -> [(Key, ClientUse)] {
        let measures: [(ClientUse) -> Int] = [\.commands, \.bytes, \.errors]
        let places = measures.flatMap { measure in
            var best: [(place: Int, size: Int)] = []
            for (place, entry) in all.enumerated() where measure(entry.1) > (best.count < count ? 0 : best[count - 1].size) {
                best.insert((place, measure(entry.1)), at: best.firstIndex { $0.size < measure(entry.1) } ?? best.count)
                if best.count > count { best.removeLast() }
            }
            return best.map(\.place)
        }
        return Set(places).map { all[$0] }.sorted { ($0.1.commands, $0.1.bytes) > ($1.1.commands, $1.1.bytes) }
    }
}
