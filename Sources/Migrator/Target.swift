import Cluster
import Migration
import RESP
import Routing
import Settings

/// The masters that get the data. They are those of the run's beginning: a successor may lack what was copied.
final class Target: Keyspace {
    let title: String
    let masters: [ServerLink]
    let placement: KeyPlacement
    let record: MoveRecord
    let sentinels: SentinelGroup?
    let layout: ClusterLayout?
    /// For each slot, an index into ``masters``.
    private var owners = [Int](repeating: 0, count: HashSlot.count)

    init(_ connector: PoolConnector, _ placement: KeyPlacement, _ record: MoveRecord) throws {
        title = "the pool \(connector.pool.name)"
        self.placement = placement
        self.record = record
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

    func requireDatabase(_ database: Int) throws {
        do {
            if placement.isStandalone, !KeyPlacement.standaloneDatabases.contains(database) { throw Obstacle("a standalone route has 16") }
            for master in masters { try master.select(placement.storedDatabase(for: database)) }
        } catch {
            let cure = placement.isStandalone ? "" : ", or give moves_to a hash_tag and standalone: true"
            throw Obstacle("the source has keys in database \(database), which \(title) lacks (\(error)); empty that database\(cure)")
        }
    }

    /// Passes the stored keys that the moved clients would see to `visit`, with their master and database.
    func scan(_ visit: ([Key], ServerLink, Int) throws -> Void) throws {
        for master in keyOwners {
            for database in try master.information("keyspace").keyCounts.keys.sorted() {
                try master.scan(database: database, matching: placement.pattern) {
                    try visit(placement.owned(among: $0, inStoredDatabase: database), master, database)
                }
            }
        }
    }

    func removeKeys(afterEachPage: () throws -> Void) throws {
        let removal = KeyCommand("UNLINK")
        try scan { keys, master, _ in
            for key in keys { master.queue(removal.words(for: key)) }
            if let text = try keys.compactMap({ _ in try master.receive().errorText }).first {
                throw Obstacle("\(master.title) refuses UNLINK: \(text)")
            }
            try afterEachPage()
        }
    }

    func readRecords() throws -> [MoveRecord.State?] { try masters.map { record.state(in: try $0.call(record.query)) } }

    func writeRecords(_ state: MoveRecord.State) throws { for master in masters { try master.call(record.update(to: state)) } }

    func removeRecords() throws { for (master, state) in zip(masters, try readRecords()) where state != nil { try master.call(record.removal) } }

    private func owner(of stored: Key) -> ServerLink { masters[owners[HashSlot.of(stored.span)]] }
}
