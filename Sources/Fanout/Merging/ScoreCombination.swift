import Bytes
import RESP

/// ZUNION or ZINTER of sorted sets that several nodes have.
///
/// Source: https://redis.io/docs/latest/commands/zunion/
public struct ScoreCombination: Sendable, Equatable {
    enum Aggregate { case sum, least, greatest, count }

    private let isUnion: Bool
    private var weights: [Double]
    private var aggregate = Aggregate.sum
    private var hasScores = false
    /// See ``ClusterLinks/writesShortScores``. If that is not known, the scores of the replies tell.
    var isShort: Bool?

    /// Returns nil if the options are not valid.
    init?(isUnion: Bool, keyCount: Int, _ options: [[UInt8]]) {
        self.isUnion = isUnion
        weights = Array(repeating: 1, count: keyCount)
        var rest = options[...]
        while let word = rest.popFirst() {
            if CommandWord.equals(word, "WITHSCORES") {
                hasScores = true
            } else if CommandWord.equals(word, "WEIGHTS"), rest.count >= keyCount {
                let values = rest.prefix(keyCount).compactMap { Double(String(decoding: $0, as: UTF8.self)) }
                guard values.count == keyCount, !values.contains(where: \.isNaN) else { return nil }
                weights = values
                rest = rest.dropFirst(keyCount)
            } else if CommandWord.equals(word, "AGGREGATE"), let kind = rest.popFirst() {
                guard let aggregate = Self.aggregate(kind) else { return nil }
                self.aggregate = aggregate
            } else {
                return nil
            }
        }
    }

    /// Returns the command that asks for the members of one key, with their scores as they count.
    func command(_ key: [UInt8], at place: Int) -> [[UInt8]] {
        let weight = weights[place] == 0 || weights[place] == 1 ? [] : ["WEIGHTS", "\(weights[place])"]
        // Each member then has the weight as its score. A server that does not know the word says so.
        let counting = aggregate == .count ? ["AGGREGATE", "COUNT"] : []
        return [Array("ZUNION".utf8), Array("1".utf8), key] + (weight + counting + ["WITHSCORES"]).map { Array($0.utf8) }
    }

    private static func aggregate(_ word: [UInt8]) -> Aggregate? {
        if CommandWord.equals(word, "COUNT") { return .count }
        return CommandWord.equals(word, "SUM") ? .sum : CommandWord.equals(word, "MIN") ? .least : CommandWord.equals(word, "MAX") ? .greatest : nil
    }

    private struct Scored {
        let score: Double
        let text: ArraySlice<UInt8>
    }

    /// Returns the reply that a server with all keys would give.
    ///
    /// - Parameter replies: the members of each key with their scores.
    func result(of replies: [[UInt8]]) -> [UInt8] {
        let sets = replies.map(Self.members)
        // The server begins with the smallest, which matters where sums are rounded.
        let order = sets.indices.sorted { (sets[$0].count, $0) < (sets[$1].count, $1) }
        var scores: [ArraySlice<UInt8>: (score: Double, count: Int)] = [:]
        for index in order {
            for (member, scored) in sets[index] {
                // Infinity times 0 is no number, which a server notices late in ZINTER.
                let weighted = weights[index] == 0 ? scored.score * weights[index] : scored.score
                let known = scores[member]
                let score = known.map { combined($0.score, isUnion ? Self.number(weighted) : weighted) } ?? Self.number(weighted)
                scores[member] = (score, (known?.count ?? 0) + 1)
            }
        }
        let members = scores.filter { isUnion || $0.value.count == sets.count }.sorted {
            $0.value.score != $1.value.score ? $0.value.score < $1.value.score : $0.key.lexicographicallyPrecedes($1.key)
        }
        let isLong = isShort.map(!) ?? sets.joined().contains { Self.isLong($0.scored) }
        return reply(members.map { ($0.key, Self.text(of: $0.value.score, isLong: isLong)) }, isRESP3: replies.contains(where: Self.hasPairs))
    }

