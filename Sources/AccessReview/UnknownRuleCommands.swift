import Access
import RESP
import Settings

/// Names in `http.acl` that are not Redis commands: those of a module, or a mistake that makes a denial ineffective.
package enum UnknownRuleCommands {
    package static func names(in settings: Settings) -> [String] {
        var names: [String] = []
        for rule in settings.http.gateway.access.rules {
            for case .named(let name, let subcommand) in rule.allowed + rule.denied {
                let text = String(decoding: name + (subcommand.map { [UInt8(ascii: "|")] + $0 } ?? []), as: UTF8.self)
                if !isKnown(name, subcommand), !names.contains(text) { names.append(text) }
            }
        }
        return names
    }

    private static func isKnown(_ name: [UInt8], _ subcommand: [UInt8]?) -> Bool {
        let table = CommandTable.standard
        let second = subcommand ?? []
        guard let place = table.place(of: name.span, second: second.span) else { return false }
        return subcommand == nil || !table.isContainer(place)
    }

    /// Returns the warning about them; nil if there are none.
    package static func warning(_ settings: Settings) -> String? {
        let names = names(in: settings)
        guard !names.isEmpty else { return nil }
        let categories: String = names.contains { $0.hasPrefix("@") } ? "; the only category that rules know is @admin" : ""
        return
            "http.acl: Redis has no command \(names.joined(separator: ", ")); the rule matches nothing unless a module adds that command\(categories)"
    }
}
