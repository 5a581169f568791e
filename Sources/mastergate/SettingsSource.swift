import AccessReview
import ArgumentParser
import EventLoop
import Settings

/// Where the settings come from: the files and flags of a command line, and the environment.
struct SettingsSource {
    /// The path of a YAML file; nil for the one that the environment names, if any.
    var config: String?
    /// The path of a file in Webdis's format.
    var webdisConfig: String?
    /// The given flags, without their dashes, with their values.
    var given: [(flag: String, value: String)] = []

    /// The flags of settings by their names without dashes.
    static let settingFlags = Dictionary(
        SettingKey.all.flatMap { key in key.flags.map { ($0, key) } }, uniquingKeysWith: { first, _ in first })
}

extension SettingsSource {
    /// Reads a command line that only serves with certain settings, as almost all do: `[run] --flag value --flag=value ...`.
    /// ArgumentParser would do the same, but with so many flags it takes a second in a debug build.
    ///
    /// - Returns: nil if there is anything else, or any doubt.
    init?(plain arguments: [String]) {
        var rest = arguments.first == "run" ? arguments.dropFirst() : arguments[...]
        while let argument = rest.popFirst() {
            guard argument.hasPrefix("--") else { return nil }
            let name = String(argument.dropFirst(2).prefix { $0 != "=" })
            let key = Self.settingFlags[name]
            let isAttached = argument.contains("=")
            guard let value = isAttached ? String(argument.dropFirst(name.count + 3)) : rest.popFirst(), !value.isEmpty,
                isAttached || !value.hasPrefix("-")
            else { return nil }
            switch name {
            case "config": config = value
            case "webdis-config": webdisConfig = value
            default:
                guard key != nil else { return nil }
                given.append((name, value))
            }
        }
    }

    /// Returns whether a file that is named without a flag is in Webdis's format. A pipe is not looked into, because it can be read only once.
    static func isOfWebdis(_ file: String) -> Bool {
        file.lowercased().hasSuffix(".json") || BoundedFile.isRegular(file) && (try? BoundedFile.read(file)).map(WebdisFile.isMeant) == true
    }

    /// Loads the settings.
    ///
    /// - Parameter documents: the same each time, so that it remembers what was good.
    func load(documents: RuleDocuments = RuleDocuments()) throws(SettingsErrors) -> LoadedSettings {
        let environment = ProcessEnvironment.variables()
        var input = SettingsInput(
            file: config ?? environment["MASTERGATE_CONFIG"], webdisFile: webdisConfig, environment: environment, flags: given,
            readFile: { path in try BoundedFile.read(path) })
        input.documents = documents
        input.listFolder = { path in try BoundedFile.names(in: path) }
        input.isFile = BoundedFile.isRegular
        return try Settings.load(input, review: AccessReview.remarks)
    }

    /// Loads the settings. If they are invalid, prints one error per line to standard error and ends the command.
    ///
    /// - Parameter failed: called after the errors have been printed.
    func loadOrExit(documents: RuleDocuments = RuleDocuments(), failed: (SettingsErrors) -> Void = { _ in }) throws -> LoadedSettings {
        do throws(SettingsErrors) { return try load(documents: documents) } catch {
            StandardStreams.writeError("\(error)\n")
            failed(error)
            throw ExitCode.configuration
        }
    }
}

extension LoadedSettings {
    func printWarnings() { StandardStreams.writeError(warnings.map { "warning: \($0)\n" }.joined()) }

    /// Says which ports other machines will not reach.
    func printConfinements() { StandardStreams.writeError(confinements.map { "note: \($0.reason)\n" }.joined()) }
}

extension ExitCode {
    /// EX_CONFIG of sysexits.h: the configuration is invalid, so a restart will not help.
    static let configuration = ExitCode(78)

    /// Prints `message` to standard error, and returns the code to throw.
    func saying(_ message: String) -> ExitCode {
        StandardStreams.writeError(message)
        return self
    }
}
