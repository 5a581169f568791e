import Bytes
import RESP

/// Notices what makes remembered replies outdated although Redis reports no key: SWAPDB, and changes to the rights of users. Pure.
///
/// It compares how often the server has run these commands. Source: https://redis.io/docs/latest/commands/info/
public struct UnreportedChanges {
    /// Redis 6 counts all subcommands of ACL as one. A reset of the counts could hide the others.
    private static let names: [StaticString] = [
        "cmdstat_swapdb:", "cmdstat_acl|setuser:", "cmdstat_acl|deluser:", "cmdstat_acl|load:", "cmdstat_acl|setrole:", "cmdstat_acl:",
        "cmdstat_config|resetstat:",
    ]

    /// A server that has refused is asked again after so many signs of life.
    private static let pingsAfterRefusal = 20

    /// Their lines in the last reply; nil without one.
    private var counts: [UInt8]?
    /// How often the server had answered INFO then. Fewer calls show that its counts were reset.
    private var infoCalls: Int64 = 0
    private var pingsLeft = 0

    public init() {}

    /// What to ask the server next. One that does not tell is only asked for a sign of life.
    public var question: [UInt8] { pingsLeft > 0 ? CommandWriter.encode("PING") : CommandWriter.encode("INFO", "commandstats") }

    /// Reads the reply to ``question``. Returns whether such a change may have happened since the one before.
    public mutating func hasHappened(by reply: Span<UInt8>) -> Bool {
        guard pingsLeft == 0 else {
            pingsLeft -= 1
            return false
        }
        guard !reply.begins(with: "-") else {
            // Other errors, such as BUSY, pass.
            guard reply.begins(with: "-NOPERM") || reply.begins(with: "-ERR") else { return false }
            pingsLeft = Self.pingsAfterRefusal
            // Other users may just have lost rights as well.
            return counts.take() != nil
        }
        var (lines, calls, start): ([UInt8], Int64, Int) = ([], 0, 0)
        while let end = ByteSearch.firstIndex(of: ASCII.lineFeed, in: reply, from: start) {
            let line = reply.extracting(start..<end)
            if Self.names.contains(where: { line.begins(with: $0) }) { lines.append(line) }
            if line.begins(with: "cmdstat_info:") { calls = Self.calls(in: line) }
            start = end + 1
        }
        defer { (counts, infoCalls) = (lines, calls) }
        return counts != lines || calls < infoCalls
    }

    /// Returns the first number of a line such as `cmdstat_info:calls=7,usec=90`.
    private static func calls(in line: Span<UInt8>) -> Int64 {
        guard let sign = ByteSearch.firstIndex(of: UInt8(ascii: "="), in: line),
            let comma = ByteSearch.firstIndex(of: UInt8(ascii: ","), in: line, from: sign)
        else { return 0 }
        return Decimal.parse(line.extracting((sign + 1)..<comma)) ?? 0
    }
}
