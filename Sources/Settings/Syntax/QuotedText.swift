/// Makes untrusted text safe for messages and YAML files.
package enum QuotedText {
    /// Longer texts are cut in messages.
    private static let messageCharactersMax = 80

    /// Returns `text` in quotes for a message: in one line, cut to a maximum length, and without anything before an `@` or after
    /// `password=`, where URLs and connection strings contain passwords.
    package static func message(_ text: String) -> String {
        var shown = text
        if let sign = text.indices.first(where: { text[$0] == "=" && text[..<$0].suffix(8).lowercased() == "password" }) {
            shown = text[...sign] + "…"
        }
        if let at = shown.lastIndex(of: "@") { shown = "…" + shown[at...] }
        if shown.count > messageCharactersMax { shown = shown.prefix(messageCharactersMax) + "…" }
        return "\"" + singleLine(shown) + "\""
    }

    /// Returns `text` with control characters replaced, so that it can neither start a new line nor control a terminal.
    static func singleLine(_ text: String) -> String {
        guard text.unicodeScalars.contains(where: needsEscape) else { return text }
        return String(String.UnicodeScalarView(text.unicodeScalars.map { needsEscape($0) ? "\u{FFFD}" : $0 }))
    }

    /// Returns `text` as a YAML double-quoted scalar that parses to the same text.
    static func yaml(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case _ where needsEscape(scalar):
                let digits = String(scalar.value, radix: 16)
                result += "\\U" + String(repeating: "0", count: 8 - digits.utf8.count) + digits
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }

    /// Returns whether `scalar` is a control character, a line separator or not printable in YAML.
    private static func needsEscape(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0..<0x20, 0x7F..<0xA0, 0x2028, 0x2029, 0xFEFF, 0xFFFE...: true
        default: false
        }
    }
}
