/// Errors in files that settings name and that are read at startup.
extension LoadedSettings {
    /// Returns `message` as an error of the setting that names a certificate or key file. It has no place if several settings name that file.
    package func tlsError(_ message: String, isAbout: (_ path: String) -> Bool) -> SettingsError {
        let keys = resolved.allKeys.filter { key in
            key.type == .path && key.path.contains("tls_") && resolved.path(of: key) == key.path && resolved.text(key).map(isAbout) == true
        }
        guard keys.count == 1 else { return SettingsError(.standard, key: "", message) }
        return SettingsError(resolved.source(of: keys[0]), key: keys[0].path, message)
    }
}
