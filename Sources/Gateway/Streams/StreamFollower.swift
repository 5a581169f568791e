import Bytes
import HTTP1
import RESP
import Rendering

/// A client that follows Redis streams with Server-Sent Events. XREAD is repeated after the last entry sent; a returning client
/// resumes from its `Last-Event-ID`.
///
/// Each entry is an event with its fields as JSON, the id from which to resume and, if several streams are followed, the name of
/// its stream. `$`, the end of a stream, is resolved only once, so that no entry is missed between two calls on a quiet stream.
/// The ends are also queried on every new link: after a failover that lost the last entries, the new master reuses their ids or
/// continues from lower ones.
///
///     ends unknown ──XREVRANGE for each──▶ following: XREAD BLOCK ──entries──▶ …
///          ▲                                   └──new link──┐
///          └────────────────────────────────────────────────┘
///
/// Source: https://redis.io/docs/latest/commands/xread/
public struct StreamFollower: Equatable {
    /// What is not rendered yet of the last reply.
    private struct Rest: Equatable {
        var offset: Int = 0
        var streamCount: Int = 0
        /// The present stream, and its further entries.
        var place: Int = 0
        var entryCount: Int = 0
        /// The most entries that one stream has had in the reply.
        var longestCount: Int = 0
    }

    private var count: EntryCount
    private let names: [[UInt8]]
    private var ids: [[UInt8]]
    /// Whether each id was sent to the client as an event's id, rather than chosen by the client.
    private var isSent: [Bool]
    /// The streams whose ends must still be queried.
    private var pending: [Int] = []
    private var rest: Rest = Rest()

