import ArgumentParser
import Certificates
import EventLoop
import HTTPFrontend
import Settings

/// `mastergate check-config`: prints `ok`, or the errors with their places.
struct CheckConfigCommand: ParsableCommand, SettingsOptions {
    static let configuration = CommandConfiguration(
        commandName: "check-config", abstract: "Check the configuration: prints ok, or the errors with their places.",
        discussion: "Ends with 0 if all is well and 78 if not. TLS files are read once the settings are right. Nothing is connected to.")

    @Flag(help: "Print who may do what: a row for each port and way to log in") var access = false
    @Argument(help: ArgumentHelp("The YAML file, or a webdis.json; --config does the same", valueName: "file"))
    var file: String?
    @OptionGroup var files: FileOptions
    @OptionGroup(title: UpstreamOptions.title) var upstream: UpstreamOptions
    @OptionGroup(title: FrontOptions.title) var front: FrontOptions
    @OptionGroup(title: GatewayOptions.title) var gateway: GatewayOptions
    @OptionGroup(title: ProcessOptions.title) var process: ProcessOptions

    func run() throws {
        var source = source
        if let file {
            if SettingsSource.isOfWebdis(file) { source.webdisConfig = source.webdisConfig ?? file } else { source.config = file }
        }
        let loaded = try source.loadOrExit()
        loaded.printWarnings()
        loaded.printConfinements()
        let tlsProblems = (TLSContexts.problems(of: loaded.settings) + TLSContexts.emptyFolders(of: loaded.settings)).map { problem in
            loaded.tlsError("\(problem)") { problem.operation.hasSuffix(" file \($0)") }
        }
        let problems = loaded.documentProblems + tlsProblems
        guard problems.isEmpty else {
            StandardStreams.writeError(problems.map { "\($0)\n" }.joined())
            throw ExitCode.configuration
        }
        StandardStreams.writeOutput(access ? AccessTable(loaded.settings).text : "ok\n")
    }
}
