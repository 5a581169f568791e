import ArgumentParser
import Settings

struct FileOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Read settings from this YAML file (MASTERGATE_CONFIG)", valueName: "file"))
    var config: String?
    @Option(help: ArgumentHelp("Read settings from this webdis.json; a lone FILE.json does the same", valueName: "file"))
    var webdisConfig: String?
}

/// The options of a command that takes one flag per setting, and the configuration files.
///
/// Each command lists the groups itself. In a debug build, a group around them would make ArgumentParser validate every flag four times as
/// often, which takes seconds.
protocol SettingsOptions {
    var files: FileOptions { get }
    var upstream: UpstreamOptions { get }
    var front: FrontOptions { get }
    var gateway: GatewayOptions { get }
    var process: ProcessOptions { get }
}

extension SettingsOptions {
    /// For commands whose help hides these flags, because hundreds of settings would bury the command's own options.
    static var helpNote: String { "Takes --config and the flags of all settings, which `mastergate run --help` lists." }

    /// The given flags, without their dashes, with their values.
    var given: [(flag: String, value: String)] { (upstream.given + front.given + gateway.given + process.given).map { ($0.flag, $0.value) } }

    /// Where these options say that the settings are.
    var source: SettingsSource { SettingsSource(config: files.config, webdisConfig: files.webdisConfig, given: given) }

    /// Returns the same with a file of either format that is named without a flag.
    func source(adding file: String?) -> SettingsSource {
        var source: SettingsSource = source
        if let file, SettingsSource.isOfWebdis(file) {
            source.webdisConfig = source.webdisConfig ?? file
        } else {
            source.config = file ?? source.config
        }
        return source
    }
}

/// A setting's flag on the command line.
struct GivenFlag: Sendable {
    let flag: String
    let value: String
}

extension ArgumentHelp {
    fileprivate init(_ key: SettingKey) { self.init(key.help, valueName: key.type.placeholder) }
}

extension SettingKey {
    fileprivate var names: NameSpecification { NameSpecification(flags.map { .customLong($0) }) }
}

extension Option where Value == GivenFlag? {
    /// Creates the flag of a setting. If it is repeated, the last value counts.
    init(_ key: SettingKey) {
        self.init(name: key.names, help: ArgumentHelp(key)) { [flag = key.flag] in GivenFlag(flag: flag, value: $0) }
    }
}

extension Option where Value == [GivenFlag] {
    /// Creates the flag of a list. If it is repeated, the values add up.
    init(_ key: SettingKey) {
        // The value may begin with a minus sign if it is a rule.
        self.init(
            wrappedValue: [], name: key.names, parsing: key.type == .rules ? .unconditionalSingleValue : .singleValue,
            help: ArgumentHelp(key)
        ) { [flag = key.flag] in GivenFlag(flag: flag, value: $0) }
    }
}
