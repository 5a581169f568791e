import Migration
import RESP

/// Compares one long stream with its copy, and brings that up to date by commands.
///
/// Most streams only grow at one end and shrink at the other, so a round writes little. It still compares all entries, because nothing
/// else shows that a stream has not been replaced by one with the same IDs.
struct StreamCopier {
    /// About how much of the server's memory the entries of one page take.
    private static let pageBytes = 128 << 10

    let original: PagedStream
    private let copy: PagedStream
    private let bytes: Int

    init(_ stream: SizedKey, in database: Int, from source: Source, to target: Target) {
        original = PagedStream(server: source, key: stream.key, database: database)
        copy = PagedStream(server: target, key: stream.key, database: database)
        bytes = max(1, stream.bytes)
    }

    func isEqual(to outline: StreamOutline) throws -> Bool {
        guard let former = try copy.outline(), outline.matches(former) else { return false }
        return try surplus(outline, through: outline.lastID) == []
    }

    /// - Parameter mayEntriesDiffer: false if the source has reported no change of the key.
    func align(mayEntriesDiffer: Bool) throws {
        guard let outline = try original.outline() else { return try write([KeyCommand("UNLINK")]) }
        // The copy must not expire while it is written.
        try write([KeyCommand("PERSIST")])
        let isMended = try copy.outline().map { try mend($0, toMatch: outline, mayEntriesDiffer: mayEntriesDiffer) } ?? false
        if !isMended {
            // No other command makes an empty stream.
            try write([
                KeyCommand("UNLINK"), KeyCommand("XGROUP", "CREATE", options: ["mastergate", "0", "MKSTREAM"]),
                KeyCommand("XGROUP", "DESTROY", options: ["mastergate"]),
            ])
            guard try mend(StreamOutline(summary: .null, groups: [], expiry: 0), toMatch: outline, mayEntriesDiffer: true) else {
                throw Obstacle("\(copy.server.title) drops pending entries of \(Obstacle.name(copy.key, in: copy.database)); acknowledge them")
            }
        }
        if outline.expiry > 0 { try write([KeyCommand("PEXPIREAT", options: ["\(outline.expiry)"])]) }
    }

    /// Returns false if the copy would need an entry before its last ID, where none can be added.
    private func mend(_ former: StreamOutline, toMatch outline: StreamOutline, mayEntriesDiffer: Bool) throws -> Bool {
        guard former.lastID <= outline.lastID else { return false }
        let areEntriesEqual = !mayEntriesDiffer && former.length == outline.length && former.lastID == outline.lastID
        guard let surplus = areEntriesEqual ? [] : try surplus(outline, through: former.lastID) else { return false }
        let changes = GroupChanges(from: former, to: outline)
        let placeholders = try append(outline, after: former.lastID, pending: changes.claims.map(\.id))

        try write(changes.preparation)
        guard try send(changes.claims, \.command) else { return false }
        try write(changes.dismissals + [outline.trimming])
        try send(surplus + placeholders) { KeyCommand("XDEL", options: ["\($0)"]) }
        try write([KeyCommand("XSETID", options: ["\(outline.lastID)"])])
        // The counters of a stream that was replaced while it was read need not fit its entries.
        let counters = ([outline.counters] + changes.counters).map { ($0, copy.key) }
        try copy.server.require(counters, in: copy.database, tolerating: ["ERR The entries_added"])
        return true
    }

    /// Returns the entries that only the copy has, from the original's first one up to `end`; nil if the copy lacks one.
    private func surplus(_ outline: StreamOutline, through end: StreamID) throws -> [StreamID]? {
        let size = pageSize(outline)
        var ids: [StreamID] = []
        var next = outline.firstID
        while let start = next, start <= end {
            let receiveOriginal = try original.requestPage(from: start, through: end, size: size)
            let receiveCopy = try copy.requestPage(from: start, through: end, size: size)
            // Both replies are read even if one is an error, or the other would be taken for that of a later command.
            let copied = Result(catching: receiveCopy)
            guard let difference = try receiveOriginal().surplus(of: copied.get()) else { return nil }
            ids += difference.ids
            next = difference.end?.next
        }
        return ids
    }

    /// Adds the entries after `lastID`. An entry that is pending but deleted gets a placeholder, or it could not be claimed.
    ///
    /// - Parameter pending: in ascending order.
    /// - Returns: the placeholders.
    private func append(_ outline: StreamOutline, after lastID: StreamID, pending: [StreamID]) throws -> [StreamID] {
        let size = pageSize(outline)
        var awaited = pending.drop { $0 <= lastID }
        var placeholders: [StreamID] = []
        var next = lastID.next
        while let start = next, start <= outline.lastID {
            let page = try original.requestPage(from: start, through: outline.lastID, size: size)()
            let entries = page.entries
            let end = page.end()
            let due = awaited.prefix { $0 <= end ?? outline.lastID }
            awaited = awaited.dropFirst(due.count)
            let deleted = due.isEmpty ? [] : Array(Set(due).subtracting(entries.map(\.id)))
            let additions = entries.map { (id: $0.id, fields: $0.fields) } + deleted.map { (id: $0, fields: [[], []]) }
            try send(additions.sorted { $0.id < $1.id }) { KeyCommand("XADD", bytes: [Array($0.id.description.utf8)] + $0.fields) }
            placeholders += deleted
            next = end?.next
        }
        return placeholders
    }

    private func pageSize(_ outline: StreamOutline) -> Int {
        min(max(1, Self.pageBytes / max(1, bytes / max(1, outline.length))), ServerLink.pageSize)
    }

    private func write(_ commands: [KeyCommand]) throws { try send(commands, \.self) }

    /// Sends a command for each item, a page at a time. Returns false if a reply is an empty list, as that of a failed XCLAIM is.
    @discardableResult private func send<Item>(_ items: [Item], _ command: (Item) -> KeyCommand) throws -> Bool {
        try stride(from: 0, to: items.count, by: ServerLink.pageSize).allSatisfy { start in
            let requests = items[start...].prefix(ServerLink.pageSize).map { (command($0), copy.key) }
            return try !copy.server.require(requests, in: copy.database).contains(.array([]))
        }
    }
}
