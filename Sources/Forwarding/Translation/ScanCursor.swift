import Bytes
import RESP

/// The cursors of SCAN, HSCAN, SSCAN, ZSCAN and PHSCAN.
///
/// Each server hashes with its own seed, so a cursor is meaningless to another one: a scan that continued there would silently
/// miss keys. At a single master, clients get Redis's own cursors, and ``OpenScans`` knows who has issued them. In a cluster or across
/// several pools, a cursor has a mark of its servers. That is in the bits above the cursor, below 2^53, so that all languages can
/// represent the number.
///
///     bit 52 … 37  the mark         bit 36 … 0  the server's cursor
/// Source: https://redis.io/docs/latest/commands/scan/
public enum ScanCursor {
    /// Identifies a server; 0 for none.
    public typealias Mark = UInt16
    /// The mark of an unidentified server. Its cursors stay unchanged, and marked cursors are never its own.
    public static let unmarked: Mark = 0

    private static let cursorBits = UInt64(37)
    private static let cursorMax = (UInt64(1) << cursorBits) - 1
    private static let markedMax = (UInt64(1) << 53) - 1
    /// The longest beginning of a reply up to the cursor: `*2`, the cursor's length, 20 digits, and their line ends.
    private static let headBytesMax = 4 + 5 + 20 + 2

    /// Returns the mark of the server with this run id.
    public static func mark(of name: some Sequence<UInt8>) -> Mark {
        let hash: UInt64 = hash(of: name)
        let folded = UInt16(truncatingIfNeeded: hash ^ (hash >> 16) ^ (hash >> 32) ^ (hash >> 48))
        return max(1, folded)
    }

