import Bytes
import RESP

/// What a command means for its link: whether clients can share the link, and which state the command leaves behind.
public enum CommandKind: UInt8, Sendable, CaseIterable {
    /// Answered at once, without leaving state behind or changing data. Runs even while CLIENT PAUSE blocks writes.
    case read
    /// Answered at once, without leaving state behind.
    case plain
    /// SCAN, HSCAN and the like: reads whose cursors are valid on one server only (``ScanCursor``).
    case scan
    /// INFO: a read whose reply must count the proxy's clients (``InformationReply``).
    case information
    /// XREAD: a read, but blocking with BLOCK.
    case readBlocksWhenTold
    /// XREADGROUP: plain, but blocking with BLOCK.
    case blocksWhenTold
    /// May block its connection, but leaves no state behind.
    case blocking
    /// WAIT and WAITAOF: blocking, and about earlier writes on the same connection.
    case waitsForReplicas
    /// Leaves no state behind, but needs a link for itself. Scripts, for example: while one runs too long, Redis answers BUSY on
    /// all other connections.
    case alone
    /// A module's command about keys that is not flagged as fast: like ``alone``, because it may block without saying so.
    case slow
    /// Answered once, but about its own connection, or not known to leave it unchanged: no other client gets the link afterwards.
    case spending
    /// A write that some servers answer twice (``DigestCondition``). On a shared link, the second reply would go to the next client.
    case mayAnswerTwice
    /// CLIENT KILL and CLIENT UNBLOCK: like ``spending``, but may name another client (``NamedClient``).
    case namesClient
    /// REPLICAOF and SLAVEOF: like ``spending``, but refused if they would leave no master (``RoleChange``).
    case changesRole
    /// CONFIG SET, ACL SETUSER and the like: like ``alone``, but what the proxy knows of the server may be outdated afterwards.
    case reconfigures
    /// EVAL and EVAL_RO, SCRIPT LOAD, SCRIPT FLUSH: like ``alone``, but they change which scripts the server has.
    case eval, scriptLoad, scriptFlush
    case multi, exec, discard, watch, unwatch
    case subscribe, unsubscribe
    case psubscribe, punsubscribe
    case ssubscribe, sunsubscribe
    case select, hello, auth, quit, reset
    case clientSetName, clientGetName, clientSetInfo, clientID, clientReply
    case clientTracking, clientNoEvict, clientNoTouch
    case clientPause, clientUnpause
    /// Makes the server send data without further requests until the connection ends: replication at once, MONITOR after its reply.
    case endless, monitor
    /// Leaves state behind that only the end of the connection removes. So does SCRIPT DEBUG.
    case stays, scriptDebug
    /// A command or subcommand that is not in the table, such as a module's. It may leave any state behind.
    case unknown
    /// A name or subcommand that Redis may read differently than it looks (``CommandWord``): possibly any command in disguise,
    /// with no reply or several.
    case disguised
    /// CLUSTER, READONLY, READWRITE and ASKING, if the port presents itself as a cluster.
    case clusterQuestion
    /// PUBLISH or SPUBLISH to the channel on which sentinels announce the master. Never sent, because such a message could
    /// replace the master.
    case sentinelHello
    /// `POST` or `Host:`, the words of an HTTP request: a web page was made to speak to this port. The client is disconnected, as
    /// by Redis.
    case crossProtocol

    /// Whether other clients may use a link after this command, whatever its reply was. Sharing links relies on this list of
    /// commands that cannot change the state of their connection, or whose state the replies reveal reliably (MULTI, WATCH).
    ///
    /// An error reply proves nothing: Redis applies the AUTH of a HELLO before it refuses the rest.
    public var leavesLinkClean: Bool {
        switch self {
        case .read, .plain, .scan, .information, .readBlocksWhenTold, .blocksWhenTold, .blocking, .waitsForReplicas, .alone, .slow, .reconfigures,
            .eval,
            .scriptLoad, .scriptFlush, .multi, .exec, .discard, .watch, .unwatch,
            .sentinelHello, .clusterQuestion:
            true
        case .spending, .changesRole, .namesClient, .subscribe, .unsubscribe, .psubscribe, .punsubscribe, .ssubscribe, .sunsubscribe, .select, .hello,
            .auth, .quit,
            .reset, .mayAnswerTwice,
            .clientSetName, .clientGetName, .clientSetInfo, .clientID, .clientReply, .clientTracking, .clientNoEvict, .clientNoTouch, .clientPause,
            .clientUnpause, .endless, .monitor, .stays, .scriptDebug, .unknown, .disguised, .crossProtocol:
            false
        }
    }

