import AccessReview
import ArgumentParser
import EventLoop
import Settings

/// `mastergate convert-config webdis.json`: prints the same settings as YAML for Mastergate.
struct ConvertConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "convert-config", abstract: "Print a webdis.json as a configuration file of Mastergate.",
        discussion: "Passwords are printed unmasked, and variables as env:NAME. Exits with 78 if the file is invalid.")

    @Argument(help: ArgumentHelp("The webdis.json", valueName: "file.json")) var file: String

    func run() throws {
        // Only use what the file itself refers to, not variables that would override it.
        let environment = ProcessEnvironment.variables().filter { !$0.key.hasPrefix(SettingKey.environmentPrefix) }
        var input = SettingsInput(webdisFile: file, environment: environment, readFile: { path in try BoundedFile.read(path) })
        do throws(SettingsErrors) {
            let loaded = try Settings.load(input, review: AccessReview.remarks)
            loaded.printWarnings()
            // The new file says what Webdis has taken for granted.
            if !loaded.gapsOfWebdis.isEmpty { input.flags = [(SettingKey.clientAcceptedGaps.flag, loaded.gapsOfWebdis.joined(separator: ","))] }
            StandardStreams.writeOutput(try Settings.load(input).resolved.writtenYAML)
        } catch {
            StandardStreams.writeError("\(error)\n")
            throw ExitCode.configuration
        }
    }
}
