import COpenSSL

/// A folder with the certificates of authorities. OpenSSL itself finds only the files whose names `openssl rehash` has made.
public struct AuthorityFolder {
    /// The name in a Secret of Kubernetes, whose `tls.crt` is no authority.
    private static let usualName: String = "ca.crt"

    private let path: String
    private let names: [String]

    /// Returns nil unless `path` is a folder that can be listed.
    public init?(_ path: String) {
        guard let names = try? BoundedFile.names(in: path) else { return nil }
        self.path = path
        self.names = names
    }

    public var isEmpty: Bool { !hasHashedNames && !files.contains { holdsCertificate($0) } }

    /// The files that OpenSSL must be told of. A folder that was prepared for OpenSSL may hold other certificates, which nobody has meant to trust.
    var files: [String] {
        let others: [String] = hasHashedNames ? [] : names.filter { name in [".crt", ".pem", ".cer"].contains(where: name.hasSuffix) }
        return (names.contains(Self.usualName) ? [Self.usualName] : others).map { "\(path)/\($0)" }
    }

    private var hasHashedNames: Bool {
        names.contains { name in
            let parts: [Substring] = name.split(separator: ".")
            return parts.count == 2 && parts[0].count == 8 && parts[0].allSatisfy(\.isHexDigit) && parts[1].allSatisfy(\.isNumber)
        }
    }

    private func holdsCertificate(_ file: String) -> Bool {
        guard let store = X509_STORE_new() else { return false }
        defer {
            X509_STORE_free(store)
            ERR_clear_error()
        }
        return X509_STORE_load_locations(store, file, nil) == 1
    }
}