    /// Nil unless `request`, a complete array of bulk strings, is an XREAD that can be followed.
    ///
    /// - Parameter lastEventID: the id of the last event that the client received; empty if there is none.
    init?(_ request: Span<UInt8>, lastEventID: Span<UInt8>) {
        let arguments = RequestArguments.all(of: request)
        guard arguments.count >= 4, ASCII.equalsIgnoringCase(arguments[0], "XREAD") else { return nil }
        var index = 1
        var count: Int?
        while index < arguments.count, !ASCII.equalsIgnoringCase(arguments[index], "STREAMS") {
            guard index + 1 < arguments.count else { return nil }
            if ASCII.equalsIgnoringCase(arguments[index], "COUNT") {
                // Redis tells the client what is wrong.
                guard let asked = Int(String(decoding: arguments[index + 1], as: UTF8.self)) else { return nil }
                count = asked
            } else if !ASCII.equalsIgnoringCase(arguments[index], "BLOCK") {
                return nil
            }
            index += 2
        }
        let rest = arguments[min(index + 1, arguments.count)...]
        guard !rest.isEmpty, rest.count % 2 == 0 else { return nil }
        self.count = EntryCount(asked: count, streamCount: rest.count / 2)
        names = Array(rest.prefix(rest.count / 2))
        // Redis would send the entries of a repeated stream twice, and they could not be matched to their positions.
        guard Set(names).count == names.count else { return nil }
        ids = Array(rest.suffix(rest.count / 2))
        isSent = names.map { _ in false }
        let parts = [UInt8](lastEventID).split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false).map(Array.init)
        // Ignore an id that is not one of ours.
        if parts.count == ids.count, parts.allSatisfy({ Self.isID($0) }) {
            ids = parts
            isSent = names.map { _ in true }
        }
        linkIsNew()
    }

    /// Returns the follower for `command`, which was just parsed; nil if its client does not want events.
    static func of(_ command: borrowing GatewayCommand, _ head: RequestHead, in bytes: Span<UInt8>) -> StreamFollower? {
        guard command.name.count == 5, head.method == .get, takesEvents(head, in: bytes) else { return nil }
        return StreamFollower(command.arguments.span, lastEventID: bytes.extracting(head.field("last-event-id", in: bytes) ?? 0..<0))
    }

    /// Returns whether a client accepts Server-Sent Events.
    static func takesEvents(_ head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        guard let value = head.accept else { return false }
        let list = bytes.extracting(value)
        return list.indices.contains { ASCII.beginsIgnoringCase(list.extracting(droppingFirst: $0), with: "text/event-stream") }
    }

    private static let end = [UInt8(ascii: "$")]

    private static func isID(_ text: [UInt8]) -> Bool {
        ASCII.isDigit(text.first ?? 0) && text.count <= 41 && text.allSatisfy { ASCII.isDigit($0) || $0 == UInt8(ascii: "-") }
    }

    /// Whether the ends of streams are still being queried.
    public var isLocating: Bool { !pending.isEmpty }

    /// Prepares for a new link: the ends of the streams must be queried again.
    public mutating func linkIsNew() {
        pending = names.indices.filter { isSent[$0] || ids[$0] == Self.end }
        rest = Rest()
    }

    /// Returns whether a reply is given up, of which `byteCount` bytes have arrived. The next request asks for less.
    public mutating func givesUpReply(atBytes byteCount: Int) -> Bool { !isLocating && count.givesUpReply(atBytes: byteCount) }

    /// The next request. An XREAD of all streams blocks without a timeout.
    public var request: [UInt8] {
        func words(_ texts: String...) -> [[UInt8]] { texts.map { Array($0.utf8) } }
        if let place = pending.first { return CommandWriter.encode(words("XREVRANGE") + [names[place]] + words("+", "-", "COUNT", "1")) }
        if let place = count.turn { return CommandWriter.encode(words("XREAD", "COUNT", "1", "STREAMS") + [names[place], ids[place]]) }
        return CommandWriter.encode(words("XREAD", "COUNT", String(count.value), "BLOCK", "0", "STREAMS") + names + ids)
    }

    /// The id from which the client can resume, with one part for each stream; nil if one of them is unknown.
    public var eventID: [UInt8]? {
        guard ids.allSatisfy({ Self.isID($0) }) else { return nil }
        return Array(ids.joined(separator: [UInt8(ascii: ",")]))
    }

    /// Appends an initial line with the id from which the client can resume, before any entry arrives.
    public func appendEventID(to output: inout [UInt8]) {
        guard let eventID else { return }
        output += "id: ".utf8 + eventID + "\n\n".utf8
    }

    /// Whether the last reply has entries that are not rendered yet.
    public var hasEntries: Bool { rest.streamCount > 0 || rest.entryCount > 0 }

    /// Takes a reply to ``request``. Returns false if it is an error or an unexpected reply.
    public mutating func begin(_ reply: Span<UInt8>) -> Bool {
        if let place = pending.first {
            guard locate(place, by: reply) else { return false }
            pending.removeFirst()
            return true
        }
        var reader = ReplyReader()
        switch reader.next(in: reply) {
        case .nullArray?, .nullBulkString?, .null?:
            count.replyArrived(byteCount: 0, entryCount: 0)
            return true
        case .array(let count)?:
            rest = Rest(offset: reader.offset, streamCount: count)
            return true
        default: return false
        }
    }

    /// Handles the last entry of a stream, or its absence.
    private mutating func locate(_ place: Int, by reply: Span<UInt8>) -> Bool {
        // A client without permission for XREVRANGE can still receive what comes from now on.
        if reply.begins(with: "-NOPERM") { return true }
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: reply) else { return false }
        var last = Array("0-0".utf8)
        if count > 0 {
            guard case .array(2)? = reader.next(in: reply), case .bulkString(let id)? = reader.next(in: reply) else { return false }
            last = [UInt8](reply.extracting(id))
        }
        if ids[place] == Self.end || Self.isLess(last, ids[place]) { ids[place] = last }
        isSent[place] = true
        return true
    }

    /// Returns whether one id precedes another. An id has two numbers, of which the second may be missing.
    private static func isLess(_ left: [UInt8], _ right: [UInt8]) -> Bool {
        func parts(_ id: [UInt8]) -> (UInt64, UInt64)? {
            let numbers = id.split(separator: UInt8(ascii: "-"), omittingEmptySubsequences: false).map { UInt64(String(decoding: $0, as: UTF8.self)) }
            guard (1...2).contains(numbers.count), let first = numbers[0], let second = numbers.count > 1 ? numbers[1] : 0 else { return nil }
            return (first, second)
        }
        guard let left = parts(left), let right = parts(right) else { return false }
        return left < right
    }

    /// Appends the next events of the same `reply`, until they have `bytesMax` bytes. Returns false if the reply is malformed.
    public mutating func appendEntries(of reply: Span<UInt8>, bytesMax: Int, to output: inout [UInt8]) -> Bool {
        let unread: Span<UInt8> = reply.extracting(droppingFirst: rest.offset)
        var reader: ReplyReader = ReplyReader()
        while hasEntries, output.count < bytesMax {
            guard rest.entryCount > 0 ? appendEntry(&reader, unread, to: &output) : beginStream(&reader, unread) else { return false }
        }
        rest.offset += reader.offset
        if !hasEntries {
            count.replyArrived(byteCount: reply.count, entryCount: rest.longestCount)
        }
        return true
    }

    private mutating func beginStream(_ reader: inout ReplyReader, _ reply: Span<UInt8>) -> Bool {
        guard case .array(2)? = reader.next(in: reply), case .bulkString(let name)? = reader.next(in: reply),
            case .array(let entryCount)? = reader.next(in: reply), let place = names.firstIndex(of: [UInt8](reply.extracting(name)))
        else { return false }
        rest.streamCount -= 1
        rest.place = place
        rest.entryCount = entryCount
        rest.longestCount = max(rest.longestCount, entryCount)
        return true
    }

    private mutating func appendEntry(_ reader: inout ReplyReader, _ reply: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        guard case .array(2)? = reader.next(in: reply), case .bulkString(let id)? = reader.next(in: reply) else { return false }
        rest.entryCount -= 1
        ids[rest.place] = [UInt8](reply.extracting(id))
        isSent[rest.place] = true
        if names.count > 1 {
            output.append("event: " as StaticString)
            // A line break in the name would end the field.
            output += names[rest.place].map { $0 < 0x20 ? UInt8(ascii: "_") : $0 }
            output.append(ASCII.lineFeed)
        }
        if let eventID {
            output.append("id: " as StaticString)
            output += eventID
            output.append(ASCII.lineFeed)
        }
        output.append("data: " as StaticString)
        guard case .array(let fields)? = reader.next(in: reply), Self.appendFields(fields, &reader, reply, to: &output) else { return false }
        output.append("\n\n" as StaticString)
        return true
    }

    private static func appendFields(_ count: Int, _ reader: inout ReplyReader, _ reply: Span<UInt8>, to output: inout [UInt8]) -> Bool {
        var ahead = reader
        if count > 2, let repeated = RepeatedFields(count, &ahead, in: reply) {
            reader = ahead
            repeated.append(in: reply, to: &output) { JSONString.append(value: $0, to: &$1) }
            return true
        }
        guard count & 1 == 0 else { return false }
        output.append(UInt8(ascii: "{"))
        for field in 0..<count {
            guard case .bulkString(let text)? = reader.next(in: reply) else { return false }
            if field > 0 { output.append(field & 1 == 0 ? UInt8(ascii: ",") : UInt8(ascii: ":")) }
            JSONString.append(value: reply.extracting(text), to: &output)
        }
        output.append(UInt8(ascii: "}"))
        return true
    }
}