    /// Whether it runs a script or a function.
    public var callsScript: Bool { self == .eval || self == .alone }

    /// Whether its error may be followed by replies that the client has made up: many servers copy a script's line ends into it.
    /// Source: CVE-2025-67733
    public var mayForgeReplies: Bool { callsScript || self == .scriptLoad }

    public var translation: ReplyTranslation? {
        switch self {
        case .scan: .cursor
        case .information: .information
        default: nil
        }
    }

    /// Returns how the reply to `request` is translated, which is a whole array of bulk strings of this kind.
    @inline(__always) func translation(of request: Span<UInt8>) -> ReplyTranslation? {
        self == .namesClient ? NamedClient(RequestArguments.all(of: request)).map(ReplyTranslation.client) : translation
    }

    /// Whether an error reply is certainly the server's own. A script can return any error, even `-READONLY` or `-LOADING` after
    /// it has written.
    public var isAnsweredByServer: Bool {
        switch self {
        case .eval, .alone, .unknown, .disguised: false
        default: true
        }
    }

    /// Returns whether a client without its own link may send it over a shared one. EXEC, DISCARD and UNWATCH have an effect only
    /// after MULTI or WATCH; otherwise they are refused or do nothing.
    ///
    /// - Parameters:
    ///   - blocks: whether the request may block, as far as its arguments are known.
    ///   - writesWait: whether writes are blocked, so that other clients must not wait for one.
    public func isShareable(blocks: Bool = true, writesWait: Bool) -> Bool {
        switch self {
        case .read: true
        case .plain, .exec, .discard, .unwatch: !writesWait
        case .readBlocksWhenTold: !blocks
        case .blocksWhenTold: !blocks && !writesWait
        default: false
        }
    }

    /// Whether a link is clean after this command alone. The steps of a transaction leave it so only together.
    public var leavesLinkCleanAlone: Bool { leavesLinkClean && self != .multi && self != .watch }

    /// Whether it always goes over the client's own link unchanged, whatever its arguments.
    var needsOwnLinkAsItIs: Bool {
        switch self {
        case .multi, .watch, .blocking, .waitsForReplicas, .alone, .slow, .reconfigures, .spending, .namesClient, .eval, .subscribe, .psubscribe,
            .ssubscribe:
            true
        default: false
        }
    }

    /// Whether it waits for data if it blocks, as a worker does for its next job.
    public var mayAwaitData: Bool { self == .blocking || self == .readBlocksWhenTold || self == .blocksWhenTold }

    /// Whether it also takes the data that it waits for.
    public var mayTakeJob: Bool { self == .blocking || self == .blocksWhenTold }

    /// Returns whether `request`, a whole request of this kind, may block.
    @inlinable public func blocks(_ request: Span<UInt8>) -> Bool {
        switch self {
        case .blocking, .waitsForReplicas: true
        case .readBlocksWhenTold, .blocksWhenTold: Self.hasArgument(request, "BLOCK")
        default: false
        }
    }

    @usableFromInline static func hasArgument(_ request: Span<UInt8>, _ word: StaticString) -> Bool {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request) else { return false }
        for _ in 0..<count {
            guard case .bulkString(let range)? = reader.next(in: request) else { return false }
            if CommandWord.equals(request.extracting(range), word) { return true }
        }
        return false
    }
}

/// The kind of each command, for one thread: threads that share an object contend for its reference count. Lookups of known commands do not
/// allocate.
public final class CommandKinds {
    /// The built-in commands alone. Each use allocates.
    public static var standard: CommandKinds { CommandKinds() }

    private struct Rows: Sendable {
        static let standard = Rows(presentsCluster: false)
        static let presentingCluster = Rows(presentsCluster: true)

        var kinds = [CommandKind](repeating: .unknown, count: CommandTable.standard.placeCount)
        var repeatable = [Bool](repeating: false, count: CommandTable.standard.placeCount)

