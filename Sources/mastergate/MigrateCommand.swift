import ArgumentParser
import EventLoop
import Migration
import Migrator
import Settings

struct MigrateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "migrate", abstract: "Copy a live dataset to the pool that moves_to names, and cut over with clients connected.",
        discussion: """
            Reads the same configuration as the running instances, which all need moves_to first. By default it checks, copies, verifies \
            and rehearses, changes nothing at the source, and prints the expected pause and whether the clients will work at the target.
            """)

    /// The flag that lets a cutover go on in spite of one kind of refusal.
    struct Override: EnumerableFlag, CustomStringConvertible {
        static let allCases = ClientConcern.Topic.allCases.map(Override.init)

        let topic: ClientConcern.Topic

        var description: String { topic.flag }

        static func name(for value: Override) -> NameSpecification { .customLong(value.topic.flag) }

        static func help(for value: Override) -> ArgumentHelp? {
            switch value.topic {
            case .followers: "Cut over although no instance has this moves_to"
            case .pools: "Cut over although another pool has the servers of the source or the target"
            case .users: "Cut over although the target lacks users, passwords or rights of the clients"
            case .databases: "Cut over although the target lacks an empty database that clients have selected"
            case .modules: "Cut over although the target lacks modules, commands or search indexes that clients use"
            case .keyEvents: "Cut over although the target does not publish the source's key events"
            }
        }
    }

    private static let pauseRange = 100...20_000

    @Argument(help: "The pool to move; without it, the only one with moves_to") var pool: String?
    @Option(help: ArgumentHelp("Read settings from this YAML file (MASTERGATE_CONFIG)", valueName: "file")) var config: String?
    @Flag(help: "After the copy, fence the old master for good, so that all instances move their clients") var cutover = false
    @Flag(help: "Undo an unfinished run: end it, rearm the sentinels, and remove its copy from the target") var abort = false
    @Option(help: ArgumentHelp("The longest time for which writes may wait", valueName: "duration")) var pause = "900ms"
    @Flag(help: "Accept an old master that cannot write a configuration file; you must keep it from restarting") var fenceUntilRestart = false
    @Flag var ignored: [Override] = []

    /// Only an error from here comes with this command's usage.
    func validate() throws {
        guard !cutover || !abort else { throw ValidationError("give --cutover or --abort, not both") }
        _ = try budget()
        guard config != nil || ProcessEnvironment.variables()["MASTERGATE_CONFIG"] != nil else {
            throw ValidationError("give --config with the file that has moves_to")
        }
    }

    /// Prints `message`. After `validate()`, a `ValidationError` would come with the usage of the whole program.
    private static func refusal(_ message: String) -> ExitCode { ExitCode.validationFailure.saying("migrate: \(message)\n") }

    private func budget() throws -> PauseBudget {
        guard let milliseconds = SettingType.milliseconds(pause, in: Self.pauseRange) else {
            throw ValidationError("--pause \(pause): expected a duration from 100ms to 20s")
        }
        return PauseBudget(pauseMilliseconds: milliseconds)
    }

    func run() throws {
        let loaded = try SettingsSource(config: config).loadOrExit()
        var options = MigrationOptions(abort ? .abort : cutover ? .cutover : .rehearsal, try budget())
        options.needsLastingFence = !fenceUntilRestart
        options.ignored = Set(ignored.map(\.topic))
        let driver = try MigrationDriver(move(in: loaded.settings), loaded, options)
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
