import ArgumentParser
import EventLoop

/// The program. `mastergate --sentinel HOST:26379` is all that it needs.
@main
struct Mastergate: ParsableCommand {
    static let version = "0.10.0"

    /// Passes the line of `--version` in pieces. The first long string or array would cost so short a run a twentieth of its time.
    private static func spellVersion(to write: (UnsafePointer<CChar>) -> Void) {
        func say(_ text: String) { text.withCString(write) }
        say("mastergate ")
        say(version)
        say(" (Swift ")
        say(swiftVersion)
        say(", libevent ")
        write(LibraryVersions.libevent)
        say(", ")
        write(LibraryVersions.openSSL)
        say(")")
    }

    private static var versionLine: String {
        var line = ""
        spellVersion { line += String(cString: $0) }
        return line
    }

    static let configuration = CommandConfiguration(
        commandName: "mastergate",
        abstract: "A proxy for Redis that follows the current master, for RESP and HTTP clients.",
        version: versionLine,
        subcommands: [
            RunCommand.self, DemoCommand.self, CheckConfigCommand.self, DoctorCommand.self, ConvertConfigCommand.self, ReferenceCommand.self,
            HealthCommand.self, StatusCommand.self, ReloadCommand.self, UpgradeCommand.self, FailoverCommand.self, PauseCommand.self,
            ResumeCommand.self, AllowRestoreCommand.self, RulesCommand.self, MigrateCommand.self,
        ],
        defaultSubcommand: RunCommand.self)

    /// Reports unknown commands and flags first, and handles `--help-all`.
    static func main() {
        // The parser of flags takes longer to set up than everything else.
        if CommandLine.argc == 2, CommandLine.unsafeArgv[1].map({ String(cString: $0) }) == "--version" {
            spellVersion(to: StandardStreams.writeOutput(cString:))
            return "\n".withCString(StandardStreams.writeOutput(cString:))
        }
        CrashReport.install(program: "mastergate \(version)")
        let arguments = FlagCheck.completed(Array(CommandLine.arguments.dropFirst()))
        if let problem = CommandCheck.problem(arguments) ?? FlagCheck.problem(arguments) {
            exit(withError: ExitCode.validationFailure.saying(problem))
        }
        if RootHelp.requests.contains(arguments) {
            StandardStreams.writeOutput(helpMessage() + "\n\n" + RootHelp.text + "\n")
            exit(withError: nil)
        }
        if arguments.contains("--help-all") {
            StandardStreams.writeOutput(RunCommand.helpMessage() + "\n")
            exit(withError: nil)
        }
        if arguments == ["check-config", "--help"] || arguments == ["check-config", "-h"] {
            StandardStreams.writeOutput(CheckConfigCommand.shortHelp + "\n")
            exit(withError: nil)
        }
        do { if try DoctorCommand.run(plain: arguments) { return } } catch { exit(withError: error) }
        do {
            if let source = SettingsSource(plain: arguments) { return try RunCommand.serve(source) }
            var command = try subcommand(for: arguments) ?? parseAsRoot(arguments)
            try command.run()
        } catch {
            exit(withError: UsageError.text(for: error).map(ExitCode.validationFailure.saying) ?? error)
        }
    }

    /// Parses a command line by its subcommand alone. From the root, ArgumentParser would first set up all flags of `run` several times.
    ///
    /// - Returns: nil for help and for errors, whose texts need the root.
    static func subcommand(for arguments: [String]) -> (any ParsableCommand)? {
        let named = configuration.subcommands.first { $0.configuration.commandName == arguments.first }
        guard named != nil || arguments.contains("--print-config") else { return nil }
        let meant = named ?? RunCommand.self
        guard let command = try? meant.parseAsRoot(named == nil ? arguments : Array(arguments.dropFirst())) else { return nil }
        return ([meant] + meant.configuration.subcommands).contains { $0 == type(of: command) } ? command : nil
    }

    /// The compiler's version, as far as conditional compilation can tell.
    static var swiftVersion: String {
        #if compiler(>=6.4)
            "6.4 or later"
        #else
            "6.3"
        #endif
    }
}
