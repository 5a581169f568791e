import AccessReview
import ArgumentParser
import EventLoop
import Settings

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
            let converted: String = try Settings.load(input).resolved.writtenYAML
            StandardStreams.writeOutput(converted)
            printRefusals(of: converted, environment: environment)
        } catch {
            throw ExitCode.configuration.saying("\(error)\n")
        }
    }

    /// What only warns in a webdis.json may refuse the same settings in YAML.
    private func printRefusals(of converted: String, environment: [String: String]) {
        let name: String = "the converted file"
        let input = SettingsInput(file: name, environment: environment) { $0 == name ? Array(converted.utf8) : try BoundedFile.read($0) }
        do throws(SettingsErrors) {
            _ = try Settings.load(input, review: AccessReview.remarks)
        } catch {
            StandardStreams.writeError("Change these settings before you use the result:\n\(error)\n")
        }
    }
}
