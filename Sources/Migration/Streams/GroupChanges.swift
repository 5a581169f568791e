/// The commands that give a copy of a stream the consumer groups of its original.
package struct GroupChanges {
    /// Makes an entry pending. XCLAIM ignores an entry that the stream does not have.
    package struct Claim {
        package let id: StreamID
        fileprivate let group: [UInt8]
        fileprivate let delivery: StreamGroup.Delivery

        package var command: KeyCommand {
            let options = ["0", "\(id)", "TIME", "\(delivery.time)", "RETRYCOUNT", "\(delivery.count)", "FORCE", "JUSTID"]
            return KeyCommand("XCLAIM", bytes: [group, delivery.consumer], options: options)
        }
    }

    private static let acknowledgementsMax = 1000

    /// Come before the claims.
    package private(set) var preparation: [KeyCommand] = []
    /// In the order of their IDs.
    package private(set) var claims: [Claim] = []
    /// Come after the claims, which take entries away from these consumers.
    package private(set) var dismissals: [KeyCommand] = []
    /// Restore the groups' statistics, which are not compared.
    package private(set) var counters: [KeyCommand] = []

    package init(from copy: StreamOutline, to original: StreamOutline) {
        var others = Dictionary(copy.groups.map { ($0.name, $0) }) { first, _ in first }
        for group in original.groups { add(group, former: others.removeValue(forKey: group.name), lastID: original.lastID) }
        preparation += others.keys.map { KeyCommand("XGROUP", "DESTROY", bytes: [$0]) }
        claims.sort { $0.id < $1.id }
    }

    var areNone: Bool { preparation.isEmpty && claims.isEmpty && dismissals.isEmpty }

    private mutating func add(_ group: StreamGroup, former: StreamGroup?, lastID: StreamID) {
        let position = [group.name, group.position]
        if former?.position != group.position { preparation.append(KeyCommand("XGROUP", former == nil ? "CREATE" : "SETID", bytes: position)) }
        counters.append(KeyCommand("XGROUP", "SETID", bytes: position, options: group.readCount.map { ["ENTRIESREAD", "\($0)"] } ?? []))

        let consumers = former?.consumers ?? []
        preparation += group.consumers.subtracting(consumers).map { KeyCommand("XGROUP", "CREATECONSUMER", bytes: [group.name, $0]) }
        dismissals += consumers.subtracting(group.consumers).map { KeyCommand("XGROUP", "DELCONSUMER", bytes: [group.name, $0]) }

        let pending = former?.pending ?? [:]
        let acknowledged = pending.keys.filter { group.pending[$0] == nil }
        for start in stride(from: 0, to: acknowledged.count, by: Self.acknowledgementsMax) {
            let ids = acknowledged[start...].prefix(Self.acknowledgementsMax)
            preparation.append(KeyCommand("XACK", bytes: [group.name], options: ids.map(\.description)))
        }
        // A higher ID is of a stream that was replaced while it was read.
        for (id, delivery) in group.pending where id <= lastID && !delivery.matches(pending[id]) {
            claims.append(Claim(id: id, group: group.name, delivery: delivery))
        }
    }
}
