/// Finds the patterns of keys that are written in another language than the one that their setting reads.
enum PatternDoubts {
    /// - Parameter text: the name of a key, or a prefix with a star.
    static func aboutKeyPattern(_ text: String) -> String? {
        let shown: String = QuotedText.message(text)
        if text.hasSuffix(":") { return "\(shown) is read as the whole name of one key. Write \(QuotedText.message(text + "*")) for a prefix" }
        guard hasSyntax(text) else { return nil }
        return "\(shown) is read letter by letter, except for a * at its end. Write whole names, or a prefix such as \"config:*\""
    }

    static func aboutPrefix(_ text: String) -> String? {
        guard text.contains("*") || hasSyntax(text) || isNoGlob(text) else { return nil }
        return
            "the prefix \(QuotedText.message(text)) is read letter by letter, not as a pattern. Write only the beginning of the keys, such as \"user:\""
    }

    /// Returns whether `text` looks like a regular expression, a list or a variable.
    static func isNoGlob(_ text: String) -> Bool {
        isRegularExpression(text) || text.contains("*,") || text.contains(":,") || TextDoubts.aboutVariable(in: text) != nil
    }

    private static func isRegularExpression(_ text: String) -> Bool { text.hasPrefix("^") || text.hasSuffix(":.*") }

    /// Returns whether `text` looks like a regular expression, a pattern of Redis's ACL, or a glob beyond the star.
    private static func hasSyntax(_ text: String) -> Bool {
        isRegularExpression(text) || text.hasPrefix("~") || text.hasSuffix("?") || text.contains(":[")
    }
}
