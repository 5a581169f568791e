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
        general = rules.indices.filter { rules[$0].login == nil }
        byLogin = SecretTable(rules.map(\.login))
        containers = Set(rules.flatMap { $0.allowed + $0.denied }.compactMap { if case .named(let name, _?) = $0 { name } else { nil } })
    }

    /// Whether everyone may run everything, so that no check is needed.
    public var isOpen: Bool { rules.isEmpty && allowsByDefault }

    /// Returns whether the command `name` with the first argument `second` may be run.
    ///
    /// - Parameters:
    ///   - address: rules with an address range don't apply to a client without an IP address.
    ///   - login: `user:password` as shown by the client; empty if it has shown none.
    ///   - isAdministrative: whether the command is one of `@admin`.
    public func allows(_ name: Span<UInt8>, _ second: Span<UInt8>, isAdministrative: Bool = false, to address: SourceAddress, login: Span<UInt8>)
        -> Bool
    {
        var isAllowed = allowsByDefault
        for rule in holding(for: address, login) {
            for command in rule.allowed where command.stands(for: name, second, isAdministrative: isAdministrative) { isAllowed = true }
            for command in rule.deniedWithAliases where command.stands(for: name, second, isAdministrative: isAdministrative) { isAllowed = false }
        }
        return isAllowed
    }

    /// Returns whether any rule names this login, whatever the client's address.
    public func names(login: Span<UInt8>) -> Bool { !byLogin.places(of: login).isEmpty }

    /// Returns whether a rule for a network, and for every login, allows this client anything.
    public func namesNetwork(of address: SourceAddress) -> Bool {
        holding(for: address, Span()).contains { $0.range != nil && !$0.allowed.isEmpty }
    }

    /// Returns whether a rule with a login applies to this client, so that the login is known.
    public func knows(_ address: SourceAddress, login: Span<UInt8>) -> Bool { byLogin.places(of: login).contains { rules[$0].covers(address) } }

    /// Returns the databases, keys and channels that a client may use. Of several applicable rules that restrict them, the last one counts.
    public func restriction(of address: SourceAddress, login: Span<UInt8>) -> AccessRestriction {
        var restriction = AccessRestriction()
        for rule in holding(for: address, login) {
            if let patterns = rule.keyPatterns { restriction.keyPatterns = patterns }
            if let patterns = rule.channelPatterns { restriction.channelPatterns = patterns }
            if let numbers = rule.databases {
                restriction.databases = numbers
                restriction.onlySelectsDatabase = rule.onlySelectsDatabase
            }
        }
        return restriction
    }

    /// Returns the Redis user that runs a client's commands; nil for the proxy's own. Of several applicable rules that name one,
    /// the last counts.
    public func redisUser(of address: SourceAddress, login: Span<UInt8>) -> RedisUser? {
        var user: RedisUser?
        for rule in holding(for: address, login) where rule.redisUser != nil { user = rule.redisUser }
        return user
    }

    /// Returns the commands that are denied to a client by name; nil if commands are denied unless a rule allows them.
    public func denials(of address: SourceAddress, login: Span<UInt8>) -> [CommandRule.CommandName]? {
        var allowsOthers = allowsByDefault
        var denied: [CommandRule.CommandName] = []
        for rule in holding(for: address, login) {
            for command in rule.allowed {
                if command == .every { allowsOthers = true }
                denied.removeAll { command.covers($0) }
            }
            for command in rule.deniedWithAliases {
                if command == .every { allowsOthers = false }
                denied.append(command)
            }
        }
        return allowsOthers ? denied.filter { $0 != .every } : nil
    }

    /// Returns whether a rule that applies to the client allows the command `name` by its name, and not only through `*`.
    public func allowsByName(_ name: Span<UInt8>, to address: SourceAddress, login: Span<UInt8>) -> Bool {
        for rule in holding(for: address, login) {
            for case .named(let own, nil) in rule.allowed where ASCII.equalsIgnoringCase(own.span, name) { return true }
        }
        return false
    }

    /// Returns whether any rule distinguishes subcommands of `name`.
    public func namesSubcommands(of name: Span<UInt8>) -> Bool {
        for own in containers where ASCII.equalsIgnoringCase(own.span, name) { return true }
        return false
    }

    public static func == (left: CommandAccess, right: CommandAccess) -> Bool {
        left.rules == right.rules && left.allowsByDefault == right.allowsByDefault
    }

    private func holding(for address: SourceAddress, _ login: Span<UInt8>) -> HoldingRules {
        HoldingRules(rules: rules, address: address, general: general[...], own: byLogin.places(of: login)[...])
    }
}

/// The rules that hold for one client, in their order.
private struct HoldingRules: Sequence, IteratorProtocol {
    let rules: [CommandRule]
    let address: SourceAddress
    /// The places of the rules for every login, and of those for the client's.
    var general: ArraySlice<Int>
    var own: ArraySlice<Int>

    mutating func next() -> CommandRule? {
        while let place = general.first ?? .max < own.first ?? .max ? general.popFirst() : own.popFirst() {
            if rules[place].covers(address) { return rules[place] }
        }
        return nil
    }
}

extension CommandRule {
    fileprivate func covers(_ address: SourceAddress) -> Bool {
        guard let range else { return true }
        return address.ip.map(range.contains) == true && (!isDirect || !address.isForwarded)
    }
}
