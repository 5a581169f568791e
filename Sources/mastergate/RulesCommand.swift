import ArgumentParser
import Cluster
import EventLoop
import RESP
import Settings

/// `mastergate rules`: about the rules of a configuration and of documents.
struct RulesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rules", abstract: "Tell what the routes, mirrors and faults of a configuration mean.", subcommands: [ExplainRulesCommand.self])
}

/// `mastergate rules explain KEY [COMMAND]`: prints which rules a command would meet.
struct ExplainRulesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain", abstract: "Print which route, pool, server, mirrors and faults a command would meet.",
        discussion: "Reads the same configuration and documents as Mastergate. Nothing is connected to.")

    @Argument(help: "The key, as clients know it") var key: String
    @Argument(help: "The command, such as GET") var command: String?
    @Option(help: ArgumentHelp("The service, by its name in listen.address", valueName: "name")) var service: String?
    @OptionGroup var options: SettingsOptions

    func run() throws {
        let loaded = try options.source.loadOrExit()
        loaded.printWarnings()
        for problem in loaded.documentProblems { StandardStreams.writeError("warning: \(problem)\n") }
        let isRead = command.map { CommandTable.standard.traits(of: Array($0.lowercased().utf8).span, second: Span()).isReadOnly } ?? false
        let place = command.flatMap { CommandTable.standard.place(of: Array($0.utf8).span, second: Span()) }
        let isForReplicas = place.map(CommandRoutes.standard.isForReplicas) ?? false
        guard let lines = loaded.settings.explanation(of: key, command: command, isRead: isRead, isForReplicas: isForReplicas, service: service)
        else {
            StandardStreams.writeError("there is no service \(service ?? "")\n")
            throw ExitCode.failure
        }
        StandardStreams.writeOutput(lines.joined(separator: "\n") + "\n")
    }
}
