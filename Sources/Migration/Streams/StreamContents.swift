import RESP

/// The commands that build a stream with its groups, from the reply to `XINFO STREAM … FULL`.
struct StreamContents {
    private(set) var commands: [KeyCommand] = []
    private(set) var statistics: [KeyCommand] = []

    init(_ stream: ReplyValue) {
        let groups = stream["groups"].items
        var entries: [String: [[UInt8]]] = [:]
        for entry in stream["entries"].items.flatMap(\.pairs) { entries[entry.name.text ?? ""] = entry.value.items.map(\.argument) }
        // XCLAIM ignores a pending entry that has been deleted, so a placeholder stands in for a moment.
        let pending = groups.flatMap { $0["pending"].items }.compactMap { $0.items.first?.text }
        let deleted = Self.sorted(Array(Set(pending).subtracting(entries.keys)))

        // No other command makes an empty stream.
        commands.append(KeyCommand("XGROUP", "CREATE", options: ["mastergate", "0", "MKSTREAM"]))
        commands.append(KeyCommand("XGROUP", "DESTROY", options: ["mastergate"]))
        for id in Self.sorted(entries.keys + deleted) { commands.append(KeyCommand("XADD", bytes: [Array(id.utf8)] + (entries[id] ?? [[], []]))) }

        let lastID = stream["last-generated-id"].argument
        let addedCount = stream["entries-added"].wholeNumber ?? entries.count
        let lastDeleted = stream["max-deleted-entry-id"].text ?? "0-0"
        statistics.append(KeyCommand("XSETID", bytes: [lastID], options: ["ENTRIESADDED", "\(addedCount)", "MAXDELETEDID", lastDeleted]))
        for group in groups { add(group) }
        commands += deleted.map { KeyCommand("XDEL", options: [$0]) }
        commands.append(KeyCommand("XSETID", bytes: [lastID]))
    }

    private mutating func add(_ group: ReplyValue) {
        let name = group["name"].argument
        let position = [name, group["last-delivered-id"].argument]
        commands.append(KeyCommand("XGROUP", "CREATE", bytes: position))
        if let count = group["entries-read"].wholeNumber {
            statistics.append(KeyCommand("XGROUP", "SETID", bytes: position, options: ["ENTRIESREAD", "\(count)"]))
        }
        // An entry that XNACK has released comes to belong to a consumer without a name.
        for consumer in group["consumers"].items.map({ $0["name"].argument }) where !consumer.isEmpty {
            commands.append(KeyCommand("XGROUP", "CREATECONSUMER", bytes: [name, consumer]))
        }
        for entry in group["pending"].items.map(\.items) where entry.count >= 4 {
            let delivery = ["TIME", "\(entry[2].wholeNumber ?? 0)", "RETRYCOUNT", "\(entry[3].wholeNumber ?? 0)"]
            commands.append(
                KeyCommand("XCLAIM", bytes: [name, entry[1].argument], options: ["0", entry[0].text ?? ""] + delivery + ["FORCE", "JUSTID"]))
        }
    }

    private static func sorted(_ ids: [String]) -> [String] {
        let numbered = ids.map { id in (id: id, numbers: id.split(separator: "-").compactMap { UInt64($0) }) }
        return numbered.sorted { $0.numbers.lexicographicallyPrecedes($1.numbers) }.map(\.id)
    }
}
