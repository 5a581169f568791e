import Bytes
import RESP

/// The replies to the parts of one request, in one buffer as long as they come one after another.
struct ReplyParts {
    private var bytes: [UInt8] = []
    /// Where each part is in ``bytes``.
    private var places: [Range<Int>]
    /// Replies that arrive in pieces, with others in between.
    private var interrupted: [Int: [UInt8]] = [:]

    /// Most memory that is reserved for replies that have not arrived.
    private static let spareBytesMax = 16 * 1024

    init(count: Int) { places = Array(repeating: 0..<0, count: count) }

    var count: Int { places.count }
    private(set) var byteCount = 0

    mutating func append(_ new: UnsafeRawBufferPointer, to part: Int) {
        guard places.indices.contains(part) else { return }
        byteCount += new.count
        guard interrupted.isEmpty || interrupted[part] == nil else {
            interrupted[part]?.append(contentsOf: new)
            return
        }
        if places[part].isEmpty {
            places[part] = bytes.count..<bytes.count
        } else if places[part].upperBound != bytes.count {
            var whole = Array(bytes[places[part]])
            whole.append(contentsOf: new)
            interrupted[part] = whole
            places[part] = 0..<0
            return
        }
        bytes.append(contentsOf: new)
        places[part] = places[part].lowerBound..<bytes.count
    }

    /// Adds whole replies as long as they are for the answer at `place`, and no piece of them is here already. Returns their number.
    mutating func append(run: UnsafeRawBufferPointer, from start: Int, ends: Span<Int>, _ awaited: Span<ReplyLane.Awaited>, place: Int) -> Int {
        guard interrupted.isEmpty else { return 0 }
        var (added, end) = (0, start)
        let (shift, partCount) = (bytes.count - start, count)
        var places = self.places.mutableSpan
        while added < min(ends.count, awaited.count), awaited[added].place == place {
            let part = max(0, Int(awaited[added].part))
            guard part < partCount, places[part].isEmpty else { break }
            places[part] = (end + shift)..<(ends[added] + shift)
            end = ends[added]
            added += 1
        }
        // The replies to one request are usually of about one size.
        if bytes.isEmpty { bytes.reserveCapacity(end - start + min(Self.spareBytesMax, (end - start) / max(1, added) * (partCount - added))) }
        bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: run[start..<end]))
        byteCount += end - start
        return added
    }

    mutating func remove(_ part: Int) {
        guard places.indices.contains(part) else { return }
        byteCount -= self[part].count
        places[part] = 0..<0
        interrupted[part] = nil
    }

    mutating func removeAll() { self = ReplyParts(count: count) }

    subscript(part: Int) -> ArraySlice<UInt8> { interrupted[part].map { $0[...] } ?? bytes[places[part]] }

    var all: [[UInt8]] { places.indices.map { Array(self[$0]) } }

    /// Returns one array that has the next element of each of these `parts` in turn. Nil unless the replies are arrays of just so many strings.
    func elements(takenFrom parts: [Int]) -> [UInt8]? {
        guard interrupted.isEmpty else { return nil }
        let all: Span<UInt8> = bytes.span
        var unread: [Range<Int>] = places
        for part in unread.indices {
            var reader: ReplyReader = ReplyReader()
            guard case .array? = reader.next(in: all.extracting(unread[part])) else { return nil }
            unread[part] = (unread[part].lowerBound + reader.offset)..<unread[part].upperBound
        }
        var list: [UInt8] = []
        list.reserveCapacity(byteCount)
        CommandWriter.appendHead(argumentCount: parts.count, to: &list)
        for part in parts {
            let rest: Range<Int> = unread[part]
            var reader: ReplyReader = ReplyReader()
            switch reader.next(in: all.extracting(rest)) {
            case .bulkString?, .nullBulkString?, .null?: list.append(all, in: rest.lowerBound..<(rest.lowerBound + reader.offset))
            default: return nil
            }
            unread[part] = (rest.lowerBound + reader.offset)..<rest.upperBound
        }
        return unread.allSatisfy(\.isEmpty) ? list : nil
    }

    /// Passes on one array of all replies, in pieces. Returns false, and passes on nothing, unless each reply is an array with one element.
    func passElementsInOrder(to pass: (UnsafeRawBufferPointer) -> Void) -> Bool {
        // `*1` and its line end.
        let head = UInt32(0x0A0D_312A).littleEndian
        return bytes.withUnsafeBytes { all in
            guard interrupted.isEmpty,
                places.allSatisfy({ $0.count > 4 && all.loadUnaligned(fromByteOffset: $0.lowerBound, as: UInt32.self) == head })
            else { return false }
            return withUnsafeTemporaryAllocation(byteCount: 1024, alignment: 8) { piece in
                guard let start = piece.baseAddress else { return false }
                var writer = RawWriter(start)
                writer.writeLengthLine(UInt8(ascii: "*"), count)
                for place in places {
                    let element = UnsafeRawBufferPointer(rebasing: all[(place.lowerBound + 4)..<place.upperBound])
                    if writer.next - start + element.count > piece.count {
                        pass(UnsafeRawBufferPointer(start: start, count: writer.next - start))
                        writer = RawWriter(start)
                    }
                    if element.count > piece.count { pass(element) } else { writer.write(element) }
                }
                pass(UnsafeRawBufferPointer(start: start, count: writer.next - start))
                return true
            }
        }
    }
}