        init(presentsCluster: Bool) {
            let table = CommandTable.standard
            table.forEachRow { name, place in
                // A container's own place is found only for subcommands that the table does not have.
                kinds[place] = table.isContainer(place) && special[name] == nil ? .unknown : CommandKinds.kind(name, table[place])
                if presentsCluster, name.hasPrefix("cluster") || ["readonly", "readwrite", "asking"].contains(name) {
                    kinds[place] = .clusterQuestion
                }
                repeatable[place] = table[place].isReadOnly && name != "ft.cursor" || harmless.contains(name)
            }
        }
    }

    private let table = CommandTable.standard
    private let kinds: [CommandKind]
    private let repeatable: [Bool]
    private var recent = RecentCommands()
    private let catalog: CommandCatalog?
    private let unlisted: ((_ name: String) -> Void)?

    /// - Parameters:
    ///   - catalog: has what servers have described.
    ///   - presentsCluster: whether it is for a port that presents itself as a cluster.
    ///   - unlisted: told of each command that a server should be asked about.
    public init(_ catalog: CommandCatalog? = nil, presentsCluster: Bool = false, unlisted: ((_ name: String) -> Void)? = nil) {
        let rows = presentsCluster ? Rows.presentingCluster : Rows.standard
        (kinds, repeatable, self.catalog, self.unlisted) = (rows.kinds, rows.repeatable, catalog, unlisted)
    }

    /// The built-in commands, and those that servers have described.
    var fullTable: CommandTable { catalog?.table ?? table }

    @inline(__always) public func kind(of name: Span<UInt8>, second: Span<UInt8>) -> CommandKind {
        kind(at: table.place(of: name, second: second), name, second: second)
    }

    @usableFromInline @inline(__always) func lookUp(_ frame: RequestFrame, in bytes: Span<UInt8>) -> (row: Int?, kind: CommandKind) {
        let spelling = RecentCommands.spelling(of: frame.name, in: bytes)
        var found: (row: Int?, kind: CommandKind)
        if let spelling, let known = recent[spelling] {
            found = (Int(known.row), known.kind)
        } else {
            found = search(bytes.extracting(frame.name), second: bytes.extracting(frame.second), spelling: spelling)
        }
        if frame.argumentCount >= DigestCondition.argumentCountMin, DigestCondition.mayBeAnsweredTwice(frame, in: bytes) {
            found.kind = .mayAnswerTwice
        }
        return found
    }

    @inline(never) private func search(_ name: Span<UInt8>, second: Span<UInt8>, spelling: UInt64?) -> (row: Int?, kind: CommandKind) {
        let row = table.place(of: name, second: second)
        let kind = kind(at: row, name, second: second)
        // Only what follows from the name alone is remembered.
        if let spelling, let row, kinds[row] != .unknown, kinds[row] != .sentinelHello, !table.isContainer(name) {
            recent.note(RecentCommands.Entry(spelling: spelling, row: Int32(row), kind: kind))
        }
        return (row, kind)
    }

    /// Returns the kind of a command whose place in the table is known; nil if it is not listed.
    @inline(__always) public func kind(at place: Int?, _ name: Span<UInt8>, second: Span<UInt8>) -> CommandKind {
        guard let place else { return kindOfUnlisted(name, second: second) }
        let kind = kinds[place]
        guard kind == .unknown || kind == .sentinelHello else { return kind }
        if kind == .unknown { return learnedKind(name, second: second) ?? (CommandWord.isPlain(second) ? .unknown : .disguised) }
        // PUBLISH is plain on all other channels.
        return second.spells(SentinelChannel.hello) ? .sentinelHello : .plain
    }

    @inline(never) private func kindOfUnlisted(_ name: Span<UInt8>, second: Span<UInt8>) -> CommandKind {
        if ASCII.equalsIgnoringCase(name, "POST") || ASCII.equalsIgnoringCase(name, "Host:") { return .crossProtocol }
        guard CommandWord.isPlain(name) else { return .disguised }
        if let kind = learnedKind(name, second: second) { return kind }
        if let unlisted, let question = catalog?.question(about: name, at: catalog?.table.place(of: name, second: second)) { unlisted(question) }
        return .unknown
    }

