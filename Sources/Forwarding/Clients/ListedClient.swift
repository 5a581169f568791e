/// A client of the proxy, as CLIENT LIST shows it where no single server knows it.
///
/// Source: https://redis.io/docs/latest/commands/client-list/
public struct ListedClient: Sendable {
    /// What CLIENT ID or HELLO has told the client, or would tell it.
    public var id: Int
    public var (address, localAddress, name, user) = ("", "", "", "default")
    public var (ageSeconds, idleSeconds, database, protocolVersion) = (0, 0, 0, 2)
    public var subscriptions = SubscriptionCounts()
    /// Number of commands in its open transaction; nil outside of one.
    public var queuedCount: Int?
    public var (isMonitor, isBlocked, isTracking) = (false, false, false)
    public var tracksBroadcast = false
    public var isNotEvicted = false
    public var isNotTouching = false
    /// Nil if the servers do not know CLIENT SETINFO.
    public var library: (name: String, version: String)?
    /// The client that gets its invalidations; nil for itself.
    public var redirection: Int?
    public var (inputBytes, outputBytes, heldBytes) = (0, 0, 0)
    /// Its last command; nil if that is not known, as on a shared link.
    public var command: String?

    public init(id: Int) { self.id = id }

    var isSubscribed: Bool { !subscriptions.isEmpty }

    /// Its line, with all fields of Redis 7.0, because libraries expect them. Those about the server's own buffers are 0.
    public var line: String {
        let letters: [(isSet: Bool, letter: String)] = [
            (isMonitor, "O"), (isSubscribed, "P"), (queuedCount != nil, "x"), (isBlocked, "b"), (isTracking, "t"), (tracksBroadcast, "B"),
            (isNotEvicted, "e"), (isNotTouching, "T"),
        ]
        let flags: [String] = letters.filter(\.isSet).map(\.letter)
        let libraryFields = library.map { " lib-name=\($0.name) lib-ver=\($0.version)" } ?? ""
        return """
            id=\(id) addr=\(address) laddr=\(localAddress) fd=-1 name=\(name) age=\(ageSeconds) idle=\(idleSeconds) \
            flags=\(flags.isEmpty ? "N" : flags.joined()) db=\(database) \
            sub=\(subscriptions.channels) psub=\(subscriptions.patterns) ssub=\(subscriptions.shards) \
            multi=\(queuedCount ?? -1) qbuf=\(inputBytes) qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=\(outputBytes) \
            tot-mem=\(heldBytes) events=r cmd=\(command ?? "NULL") user=\(user) redir=\(isTracking ? redirection ?? 0 : -1) \
            resp=\(protocolVersion)\(libraryFields)

            """
    }
}
