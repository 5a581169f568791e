import Bytes
import RESP
import Routing

/// A command that only reads, about keys of several slots. No node can run it, so each tells what is in its own keys, and the answer
/// is computed from that. Like a split MGET, it may see a change of one key and not yet that of another.
struct CrossSlotRead {
    struct Part {
        let slot: Int
        let request: [UInt8]
    }

    struct Manner {
        var protocolVersion = 2
        /// The most memory for the answer, in bytes.
        var bytesMax = Int.max
        /// Whether keys of one slot are asked for separately.
        var isKeyByKey = false
        /// See ``ClusterLinks/writesShortScores``.
        var writesShortScores: Bool?
        var slot: (Span<UInt8>) -> Int = HashSlot.of
    }

    let parts: [Part]
    let merge: ReplyMerge

    /// Returns nil for any other command.
    init?(_ request: Span<UInt8>, _ manner: Manner = Manner()) {
        guard let ranges = CommandKeys.all(of: request) else { return nil }
        let arguments = RequestArguments.all(of: request)
        let keys = ranges.map { [UInt8](request.extracting($0)) }
        let name = String(decoding: arguments[0], as: UTF8.self).uppercased()
        guard let read = CrossSlotRead(name, keys, arguments, manner) else {
            guard Self.hasOptions.contains(name), !Self.blocks(arguments) else { return nil }
            self.init(refusing: arguments, keys, manner)
            return
        }
        self = read
    }

    private static let hasOptions: Set = ["SINTERCARD", "ZINTERCARD", "ZUNION", "ZINTER", "ZDIFF", "LCS", "XREAD"]

    /// Lets a node say what is wrong with options that are not understood here. It gets the first key in place of all.
    private init(refusing arguments: [[UInt8]], _ keys: [[UInt8]], _ manner: Manner) {
        let first = keys.first ?? []
        let known = Set(keys)
        let request = arguments.enumerated().map { $0.offset > 0 && known.contains($0.element) ? first : $0.element }
        self.init([Part(slot: manner.slot(first.span), request: CommandWriter.encode(request))], .refusal)
    }

    private static func blocks(_ arguments: [[UInt8]]) -> Bool { arguments.contains { CommandWord.equals($0, "BLOCK") } }

    /// Returns nil for a command that is not understood.
    private init?(_ name: String, _ keys: [[UInt8]], _ arguments: [[UInt8]], _ manner: Manner) {
        // A server takes no number with zeros before it.
        if Self.isNumbered(name), arguments[1] != Array("\(keys.count)".utf8) { return nil }
        let options = name.hasPrefix("S") && name != "SINTERCARD" ? [] : Array(arguments.dropFirst(2 + keys.count))
        switch name {
        case "SUNION": self.init(keys, manner, .set(.union)) { _, keys in [Array("SUNION".utf8)] + keys }
        case "SINTER": self.init(keys, manner, .set(.intersection)) { _, keys in [Array("SINTER".utf8)] + keys }
        case "SDIFF":
            self.init(keys, manner, .set(.difference(hasScores: false))) { place, keys in [Array((place == 0 ? "SDIFF" : "SUNION").utf8)] + keys }
        case "SINTERCARD":
            guard let limit = Self.limit(options) else { return nil }
            self.init(keys, manner, .set(.intersectionCount(limit: limit))) { _, keys in [Array("SINTER".utf8)] + keys }
        case "ZINTERCARD":
            guard let limit = Self.limit(options) else { return nil }
            self.init(keys, manner, .set(.intersectionCount(limit: limit))) { _, keys in Self.numbered("ZINTER", keys) }
        case "ZDIFF":
            guard options.isEmpty || Self.isWithScores(options) else { return nil }
            self.init(keys, manner, .set(.difference(hasScores: !options.isEmpty))) { place, keys in
                place == 0 ? Self.numbered("ZDIFF", keys) + options : Self.numbered("ZUNION", keys)
            }
        case "ZUNION", "ZINTER":
            guard var combination = ScoreCombination(isUnion: name == "ZUNION", keyCount: keys.count, options) else { return nil }
            let parts = keys.enumerated().map { place, key in
                Part(slot: manner.slot(key.span), request: CommandWriter.encode(combination.command(key, at: place)))
            }
            combination.isShort = manner.writesShortScores
            self.init(parts, .scores(combination))
        case "PFCOUNT": self.init(Self.values(keys, manner), .hyperLogLogs)
        case "LCS":
            guard
                let operation = LongestSubsequence(Array(arguments.dropFirst(3)), protocolVersion: manner.protocolVersion, bytesMax: manner.bytesMax)
            else {
                return nil
            }
            self.init(Self.values(keys, manner), .subsequence(operation))
        case "XREAD":
            let head = arguments.dropLast(2 * keys.count)
            guard !Self.blocks(Array(head)) else { return nil }
            let ids = Array(arguments.suffix(keys.count))
            // One for each, because a stream may be asked for twice.
            let parts = zip(keys, ids).map { key, id in Part(slot: manner.slot(key.span), request: CommandWriter.encode(head + [key, id])) }
            self.init(parts, .streams)
        default: return nil
        }
    }

    private init(_ parts: [Part], _ merge: ReplyMerge) { (self.parts, self.merge) = (parts, merge) }

    /// - Parameter command: returns the command for some of the keys, of which the first has the given place among all.
    private init(_ keys: [[UInt8]], _ manner: Manner, _ merge: ReplyMerge, _ command: (Int, [[UInt8]]) -> [[UInt8]]) {
        let groups = manner.isKeyByKey ? keys.enumerated().map { (manner.slot($1.span), [$0]) } : Self.bySlot(keys, manner)
        let parts = groups.map { slot, places in
            Part(slot: slot, request: CommandWriter.encode(command(places[0], places.map { keys[$0] })))
        }
        self.init(parts, merge)
    }

    /// Returns the places of each slot's keys, in the order of the first ones.
    private static func bySlot(_ keys: [[UInt8]], _ manner: Manner) -> [(slot: Int, places: [Int])] {
        let slots: [Int] = keys.map { manner.slot($0.span) }
        let places: [Int: [Int]] = Dictionary(grouping: keys.indices) { slots[$0] }
        return places.sorted { $0.value[0] < $1.value[0] }.map { ($0.key, $0.value) }
    }

    private static func isNumbered(_ name: String) -> Bool { name == "SINTERCARD" || name.hasPrefix("Z") }

    private static func values(_ keys: [[UInt8]], _ manner: Manner) -> [Part] {
        keys.map { Part(slot: manner.slot($0.span), request: CommandWriter.encode([Array("GET".utf8), $0])) }
    }

    private static func numbered(_ name: String, _ keys: [[UInt8]]) -> [[UInt8]] { [Array(name.utf8), Array("\(keys.count)".utf8)] + keys }

    private static func isWithScores(_ options: [[UInt8]]) -> Bool { options.count == 1 && CommandWord.equals(options[0], "WITHSCORES") }

    /// Returns the value of the last LIMIT; 0, for none, without it.
    private static func limit(_ options: [[UInt8]]) -> Int? {
        var (limit, rest) = (0, options[...])
        while let word = rest.popFirst() {
            guard CommandWord.equals(word, "LIMIT"), let value = rest.popFirst().flatMap({ Decimal.parseIndex($0) }) else { return nil }
            limit = value
        }
        return limit
    }
}
