/// The difference between the active settings and newly loaded ones, and whether it can take effect without a restart.
package struct SettingsChange: Sendable {
    /// The changed settings, in the order of ``SettingKey/all``.
    package let keys: [SettingKey]
    /// Why the changes cannot be applied: settings that require a restart. Empty if all can be.
    package let errors: [SettingsError]

    package init(from old: LoadedSettings, to new: LoadedSettings) {
        let changed = (SettingKey.all + SettingKey.fileKeys + Self.scopedKeys(old, new)).filter {
            // The content of the token file counts as part of the setting.
            if $0.path == SettingKey.httpTokens.path, old.settings.http.gateway.tokens != new.settings.http.gateway.tokens { return true }
            if old.resolved.isSet($0) != new.resolved.isSet($0), old.resolved.hasImplicitDefault($0) || new.resolved.hasImplicitDefault($0) {
                return true
            }
            return $0.type == .secret || $0.type == .secrets
                ? old.resolved.secrets($0) != new.resolved.secrets($0) : old.resolved.value(of: $0) != new.resolved.value(of: $0)
        }
        var errors = changed.filter { !$0.isReloadable }.map {
            SettingsError(new.resolved.source(of: $0), key: $0.path, "changes with a restart only; it was \(old.resolved[$0].yaml(as: $0.type))")
        }
        // Adding or removing a password or an allowlist can change where we listen, which requires a restart.
        let doors: [(SettingKey, (Settings) -> [ListenAddress])] = [
            (.listenAddress, { $0.listen.effectiveAddresses }), (.listenTLS.address, { $0.listen.effectiveTLSAddresses }),
            (.httpAddress, { $0.http.effectiveAddresses }), (.httpTLS.address, { $0.http.effectiveTLSAddresses }),
            (.adminAddress, { $0.admin.effectiveAddresses }),
        ]
        for (key, addresses) in doors where errors.isEmpty && addresses(old.settings) != addresses(new.settings) {
            let reason = "would listen on another address, because a password or an allowlist was added or removed: that changes with a restart only"
            errors.append(SettingsError(new.resolved.source(of: key), key: key.path, reason))
        }
        // Routes at the top of the file say where an address without a name leads, so that is no accident.
        let isRouted = !new.resolved[.routes].routes.isEmpty
        if errors.isEmpty, !isRouted, let error = Self.movedAddress(old.settings, new) { errors.append(error) }
        keys = changed
        self.errors = errors
    }

    /// Returns an error if addresses without a name would lead to another service, although the former one still exists. Its clients
    /// would read and write another master's data.
    private static func movedAddress(_ old: Settings, _ new: LoadedSettings) -> SettingsError? {
        guard let address = new.settings.unnamedAddresses.first, let former = old.services.first, let first = new.settings.services.first,
            first.name != former.name, new.settings.service(named: former.name) != nil
        else { return nil }
        let key = new.resolved.scopedKeys.first { $0.scope?.name == first.name }
        return SettingsError(
            key.map { new.resolved.source(of: $0) } ?? .standard, key: key?.path ?? SettingKey.listenAddress.path,
            "\(address) has no name, and would lead to \(first.name) instead of \(former.name): that changes with a restart only. "
                + "Name the address, or put \(former.name) first")
    }

    /// Returns the settings of pools and services from both configurations.
    private static func scopedKeys(_ old: LoadedSettings, _ new: LoadedSettings) -> [SettingKey] {
        let before = Set(old.resolved.scopedKeys.map(\.path))
        return old.resolved.scopedKeys + new.resolved.scopedKeys.filter { !before.contains($0.path) }
    }
}
