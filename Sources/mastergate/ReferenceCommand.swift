import ArgumentParser
import EventLoop
import Settings

/// `mastergate config-reference`: prints the manual's tables of settings.
struct ReferenceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config-reference", abstract: "Print every setting with its default and meaning, as tables in Markdown.")

    func run() { StandardStreams.writeOutput(SettingsReference.markdown) }
}
