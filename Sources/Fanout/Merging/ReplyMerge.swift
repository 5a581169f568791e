import Bytes
import RESP
import Routing

/// How the replies of several nodes become the one reply that a single server would give.
public enum ReplyMerge: Sendable, Equatable {
    case by(MergePolicy)
    /// What a command about keys of several slots computes: see ``CrossSlotRead``.
    indirect case set(SetOperation)
    indirect case scores(ScoreCombination)
    case streams, hyperLogLogs
    indirect case subsequence(LongestSubsequence)
    /// The error, which is all that is wanted.
    case refusal
    /// One master's reply to SCAN, with a cursor for all masters of all pools.
    indirect case cursor(master: Int, of: Int, pool: Int = 0, poolCount: Int = 1)
    /// The reply to EXEC, made of the replies to its commands.
    case results

    /// Returns the merged reply.
    ///
    /// - Parameters:
    ///   - replies: whole replies, in the order of the parts.
    ///   - places: for ``values``: which keys each part was about.
    ///   - request: the client's request.
    public func merged(_ replies: [[UInt8]], places: [[Int]] = [], request: [UInt8] = []) -> [UInt8] {
        guard let first = replies.first else { return Self.internalError }
        if self == .by(.oneSucceeded) { return replies.first { !Self.isError($0) } ?? first }
        if self != .hyperLogLogs, let error = replies.first(where: Self.isError) {
            if case .subsequence = self, error.span.begins(with: "-WRONGTYPE") { return Self.noString }
            return error
        }
        switch self {
        case .by(.succeeded), .by(.oneSucceeded): return first
        case .by(.sum): return Self.number(replies.compactMap(Self.integer).reduce(0) { $0 &+ $1 })
        case .by(.least) where Self.integer(first) == nil: return Self.combined(replies) { $0.min() ?? 0 }
        case .by(.least): return Self.number(replies.compactMap(Self.integer).min() ?? 0)
        case .by(.everywhere): return Self.conjunction(replies)
        case .by(.values): return Self.ordered(replies, places)
        case .by(.pairs): return Self.combined(replies) { $0.reduce(0, &+) }
        case .by(.joined): return Self.list(replies.flatMap(Self.elements))
        case .by(.any): return replies.filter { !Self.isNull($0) }.randomElement() ?? first
        case .by(.role): return Self.list(Self.elements(first).prefix(2) + [Array("*0\r\n".utf8)[...]])
        case .by(.information): return InformationMerge.merged(replies)
        case .cursor(let master, let count, let pool, let poolCount):
            return ClusterScan.marked(ClusterScan.marked(first, master: master, of: count), master: pool, of: poolCount)
        case .by(.slowLog): return Self.list(Array(StatisticsMerge.slowLog(replies).prefix(Self.limit(request))))
        case .by(.slowLogLength): return Self.number(Int64(StatisticsMerge.slowLog(replies).count))
        case .set(let operation): return operation.result(of: replies)
        case .scores(let combination): return combination.result(of: replies)
        case .streams: return Self.streams(replies)
        case .hyperLogLogs: return HyperLogLogUnion.reply(to: replies)
        case .subsequence(let operation): return operation.result(of: replies)
        case .results: return Self.list(replies.map { $0[...] })
        case .refusal: return ClusterReply.crossSlot
        case .by(.histograms): return StatisticsMerge.histograms(replies)
        case .by(.latestEvents): return StatisticsMerge.latestEvents(replies)
        case .by(.memory): return StatisticsMerge.memory(replies)
        case .by(.byTime): return Self.byTime(replies)
        }
    }

    private static let noString = Array("-ERR The specified keys must contain string values\r\n".utf8)
    private static let internalError = Array("-ERR the cluster has no master\r\n".utf8)

    static func isError(_ reply: [UInt8]) -> Bool { reply.first == UInt8(ascii: "-") }

    private static func isNull(_ reply: [UInt8]) -> Bool { reply.first == UInt8(ascii: "_") || reply.starts(with: Array("$-1".utf8)) }

