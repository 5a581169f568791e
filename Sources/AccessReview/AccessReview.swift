import Settings

/// Finds the settings that admit more than they appear to, by asking the gateway's own rules.
package enum AccessReview {
    package static func remarks(about loaded: LoadedSettings) -> [SettingsError] {
        let table: AccessTable = AccessTable(loaded.settings)
        return OpenData(table, loaded.resolved).gaps + LooseRules(loaded, table.audiences).remarks + UnknownRuleCommands(loaded: loaded).remarks
            + SharedSecrets.refusals(in: loaded) + [RefusedScripts.warning(loaded.settings)].compactMap(\.self)
    }
}
