import Access

extension SettingKey {
    /// The settings that limit who may connect, or what a client may do.
    static let guards: [SettingKey] = [
        clientPassword, clientPasswords, clientAllow, listenAllow, listenSentinelPassword, listenTLS.clientAuthority, httpPassword, httpPasswords,
        httpAllow, httpForwardedAllow, httpToken, httpReadOnlyToken, httpTokens, httpACL, httpACLDefault, httpTLS.clientAuthority, adminAllow,
        adminToken,
    ]

    /// The guards that `client.accepted_gaps` can do without.
    static let acceptableGaps: [String] = [clientPassword, httpPassword, httpTrustedProxies].map(\.path)

    private static let guardPaths: Set<String> = Set(guards.map(\.path))

    var isGuard: Bool { Self.guardPaths.contains(scope?.base ?? path) }
    fileprivate var holdsSecrets: Bool { type.isSecret || path == Self.httpTokens.path }
}

/// Finds the guards that are lost before they become settings: empty ones, and those that a stronger source replaces.
struct GuardEntries {
    /// Weakest source first.
    let all: [SettingEntry]

    /// Returns whether `entry` counts as not given. That is how an unset variable arrives, which must not erase the secret of a file.
    static func isMissingSecret(_ entry: SettingEntry) -> Bool { entry.key.holdsSecrets && entry.isEmpty && !entry.source.isFile }

    /// See ``ResolvedSettings/isPrinted``.
    var isPrinted: Bool { Set(all.filter(\.source.isFile).map(\.key.path)).isSuperset(of: SettingKey.guards.map(\.path)) }

    var remarks: [SettingsError] {
        let winners: [String: SettingEntry] = Dictionary(all.filter { !Self.isMissingSecret($0) }.map { ($0.key.path, $0) }) { _, later in later }
        let isPrinted: Bool = isPrinted
        return all.compactMap { entry in
            let winner: SettingEntry = winners[entry.key.path] ?? entry
            if Self.isMissingSecret(entry), !winner.isEmpty {
                return .warning(entry.source, key: entry.key.path, "is empty, so the value of \(winner.source) stays in force. Remove one of the two")
            }
            guard entry.key.isGuard else { return nil }
            guard entry.isEmpty else { return Self.replacement(of: entry, by: winner) }
            let hasSubstitute: Bool = Self.substitutes(for: entry.key).contains { winners[$0]?.isEmpty == false }
            guard winner.isEmpty, !hasSubstitute, !(isPrinted && entry.source.isFile) else { return nil }
            return .gap(entry.source, key: entry.key.path, "is empty, so it keeps nobody out. Give it a value, or remove it")
        }
    }

    /// Returns the paths of the settings beside which an empty `key` only means one login fewer.
    private static func substitutes(for key: SettingKey) -> [String] {
        if key.path.hasSuffix(".passwords") { return [String(key.path.dropLast())] }
        if key.path.hasSuffix(".password") { return [key.path + "s"] }
        let tokens: [String] = [SettingKey.httpToken, .httpReadOnlyToken, .httpTokens].map(\.path)
        return tokens.contains(key.path) ? tokens + [SettingKey.httpPassword, .httpPasswords, .clientPassword, .clientPasswords].map(\.path) : []
    }

    private static func replacement(of entry: SettingEntry, by winner: SettingEntry) -> SettingsError? {
        var ignored: [SettingsError] = []
        guard entry.source != winner.source, let value = entry.value(&ignored), value != winner.value(&ignored) else { return nil }
        let admitsEverybody: Bool = entry.key.type == .ranges && !Allowlist(value.ranges).isLimiting
        let isDefault: Bool = value == SettingEntry(entry.key, text: entry.key.defaultText, .standard).value(&ignored)
        guard !admitsEverybody, !isDefault else { return nil }
        return .warning(entry.source, key: entry.key.path, "is not in force, because \(winner.source) replaces it. Write the setting in one place")
    }
}
