import ArgumentParser
import Settings

/// Looks for a misspelt command, which ArgumentParser would take for the file of the default command.
enum CommandCheck {
    /// Returns the error for `arguments`, the whole command line; nil unless the first word resembles a command.
    static func problem(_ arguments: [String]) -> String? {
        guard let word = arguments.first, !word.hasPrefix("-"), word != "run" else { return nil }
        let commands: [String] = Mastergate.configuration.subcommands.compactMap { $0.configuration.commandName } + ["help"]
        guard !commands.contains(word), let nearest = NearestName.find(word, among: commands), !SettingsSource.isOfWebdis(word) else { return nil }
        return "mastergate: unknown command \(word); did you mean \(nearest)? `mastergate --help` lists them all.\n"
    }
}