    private static func integer(_ reply: [UInt8]) -> Int64? {
        guard reply.count > 3, reply[0] == UInt8(ascii: ":") else { return nil }
        return Decimal.parse(reply.span.extracting(1..<(reply.count - 2)))
    }

    private static func number(_ value: Int64) -> [UInt8] { Array(":\(value)\r\n".utf8) }

    static func list(_ elements: [ArraySlice<UInt8>]) -> [UInt8] {
        var output: [UInt8] = []
        CommandWriter.appendHead(argumentCount: elements.count, to: &output)
        for element in elements { output += element }
        return output
    }

    /// Returns the encoded elements of an array or set.
    static func elements(_ reply: [UInt8]) -> [ArraySlice<UInt8>] {
        // Usually each part is about one key.
        if reply.span.begins(with: "*1\r\n") { return [reply[4...]] }
        var reader = ReplyReader()
        let head = reader.next(in: reply.span)
        let isList = if case .array = head { true } else if case .set = head { true } else { false }
        guard isList else { return [] }
        var framer = ReplyFramer()
        var (start, elements) = (reader.offset, [ArraySlice<UInt8>]())
        while start < reply.count, case .reply(_, let end) = framer.advance(reply.span, from: start) {
            elements.append(reply[start..<end])
            start = end
        }
        return elements
    }

    private static func ordered(_ replies: [[UInt8]], _ places: [[Int]]) -> [UInt8] {
        if places.isEmpty { return list(replies.flatMap(elements)) }
        var values = [ArraySlice<UInt8>](repeating: [], count: places.reduce(0) { $0 + $1.count })
        for (reply, places) in zip(replies, places) {
            for (element, place) in zip(elements(reply), places) where values.indices.contains(place) { values[place] = element }
        }
        return list(values)
    }

    /// Merges replies to XREAD that are about one stream each: an array in RESP2, a map in RESP3, or null.
    private static func streams(_ replies: [[UInt8]]) -> [UInt8] {
        let filled = replies.filter { $0.dropFirst().starts(with: Array("1\r\n".utf8)) }
        guard let first = filled.first else { return replies.first ?? internalError }
        var output: [UInt8] = list(filled.map { $0.dropFirst(4) })
        output[0] = first[0]
        return output
    }

    /// Merges arrays of the same shape, number by number.
    private static func combined(_ replies: [[UInt8]], by combine: ([Int64]) -> Int64) -> [UInt8] {
        byColumn(replies) { column in
            guard column[0].first == UInt8(ascii: ":") else { return column[0] }
            return number(combine(column.compactMap { integer(Array($0)) }))[...]
        }
    }

    /// Returns a list as long as the first of `replies`. Each element is merged from those that the lists have at its place.
    private static func byColumn(_ replies: [[UInt8]], _ merge: ([ArraySlice<UInt8>]) -> ArraySlice<UInt8>) -> [UInt8] {
        let lists: [[ArraySlice<UInt8>]] = replies.map(elements)
        return list((lists.first ?? []).indices.map { index in merge(lists.compactMap { $0.dropFirst(index).first }) })
    }

    private static func conjunction(_ replies: [[UInt8]]) -> [UInt8] {
        byColumn(replies) { column in column.first { !$0.starts(with: ":1".utf8) } ?? column[0] }
    }

    /// Returns how many entries SLOWLOG GET asks for.
    private static func limit(_ request: [UInt8]) -> Int {
        let arguments = RequestArguments.all(of: request.span)
        guard arguments.count > 2, let count = Int(String(decoding: arguments[2], as: UTF8.self)) else { return 10 }
        return count < 0 ? .max : count
    }

    /// Merges lists of pairs of a time and a value: LATENCY HISTORY, which tells the oldest first.
    private static func byTime(_ replies: [[UInt8]]) -> [UInt8] {
        let entries = replies.flatMap(elements).map { (time: time(of: $0), bytes: $0) }
        return list(entries.sorted { $0.time < $1.time }.map(\.bytes))
    }

    private static func time(of entry: ArraySlice<UInt8>) -> Int64 {
        if case .integer(let time)? = ReplyValue(entry.span)?.elements?.first { time } else { 0 }
    }
}
