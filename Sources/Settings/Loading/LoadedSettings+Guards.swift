import Access

extension Settings {
    /// Returns the texts of `warnings`, without the gaps that the operator has accepted.
    package func texts(ofWarnings warnings: [SettingsError]) -> [String] {
        let place: String? = http.gateway.isWebdis ? "A webdis.json takes no such lines: use flags, or `mastergate convert-config`" : nil
        return warnings.compactMap { warning in
            guard warning.isGap else { return warning.description }
            guard !client.acceptedGaps.contains(warning.key) else { return nil }
            let acceptance: String = "To accept this gap instead, add \(warning.key) to \(SettingKey.clientAcceptedGaps.path)"
            return [warning.description, RestartNote.sentence(about: warning.message), acceptance, place].compactMap(\.self).joined(separator: ". ")
        }
    }
}

extension LoadedSettings {
    package func allowlist(_ key: SettingKey) -> Allowlist { Allowlist(resolved[key].ranges) }

    /// Returns whether `key` has another value than its default.
    package func isWritten(_ key: SettingKey) -> Bool { resolved.isSet(key) && resolved[key] != resolved.without([key])[key] }
}
