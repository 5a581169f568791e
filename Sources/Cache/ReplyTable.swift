import Bytes
import Forwarding

/// Remembered replies by their requests, within a fixed amount of memory. Pure.
///
///     slots:   │ hash, position │ … │          a request is in one of the 16 slots from its hash on
///     chunks:  │ head, request, reply │ head, request, reply │ …
///
/// With many keys, the time of a read is that of its misses in the processor's caches. So all that it needs lies in one slot and one record.
/// Memory is never given back singly: a record is overwritten by the next reply to its request, or goes with the whole table.
struct ReplyTable {
    /// What tells whether a reply is still true.
    struct Stamp: BitwiseCopyable {
        /// The key's counter in ``KeyVersions``, and its value before Redis was asked.
        var place: UInt32
        var version: UInt32
        /// Monotonic milliseconds.
        var askedAt: Int
        var validUntil: Int

        var isDropped: Bool { validUntil == .min }
    }

    /// Where a record is.
    struct Position: Equatable {
        fileprivate var chunk = UInt32.max
        fileprivate var offset: UInt32 = 0
    }

    struct Record {
        fileprivate let position: Position
        fileprivate var head: Head
        var stamp: Stamp { head.stamp }
    }

    fileprivate struct Head: BitwiseCopyable {
        var stamp: Stamp
        var identity: Int32
        var database: Int32
        var protocolVersion: Int32
        var requestBytes: Int32
        var replyBytes: Int32
        /// The longest reply that fits into the record.
        var replyBytesMax: Int32
    }

    private struct Slot {
        var hash: UInt32 = 0
        var position = Position()
        var isEmpty: Bool { position == Position() }
    }

    private static var headBytes: Int { MemoryLayout<Head>.size }
    private static let chunkBytesMax = 64 << 10
    /// A search ends after so many slots, however a client chooses its keys.
    private static let searchedMax = 16

    private let bytesMax: Int
    private var slots: [Slot] = []
    private var usedSlots = 0
    private var chunks: [[UInt8]] = []
    private var chunkBytes = 0
    /// The free rest of the chunk that takes small records.
    private var free = (position: Position(), byteCount: 0)
    /// Number of replies that were not dropped.
    private(set) var count = 0

    init(bytesMax: Int) { self.bytesMax = bytesMax }

    /// Memory held, in bytes.
    var byteCount: Int { chunkBytes + slots.count * MemoryLayout<Slot>.stride }

    /// Returns the record of a request, also if it was dropped.
    @inline(__always) func find(_ hash: UInt32, _ request: Span<UInt8>, _ state: borrowing SessionState) -> Record? {
        guard !slots.isEmpty else { return nil }
        for step in 0..<Self.searchedMax {
            let slot = slots[(Int(hash) &+ step) & (slots.count &- 1)]
            if slot.isEmpty { break }
            guard slot.hash == hash else { continue }
            let chunk = chunks[Int(slot.position.chunk)]
            let head = chunk.span.bytes.unsafeLoadUnaligned(fromByteOffset: Int(slot.position.offset), as: Head.self)
            let start = Int(slot.position.offset) &+ Self.headBytes
            if head.identity == state.identity, head.database == state.database, head.protocolVersion == state.protocolVersion,
                chunk.span.extracting(start..<(start &+ Int(head.requestBytes))).isEqual(to: request)
            {
                return Record(position: slot.position, head: head)
            }
        }
        return nil
    }

    @inline(__always) func reply(of record: Record) -> ArraySlice<UInt8> {
        let start = Int(record.position.offset) &+ Self.headBytes &+ Int(record.head.requestBytes)
        return chunks[Int(record.position.chunk)][start..<(start &+ Int(record.head.replyBytes))]
    }

    /// Marks a record as dropped. Its memory waits for the next reply to the request.
    mutating func drop(_ record: Record) {
        guard !record.stamp.isDropped else { return }
        var head = record.head
        head.stamp.validUntil = .min
        chunks[Int(record.position.chunk)].withUnsafeMutableBytes {
            $0.storeBytes(of: head, toByteOffset: Int(record.position.offset), as: Head.self)
        }
        count -= 1
    }

