import RESP

/// The reply to one XRANGE. It stays encoded, because most pages are only compared, and a tree of values takes many times the time.
package struct StreamPage {
    package struct Entry: Equatable {
        package let id: StreamID
        package let fields: [[UInt8]]
    }

    private let bytes: [UInt8]
    private let size: Int

    /// - Parameter size: the COUNT that was asked for.
    package init(_ bytes: [UInt8], size: Int) {
        self.bytes = bytes
        self.size = size
    }

    /// Returns the ID of the last entry if the page is full, so that more may follow.
    package func end() -> StreamID? {
        let span = bytes.span
        var reader = ReplyReader()
        guard reader.next(in: span) == .array(count: size) else { return nil }
        var lastID = 0..<0
        for _ in 0..<size {
            guard reader.next(in: span) != nil, let id = reader.nextBulkString(in: span), case .array(let count)? = reader.next(in: span) else {
                return nil
            }
            lastID = id
            for _ in 0..<count { _ = reader.nextBulkString(in: span) }
        }
        return StreamID(.bulkString(Array(bytes[lastID])))
    }

    package var entries: [Entry] {
        (ReplyValue(bytes.span)?.items ?? []).compactMap { entry in
            StreamID(entry.items.first).map { Entry(id: $0, fields: entry.items.last?.items.map(\.argument) ?? []) }
        }
    }

    /// Compares a page of the copy that begins at the same ID, as far as both pages reach.
    ///
    /// - Returns: the entries that only the copy has, and the last ID compared if more may follow; nil if the copy lacks an entry.
    package func surplus(of copy: StreamPage) -> (ids: [StreamID], end: StreamID?)? {
        guard bytes != copy.bytes else { return ([], end()) }
        let reach = [end(), copy.end()].compactMap(\.self).min()
        let isCompared = { (entry: Entry) in reach.map { entry.id <= $0 } ?? true }
        let originals = entries.filter(isCompared)
        let copies = copy.entries.filter(isCompared)
        let ids = Set(originals.map(\.id))
        guard copies.filter({ ids.contains($0.id) }) == originals else { return nil }
        return (copies.map(\.id).filter { !ids.contains($0) }, reach)
    }
}
