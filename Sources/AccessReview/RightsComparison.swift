import Gateway
import Settings

/// Compares what the clients of one HTTP port may do under the written rules and under others, command by command.
struct RightsComparison {
    /// What a client may do under the written settings and under the others; nil where it is not admitted.
    private typealias Trials = (written: CommandTrial?, other: CommandTrial?)

    private let written: GatewayAudience
    private let other: GatewayAudience
    private let logins: [GatewayAudience.Login]
    private let origins: [GatewayAudience.Origin]

    /// - Parameters:
    ///   - logins: those to compare; nil for one of each kind.
    ///   - isCompared: chooses among the addresses.
    init(
        _ audience: GatewayAudience, with settings: Settings.HTTP, logins: [GatewayAudience.Login]? = nil,
        where isCompared: (GatewayAudience.Origin) -> Bool = { _ in true }
    ) {
        written = audience
        other = audience.under(settings)
        self.logins = logins ?? audience.typicalLogins
        origins = audience.origins.filter(isCompared)
    }

    var differs: Bool {
        let found: Bool? = first { trials, commands in
            let isAlike: Bool = commands.allSatisfy { command in
                !Self.exceeds(trials.written, trials.other, in: command) && !Self.exceeds(trials.other, trials.written, in: command)
            }
            return isAlike ? nil : true
        }
        return found ?? false
    }

    /// An example of a use of data that only the written settings allow.
    var excess: String? {
        first { trials, commands in
            commands.first { $0.usesData && trials.written?.isAllowed($0) == true && trials.other?.isAllowed($0) != true }?.name.uppercased()
        }
    }

    private static func exceeds(_ one: CommandTrial?, _ other: CommandTrial?, in command: SampleCommand) -> Bool {
        guard let one else { return false }
        guard let other else { return one.isAllowed(command) }
        return one.isAllowed(command, unlike: other)
    }

    private func first<Result>(_ find: (Trials, [SampleCommand]) -> Result?) -> Result? {
        for login in logins {
            let rules: GatewayRules = written.rules(for: login)
            let otherRules: GatewayRules = other.rules(for: login)
            let commands: [SampleCommand] = SampleCommand.distinguished(by: rules)
            for origin in origins {
                let trials: Trials = (written.trial(of: login, from: origin, rules), other.trial(of: login, from: origin, otherRules))
                if let result = find(trials, commands) { return result }
            }
        }
        return nil
    }
}
