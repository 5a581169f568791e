import Access
import Bytes
import RESP
import Settings

/// Finds the words of rules that name no command of Redis. Such a denial denies nothing.
struct UnknownRuleCommands {
    let loaded: LoadedSettings

    var remarks: [SettingsError] {
        let gateway: Settings.Gateway = loaded.settings.http.gateway
        return remarks(about: gateway.acl.rules, of: .httpACL) + remarks(about: gateway.tokens.flatMap(\.rules), of: .httpTokens)
    }

    private func remarks(about rules: [CommandRule], of key: SettingKey) -> [SettingsError] {
        let source: SettingSource = loaded.resolved.source(of: key)
        let denials: String = Self.unknownWords(rules.flatMap(\.denied), sign: "-").joined(separator: " ")
        let allowances: String = Self.unknownWords(rules.flatMap(\.allowed), sign: "+").joined(separator: " ")
        let grammar: String = "Write each command in full, with a space between them; the only category is @admin, and `-*` denies all"
        let refusal: SettingsError = .refusal(
            source, key: key.path,
            "Redis has no command for `\(denials)`, so clients may run what it was meant to deny. \(grammar). For other commands, let Redis decide by user="
        )
        let warning: SettingsError = .warning(
            source, key: key.path, "Redis has no command for `\(allowances)`, so it allows nothing unless a module adds that command")
        return (denials.isEmpty ? [] : [refusal]) + (allowances.isEmpty ? [] : [warning])
    }

    private static func unknownWords(_ commands: [CommandRule.CommandName], sign: String) -> [String] {
        var seen: Set<String> = []
        return commands.filter { !isKnown($0, trustsModules: sign == "-") && seen.insert($0.text).inserted }.map { sign + $0.text }
    }

    private static func isKnown(_ command: CommandRule.CommandName, trustsModules: Bool) -> Bool {
        guard case .named(let name, let subcommand) = command else { return true }
        let table: CommandTable = .standard
        let second: [UInt8] = subcommand ?? []
        guard let place = table.place(of: name.span, second: second.span) else { return trustsModules && isOfModule(name) }
        return subcommand == nil || !table.isContainer(place)
    }

    /// The commands of modules are two words with a dot between them.
    private static func isOfModule(_ name: [UInt8]) -> Bool {
        let isPlain: Bool = name.allSatisfy { ASCII.lowercased($0) != ASCII.uppercased($0) || ASCII.isDigit($0) || "._-".utf8.contains($0) }
        return isPlain && name.split(separator: UInt8(ascii: ".")).count > 1
    }
}
