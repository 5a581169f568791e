import Bytes
import RESP

/// Notices what makes remembered replies outdated although Redis reports no key: SWAPDB, and changes to the rights of users. Pure.
///
/// It compares how often the server has run these commands. Source: https://redis.io/docs/latest/commands/info/
public struct UnreportedChanges {
    /// Redis 6 counts all subcommands of ACL as one.
    private static let names: [StaticString] = [
        "cmdstat_swapdb:", "cmdstat_acl|setuser:", "cmdstat_acl|deluser:", "cmdstat_acl|load:", "cmdstat_acl:",
    ]

    /// Their lines in the last reply; nil before the first one.
    private var counts: [UInt8]?
    private var isRefused = false

    public init() {}

    /// What to ask the server next. One that does not tell is only asked for a sign of life.
    public var question: [UInt8] { isRefused ? CommandWriter.encode("PING") : CommandWriter.encode("INFO", "commandstats") }

    /// Reads the reply to ``question``. Returns whether such a change may have happened since the one before.
    public mutating func hasHappened(by reply: Span<UInt8>) -> Bool {
        guard !isRefused else { return false }
        var lines: [UInt8] = []
        var start = 0
        while let end = ByteSearch.firstIndex(of: ASCII.lineFeed, in: reply, from: start) {
            let line = reply.extracting(start..<end)
            if Self.names.contains(where: { line.begins(with: $0) }) { lines.append(line) }
            start = end + 1
        }
        // Other errors, such as BUSY, pass. A user may just have lost its rights.
        isRefused = reply.begins(with: "-NOPERM") || reply.begins(with: "-ERR")
        if isRefused { return counts != nil }
        guard !reply.begins(with: "-") else { return false }
        defer { counts = lines }
        return counts != lines
    }
}
