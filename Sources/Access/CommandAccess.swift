import Bytes

/// Decides whether a client may run a command, by applying the rules in order (``CommandRule``).
public struct CommandAccess: Sendable, Equatable {
    public let rules: [CommandRule]
    /// Whether commands that no rule mentions are allowed.
    public let allowsByDefault: Bool
    /// Whether any rule depends on the login.
    public let asksForLogins: Bool
    /// Whether any rule restricts keys, channels or databases.
    public let hasRestrictions: Bool
    /// Whether any rule runs commands as another Redis user.
    public let mapsUsers: Bool
    /// Whether any rule is about `@admin`.
    public let namesAdministrative: Bool
    private let hasNetworks: Bool
    /// The places of the rules without a login, and of the others by their logins.
    private let general: [Int]
    private let byLogin: SecretTable
    /// The commands whose subcommands a rule names.
    private let containers: Set<[UInt8]>

    public init(rules: [CommandRule] = [], allowsByDefault: Bool = true) {
        self.rules = rules
        self.allowsByDefault = allowsByDefault
        asksForLogins = rules.contains { $0.login != nil }
        hasRestrictions = rules.contains { $0.keyPatterns != nil || $0.channelPatterns != nil || $0.databases != nil }
        mapsUsers = rules.contains { $0.redisUser != nil }
        namesAdministrative = rules.contains { ($0.allowed + $0.denied).contains(.administrative) }
        hasNetworks = rules.contains { $0.range != nil }
        general = rules.indices.filter { rules[$0].login == nil }
        byLogin = SecretTable(rules.map(\.login))
        containers = Set(rules.flatMap { $0.allowed + $0.denied }.compactMap { if case .named(let name, _?) = $0 { name } else { nil } })
    }

    /// Whether everyone may run everything, so that no check is needed.
    public var isOpen: Bool { rules.isEmpty && allowsByDefault }

    /// Returns the rules that apply to one client.
    ///
    /// - Parameters:
    ///   - address: rules with an address range don't apply to a client without an IP address.
    ///   - login: `user:password` as shown by the client; empty if it has shown none.
    public func applying(to address: SourceAddress, login: Span<UInt8>) -> ApplyingRules {
        let own: [Int] = byLogin.places(of: login)
        let named: [Int] = own.isEmpty ? general : general.isEmpty ? own : (general + own).sorted()
        let places: [Int] = hasNetworks ? named.filter { rules[$0].covers(address) } : named
        return ApplyingRules(at: places, of: self)
    }

    /// Returns whether any rule names this login, whatever the client's address.
    public func names(login: Span<UInt8>) -> Bool { !byLogin.places(of: login).isEmpty }

    /// Returns whether any rule distinguishes subcommands of `name`.
    public func namesSubcommands(of name: Span<UInt8>) -> Bool {
        for own in containers where ASCII.equalsIgnoringCase(own.span, name) { return true }
        return false
    }

    public static func == (left: CommandAccess, right: CommandAccess) -> Bool {
        left.rules == right.rules && left.allowsByDefault == right.allowsByDefault
    }
}

extension CommandRule {
    fileprivate func covers(_ address: SourceAddress) -> Bool {
        guard let range else { return true }
        return address.ip.map(range.contains) == true && (!isDirect || !address.isForwarded)
    }
}
