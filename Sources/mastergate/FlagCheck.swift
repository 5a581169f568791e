import Settings

/// Looks for unknown flags before the command line is parsed. ArgumentParser would take the value of an unknown flag for an
/// argument and complain about that instead.
enum FlagCheck {
    /// Flags that are not settings, and whether each has a value.
    private static let others = [
        "config": true, "webdis-config": true, "print-config": false, "help": false, "help-all": false, "help-hidden": false, "version": false,
        "generate-completion-script": true, "experimental-dump-help": false,
    ]

    private static let tlsSwitches: Set<String> = ["--tls", "--redis-tls", "--sentinel-tls"]

    /// The commands that take settings, with their own flags, which have no value.
    private static let flagsOfCommands: [String: [String]] = ["run": [], "check-config": ["access"], "doctor": ["json", "acl"]]

    /// What redis-cli and other programs call our flags. They are suggested but not accepted.
    private static let synonyms: [String: String] = [
        "cacert": "tls-ca", "cacertdir": "tls-ca", "cert": "tls-cert", "key": "tls-key", "sni": "tls-server-name",
        "allowlist": "allow", "allow-list": "allow", "whitelist": "allow", "allowed-ips": "allow", "http-port": "http", "port": "listen",
        "requirepass": "client-password", "password": "client-password or --redis-password",
    ]

    /// Returns `arguments` with the value `true` for `--kubernetes`, `--tls` and the like, which need none.
    static func completed(_ arguments: [String]) -> [String] {
        arguments.enumerated().map { index, argument in
            let next = arguments.indices.contains(index + 1) ? arguments[index + 1] : "-"
            // What follows may be the configuration file, whose name has a dot or a slash.
            if tlsSwitches.contains(argument), next.hasPrefix("-") || next.contains(where: { $0 == "." || $0 == "/" }) { return argument + "=true" }
            return argument == "--kubernetes" && next.hasPrefix("-") ? "--kubernetes=true" : argument
        }
    }

    /// Returns the error for the first unknown flag in `arguments`, the whole command line; nil if there is none or another
    /// command parses the flags.
    static func problem(_ arguments: [String]) -> String? {
        var rest = arguments[...]
        let ownFlags: [String] = rest.first.flatMap { flagsOfCommands[$0] } ?? []
        if let first = rest.first, !first.hasPrefix("-") {
            if flagsOfCommands[first] != nil {
                rest = rest.dropFirst().filter { argument in !ownFlags.contains { argument == "--\($0)" } }[...]
            } else if !SettingsSource.isOfWebdis(first) {
                return nil
            }
        }
        let keys = SettingsSource.settingFlags
        while let argument = rest.popFirst(), argument != "--" {
            guard argument.hasPrefix("--") else { continue }
            let name = String(argument.dropFirst(2).prefix { $0 != "=" })
            let key = keys[name]
            guard key != nil || others[name] != nil else { return unknown(name, among: Array(keys.keys) + Array(others.keys) + ownFlags) }
            guard !argument.contains("="), key != nil || others[name] == true, let next = rest.first else { continue }
            // The value may begin with a minus sign if it is a rule.
            if key?.type == .rules || !next.hasPrefix("-") { rest = rest.dropFirst() }
        }
        return nil
    }

    private static func unknown(_ name: String, among known: [String]) -> String {
        let nearest = (synonyms[name] ?? NearestName.find(name, among: known.sorted())).map { "; did you mean --\($0)?" } ?? "."
        return "mastergate: unknown flag --\(name)\(nearest) `mastergate --help` lists the common flags.\n"
    }
}
