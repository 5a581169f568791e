import ArgumentParser
import Diagnosis
import EventLoop
import Settings
import Watch

/// `mastergate doctor`: examines the servers of a configuration.
struct DoctorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Check the servers and sentinels: will the next failover work?",
        discussion: """
            Takes the same flags and file as run, opens no port and changes nothing. Exits with 0 if there is no warning, 1 for warnings, \
            and 2 if commands would fail or the configuration is invalid.
            """)

    @Flag(help: "Print the report as JSON") var json = false
    @Flag(help: "Print the ACL SETUSER lines for this configuration, without connecting") var acl = false
    @Argument(help: ArgumentHelp("The YAML file, or a webdis.json; --config does the same", valueName: "file"))
    var file: String?
    @OptionGroup var options: SettingsOptions

    func validate() throws { if json, acl { throw ValidationError("--acl prints commands for Redis, not JSON: leave out --json") } }

    func run() throws {
        let status: Int32
        do {
            status = try examine()
        } catch {
            if !(error is ExitCode) { StandardStreams.writeError("doctor: \(error)\n") }
            status = 2
        }
        throw ExitCode(status)
    }

    private func examine() throws -> Int32 {
        var source = options.source
        if let file {
            if SettingsSource.isOfWebdis(file) { source.webdisConfig = source.webdisConfig ?? file } else { source.config = file }
        }
        let loaded = try source.loadOrExit()
        if acl {
            StandardStreams.writeOutput(ACLText.lines(loaded.settings).joined(separator: "\n") + "\n")
            return 0
        }
        loaded.printWarnings()
        let report = DoctorReport(try Examination().run(loaded.settings), loaded.settings)
        StandardStreams.writeOutput(json ? report.json : report.text)
        return report.exitStatus
    }
}
