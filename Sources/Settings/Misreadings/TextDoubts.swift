/// Finds the free texts that were meant as something else than a text.
enum TextDoubts {
    private static let streams: [String: String] = [
        "stdout": "/dev/stdout", "-": "/dev/stdout", "stderr": "/dev/stderr", "console": "/dev/stderr", "syslog": "/dev/stderr",
        "journal": "/dev/stderr", "journald": "/dev/stderr", "systemd": "/dev/stderr",
    ]

    static func aboutAnyText(_ text: String) -> String? {
        if let doubt: String = aboutKeyword(text) ?? aboutVariable(in: text) { return doubt }
        let shown: String = QuotedText.message(text)
        if ["env:", "file:"].contains(where: text.hasPrefix) {
            return "\(shown) is read as it stands, because only a secret can name a variable or a file. Write the value itself"
        }
        if text.contains(" #") { return "\(shown) is read with its # and all that follows. If that is a comment, remove it" }
        return InputText.unquoted(text).map { "the quotes around \(QuotedText.message($0)) are read as a part of the value. Remove them" }
    }

    static func aboutKeyword(_ text: String) -> String? {
        guard InputText.isKeyword(text) else { return nil }
        return "\(QuotedText.message(text)) is read as a name, not as a keyword. Write the real value, or remove the setting"
    }

    /// Finds `$NAME`, `%NAME%` and `{{ name }}`.
    static func aboutVariable(in text: String) -> String? {
        let words: [Substring] = text.split { ":/.-@".contains($0) }
        let hasShellVariable: Bool = words.contains { InputText.variable(String($0)) != nil }
        let hasBatchVariable: Bool = words.contains { $0.count > 2 && $0.hasPrefix("%") && $0.hasSuffix("%") }
        guard hasShellVariable || hasBatchVariable || text.contains("{{") else { return nil }
        return "\(QuotedText.message(text)) is read as it stands, because Mastergate fills in no variable. Write the value itself"
    }

    /// - Parameter item: an item of a list.
    static func aboutSeparators(in item: String) -> String? {
        let parts: [Substring] = item.split { $0.isWhitespace || $0 == ";" }
        guard parts.count > 1, !InputText.isKeyword(item), !item.contains("{{"), !item.contains(" #") else { return nil }
        return "\(QuotedText.message(item)) is read as one item. Separate items by commas: \(QuotedText.message(parts.joined(separator: ",")))"
    }

    static func aboutPath(_ text: String) -> String? {
        let shown: String = QuotedText.message(text)
        if let device: String = streams[text.lowercased().prefix { $0 != ":" }.description] {
            return "\(shown) is read as the name of a file. Write \(device) for the output that systemd and containers collect, "
                + "or put ./ before the name of a file"
        }
        return text.hasPrefix("~/") ? "\(shown) is read as a path in a folder that is called ~. Write the whole path" : nil
    }
}
