import Bytes

/// A line of MONITOR: `+1339518083.107412 [0 127.0.0.1:60866] "get" "k"`.
///
/// Source: https://redis.io/docs/latest/commands/monitor/
public enum MonitorLine {
    /// Returns the address of the client that sent the command; empty if the line contains none.
    public static func sender(of line: Span<UInt8>) -> [UInt8] { parts(of: line)?.sender ?? [] }

    /// The beginnings of the commands that set up a link, as the proxy writes them.
    private static let preparations: [StaticString] = [
        "\"SELECT\"", "\"CLIENT\" \"SETNAME\"", "\"CLIENT\" \"SETINFO\"", "\"HELLO\"", "\"PING\"", "\"ROLE\"", "\"CLIENT\" \"ID\"",
        "\"INFO\" \"server\"", "\"INFO\" \"replication\"", "\"CLUSTER\" \"NODES\"", "\"CONFIG\" \"GET\"",
        "\"SCRIPT\" \"LOAD\"",
    ]
    /// Bytes after the sender's address that suffice to recognize them.
    static let preparationBytesMax = 32
    /// The beginning of ``ReplicaWait``'s marker: a dump that has a function begins with another byte.
    private static let marker: StaticString = "\"FUNCTION\" \"RESTORE\" \"\\n"

    /// Returns whether `line` shows an ``OwnCommand``. The spelling hides nothing that could change data: a client can copy it.
    static func showsOwnCommand(_ line: Span<UInt8>) -> Bool {
        guard let start = parts(of: line)?.command else { return false }
        let command = [UInt8](line.extracting(start..<min(line.count, start + preparationBytesMax)))
        let name = Array(command.dropFirst().prefix { $0 != UInt8(ascii: "\"") })
        guard OwnCommand.isSpelling(name) else { return false }
        let usual = command.prefix(1) + name.map(ASCII.uppercased) + command.dropFirst(1 + name.count)
        let others: [StaticString] = [marker, "\"AUTH\"", "\"INFO\"", "\"MULTI\"", "\"DISCARD\"", "\"COMMAND\" \"INFO\"", "\"CLIENT\" \"NO-TOUCH\""]
        return (preparations + others).contains { usual.starts(with: "\($0)".utf8) }
    }

    /// Returns whether the command in `line` may be one of those.
    static func mayPrepare(_ line: Span<UInt8>) -> Bool { shows(line, oneOf: preparations) }

    /// Returns whether the command in `line` may be the first one that the proxy sends on a link.
    static func beginsSettling(_ line: Span<UInt8>) -> Bool { shows(line, oneOf: ["\"CLIENT\" \"ID\"", "\"HELLO\""]) }

    /// Returns whether `line` shows an AUTH. Redis 7 shows it without its arguments, Redis 6 not at all.
    static func showsLogin(_ line: Span<UInt8>) -> Bool { shows(line, oneOf: ["\"AUTH\""]) }

    private static func shows(_ line: Span<UInt8>, oneOf commands: [StaticString]) -> Bool {
        guard let start = parts(of: line)?.command else { return false }
        return commands.contains { line.extracting(droppingFirst: start).begins(with: $0) }
    }

    /// Returns whether `line` is complete enough to tell whether the proxy sent its command.
    static func tellsSource(_ line: Span<UInt8>) -> Bool { parts(of: line).map { line.count - $0.command >= preparationBytesMax } ?? false }

    /// Returns the sender, and where the command begins.
    private static func parts(of line: Span<UInt8>) -> (sender: [UInt8], command: Int)? {
        guard let bracket = ByteSearch.firstIndex(of: UInt8(ascii: "["), in: line) else { return nil }
        var start = bracket + 1
        while start < line.count, ASCII.isDigit(line[start]) { start += 1 }
        guard start > bracket + 1, start < line.count, line[start] == UInt8(ascii: " ") else { return nil }
        start += 1
        // IPv6 addresses contain brackets as well, so the address ends only at a bracket before a space.
        var end = start
        while end + 1 < line.count, !(line[end] == UInt8(ascii: "]") && line[end + 1] == UInt8(ascii: " ")) { end += 1 }
        guard end + 1 < line.count else { return nil }
        return ([UInt8](line.extracting(start..<end)), end + 2)
    }
}
