import ArgumentParser
import EventLoop
import Migration
import Migrator
import Settings

/// `mastergate migrate`: moves a pool's data and clients to the pool that its `moves_to` names.
struct MigrateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "migrate", abstract: "Copy a live dataset to the pool that moves_to names, and cut over with clients connected.",
        discussion: """
            Reads the same configuration as the running instances, which all need moves_to first. By default it checks, copies, verifies \
            and rehearses, changes nothing at the source, and prints the expected pause.
            """)

    private static let pauseRange = 100...20_000

    @Argument(help: "The pool to move; without it, the only one with moves_to") var pool: String?
    @Option(help: ArgumentHelp("Read settings from this YAML file (MASTERGATE_CONFIG)", valueName: "file")) var config: String?
    @Flag(help: "After the copy, fence the old master for good, so that all instances move their clients") var cutover = false
    @Flag(help: "Undo an unfinished run: end it, rearm the sentinels, and remove its copy from the target") var abort = false
    @Option(help: ArgumentHelp("The longest time for which writes may wait", valueName: "duration")) var pause = "900ms"
    @Flag(help: "Accept an old master that cannot write a configuration file; you must keep it from restarting") var fenceUntilRestart = false

    /// Only an error from here comes with this command's usage.
    func validate() throws {
        guard !cutover || !abort else { throw ValidationError("give --cutover or --abort, not both") }
        _ = try budget()
        guard config != nil || ProcessEnvironment.variables()["MASTERGATE_CONFIG"] != nil else {
            throw ValidationError("give --config with the file that has moves_to")
        }
    }

    /// Prints `message`. After `validate()`, a `ValidationError` would come with the usage of the whole program.
    private static func refusal(_ message: String) -> ExitCode {
        StandardStreams.writeError("migrate: \(message)\n")
        return .validationFailure
    }

    private func budget() throws -> PauseBudget {
        guard let milliseconds = SettingType.milliseconds(pause, in: Self.pauseRange) else {
            throw ValidationError("--pause \(pause): expected a duration from 100ms to 20s")
        }
        return PauseBudget(pauseMilliseconds: milliseconds)
    }

    func run() throws {
        let settings = try SettingsSource(config: config).loadOrExit().settings
        let goal: MigrationRun.Goal = abort ? .abort : cutover ? .cutover : .rehearsal
        let driver = try MigrationDriver(move(in: settings), settings, goal, budget(), needsLastingFence: !fenceUntilRestart)
        guard driver.run() else { throw ExitCode.failure }
    }

    private func move(in settings: Settings) throws -> Settings.PlannedMove {
        let names = settings.plannedMoves.map(\.source.name)
        guard !names.isEmpty else {
            throw Self.refusal("the configuration has no pools.\(pool ?? "NAME").moves_to; set it to the new pool, and reload every instance")
        }
        let moves = settings.plannedMoves.filter { pool == nil || $0.source.name == pool }
        guard moves.count == 1 else { throw Self.refusal("name a pool that has moves_to: \(names.joined(separator: " or "))") }
        return moves[0]
    }
}
