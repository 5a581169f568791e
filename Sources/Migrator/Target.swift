import Migration
import RESP
import Routing
import Settings

/// The masters that get the data. They are those of the run's beginning: a successor may lack what was copied.
final class Target: Keyspace {
    let title: String
    let masters: [ServerLink]
    let placement: KeyPlacement
    let sentinels: SentinelGroup?
    let layout: ClusterLayout?
    /// For each slot, an index into ``masters``.
    private var owners = [Int](repeating: 0, count: HashSlot.count)

    init(_ connector: PoolConnector, _ placement: KeyPlacement, _ record: MoveRecord) throws {
        title = "the pool \(connector.pool.name)"
        self.placement = placement
        sentinels = try SentinelGroup(connector)
        layout = if case .cluster(let seeds) = connector.pool.source { try ClusterLayout(askingAnyOf: seeds, connector) } else { nil }
        masters = try layout?.connect(connector) ?? [sentinels.map { try connector.server($0.master) } ?? connector.fixedMaster()]
        for (index, node) in (layout?.masters ?? []).enumerated() {
            for slot in node.slots.joined() { owners[slot] = index }
        }
        for master in masters {
            try Preflight.requireVersion(of: master)
            // A run that has lost only the source may still have old values on their way.
            try master.displaceClients(named: record.writerName)
        }
    }

    /// The masters that get keys.
    var keyOwners: [ServerLink] { placement.hashTag.isEmpty ? masters : [owner(of: placement.prefix(for: 0))] }

    func run(_ requests: [KeyRequest], in database: Int) throws -> [ReplyValue] {
        for master in masters { try master.select(placement.storedDatabase(for: database)) }
        let prefix = placement.prefix(for: database)
        let links = requests.map { request in
            let stored = prefix.isEmpty ? request.key : prefix + request.key
            let link = owner(of: stored)
            link.queue(request.command.words(for: stored))
            return link
        }
        for master in masters { try master.flush() }
        return try links.map { try $0.receive() }
    }

    func place(of key: Key, in database: Int) throws -> (link: ServerLink, name: Key) {
        let stored = placement.prefix(for: database) + key
        let link = owner(of: stored)
        try link.select(placement.storedDatabase(for: database))
        return (link, stored)
    }

    /// Returns why the moved clients would lack `database`, with the cure if there is one; nil if they would have it.
    func lack(ofDatabase database: Int) throws -> String? {
        if placement.isStandalone { return KeyPlacement.standaloneDatabases.contains(database) ? nil : "a standalone route has 16" }
        do {
            for master in masters { try master.select(database) }
            return nil
        } catch {
            // A lost connection says nothing about databases.
            for master in masters { try master.flush() }
            return "\(error)"
        }
    }

    /// What else gives the moved clients more databases.
    var databaseCure: String { placement.isStandalone ? "" : ", or give moves_to a hash_tag and standalone: true" }

    func requireDatabase(_ database: Int) throws {
        guard let lack = try lack(ofDatabase: database) else { return }
        throw Obstacle("the source has keys in database \(database), which \(title) lacks (\(lack)); empty that database\(databaseCure)")
    }

    /// Passes the keys that the moved clients would see to `visit`, by the names and the database that those know, until it returns false.
    func scan(afterEachPage: () throws -> Void, _ visit: ([Key], Int) throws -> Bool) throws {
        for master in keyOwners {
            for stored in try master.information("keyspace").keyCounts.keys.sorted() {
                let isComplete = try master.scan(database: stored, matching: placement.pattern) { page in
                    try afterEachPage()
                    return try placement.originals(of: page, inStoredDatabase: stored).allSatisfy { try visit($0.value, $0.key) }
                }
                guard isComplete else { return }
            }
        }
    }

    /// Returns the name of a key that the moved clients would see, for a message; nil if there is none.
    func anyKey(afterEachPage: () throws -> Void) throws -> String? {
        var found: String?
        try scan(afterEachPage: afterEachPage) { keys, database in
            found = name(of: keys[0], in: database)
            return false
        }
        return found
    }

    /// Returns the name under which an operator finds a key at the servers.
    func name(of key: Key, in database: Int) -> String {
        Obstacle.name(placement.prefix(for: database) + key, in: placement.storedDatabase(for: database))
    }

    private func owner(of stored: Key) -> ServerLink { masters[owners[HashSlot.of(stored.span)]] }
}
