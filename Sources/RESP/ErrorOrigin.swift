/// Tells who has made the error that answers the call of a script. A script can return any text, after it has written.
///
/// Source: `server.c` and `script.c` of Redis.
public enum ErrorOrigin {
    /// The first words of the errors of servers and proxies.
    private static let knownWords: Set<Substring> = [
        "ERR", "WRONGTYPE", "NOPERM", "NOAUTH", "WRONGPASS", "NOSCRIPT", "OOM", "BUSY", "LOADING", "READONLY", "MASTERDOWN", "MISCONF",
        "NOREPLICAS", "NOREPLICA", "MOVED", "ASK", "REDIRECT", "TRYAGAIN", "CLUSTERDOWN", "CROSSSLOT", "CROSSROUTE", "DENIED", "NOGROUP",
        "BUSYGROUP", "BUSYKEY", "NOMASTER", "UNKNOWN",
    ]

    /// How a server begins to say that it cannot run a script at the moment.
    private static let refusals = [
        "BUSY Redis is busy", "BUSY Valkey is busy", "LOADING Redis is loading", "LOADING Valkey is loading", "MASTERDOWN Link with MASTER is down",
        "READONLY You can't write against a read only", "READONLY Can not run script with write flag", "NOREPLICAS Not enough good",
        "MISCONF Redis is configured", "MISCONF Valkey is configured", "MISCONF Errors writing", "CLUSTERDOWN The cluster is down",
        "CLUSTERDOWN Hash slot not served", "TRYAGAIN Multiple keys request",
    ]

    /// Returns whether `reply` is certainly an error of the script itself, which has run then.
    public static func isOfScript(_ reply: [UInt8]) -> Bool {
        reply.first == UInt8(ascii: "-") && !knownWords.contains(text(reply).prefix { !$0.isWhitespace })
    }

    /// Returns whether `reply` is the server's word that the script could not begin. To the error of a command within it, the server
    /// adds the place.
    public static func isRefusalOfScript(_ reply: [UInt8]) -> Bool {
        let text = text(reply)
        return refusals.contains(where: text.hasPrefix) && text.firstRange(of: " script: ") == nil
    }

    private static func text(_ reply: [UInt8]) -> String { String(decoding: reply.dropFirst().prefix(1024), as: UTF8.self) }
}
