import ArgumentParser
import EventLoop
import Settings

struct ReferenceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config-reference", abstract: "Print every setting with its default and meaning, as tables in Markdown.")

    func run() { StandardStreams.writeOutput(SettingsReference.markdown) }
}
