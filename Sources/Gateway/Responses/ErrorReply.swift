import Bytes
import RESP

/// Maps Redis errors to HTTP statuses.
enum ErrorReply {
    static func isError(_ reply: Span<UInt8>) -> Bool { reply.count > 0 && (reply[0] == UInt8(ascii: "-") || reply[0] == UInt8(ascii: "!")) }

    /// The status for the first word of each Redis error; 400 for all others.
    ///
    /// | words | status | meaning |
    /// |---|---|---|
    /// | NOPERM | 403 | the client's user lacks the permission |
    /// | NOSCRIPT, NOGROUP, `ERR no such key` | 404 | it does not exist |
    /// | WRONGTYPE, BUSYGROUP, BUSYKEY | 409 | it conflicts with what exists |
    /// | NOAUTH, WRONGPASS, DENIED, MOVED, ASK, CROSSSLOT, NOPROTO | 502 | Redis is not set up as this proxy expects |
    /// | LOADING, BUSY, MASTERDOWN, READONLY, CLUSTERDOWN, TRYAGAIN, NOREPLICAS, MISCONF, NOMASTER | 503 | not at the moment; it did not run |
    /// | UNKNOWN | 504 | it may have run |
    /// | OOM | 507 | Redis is out of memory |
    private static let statuses: [(StaticString, Int)] = [
        ("WRONGTYPE", 409), ("NOPERM", 403), ("NOSCRIPT", 404), ("NOGROUP", 404), ("BUSYGROUP", 409), ("BUSYKEY", 409), ("NOAUTH", 502),
        ("WRONGPASS", 502),
        ("DENIED", 502), ("MOVED", 502), ("ASK", 502), ("CROSSSLOT", 502), ("NOPROTO", 502), ("LOADING", 503), ("BUSY", 503), ("MASTERDOWN", 503),
        ("READONLY", 503),
        ("CLUSTERDOWN", 503), ("TRYAGAIN", 503), ("NOREPLICAS", 503), ("MISCONF", 503), ("UNKNOWN", 504), ("NOMASTER", 503), ("OOM", 507),
    ]

    /// Returns the status for an error that answers the command `name`. The own error of a script never says whether it has run.
    static func status(_ reply: Span<UInt8>, ofCommand name: Span<UInt8>) -> Int {
        let status = status(reply)
        guard status == 503 || status == 504, ScriptCommand.isNamed(name) else { return status }
        return ErrorOrigin.isRefusalOfScript([UInt8](reply)) ? status : 400
    }

    static func status(_ reply: Span<UInt8>) -> Int {
        var start = 1
        if reply.count > 0, reply[0] == UInt8(ascii: "!") { start = (ByteSearch.firstIndex(of: ASCII.lineFeed, in: reply) ?? 0) + 1 }
        let text = reply.extracting(min(start, reply.count)..<reply.count)
        if text.begins(with: "ERR no such key") { return 404 }
        var end = 0
        while end < text.count, text[end] > ASCII.space { end += 1 }
        let word = text.extracting(0..<end)
        for (name, status) in statuses where word.spells(name) { return status }
        return 400
    }
}
