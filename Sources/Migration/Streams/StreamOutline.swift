import RESP

/// A stream without its entries.
package struct StreamOutline {
    package let length: Int
    /// That of the first entry; nil if there is none.
    package let firstID: StreamID?
    /// The highest ID that the stream has ever had.
    package let lastID: StreamID
    /// In milliseconds since 1970; 0 for never.
    package let expiry: Int
    package let groups: [StreamGroup]
    private let addedCount: Int
    private let lastDeletedID: StreamID

    /// - Parameter summary: the reply to XINFO STREAM; null for an empty stream.
    package init(summary: ReplyValue, groups: [StreamGroup], expiry: Int) {
        length = summary["length"].wholeNumber ?? 0
        firstID = StreamID(summary["first-entry"].items.first)
        lastID = StreamID(summary["last-generated-id"]) ?? .zero
        addedCount = summary["entries-added"].wholeNumber ?? length
        lastDeletedID = StreamID(summary["max-deleted-entry-id"]) ?? .zero
        self.expiry = max(0, expiry)
        self.groups = groups
    }

    /// Removes the entries of a copy that come before this stream's first one.
    package var trimming: KeyCommand { KeyCommand("XTRIM", options: firstID.map { ["MINID", "\($0)"] } ?? ["MAXLEN", "0"]) }

    /// Gives a copy this stream's last ID and statistics.
    package var counters: KeyCommand {
        KeyCommand("XSETID", options: ["\(lastID)", "ENTRIESADDED", "\(addedCount)", "MAXDELETEDID", "\(lastDeletedID)"])
    }

    /// Statistics are not compared, because servers keep them in different ways.
    package func matches(_ copy: StreamOutline) -> Bool {
        length == copy.length && lastID == copy.lastID && expiry == copy.expiry && GroupChanges(from: copy, to: self).areNone
    }
}
