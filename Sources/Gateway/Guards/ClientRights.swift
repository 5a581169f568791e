import Access
import Bytes

/// What a client may do, found by showing the ``CommandGate`` samples of commands.
public struct ClientRights: Hashable {
    /// How many of a kind of commands are allowed.
    public enum Extent: String {
        case all = "yes"
        case some
        case nothing = "no"
    }

    public let read: Extent
    public let write: Extent
    public let administer: Extent
    /// The keys, channels, databases and the Redis user to which the client is kept, in the words of the rules.
    public let limits: [String]

    public init(_ trial: CommandTrial) {
        let isUnrestricted: Bool = trial.restrictions.allSatisfy { !$0.restrictsData }
        func extent(_ commands: [SampleCommand]) -> Extent {
            let count: Int = commands.count(where: trial.isAllowed)
            return count == 0 ? .nothing : count == commands.count && isUnrestricted ? .all : .some
        }
        // A script can read and write.
        let least: Extent = SampleCommand.scripts.contains(where: trial.isAllowed) ? .some : .nothing
        let reading: Extent = extent(SampleCommand.reads)
        let writing: Extent = extent(SampleCommand.writes)
        read = reading == .nothing ? least : reading
        write = writing == .nothing ? least : writing
        administer = extent(SampleCommand.administration)
        let user: [String] = trial.redisUser.map { ["user=" + String(decoding: $0.name, as: UTF8.self)] } ?? []
        limits = trial.restrictions.map(Self.text).distinct + user
    }

    private static func text(of restriction: AccessRestriction) -> String {
        let rule = CommandRule(keyPatterns: restriction.keyPatterns, channelPatterns: restriction.channelPatterns, databases: restriction.databases)
        return rule.text(showsLogin: false)
    }
}

/// Asks the ``CommandGate`` about commands that no client has sent.
public struct CommandTrial {
    private let client: GatewayClient
    private let rules: GatewayRules
    let restrictions: [AccessRestriction]
    /// Keys and channels, and the databases, that the restrictions may allow.
    private let arguments: [[UInt8]]
    private let databases: [Int]

    public init(_ client: GatewayClient, _ rules: GatewayRules) {
        self.client = client
        self.rules = rules
        restrictions = CommandGate(client, rules).restrictions
        let patterns: [[UInt8]] = restrictions.flatMap { ($0.keyPatterns ?? []) + ($0.channelPatterns ?? []) }
        arguments = patterns.map(GlobPattern.sample) + [Array("^".utf8)]
        // Only the path of our own dialect can name a database.
        let named: [Int] = AccessToken.isToken(client.login) ? [] : restrictions.flatMap { $0.databases ?? [] }
        databases = [CommandGate(client, rules).database] + named + (named.max().map { [$0 + 1] } ?? [])
    }

    /// Returns whether the client may run `command` with any arguments.
    public func isAllowed(_ command: SampleCommand) -> Bool { forms(of: command).contains { $0.refusal(of: client, rules) == nil } }

    /// Returns whether the client may run `command` in a way that `other` refuses, or runs as another Redis user.
    public func isAllowed(_ command: SampleCommand, unlike other: CommandTrial) -> Bool {
        guard redisUser == other.redisUser else { return isAllowed(command) }
        let hasSameForms: Bool = arguments == other.arguments && databases == other.databases
        let tried: [GatewayCommand] = forms(of: command) + (hasSameForms ? [] : other.forms(of: command))
        return tried.contains { $0.refusal(of: client, rules) == nil && $0.refusal(of: other.client, other.rules) != nil }
    }

    var redisUser: RedisUser? { CommandGate(client, rules).redisUser }

    private func forms(of command: SampleCommand) -> [GatewayCommand] {
        arguments.flatMap { argument in databases.map { command.written(with: argument, database: $0) } }
    }
}
