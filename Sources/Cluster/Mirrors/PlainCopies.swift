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

    /// Removes the copies up to those at `place`, and passes each to `body`.
    mutating func take(upTo place: Int, _ body: (Entry, _ request: UnsafeRawBufferPointer) -> Void) {
        while let entry = entries.first, entry.place <= place {
            body(entry, UnsafeRawBufferPointer(rebasing: requests.readable[..<entry.byteCount]))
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
            body(first.mirror, UnsafeRawBufferPointer(rebasing: requests.readable[..<byteCount]), count)
            requests.consume(byteCount)
            entries.dropFirst(count)
        }
    }
}
