import Bytes

/// The replies of one link in the order of their arrival, some of which wait for a round of confirmation. Offsets count from its first byte.
struct HeldReplies: ~Copyable {
    /// The bytes from `start` on wait for `ticket`.
    private struct Hold {
        let start: Int
        let ticket: Int
        /// In monotonic milliseconds.
        let since: Int
        /// The last marker before them.
        var mark: Int
    }

    private var bytes = ByteBuffer()
    private var holds = FirstInFirstOut<Hold>()
    /// The end of what was passed on.
    private(set) var released = 0

    var count: Int { bytes.count }
    var end: Int { released + bytes.count }
    /// Since when the oldest reply has waited; nil if none does.
    var since: Int? { holds.first?.since }

    mutating func append(_ part: UnsafeRawBufferPointer) { bytes.append(part) }

    /// Lets what is appended next wait for `ticket`.
    mutating func hold(for ticket: Int, mark: Int, now: Int) {
        guard let last = holds.last, last.ticket == ticket else { return holds.append(Hold(start: end, ticket: ticket, since: now, mark: mark)) }
        if mark > last.mark { holds.last?.mark = mark }
    }

    /// Returns the last marker that the replicas are known to have by that.
    mutating func confirmed(_ ticket: Int) -> Int {
        var mark = 0
        while let first = holds.first, first.ticket <= ticket {
            mark = max(mark, first.mark)
            holds.dropFirst()
        }
        return mark
    }

    /// Removes what need not wait any longer.
    mutating func takeReleased() -> ByteBuffer { take(upTo: holds.first?.start ?? end) }

    mutating func take(upTo limit: Int) -> ByteBuffer {
        let count = max(0, limit - released)
        released += count
        guard count < bytes.count else { return bytes.takeAll() }
        var part = ByteBuffer()
        if count > 0 { bytes.withUnsafeBytes { part.append(UnsafeRawBufferPointer(rebasing: $0[..<count])) } }
        bytes.consume(count)
        return part
    }
}
