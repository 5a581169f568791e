import ArgumentParser
import EventLoop
import Proxy
import Settings

struct RunCommand: ParsableCommand, SettingsOptions {
    static let configuration = CommandConfiguration(commandName: "run", abstract: "Run the proxy. This is the default command.")

    @Flag(help: "Print the effective configuration as YAML, secrets masked, and exit")
    var printConfig = false
    @Argument(help: ArgumentHelp("A webdis.json, as Webdis takes it", valueName: "file.json"))
    var file: String?
    @OptionGroup var files: FileOptions
    @OptionGroup(title: UpstreamOptions.title) var upstream: UpstreamOptions
    @OptionGroup(title: FrontOptions.title) var front: FrontOptions
    @OptionGroup(title: GatewayOptions.title) var gateway: GatewayOptions
    @OptionGroup(title: ProcessOptions.title) var process: ProcessOptions

    func validate() throws {
        if let file, !SettingsSource.isOfWebdis(file) {
            if file.split(separator: ":").dropFirst().last.flatMap({ UInt16($0) }) != nil || file.allSatisfy({ $0.isNumber || $0 == "." }) {
                throw ValidationError("\(file) looks like one more address: separate the items by commas, not by spaces, as in a:26379,b:26379")
            }
            throw ValidationError(
                "\(file) is neither a command nor a webdis.json; a YAML file is given by --config \(file), and any file of Webdis by --webdis-config")
        }
        if file != nil, files.webdisConfig != nil { throw ValidationError("one webdis.json is enough: leave out \(file ?? "") or --webdis-config") }
    }

    func run() throws {
        var source = source
        if let file { source.webdisConfig = file }
        if printConfig {
            let loaded = try source.loadOrExit()
            loaded.printWarnings()
            StandardStreams.writeOutput(loaded.yaml)
        } else {
            try Self.serve(source)
        }
    }

    private static let firstSteps: String = "`mastergate --help` shows the common flags, and `mastergate demo` starts a Redis to try them on.\n"

    /// Serves until a signal ends the process.
    static func serve(_ source: SettingsSource) throws {
        let documents = RuleDocuments()
        let loaded = try source.loadOrExit(documents: documents) { errors in
            // The operator of an upgrade reads the answer of the former process, and not this output.
            InheritedSockets().predecessor?.decline("its configuration is invalid (\(errors))")
            if CommandLine.arguments.count == 1 { StandardStreams.writeError(firstSteps) }
        }
        do {
            try Server.run(loaded, version: Mastergate.version) { followed throws(SettingsErrors) in
                documents.followed = followed
                return try source.load(documents: documents)
            }
        } catch {
            let remedy: String = ". Stop the program that listens there, or change the setting with this address, such as --listen or --http."
            let hint: String = "\(error)".hasSuffix("Address already in use") ? remedy : ""
            throw ExitCode.failure.saying("mastergate: \(error)\(hint)\n")
        }
    }
}
