import ArgumentParser
import Certificates
import Checkup
import Diagnosis
import EventLoop
import Glibc
import Settings

struct DoctorCommand: ParsableCommand, SettingsOptions {
    static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Check the servers and sentinels: will the next failover work?",
        discussion: """
            Opens no port and changes nothing. \(helpNote)

            EXAMPLES:
              mastergate doctor --sentinel a:26379,b:26379,c:26379
              mastergate doctor --config mastergate.yaml

            EXIT STATUS:
              0   no warning
              1   warnings
              2   commands would fail, or the configuration is invalid
              64  the command line is wrong
            """)

    @Flag(help: "Print the report as JSON") var json = false
    @Flag(help: "Print the ACL SETUSER lines for this configuration, without connecting") var acl = false
    @Argument(help: ArgumentHelp("The YAML file, or a webdis.json; --config does the same", valueName: "file"))
    var file: String?
    @OptionGroup(visibility: .hidden) var files: FileOptions
    @OptionGroup(title: UpstreamOptions.title, visibility: .hidden) var upstream: UpstreamOptions
    @OptionGroup(title: FrontOptions.title, visibility: .hidden) var front: FrontOptions
    @OptionGroup(title: GatewayOptions.title, visibility: .hidden) var gateway: GatewayOptions
    @OptionGroup(title: ProcessOptions.title, visibility: .hidden) var process: ProcessOptions

    func validate() throws { if json, acl { throw ValidationError("--acl prints commands for Redis, not JSON: leave out --json") } }

    func run() throws { try Self.run(source(adding: file), json: json, acl: acl) }

    /// Runs a plain command line of `doctor` without the parser of flags, which is slow to set up. Returns false for any other.
    static func run(plain arguments: [String]) throws -> Bool {
        let flags = arguments.dropFirst().filter { $0 != "--json" && $0 != "--acl" }
        guard arguments.first == "doctor", arguments.count - flags.count <= 2, let source = SettingsSource(plain: flags) else { return false }
        try run(source, json: arguments.contains("--json"), acl: arguments.contains("--acl"))
        return true
    }

    private static func run(_ source: SettingsSource, json: Bool, acl: Bool) throws {
        do {
            try examine(source, json: json, acl: acl)
        } catch {
            if !(error is ExitCode) { StandardStreams.writeError("doctor: \(error)\n") }
            throw ExitCode(2)
        }
    }

    private static func examine(_ source: SettingsSource, json: Bool, acl: Bool) throws {
        let loaded = try source.loadOrExit()
        if acl {
            StandardStreams.writeOutput(ACLText.lines(loaded.settings).joined(separator: "\n") + "\n")
            return
        }
        loaded.printWarnings()
        for problem in TLSContexts.emptyFolders(of: loaded.settings) { StandardStreams.writeError("warning: \(problem)\n") }
        loaded.printConfinements()
        try Examination().run(loaded.settings) { evidence in
            let report = DoctorReport(evidence, loaded.settings)
            StandardStreams.writeOutput(json ? report.json : report.text)
            Glibc.exit(report.exitStatus)
        }
    }
}