    private func learnedTraits(_ name: Span<UInt8>, second: Span<UInt8>) -> CommandTraits? {
        guard let catalog, let place = catalog.table.place(of: name, second: second), !catalog.table.isContainer(place) else { return nil }
        return catalog.table[place].flags.contains(.learned) ? catalog.table[place] : nil
    }

    /// Returns nil unless a server has described the command. Only one that is about keys is trusted to leave its connection as it is.
    @inline(never) private func learnedKind(_ name: Span<UInt8>, second: Span<UInt8>) -> CommandKind? {
        guard let traits = learnedTraits(name, second: second) else { return nil }
        let flags = traits.flags
        guard traits.firstKey > 0 || flags.contains(.movableKeys), !flags.isDisjoint(with: [.readOnly, .write]),
            flags.isDisjoint(with: [.admin, .pubSub])
        else { return .unknown }
        if flags.contains(.blocking) { return .blocking }
        if flags.contains(.noScript) || flags.contains(.module) && !flags.contains(.fast) { return .slow }
        return traits.isReadOnly && !flags.contains(.mayReplicate) ? .read : .plain
    }

    /// Returns whether a whole request of ``CommandKind/unknown`` kind sets state on its connection, which no other link can be given.
    public func setsConnectionState(_ request: Span<UInt8>) -> Bool {
        guard let frame = KeptRequest.frame(in: request) else { return false }
        let (name, second) = (request.extracting(frame.name), request.extracting(frame.second))
        // What CLIENT CAPA sets matters only at a replica.
        if ASCII.equalsIgnoringCase(name, "CLIENT") { return !ASCII.equalsIgnoringCase(second, "CAPA") }
        return learnedTraits(name, second: second)?.setsConnectionState == true
    }

    /// Returns whether it is harmless to run `request` twice, a whole array of bulk strings: it only reads, or sets the same
    /// connection state again.
    public func isRepeatable(_ request: Span<UInt8>) -> Bool {
        guard let known = Request(in: request, self) else { return false }
        // A module's read that is not fast may move a cursor, or run what a user has stored.
        return known.row.flatMap { repeatable.indices.contains($0) ? repeatable[$0] : nil } ?? (known.kind == .read)
    }

    /// Returns whether `request`, a whole array of bulk strings, may block.
    func blocks(_ request: Span<UInt8>) -> Bool {
        var reader = ReplyReader()
        guard case .array? = reader.next(in: request), case .bulkString(let place)? = reader.next(in: request) else { return false }
        let name: Span<UInt8> = request.extracting(place)
        return (table.place(of: name, second: Span()).map { kinds[$0] } ?? learnedKind(name, second: Span()))?.blocks(request) == true
    }

    /// Returns whether any of the whole `requests` may change data. The last one may be incomplete, and counts as a write then.
    ///
    /// - Parameter countsExec: whether writes may have been queued before `requests`.
    public func mayWrite(_ requests: Span<UInt8>, countsExec: Bool = false) -> Bool {
        var start = 0
        while start < requests.count {
            let rest = requests.extracting(start..<requests.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: .checkedBefore) else { return true }
            let (name, second) = (rest.extracting(frame.name), rest.extracting(frame.second))
            guard let place = table.place(of: name, second: second) else { return true }
            if table[place].flags.contains(.write) || kinds[place].callsScript && !table[place].isReadOnly { return true }
            if countsExec, kinds[place] == .exec { return true }
            start += frame.byteCount
        }
        return false
    }

    /// Commands that Redis does not flag as read-only, but that are harmless to repeat.
    private static let harmless: Set<String> = [
        "ping", "echo", "time", "info", "lastsave", "role", "config|get", "config|help", "command", "command|count", "command|docs",
        "command|getkeys", "command|getkeysandflags", "command|help", "command|info", "command|list", "acl|cat", "acl|genpass", "acl|getuser",
        "acl|help", "acl|list", "acl|log", "acl|users", "acl|whoami", "client|getname", "client|getredir", "client|help", "client|id",
        "client|info", "client|list", "client|no-evict", "client|no-touch", "client|setinfo", "client|setname", "client|tracking",
        "client|trackinginfo", "latency|doctor", "latency|graph", "latency|help", "latency|histogram", "latency|history", "latency|latest",
        "memory|doctor", "memory|help", "memory|malloc-stats", "memory|stats", "module|help", "module|list", "object|help",
        "pubsub|channels", "pubsub|help", "pubsub|numpat", "pubsub|numsub", "pubsub|shardchannels", "pubsub|shardnumsub", "script|exists",
        "script|help", "script|load", "function|dump", "function|help", "function|list", "function|stats", "slowlog|get", "slowlog|help",
        "slowlog|len", "auth", "hello", "select", "multi", "exec", "discard", "watch", "unwatch", "subscribe", "unsubscribe", "psubscribe",
        "punsubscribe", "ssubscribe", "sunsubscribe", "monitor", "reset", "quit",
    ]