    private static func hash(of name: some Sequence<UInt8>) -> UInt64 {
        name.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x0000_0100_0000_01B3 }
    }

    /// Returns the mark of the server that sent this reply to `INFO server`; nil if it contains no run id.
    public static func mark(inInformation text: String) -> Mark? { ServerTrace.runID(inInformation: text).map { mark(of: $0.utf8) } }

    /// How to send a scan to the server with a mark.
    public enum Verdict: Equatable {
        /// Unchanged: the scan begins, or its cursor has no mark.
        case asItIs
        /// With the server's own cursor.
        case rewritten([UInt8])
        /// The cursor is another server's. `restarted` begins the scan again.
        case stale(restarted: [UInt8])
    }

    /// Where a scan stands, as its request says.
    public struct Position {
        /// A hash of the scanned key; 0 for a scan of all keys.
        public let subject: UInt64
        /// The cursor without its mark.
        public let cursor: UInt64
        fileprivate let mark: Mark
        /// Where the cursor is in the request.
        fileprivate let place: Range<Int>

        public var isMarked: Bool { mark != unmarked }
    }

    /// Reads `request`, an array of bulk strings; returns nil if it has no cursor, or that is not a number.
    public static func position(in request: Span<UInt8>) -> Position? {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request), count > 1, case .bulkString(let name)? = reader.next(in: request) else {
            return nil
        }
        var subject: UInt64 = 0
        if ASCII.equalsIgnoringCase(request.extracting(name), "EVAL") {
            // A script that scans has its text and the number of its keys, 0, before the cursor.
            _ = reader.next(in: request)
            _ = reader.next(in: request)
        } else if !ASCII.equalsIgnoringCase(request.extracting(name), "SCAN") {
            guard let key = reader.nextBulkString(in: request) else { return nil }
            let path: Range<Int>? = ASCII.equalsIgnoringCase(request.extracting(name), "PHSCAN") ? reader.nextBulkString(in: request) : nil
            subject = hash(of: [UInt8](request.extracting(key.lowerBound..<(path ?? key).upperBound)))
        }
        guard case .bulkString(let place)? = reader.next(in: request), let given = number(request.extracting(place)) else { return nil }
        guard given <= markedMax else { return Position(subject: subject, cursor: given, mark: unmarked, place: place) }
        return Position(subject: subject, cursor: given & cursorMax, mark: Mark(truncatingIfNeeded: given >> cursorBits), place: place)
    }

    /// Returns how to send `request`, an array of bulk strings, to the server with `mark`.
    public static func verdict(on request: Span<UInt8>, mark: Mark) -> Verdict {
        guard let position = position(in: request), position.isMarked else { return .asItIs }
        guard position.mark == mark else { return .stale(restarted: replacing(position, in: request, by: 0)) }
        return .rewritten(replacing(position, in: request, by: position.cursor))
    }

    private static func replacing(_ position: Position, in request: Span<UInt8>, by number: UInt64) -> [UInt8] {
        let cursor: [UInt8] = Array("\(number)".utf8)
        // The cursor's length is before it, for example `$16\r\n`.
        var lengthStart = position.place.lowerBound - 3
        while lengthStart > 0, request[lengthStart] != UInt8(ascii: "$") { lengthStart -= 1 }
        var output = [UInt8](request.extracting(0..<lengthStart))
        output += Array("$\(cursor.count)\r\n".utf8) + cursor
        output.append(request, in: position.place.upperBound..<request.count)
        return output
    }

    /// Returns `request`, a scan as an array of bulk strings, with the cursor 0.
    public static func fromStart(_ request: Span<UInt8>) -> [UInt8] {
        guard let position = position(in: request) else { return [UInt8](request) }
        return replacing(position, in: request, by: 0)
    }

    /// Returns whether `request`, an array of bulk strings, continues a scan.
    public static func continuesScan(_ request: Span<UInt8>) -> Bool { position(in: request).map { $0.cursor > 0 || $0.isMarked } ?? false }

    /// Returns the request that begins the scan again; nil unless `request`, an array of bulk strings, continues one of a key.
    public static func restarted(_ request: Span<UInt8>) -> [UInt8]? {
        guard continuesScan(request) else { return nil }
        let name: [UInt8] = RequestArguments.all(of: request)[0]
        return ["SCAN", "HSCAN", "SSCAN", "ZSCAN", "PHSCAN"].contains { CommandWord.equals(name, $0) } ? fromStart(request) : nil
    }

    /// Returns whether the cursor in `request`, an array of bulk strings, has a mark.
    public static func isMarked(_ request: Span<UInt8>) -> Bool { position(in: request)?.isMarked ?? false }

    /// The error for a cursor of another server.
    public static let staleReply = Array("-ERR cursor of the former master; start again at 0\r\n".utf8)

    /// Marks the cursor in a reply that begins with `bytes`.
    ///
    /// - Parameters:
    ///   - isStale: whether another server than that of `mark` may have answered. The scan must not seem to end then.
    ///   - choose: gets the server's cursor once it has come, and returns the one to mark.
    public static func marked(_ bytes: Span<UInt8>, _ mark: Mark, isStale: Bool = false, choose: (UInt64) -> UInt64 = { $0 })
        -> ReplyTranslation.Outcome
    {
        // *2\r\n$2\r\n17\r\n…
        let start: StaticString = "*2\r\n$"
        for index in 0..<min(start.utf8CodeUnitCount, bytes.count) where bytes[index] != start.utf8Start[index] { return .asItIs }
        guard let lineEnd = ByteSearch.firstIndex(of: ASCII.lineFeed, in: bytes, from: start.utf8CodeUnitCount) else {
            return bytes.count < headBytesMax ? .incomplete : .asItIs
        }
        guard lineEnd > start.utf8CodeUnitCount + 1, let length = number(bytes.extracting(start.utf8CodeUnitCount..<(lineEnd - 1))), length <= 20
        else { return .asItIs }
        let end = lineEnd + 1 + Int(length)
        guard bytes.count >= end else { return .incomplete }
        guard let cursor = number(bytes.extracting((lineEnd + 1)..<end)).map(choose), cursor > 0 || isStale, cursor <= cursorMax else {
            return .asItIs
        }
        let text = Array("\(UInt64(mark) << cursorBits | cursor)".utf8)
        return .replaced(count: end, by: Array("*2\r\n$\(text.count)\r\n".utf8) + text)
    }

    /// Reads a number of up to 20 decimal digits; returns nil for anything else.
    private static func number(_ text: Span<UInt8>) -> UInt64? {
        guard text.count > 0, text.count <= 20, ASCII.isDigit(text[0]) else { return nil }
        return text.withUnsafeBufferPointer { UInt64(String(decoding: $0, as: UTF8.self)) }
    }
}
