/// Reads the passwords that the systemd unit hands to the service, also where systemd's own copies are stale or missing.
///
/// systemd copies them once, when the service starts. On `systemctl reload` the unit makes fresh copies, which come first. Outside the service,
/// the originals come first, because they are what the next start or reload will use.
struct ServiceCredentials {
    private static let folder: String = "/run/credentials/mastergate.service"
    private static let freshFolder: String = "/run/mastergate-secrets"
    private static let originalFolder: String = "/etc/mastergate/secrets"

    private struct Unreadable: Error, CustomStringConvertible {
        let description: String
    }

    let environment: [String: String]
    let readFile: (String) throws -> [UInt8]

    /// Returns the content of any file; for one of the service's credentials, the current one.
    func read(_ path: String) throws -> [UInt8] {
        guard path.hasPrefix(Self.folder + "/") else { return try readFile(path) }
        let name: Substring = path.dropFirst(Self.folder.count)
        if environment["CREDENTIALS_DIRECTORY"] == Self.folder {
            return try (try? readFile(Self.freshFolder + name)) ?? readFile(path)
        }
        let original: String = Self.originalFolder + name
        do {
            return try readFile(original)
        } catch {
            if let copy: [UInt8] = try? readFile(path) { return copy }
            throw Unreadable(description: "outside the service it is read from \(original), which takes root: \(error)")
        }
    }
}
