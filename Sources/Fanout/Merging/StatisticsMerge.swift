import RESP
import Routing

/// Adds up what the masters count: replies that are trees of names and numbers.
enum StatisticsMerge {
    /// Merges the replies to LATENCY HISTOGRAM: for each command its calls, and how many of them took at most so many microseconds.
    ///
    /// Source: https://redis.io/docs/latest/commands/latency-histogram/
    static func histograms(_ replies: [[UInt8]]) -> [UInt8] {
        var names: [String] = []
        var calls: [String: Int64] = [:]
        var steps: [String: [[(limit: Int64, count: Int64)]]] = [:]
        for case let tree? in replies.map(tree) {
            for (name, facts) in tree.pairs {
                guard let name = name.text else { continue }
                if calls[name] == nil { names.append(name) }
                for (fact, value) in facts.pairs {
                    // What every master gets has run once for its client.
                    if calls[name] != nil, CommandRoutes.standard.isSpread(name) { continue }
                    if case .integer(let number) = value { calls[name, default: 0] &+= number }
                    guard fact.text == "histogram_usec" else { continue }
                    steps[name, default: []].append(
                        value.pairs.compactMap { if case (.integer(let limit), .integer(let count)) = $0 { (limit, count) } else { nil } })
                }
            }
        }
        let merged = names.flatMap { name -> [ReplyValue] in
            let all = steps[name] ?? []
            let limits = Set(all.joined().map(\.limit)).sorted()
            // Each count includes all shorter calls.
            let counts = limits.flatMap { limit in
                [.integer(limit), .integer(all.reduce(0) { $0 &+ ($1.last { $0.limit <= limit }?.count ?? 0) })] as [ReplyValue]
            }
            let facts: [ReplyValue] = [
                .bulkString(Array("calls".utf8)), .integer(calls[name] ?? 0), .bulkString(Array("histogram_usec".utf8)), .map(counts),
            ]
            return [.bulkString(Array(name.utf8)), .map(facts)]
        }
        return encoded(.map(merged), like: replies)
    }

    /// Merges the replies to LATENCY LATEST: for each event its latest time and duration, and the longest duration on any node.
    ///
    /// Source: https://redis.io/docs/latest/commands/latency-latest/
    static func latestEvents(_ replies: [[UInt8]]) -> [UInt8] {
        let events = replies.flatMap { tree($0)?.elements ?? [] }.compactMap(\.elements).filter { $0.count >= 4 }
        let merged = Dictionary(grouping: events) { $0[0].text ?? "" }.sorted { $0.key < $1.key }.compactMap { _, reports -> ReplyValue? in
            guard var latest = reports.max(by: { number($0[1]) < number($1[1]) }) else { return nil }
            latest[3] = .integer(reports.map { number($0[3]) }.max() ?? 0)
            return .array(latest)
        }
        return encoded(.array(merged), like: replies)
    }

    /// Merges the replies to MEMORY STATS: bytes and counts are added, and ratios are those of the first master.
    ///
    /// Source: https://redis.io/docs/latest/commands/memory-stats/
    static func memory(_ replies: [[UInt8]]) -> [UInt8] { encoded(added(replies.compactMap(tree)), like: replies) }

    private static func added(_ values: [ReplyValue]) -> ReplyValue {
        guard let first = values.first else { return .null }
        if case .integer = first { return .integer(values.map(number).reduce(0, &+)) }
        guard first.elements != nil else { return first }
        let all = values.flatMap(\.pairs)
        var byName = Dictionary(grouping: all) { $0.0.text }
        return .map(
            all.flatMap { name, value -> [ReplyValue] in
                guard let named = byName.removeValue(forKey: name.text) else { return [] }
                return [name, name.text == "keys.bytes-per-key" ? value : added(named.map(\.1))]
            })
    }

    private static func number(_ value: ReplyValue) -> Int64 { if case .integer(let number) = value { number } else { 0 } }

    private static func encoded(_ value: ReplyValue, like replies: [[UInt8]]) -> [UInt8] {
        ReplyWriter.bytes(of: value, protocolVersion: replies.first?.first == UInt8(ascii: "%") ? 3 : 2)
    }

    private static func tree(_ reply: [UInt8]) -> ReplyValue? { ReplyValue(reply.span) }

    /// Merges the replies to SLOWLOG GET, newest first. What was sent to all masters counts once.
    static func slowLog(_ replies: [[UInt8]]) -> [ArraySlice<UInt8>] {
        struct Entry {
            let time: Int64
            /// How many older entries its master has.
            let olderCount: Int
            let words: ReplyValue?
            let bytes: ArraySlice<UInt8>
        }
        var entries: [Entry] = []
        for reply in replies {
            let own = ReplyMerge.elements(reply)
            let others = entries
            for (index, bytes) in own.enumerated() {
                let facts = tree(Array(bytes))?.elements ?? []
                let time = facts.count > 1 ? number(facts[1]) : 0
                let words = facts.count > 3 ? facts[3] : nil
                if words != nil, others.contains(where: { $0.time == time && $0.words == words }) { continue }
                entries.append(Entry(time: time, olderCount: own.count - index, words: words, bytes: bytes))
            }
        }
        return entries.sorted { ($0.time, $0.olderCount) > ($1.time, $1.olderCount) }.map(\.bytes)
    }
}
