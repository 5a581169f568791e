import Bytes
import RESP

/// A command that a mirror must not get as it is, because it would block there, or leave its outcome to chance or to the clock.
enum CommandEffect {
    case blockingPop, blockingMove, blockingMultiplePop, randomPop, migration
    case streamAddition, streamRead, groupRead, claim, automaticClaim
    case sample, sampleChange

    typealias Words = [[UInt8]]

    private static let byName: [(name: StaticString, effect: CommandEffect)] = [
        ("BLPOP", .blockingPop), ("BRPOP", .blockingPop), ("BZPOPMIN", .blockingPop), ("BZPOPMAX", .blockingPop),
        ("BLMOVE", .blockingMove), ("BRPOPLPUSH", .blockingMove), ("BLMPOP", .blockingMultiplePop), ("BZMPOP", .blockingMultiplePop),
        ("SPOP", .randomPop), ("MIGRATE", .migration),
        ("XADD", .streamAddition), ("XREAD", .streamRead), ("XREADGROUP", .groupRead), ("XCLAIM", .claim), ("XAUTOCLAIM", .automaticClaim),
        ("TS.ADD", .sample), ("TS.INCRBY", .sampleChange), ("TS.DECRBY", .sampleChange),
    ]

    /// Far below the number of arguments that a server takes.
    private static let membersMax = 10_000

    init?(name: Span<UInt8>) {
        // GET and SET need no search.
        guard name.count > 3, let known = Self.byName.first(where: { ASCII.equalsIgnoringCase(name, $0.name) }) else { return nil }
        self = known.effect
    }

    var dependsOnReply: Bool { self != .streamRead }

    /// Returns the commands that do at once what `words` have done according to `reply`, which is no error.
    func commands(for words: Words, after reply: ReplyValue) -> [Words] {
        guard words.count > 1, reply != .null || self == .streamRead || self == .groupRead else { return [] }
        let withoutB = Array(words[0].dropFirst())
        switch self {
        case .blockingPop: return reply.elements?.first?.bulk.map { [[withoutB, $0]] } ?? []
        case .blockingMove: return [[withoutB] + words.dropFirst().dropLast()]
        case .blockingMultiplePop: return Self.multiplePop(withoutB, words, reply)
        case .randomPop: return Self.removal(of: (reply.elements ?? [reply]).compactMap(\.bulk), from: words[1])
        case .migration: return reply.text == "OK" ? Self.migration(words) : []
        case .streamAddition: return [reply.bulk.flatMap { StreamAddition.command(for: words, id: $0) } ?? words]
        case .streamRead: return StreamRead(words).map { [$0.withoutBlocking] } ?? []
        case .groupRead: return StreamRead(words)?.deliveries(in: reply) ?? []
        case .claim: return Self.claim(words, reply)
        case .automaticClaim: return Self.automaticClaim(words, reply)
        case .sample, .sampleChange: return [timed(words, reply)]
        }
    }

    /// `BLMPOP timeout numkeys key… side [COUNT count]`
    private static func multiplePop(_ name: [UInt8], _ words: Words, _ reply: ReplyValue) -> [Words] {
        guard words.count > 2, let keyCount = Decimal.parseIndex(words[2]), let side = words.dropFirst(3).dropFirst(keyCount).first,
            let key = reply.elements?.first?.bulk, let popped = reply.elements?.last?.elements
        else { return [] }
        return [[name, Array("1".utf8), key, side] + Words(texts: "COUNT", "\(popped.count)")]
    }

    private static func removal(of members: Words, from key: [UInt8]) -> [Words] {
        stride(from: 0, to: members.count, by: membersMax).map { [Array("SREM".utf8), key] + members[$0...].prefix(membersMax) }
    }

    /// `MIGRATE host port key database timeout [COPY] [REPLACE] [AUTH password] [AUTH2 user password] [KEYS key…]`
    private static func migration(_ words: Words) -> [Words] {
        var options = words.dropFirst(6)
        while let option = options.popFirst(), !CommandWord.equals(option, "KEYS") {
            if CommandWord.equals(option, "COPY") { return [] }
            if CommandWord.equals(option, "AUTH") { options = options.dropFirst() }
            if CommandWord.equals(option, "AUTH2") { options = options.dropFirst(2) }
        }
        let keys = options.isEmpty ? words.dropFirst(3).prefix(1) : options
        return [Words(texts: "DEL") + keys]
    }

    /// `XCLAIM key group consumer min-idle-time id… [options]`
    private static func claim(_ words: Words, _ reply: ReplyValue) -> [Words] {
        let options = words.dropFirst(5).drop { $0.first.map(ASCII.isDigit) == true }
        return [claim(reply.elements ?? [], for: Array(words.dropFirst().prefix(3))) + options]
    }

    /// The reply lists the claimed entries, and then the deleted ones, which XCLAIM removes from the pending entries as well.
    private static func automaticClaim(_ words: Words, _ reply: ReplyValue) -> [Words] {
        let entries = (reply.elements ?? []).dropFirst().flatMap { $0.elements ?? [] }
        let options = words.dropFirst(6).filter { CommandWord.equals($0, "JUSTID") }
        return [claim(entries, for: Array(words.dropFirst().prefix(3))) + options]
    }

    /// Returns an XCLAIM that disregards idle times. Without entries it names an id that none has, for the sake of its options.
    ///
    /// - Parameter claimant: key, group and consumer.
    static func claim(_ entries: [ReplyValue], for claimant: Words) -> Words {
        let ids = entries.compactMap(\.entryID)
        let head = Words(texts: "XCLAIM") + claimant + Words(texts: "0")
        return head + (ids.isEmpty ? Words(texts: "0-0") : ids)
    }

    /// `TS.ADD key timestamp value …` and `TS.INCRBY key value [TIMESTAMP timestamp] … [LABELS …]` return the sample's time.
    private func timed(_ words: Words, _ reply: ReplyValue) -> Words {
        guard case .integer(let time) = reply, words.count > 2 else { return words }
        var timed = words
        var place = 2
        if self == .sampleChange {
            let options = words.dropFirst(3).prefix { !CommandWord.equals($0, "LABELS") }
            let given = options.dropLast().firstIndex { CommandWord.equals($0, "TIMESTAMP") }
            if given == nil { timed.insert(contentsOf: Words(texts: "TIMESTAMP", "*"), at: 3) }
            place = (given ?? 3) + 1
        }
        if CommandWord.equals(timed[place], "*") { timed[place] = Array("\(time)".utf8) }
        return timed
    }
}

extension [[UInt8]] {
    init(texts: String...) { self = texts.map { [UInt8]($0.utf8) } }
}

extension ReplyValue {
    var bulk: [UInt8]? { if case .bulkString(let bytes) = self { bytes } else { nil } }
    /// The id of a stream's entry, which comes with its fields or alone.
    var entryID: [UInt8]? { (elements?.first ?? self).bulk }
}
