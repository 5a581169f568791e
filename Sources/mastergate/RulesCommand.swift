import ArgumentParser
import EventLoop
import Settings

struct RulesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rules", abstract: "Explain the routes, mirrors and faults of a configuration.", subcommands: [ExplainRulesCommand.self])
}

/// `mastergate rules explain KEY [COMMAND]`: prints which rules a command would meet.
struct ExplainRulesCommand: ParsableCommand, SettingsOptions {
    static let configuration = CommandConfiguration(
        commandName: "explain", abstract: "Print which route, pool, server, mirrors and faults a command would meet.",
        discussion: "Reads the same configuration and documents as Mastergate. No server is contacted.")

    @Argument(help: "The key, as clients know it") var key: String
    @Argument(help: "The command, such as GET") var command: String?
    @Option(help: ArgumentHelp("The service, by its name in listen.address", valueName: "name")) var service: String?
    @OptionGroup var files: FileOptions
    @OptionGroup(title: UpstreamOptions.title) var upstream: UpstreamOptions
    @OptionGroup(title: FrontOptions.title) var front: FrontOptions
    @OptionGroup(title: GatewayOptions.title) var gateway: GatewayOptions
    @OptionGroup(title: ProcessOptions.title) var process: ProcessOptions

    func run() throws {
        let loaded = try source.loadOrExit()
        loaded.printWarnings()
        for problem in loaded.documentProblems { StandardStreams.writeError("warning: \(problem)\n") }
        guard let lines = RuleExplanation(loaded.settings, command: command).lines(of: key, service: service) else {
            throw ExitCode.failure.saying("there is no service \(service ?? "")\n")
        }
        StandardStreams.writeOutput(lines.joined(separator: "\n") + "\n")
    }
}
