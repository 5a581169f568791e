import Bytes

/// A rule about who may run which commands.
///
///     ip=10.0.0.0/8 auth=admin:secret +* -flushall -config|set ~cache:* db=0 db=3
///
/// A rule applies to a client that matches both its `ip=` and its `auth=`; `direct=` is an `ip=` that no forwarded request matches. Rules are applied in order, each to the result of
/// those before it. Within a rule, `+` allows commands first and `-` denies them afterwards, so a denial wins. `*` means every
/// command, `config` means CONFIG with all its subcommands, and `config|set` just one of them. Names are compared in full,
/// ignoring case. `@admin` means the administrative commands, as in Redis. A denial covers the command's other names, such as SLAVEOF
/// for REPLICAOF, unless the same rule allows them by name.
///
/// `~pattern` restricts commands to keys that match one of the rule's patterns (globs as in Redis's KEYS), `&pattern` does the
/// same for channels, and `db=` restricts the databases. `user=alice` runs commands as the Redis user alice, with the password of
/// `auth=`; `user=alice:other` gives another password. For each of these four, the last applicable rule that sets it counts.
public struct CommandRule: Sendable, Equatable {
    /// Range of the client's address; nil for any.
    public let range: CIDRRange?
    /// Whether the client must connect from that range itself, and not through a trusted proxy.
    public let isDirect: Bool
    /// `user:password` as in HTTP Basic; nil for any login.
    public let login: Secret?
    public let allowed: [CommandName]
    public let denied: [CommandName]
    /// ``denied``, and the other names of these commands.
    let deniedWithAliases: [CommandName]
    /// Nil if the rule does not restrict keys.
    public let keyPatterns: [[UInt8]]?
    /// Nil if the rule does not restrict channels.
    public let channelPatterns: [[UInt8]]?
    /// Nil if the rule does not restrict databases.
    public let databases: [Int]?
    /// See ``AccessRestriction/onlySelectsDatabase``.
    let onlySelectsDatabase: Bool
    /// Nil if the rule names no Redis user.
    public let redisUser: RedisUser?

    public init(
        range: CIDRRange? = nil, isDirect: Bool = false, login: Secret? = nil, allowed: [CommandName] = [], denied: [CommandName] = [],
        keyPatterns: [[UInt8]]? = nil, channelPatterns: [[UInt8]]? = nil, databases: [Int]? = nil, onlySelectsDatabase: Bool = false,
        redisUser: RedisUser? = nil
    ) {
        self.redisUser = redisUser
        self.range = range
        self.isDirect = isDirect
        self.login = login
        self.allowed = allowed
        self.denied = denied
        deniedWithAliases = denied + CommandAliases.of(denied).filter { !allowed.contains($0) }
        self.keyPatterns = keyPatterns
        self.channelPatterns = channelPatterns
        self.databases = databases
        self.onlySelectsDatabase = onlySelectsDatabase
    }

    /// Is equal for rules that differ only in which networks, logins, keys, channels, databases and users they name.
    public var kind: String {
        let parts: [Bool] = [
            range != nil, isDirect, login != nil, keyPatterns != nil, channelPatterns != nil, databases != nil, onlySelectsDatabase, redisUser != nil,
        ]
        return CommandRule(allowed: allowed, denied: denied).text(showsLogin: false) + String(parts.map { $0 ? "1" : "0" })
    }

    /// The same rule without its `+` words.
    public var withoutAllowances: CommandRule {
        CommandRule(
            range: range, isDirect: isDirect, login: login, denied: denied, keyPatterns: keyPatterns, channelPatterns: channelPatterns,
            databases: databases, onlySelectsDatabase: onlySelectsDatabase, redisUser: redisUser)
    }

    /// The commands that a word of a rule stands for.
    public enum CommandName: Sendable, Equatable {
        case every
        /// Redis's ACL category `@admin`.
        case administrative
        /// A command in lower case, optionally limited to one subcommand.
        case named([UInt8], subcommand: [UInt8]?)

        /// Parses `*`, `@admin`, `config`, `config|set` or `config set`; nil for anything else.
        public init?(_ text: String) {
            if text == "*" {
                self = .every
                return
            }
            if text.lowercased() == "@admin" {
                self = .administrative
                return
            }
            let parts = text.utf8.split(separator: UInt8(ascii: "|"), omittingEmptySubsequences: false)
                .flatMap { $0.split(separator: ASCII.space, omittingEmptySubsequences: false) }
            guard (1...2).contains(parts.count), parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0 > 0x20 && $0 != 0x7F } }) else { return nil }
            self = .named(parts[0].map(ASCII.lowercased), subcommand: parts.count == 2 ? parts[1].map(ASCII.lowercased) : nil)
        }

        /// Returns whether it stands for the command `name` with `second` as its first argument.
        func stands(for name: Span<UInt8>, _ second: Span<UInt8>, isAdministrative: Bool) -> Bool {
            switch self {
            case .every: true
            case .administrative: isAdministrative
            case .named(let own, nil): ASCII.equalsIgnoringCase(own.span, name)
            case .named(let own, let subcommand?): ASCII.equalsIgnoringCase(own.span, name) && ASCII.equalsIgnoringCase(subcommand.span, second)
            }
        }

        /// Returns whether it stands for everything that `other` stands for.
        public func covers(_ other: CommandName) -> Bool {
            switch (self, other) {
            case (.every, _): true
            case (.named(let own, nil), .named(let name, _)): own == name
            default: self == other
            }
        }

        /// The spelling in a rule.
        public var text: String {
            switch self {
            case .every: "*"
            case .administrative: "@admin"
            case .named(let name, let subcommand):
                String(decoding: name, as: UTF8.self) + (subcommand.map { "|" + String(decoding: $0, as: UTF8.self) } ?? "")
            }
        }
    }
}
