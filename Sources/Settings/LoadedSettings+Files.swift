/// Checks of files that settings name and that are read at startup.
extension LoadedSettings {
    /// Returns an error for each certificate or key file that cannot be read.
    package func unreadableFiles(_ readFile: (String) throws -> [UInt8]) -> [SettingsError] {
        resolved.allKeys.compactMap { key in
            guard key.type == .path, key.path.contains("tls_"), resolved.path(of: key) == key.path, let path = resolved.text(key) else { return nil }
            do {
                _ = try readFile(path)
                return nil
            } catch {
                return SettingsError(resolved.source(of: key), key: key.path, "\(error)")
            }
        }
    }
}