    private static func kind(_ name: String, _ traits: CommandTraits) -> CommandKind {
        if let kind = special[name] { return kind }
        if traits.flags.contains(.blocking) { return .blocking }
        if traits.isReadOnly { return traits.flags.contains(.mayReplicate) ? .plain : .read }
        if traits.flags.contains(.write) || plainByName.contains(name) || plainContainers.contains(String(name.prefix { $0 != "|" })) {
            return .plain
        }
        return .spending
    }

    /// Commands that neither read nor write keys, and do not change the state of their connection.
    private static let plainByName: Set<String> = [
        "bgrewriteaof", "bgsave", "echo", "info", "lastsave", "pfselftest", "ping", "role", "save", "time", "script|exists", "script|help",
        "script|kill",
    ]

    /// Containers whose subcommands are about the server, not about the connection, except for those in ``special``.
    private static let plainContainers: Set<String> = [
        "acl", "cluster", "command", "commandlog", "config", "function", "latency", "memory", "object", "pubsub", "slowlog", "xgroup", "xinfo",
    ]

    private static let special: [String: CommandKind] = [
        "scan": .scan, "hscan": .scan, "sscan": .scan, "zscan": .scan, "phscan": .scan, "info": .information,
        "xread": .readBlocksWhenTold, "xreadgroup": .blocksWhenTold,
        "wait": .waitsForReplicas, "waitaof": .waitsForReplicas,
        "multi": .multi, "exec": .exec, "discard": .discard, "watch": .watch, "unwatch": .unwatch,
        "subscribe": .subscribe, "unsubscribe": .unsubscribe, "psubscribe": .psubscribe, "punsubscribe": .punsubscribe,
        "ssubscribe": .ssubscribe, "sunsubscribe": .sunsubscribe,
        "select": .select, "hello": .hello, "auth": .auth, "quit": .quit, "reset": .reset,
        "client|setname": .clientSetName, "client|getname": .clientGetName, "client|setinfo": .clientSetInfo,
        "client|id": .clientID, "client|reply": .clientReply, "client|tracking": .clientTracking,
        "client|no-evict": .clientNoEvict, "client|no-touch": .clientNoTouch,
        "client|pause": .clientPause, "client|unpause": .clientUnpause,
        "eval": .eval, "eval_ro": .eval, "script|load": .scriptLoad, "script|flush": .scriptFlush, "evalsha": .alone, "evalsha_ro": .alone,
        "fcall": .alone, "fcall_ro": .alone,
        // Plain on any other channel.
        "publish": .sentinelHello, "spublish": .sentinelHello,
        "config|set": .reconfigures, "acl|setuser": .reconfigures, "acl|deluser": .reconfigures, "acl|load": .reconfigures,
        "acl|setrole": .reconfigures, "acl|delrole": .reconfigures,
        "module|load": .reconfigures, "module|loadex": .reconfigures, "module|unload": .reconfigures,
        "replicaof": .changesRole, "slaveof": .changesRole,
        // The client may kill itself.
        "client|kill": .namesClient, "client|unblock": .namesClient,
        // Their errors can repeat a client's line ends, so that one request has several replies.
        "function|load": .spending, "function|list": .spending, "function|restore": .spending,
        // COMMAND works without a subcommand, too.
        "command": .spending,
        // It may store an updated count, although Redis 7.0 flags it as read-only.
        "pfcount": .plain,
        // It moves a cursor, although it is flagged as read-only.
        "ft.cursor": .plain,
        "monitor": .monitor, "sync": .endless, "psync": .endless,
        "replconf": .stays, "asking": .unknown, "readonly": .unknown, "readwrite": .unknown, "script|debug": .scriptDebug,
    ]
}
