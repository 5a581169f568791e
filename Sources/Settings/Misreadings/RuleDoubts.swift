import Access

/// Finds the rules that a comma has cut in two, and the patterns that are no globs of what they mean. It shows no text of a rule, which may hold a password.
struct RuleDoubts {
    /// These give somebody more than was meant.
    private(set) var cuts: [String] = []
    private(set) var patterns: [String] = []

    init(_ items: [SettingEntry.Item]) {
        // The last rule before these commas that holds only for some clients.
        var limited: (number: Int, rule: CommandRule)?
        for (number, item) in zip(1..., items) {
            guard let rule = try? CommandRule(parsing: item.text) else { return }
            if !item.followsComma { limited = nil }
            if let limited, let lost: String = Self.condition(of: limited.rule, lostBy: rule), Self.grants(rule) {
                cuts.append(
                    "a comma ends rule \(limited.number), so rule \(number) holds for everybody, without the \(lost) of rule \(limited.number). "
                        + "If both are one rule, write a space for the comma. "
                        + "Otherwise write the rules as a list of quoted texts")
            }
            if rule.login != nil || rule.range != nil { limited = (number, rule) }
            let patterns: [String] = ((rule.keyPatterns ?? []) + (rule.channelPatterns ?? [])).map { String(decoding: $0, as: UTF8.self) }
            if patterns.contains(where: PatternDoubts.isNoGlob) {
                self.patterns.append(
                    "a pattern of rule \(number) is read as one glob, not as a regular expression, a list or a variable. Write ~app:* ~web:*")
            } else if patterns.contains(where: { $0.hasSuffix(":") }) {
                self.patterns.append(
                    "a pattern of rule \(number) ends in a colon, so it is read as one whole name. Add a * for all names with that prefix")
            }
        }
    }

    private static func condition(of former: CommandRule, lostBy rule: CommandRule) -> String? {
        guard rule.login == nil else { return nil }
        if former.login != nil { return "login" }
        return rule.range == nil ? "network" : nil
    }

    /// Keys, channels, databases and a user replace those of earlier rules, so they can grant too.
    private static func grants(_ rule: CommandRule) -> Bool {
        !rule.allowed.isEmpty || rule.keyPatterns != nil || rule.channelPatterns != nil || rule.databases != nil || rule.redisUser != nil
    }
}
