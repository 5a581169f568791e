import Bytes

/// The bytes of unanswered requests: copies in one buffer, or a single large request that is not copied.
struct KeptBytes: ~Copyable {
    private var copies = ByteBuffer()
    /// A large request, if it is all that is kept.
    private var adopted: [UInt8] = [] { didSet { heldAdopted.change(to: adopted.count) } }
    private var heldAdopted: HeldBytes = HeldBytes()
    /// Bytes of it that have been consumed.
    private var adoptedStart = 0

    var count: Int { copies.count &+ adopted.count &- adoptedStart }

    @inline(__always) mutating func append(_ bytes: UnsafeRawBufferPointer) {
        if !adopted.isEmpty { copyAdopted() }
        if !copies.appendIfRoom(bytes) { copies.append(bytes) }
    }

    /// Keeps `bytes` without a copy if nothing else is kept; otherwise copies them.
    mutating func adopt(_ bytes: [UInt8]) {
        guard count == 0 else { return bytes.withUnsafeBytes { append($0) } }
        (adopted, adoptedStart) = (bytes, 0)
    }

    @inline(never) private mutating func copyAdopted() {
        let (all, start) = (adopted, adoptedStart)
        (adopted, adoptedStart) = ([], 0)
        all.withUnsafeBytes { copies.append(UnsafeRawBufferPointer(rebasing: $0[start...])) }
    }

    func withSpan<R>(_ body: (Span<UInt8>) throws -> R) rethrows -> R {
        adopted.isEmpty ? try copies.withSpan(body) : try body(adopted.span.extracting(droppingFirst: adoptedStart))
    }

    /// Drops the first `count` bytes.
    mutating func consume(_ count: Int, retainedBytesMax: Int = ByteBuffer.retainedBytesMax) {
        guard !adopted.isEmpty else { return copies.consume(count, retainedBytesMax: retainedBytesMax) }
        adoptedStart += count
        if adoptedStart >= adopted.count { (adopted, adoptedStart) = ([], 0) }
    }

    /// Removes and returns the first request of the next `available` bytes, or all of these.
    mutating func takeFirst(available: Int, isAll: Bool = false) -> [UInt8] {
        let available = min(available, count)
        let length = isAll ? available : withSpan { KeptRequest.firstLength(in: $0.extracting(0..<available)) }
        if adoptedStart == 0, length > 0, length == adopted.count {
            return exchange(&adopted, with: [])
        }
        let request = withSpan { [UInt8]($0.extracting(0..<length)) }
        consume(length)
        return request
    }

    /// Drops everything and frees the memory.
    mutating func removeAll() {
        copies.removeAll()
        (adopted, adoptedStart) = ([], 0)
    }
}
