import Bytes
import RESP

/// LCS, the longest common subsequence, of two strings that different nodes have.
///
/// Source: https://redis.io/docs/latest/commands/lcs/
public struct LongestSubsequence: Sendable, Equatable {
    private enum Form { case text, length, matches }

    private var form = Form.text
    private var shortestMatch = 0
    private var tellsLengths = false
    private let protocolVersion: Int
    /// The most memory for comparing, in bytes.
    private let bytesMax: Int

    /// Returns nil if the options are not valid.
    init?(_ options: [[UInt8]], protocolVersion: Int, bytesMax: Int) {
        self.protocolVersion = protocolVersion
        self.bytesMax = bytesMax
        var (rest, isLength) = (options[...], false)
        while let word = rest.popFirst() {
            if CommandWord.equals(word, "IDX") {
                form = .matches
            } else if CommandWord.equals(word, "LEN") {
                isLength = true
            } else if CommandWord.equals(word, "WITHMATCHLEN") {
                tellsLengths = true
            } else if CommandWord.equals(word, "MINMATCHLEN"), let number = rest.popFirst().flatMap({ Decimal.parse($0.span) }) {
                shortestMatch = Int(max(0, number))
            } else {
                return nil
            }
        }
        guard isLength else { return }
        guard form == .text else { return nil }
        form = .length
    }

    private struct Match {
        var first: Range<Int>
        var second: Range<Int>
    }

    /// Returns the reply that a server with both keys would give.
    ///
    /// - Parameter values: the replies to GET for the keys.
    func result(of values: [[UInt8]]) -> [UInt8] {
        let texts = values.map(Self.text)
        guard texts.count == 2 else { return ClusterReply.crossSlot }
        let (first, second) = (texts[0], texts[1])
        let width = second.count + 1
        let table = (first.count + 1).multipliedReportingOverflow(by: width * MemoryLayout<UInt32>.size)
        guard !table.overflow, table.partialValue <= bytesMax else { return GatheredAnswer.tooLarge }
        var lengths = [UInt32](repeating: 0, count: (first.count + 1) * width)
        for row in 0..<first.count {
            for column in 0..<second.count {
                lengths[(row + 1) * width + column + 1] =
                    first[row] == second[column]
                    ? lengths[row * width + column] + 1 : max(lengths[row * width + column + 1], lengths[(row + 1) * width + column])
            }
        }
        let length = Int(lengths.last ?? 0)
        if form == .length { return Array(":\(length)\r\n".utf8) }
        let matches = Self.matches(first, second, lengths)
        guard form == .text else { return reply(matches, length) }
        return ReplyWriter.bytes(of: .bulkString(matches.reversed().flatMap { first[$0.first] }), protocolVersion: protocolVersion)
    }

    private static func text(_ reply: [UInt8]) -> [UInt8] {
        var reader = ReplyReader()
        guard case .bulkString(let range)? = reader.next(in: reply.span) else { return [] }
        return Array(reply[range])
    }

    /// Returns the parts that both have, the last one first. Of several ways through the table, it is the one that Redis takes.
    private static func matches(_ first: [UInt8], _ second: [UInt8], _ lengths: [UInt32]) -> [Match] {
        let width = second.count + 1
        var (row, column, matches, isRunning) = (first.count, second.count, [Match](), false)
        while row > 0, column > 0 {
            if first[row - 1] == second[column - 1] {
                (row, column) = (row - 1, column - 1)
                if isRunning, let last = matches.popLast() {
                    matches.append(Match(first: row..<last.first.upperBound, second: column..<last.second.upperBound))
                } else {
                    matches.append(Match(first: row..<(row + 1), second: column..<(column + 1)))
                }
                isRunning = true
            } else {
                if lengths[(row - 1) * width + column] > lengths[row * width + column - 1] { row -= 1 } else { column -= 1 }
                isRunning = false
            }
        }
        return matches
    }

    private func reply(_ matches: [Match], _ length: Int) -> [UInt8] {
        let shown = matches.filter { $0.first.count >= shortestMatch }
        var text = (protocolVersion == 3 ? "%2" : "*4") + "\r\n$7\r\nmatches\r\n*\(shown.count)\r\n"
        for match in shown {
            text += tellsLengths ? "*3\r\n" : "*2\r\n"
            for range in [match.first, match.second] { text += "*2\r\n:\(range.lowerBound)\r\n:\(range.upperBound - 1)\r\n" }
            if tellsLengths { text += ":\(match.first.count)\r\n" }
        }
        return Array((text + "$3\r\nlen\r\n:\(length)\r\n").utf8)
    }
}
