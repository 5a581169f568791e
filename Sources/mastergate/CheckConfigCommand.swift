import AccessReview
import ArgumentParser
import Certificates
import EventLoop
import Settings

struct CheckConfigCommand: ParsableCommand, SettingsOptions {
    static let configuration = CommandConfiguration(
        commandName: "check-config", abstract: "Check the configuration, and print ok or each error with its place.",
        discussion: """
            Exits with 0 if the configuration is valid, and with 78 if it is not. If the settings are valid, the TLS files are checked too. \
            No server is contacted. The command takes the flags of all settings, which `mastergate help check-config` lists.
            """)

    /// The help without the flags of the settings, which would fill twenty screens.
    static var shortHelp: String {
        let titles: [String] = [UpstreamOptions.title, FrontOptions.title, GatewayOptions.title, ProcessOptions.title].map { $0.uppercased() + ":" }
        let sections: [Substring] = Mastergate.helpMessage(for: Self.self).split(separator: "\n\n")
        return sections.filter { !titles.contains(where: $0.hasPrefix) }.joined(separator: "\n\n")
    }

    @Flag(help: "Print who may do what: a row for each port and way to log in") var access = false
    @Argument(help: ArgumentHelp("The YAML file, or a webdis.json; --config does the same", valueName: "file"))
    var file: String?
    @OptionGroup var files: FileOptions
    @OptionGroup(title: UpstreamOptions.title) var upstream: UpstreamOptions
    @OptionGroup(title: FrontOptions.title) var front: FrontOptions
    @OptionGroup(title: GatewayOptions.title) var gateway: GatewayOptions
    @OptionGroup(title: ProcessOptions.title) var process: ProcessOptions

    func run() throws {
        let loaded = try source(adding: file).loadOrExit()
        loaded.printWarnings()
        loaded.printConfinements()
        let tlsProblems = (TLSContexts.problems(of: loaded.settings) + TLSContexts.emptyFolders(of: loaded.settings)).map { problem in
            loaded.tlsError("\(problem)") { problem.operation.hasSuffix(" file \($0)") }
        }
        let problems = loaded.documentProblems + tlsProblems
        guard problems.isEmpty else { throw ExitCode.configuration.saying(problems.map { "\($0)\n" }.joined()) }
        StandardStreams.writeOutput(access ? AccessTable(loaded.settings).text : "ok\n")
    }
}