    private func reply(_ members: [(name: ArraySlice<UInt8>, score: String)], isRESP3: Bool) -> [UInt8] {
        var output: [UInt8] = []
        CommandWriter.appendHead(argumentCount: members.count * (hasScores && !isRESP3 ? 2 : 1), to: &output)
        for member in members {
            if hasScores, isRESP3 { CommandWriter.appendHead(argumentCount: 2, to: &output) }
            member.name.withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
            guard hasScores else { continue }
            output += (isRESP3 ? ",\(member.score)\r\n" : "$\(member.score.utf8.count)\r\n\(member.score)\r\n").utf8
        }
        return output
    }

    private func combined(_ left: Double, _ right: Double) -> Double {
        switch aggregate {
        case .sum, .count: Self.number(left + right)
        case .least: right < left ? right : left
        case .greatest: right > left ? right : left
        }
    }

    /// Infinity less infinity is 0, as on a server.
    private static func number(_ value: Double) -> Double { value.isNaN ? 0 : value }

    /// Returns whether each member is in an array with its score, as in RESP3.
    private static func hasPairs(_ reply: [UInt8]) -> Bool {
        var reader = ReplyReader()
        guard case .array? = reader.next(in: reply.span), case .array? = reader.next(in: reply.span) else { return false }
        return true
    }

    private static func members(_ reply: [UInt8]) -> [(name: ArraySlice<UInt8>, scored: Scored)] {
        var reader = ReplyReader()
        var (members, name) = ([(name: ArraySlice<UInt8>, scored: Scored)](), Range<Int>?.none)
        while let token = reader.next(in: reply.span) {
            switch token {
            case .bulkString(let range), .double(let range):
                if let member = name.take() {
                    members.append((reply[member], Scored(score: Double(String(decoding: reply[range], as: UTF8.self)) ?? 0, text: reply[range])))
                } else {
                    name = range
                }
            default: continue
            }
        }
        return members
    }

    // MARK: Scores as text

    /// Returns whether the server writes more digits than are needed, as it does before version 7.2.
    private static func isLong(_ scored: Scored) -> Bool {
        let text = String(decoding: scored.text, as: UTF8.self)
        return text.utf8.count > 16 && text != Self.text(of: scored.score, isLong: false)
    }

    /// - Parameter isLong: whether 17 digits are written where fewer would tell the same number.
    private static func text(of score: Double, isLong: Bool) -> String {
        if score == 0 { return score.sign == .minus ? "-0" : "0" }
        if score.isInfinite { return score < 0 ? "-inf" : "inf" }
        if isLong { return SignificantDigits.text(of: score, count: 17) }
        if let number = Int64(exactly: score), abs(score) <= 0x1p62 { return "\(number)" }
        return (score < 0 ? "-" : "") + shortest(abs(score))
    }

    /// Writes the fewest digits that tell a positive number, with an exponent where the server has one.
    private static func shortest(_ number: Double) -> String {
        let halves = number.description.split(separator: "e")
        let mantissa = halves[0].split(separator: ".")
        var digits = Substring(mantissa.joined()).drop { $0 == "0" }
        // The number is the digits times ten to this power.
        var power = (halves.dropFirst().first.flatMap { Int($0) } ?? 0) - (mantissa.dropFirst().first?.count ?? 0)
        while digits.last == "0" { (digits, power) = (digits.dropLast(), power + 1) }
        let (point, exponent) = (digits.count + power, digits.count + power - 1)
        if power >= 0, exponent < digits.count + 7 { return digits + String(repeating: "0", count: power) }
        if power < 0, power > -7 || abs(exponent) < 4 {
            return point > 0 ? "\(digits.prefix(point)).\(digits.dropFirst(point))" : "0." + String(repeating: "0", count: -point) + digits
        }
        return "\(digits.prefix(1))\(digits.count > 1 ? "." : "")\(digits.dropFirst())e\(exponent < 0 ? "-" : "+")\(abs(exponent))"
    }
}
