import Bytes

/// The rules of a ``CommandAccess`` that apply to one client. They are found once, for all commands of its request.
public struct ApplyingRules: Sendable {
    private let rules: [CommandRule]
    /// In rising order.
    private let places: [Int]
    private let allowsByDefault: Bool
    public let namesAdministrative: Bool
    /// The databases, keys and channels that the client may use. Of several rules that restrict them, the last one counts.
    public private(set) var restriction: AccessRestriction = AccessRestriction()
    /// The Redis user that runs the client's commands; nil for the proxy's own. Of several rules that name one, the last counts.
    public private(set) var redisUser: RedisUser?

    init(at places: [Int], of access: borrowing CommandAccess) {
        self.places = places
        rules = access.rules
        allowsByDefault = access.allowsByDefault
        namesAdministrative = access.namesAdministrative
        guard access.hasRestrictions || access.mapsUsers else { return }
        for place in places {
            if let patterns = rules[place].keyPatterns { restriction.keyPatterns = patterns }
            if let patterns = rules[place].channelPatterns { restriction.channelPatterns = patterns }
            if let numbers = rules[place].databases {
                restriction.databases = numbers
                restriction.onlySelectsDatabase = rules[place].onlySelectsDatabase
            }
            if let user = rules[place].redisUser { redisUser = user }
        }
    }

    /// Returns whether the command `name` with the first argument `second` may be run.
    ///
    /// - Parameter isAdministrative: whether the command is one of `@admin`.
    public func allows(_ name: Span<UInt8>, _ second: Span<UInt8>, isAdministrative: Bool = false) -> Bool {
        // The last word about the command decides, and within a rule a denial comes last.
        for place in places.reversed() {
            for command in rules[place].deniedWithAliases where command.stands(for: name, second, isAdministrative: isAdministrative) { return false }
            for command in rules[place].allowed where command.stands(for: name, second, isAdministrative: isAdministrative) { return true }
        }
        return allowsByDefault
    }

    /// Whether one of them is about the client's login, so that the login is known.
    public var namesLogin: Bool { places.contains { rules[$0].login != nil } }

    /// Whether one for a network allows anything.
    public var namesNetwork: Bool { places.contains { rules[$0].range != nil && !rules[$0].allowed.isEmpty } }

    /// The commands that are denied by name; nil if commands are denied unless a rule allows them.
    public var denials: [CommandRule.CommandName]? {
        var allowsOthers: Bool = allowsByDefault
        var denied: [CommandRule.CommandName] = []
        for place in places {
            for command in rules[place].allowed {
                if command == .every { allowsOthers = true }
                denied.removeAll { command.covers($0) }
            }
            for command in rules[place].deniedWithAliases {
                if command == .every { allowsOthers = false }
                denied.append(command)
            }
        }
        return allowsOthers ? denied.filter { $0 != .every } : nil
    }

    /// Returns whether a rule allows the command `name` by its name, and not only through `*`.
    public func allowsByName(_ name: Span<UInt8>) -> Bool {
        for place in places {
            for case .named(let own, nil) in rules[place].allowed where ASCII.equalsIgnoringCase(own.span, name) { return true }
        }
        return false
    }
}
