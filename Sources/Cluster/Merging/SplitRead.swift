import Bytes
import RESP
import Routing

/// An MGET whose keys are all in different slots, as one request for each key. It needs no ``ClusterSession``, because it only reads: if
/// anything but values comes back, the whole command takes the long way. Its memory serves one command after another.
public struct SplitRead: ~Copyable {
    /// What is sent to one node, and afterwards what it has answered.
    private struct Part: ~Copyable {
        var node = 0
        var keyCount = 0
        var bytes = ByteBuffer()
        var offset = 0
    }

    private static let keysMax = 64
    /// With more bytes of replies, the command takes the long way, where a client can be made to wait.
    private static let replyBytesMax = 1 << 20
    private static var head: StaticString { "*2\r\n" }

    // Bare memory: an array would check for every key whether it is shared.
    private let parts = UnsafeMutablePointer<Part>.allocate(capacity: keysMax)
    private let keys = UnsafeMutablePointer<(slot: Int16, part: Int16)>.allocate(capacity: keysMax)
    private var keyCount = 0
    /// Bytes of the replies so far.
    public private(set) var replyBytes = 0
    /// Number of nodes that are asked.
    public private(set) var partCount = 0
    /// Number of replies that have not arrived.
    public private(set) var missingCount = 0

    public init() { for index in 0..<Self.keysMax { (parts + index).initialize(to: Part()) } }

    deinit {
        parts.deinitialize(count: Self.keysMax).deallocate()
        keys.deallocate()
    }

    /// Returns whether `request`, exactly one whole request, is an MGET that ``divide(_:_:)`` may take.
    public static func mayTake(_ request: Span<UInt8>, _ map: ClusterMap) -> Bool {
        guard !map.isAcrossPools, !map.hasReplicas, request.count <= ByteBuffer.retainedBytesMax, let frame = RequestScanner.onlyRequest(request)
        else { return false }
        return frame.argumentCount <= keysMax + 1 && ASCII.equalsIgnoringCase(request.extracting(frame.name), "MGET")
    }

    /// Makes the requests for the nodes. Returns false if a slot has no owner, or several keys: those must be read at the same moment.
    public mutating func divide(_ request: Span<UInt8>, _ map: ClusterMap) -> Bool {
        clear()
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request), count <= Self.keysMax + 1 else { return false }
        let nameStart = reader.offset
        _ = reader.nextBulkString(in: request)
        let name = request.extracting(nameStart..<reader.offset)
        var seen = KeyGroups.Positions()
        while keyCount < count - 1 {
            let start = reader.offset
            guard let key = reader.nextBulkString(in: request) else { return false }
            let slot = HashSlot.of(request.extracting(key))
            if seen.contains(slot & 63) { for index in 0..<keyCount where keys[index].slot == slot { return false } }
            seen.insert(slot & 63)
            guard let node = map.owner(of: slot) else { return false }
            let index = part(of: node)
            let place = parts[index].bytes.place(for: Self.head.utf8CodeUnitCount + name.count + reader.offset - start)
            var writer = RawWriter(place)
            writer.write(Self.head)
            writer.write(name)
            writer.write(request.extracting(start..<reader.offset))
            parts[index].bytes.noteWritten(writer.next - place)
            parts[index].keyCount &+= 1
            keys[keyCount] = (Int16(slot), Int16(index))
            keyCount &+= 1
        }
        missingCount = keyCount
        return keyCount > 0
    }

    @inline(__always) private mutating func part(of node: ClusterMap.Node) -> Int {
        var found = partCount
        // To the end, because the processor cannot foresee where a search would stop.
        for index in 0..<partCount { found = parts[index].node == node ? index : found }
        if found == partCount {
            (parts[found].node, parts[found].keyCount, parts[found].offset) = (node, 0, 0)
            partCount &+= 1
        }
        return found
    }

    /// Returns the node of a part below ``partCount``.
    public func node(of part: Int) -> ClusterMap.Node { parts[part].node }

    /// Gives the requests of a part to `send`, with their number.
    public func takeRequests(of part: Int, _ send: (UnsafeRawBufferPointer, Int) -> Void) {
        send(parts[part].bytes.readable, parts[part].keyCount)
        parts[part].bytes.consume(parts[part].bytes.count)
    }

    /// Adds bytes from `node` in which `count` replies end. Returns false if they are too many.
    public mutating func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from node: ClusterMap.Node) -> Bool {
        (replyBytes, missingCount) = (replyBytes + bytes.count, missingCount - count)
        guard replyBytes <= Self.replyBytesMax else { return false }
        for index in 0..<partCount where parts[index].node == node { parts[index].bytes.append(bytes) }
        return true
    }

    /// Appends the reply for the client once none is missing. Returns false, and appends nothing, unless each node has sent only values.
    public mutating func appendReply(to output: inout ByteBuffer) -> Bool {
        defer { clear() }
        // One head takes the place of all others, and may have one more digit.
        let start = output.place(for: replyBytes + Self.head.utf8CodeUnitCount + 1)
        var writer = RawWriter(start)
        writer.write(UInt8(ascii: "*"))
        writer.write(decimal: keyCount)
        writer.writeLineEnd()
        for key in 0..<keyCount {
            let index = Int(keys[key].part)
            let rest = UnsafeRawBufferPointer(rebasing: parts[index].bytes.readable[parts[index].offset...]).bindMemory(to: UInt8.self)
            guard let value = Self.value(in: rest.span) else { return false }
            writer.write(rest.span.extracting(value))
            parts[index].offset += value.upperBound
        }
        output.noteWritten(writer.next - start)
        return true
    }

    /// Returns where the only element of the array at the start of `replies` is; nil if it is neither a string nor null.
    @inline(__always) private static func value(in replies: Span<UInt8>) -> Range<Int>? {
        guard replies.begins(with: "*1\r\n") else { return nil }
        let element = replies.extracting(4...)
        var reader = ReplyReader()
        if reader.nextBulkString(in: element) != nil { return 4..<(4 + reader.offset) }
        return element.begins(with: "$-1\r\n") ? 4..<9 : element.begins(with: "_\r\n") ? 4..<7 : nil
    }

    private mutating func clear() {
        for index in 0..<partCount { parts[index].bytes.consume(parts[index].bytes.count) }
        (partCount, keyCount, replyBytes, missingCount) = (0, 0, 0, 0)
    }
}