    /// Returns whether an empty table has room for a request and a reply of so many bytes together.
    func mayHold(_ byteCount: Int) -> Bool {
        byteCount < Int32.max / 2 && Self.headBytes + byteCount + Self.searchedMax * MemoryLayout<Slot>.stride <= bytesMax
    }

    /// Stores a reply in place of an earlier one. Returns false if the table is full. It must pass ``mayHold(_:)``.
    mutating func store(_ hash: UInt32, _ request: Span<UInt8>, _ state: SessionState, reply: Span<UInt8>, _ stamp: Stamp) -> Bool {
        var head = Head(
            stamp: stamp, identity: Int32(state.identity), database: Int32(state.database), protocolVersion: Int32(state.protocolVersion),
            requestBytes: Int32(request.count), replyBytes: Int32(reply.count), replyBytesMax: Int32(reply.count))
        let former = find(hash, request, state)
        if let former { drop(former) }
        if let former, former.head.replyBytesMax >= head.replyBytes {
            head.replyBytesMax = former.head.replyBytesMax
            write(head, request, reply, at: former.position)
            return true
        }
        // A value that has grown will grow again.
        if former != nil { head.replyBytesMax += head.replyBytes / 4 }
        guard let index = slot(for: hash, replacing: former?.position),
            let position = allocate(Self.headBytes + request.count + Int(head.replyBytesMax))
        else { return false }
        if slots[index].isEmpty { usedSlots += 1 }
        slots[index] = Slot(hash: hash, position: position)
        write(head, request, reply, at: position)
        return true
    }

    private mutating func write(_ head: Head, _ request: Span<UInt8>, _ reply: Span<UInt8>, at position: Position) {
        let start = Int(position.offset) + Self.headBytes
        chunks[Int(position.chunk)].withUnsafeMutableBytes { chunk in
            chunk.storeBytes(of: head, toByteOffset: Int(position.offset), as: Head.self)
            request.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: chunk[start...]).copyMemory(from: $0) }
            reply.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: chunk[(start + request.count)...]).copyMemory(from: $0) }
        }
        count += 1
    }

    /// Returns the slot of the record at `former`, or else an empty one; nil if there is no room for more slots.
    private mutating func slot(for hash: UInt32, replacing former: Position?) -> Int? {
        if let former { return Self.search(slots, from: hash, for: former) }
        if usedSlots < slots.count / 2, let index = Self.search(slots, from: hash, for: Position()) { return index }
        // If so few records fill a whole stretch, they were made to collide, and more slots would not help.
        guard usedSlots >= slots.count / 16, grow() else { return nil }
        return Self.search(slots, from: hash, for: Position())
    }

    private static func search(_ slots: [Slot], from hash: UInt32, for position: Position) -> Int? {
        (0..<searchedMax).lazy.map { (Int(hash) + $0) & (slots.count - 1) }.first { slots[$0].position == position }
    }

    /// Doubles the slots. Returns false if there is no room.
    private mutating func grow() -> Bool {
        let slotCount = max(Self.searchedMax, 2 * slots.count)
        guard chunkBytes + slotCount * MemoryLayout<Slot>.stride <= bytesMax else { return false }
        var larger = [Slot](repeating: Slot(), count: slotCount)
        for slot in slots where !slot.isEmpty {
            guard let index = Self.search(larger, from: slot.hash, for: Position()) else { return false }
            larger[index] = slot
        }
        slots = larger
        return true
    }

    /// Returns room for a record; nil if there is none.
    private mutating func allocate(_ recordBytes: Int) -> Position? {
        if recordBytes > free.byteCount {
            // Chunks grow with the table, so that a few keys take little memory.
            let usual = min(Self.chunkBytesMax, max(1024, chunkBytes), bytesMax - byteCount)
            let size = recordBytes > usual / 8 ? recordBytes : usual
            guard byteCount + size <= bytesMax else { return nil }
            let position = Position(chunk: UInt32(chunks.count), offset: 0)
            chunks.append([UInt8](repeating: 0, count: size))
            chunkBytes += size
            if size == recordBytes { return position }
            free = (position, size)
        }
        defer { free = (Position(chunk: free.position.chunk, offset: free.position.offset + UInt32(recordBytes)), free.byteCount - recordBytes) }
        return free.position
    }
}
