import Bytes
import Routing

/// The unanswered requests of one client that its mirrors get unchanged if they succeed, oldest first.
///
/// Most mirrored requests are such. While their replies come whole and in turn, they need neither a ``MirrorCopy`` nor a
/// ``PendingRequest``, and so no allocation.
struct PlainCopies: ~Copyable {
    /// One request for one mirror.
    struct Entry {
        /// The request's place among all of the client's.
        let place: Int
        let mirror: ClusterMap.Node
        /// The throw of the dice that has chosen the mirror.
        let draw: Int
        fileprivate let byteCount: Int
    }

    /// A mirror takes a run whole or drops it, so runs are short.
    private static let runBytesMax = 4096

    private var entries = FirstInFirstOut<Entry>()
    private var requests = ByteBuffer()

    var isEmpty: Bool { entries.isEmpty }

    mutating func add(_ request: Span<UInt8>, place: Int, mirror: ClusterMap.Node, draw: Int) {
        entries.append(Entry(place: place, mirror: mirror, draw: draw, byteCount: request.count))
        request.withUnsafeBytes { requests.append($0) }
    }

    /// Moves all copies into a value of the caller's own, for a caller that calls out while it reads them.
    @inline(always) mutating func takeAll() -> PlainCopies { exchange(&self, with: PlainCopies()) }

    /// Returns what is left of a ``takeAll()``. Those copies come before any that were added meanwhile.
    @inline(always) mutating func putBack(_ taken: consuming PlainCopies) {
        swap(&self, &taken)
        guard !taken.isEmpty else { return }
        for entry in taken.entries.all { entries.append(entry) }
        taken.requests.withUnsafeBytes { requests.append($0) }
    }

    /// Removes the copies up to those at `place`, and passes each to `body`.
    mutating func take(upTo place: Int, _ body: (Entry, _ request: UnsafeRawBufferPointer) -> Void) {
        while let entry = entries.first, entry.place <= place {
            requests.withUnsafeBytes { body(entry, UnsafeRawBufferPointer(rebasing: $0[..<entry.byteCount])) }
            requests.consume(entry.byteCount)
            entries.dropFirst()
        }
    }

    /// Does the same, and passes consecutive copies for one mirror together.
    mutating func takeRuns(upTo place: Int, _ body: (_ mirror: ClusterMap.Node, _ requests: UnsafeRawBufferPointer, _ count: Int) -> Void) {
        while let first = entries.first, first.place <= place {
            var count = 1
            var byteCount = first.byteCount
            while count < entries.count, case let next = entries[count], next.place <= place, next.mirror == first.mirror,
                byteCount + next.byteCount <= Self.runBytesMax
            {
                count += 1
                byteCount += next.byteCount
            }
            requests.withUnsafeBytes { body(first.mirror, UnsafeRawBufferPointer(rebasing: $0[..<byteCount]), count) }
            requests.consume(byteCount)
            entries.dropFirst(count)
        }
    }
}
