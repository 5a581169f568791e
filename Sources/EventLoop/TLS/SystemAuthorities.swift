import COpenSSL
import Glibc
import Synchronization

/// The system's certificate authorities, in one store for all contexts. A copy takes about a megabyte, and a context lives as long as any of
/// its connections, so each reload would add one.
enum SystemAuthorities {
    private struct Store: Sendable {
        let handle: SharedHandle
        let stamps: [FileStamp?]

        init(_ stamps: [FileStamp?]) throws(IOError) {
            guard let pointer = X509_STORE_new() else { throw TLSConnection.error(SystemAuthorities.subject) }
            handle = SharedHandle(pointer) { X509_STORE_free($0) }
            self.stamps = stamps
            guard X509_STORE_set_default_paths(pointer) == 1 else { throw TLSConnection.error(SystemAuthorities.subject) }
        }
    }

    private static let subject: String = "the system's TLS authorities"
    private static let current: Mutex<Store?> = Mutex(nil)

    /// Lets `context` trust them, as their file and folders are now. Nothing may be added to the context's authorities afterwards.
    static func share(with context: OpaquePointer) throws(IOError) {
        let stamps: [FileStamp?] = paths.map(FileStamp.init)
        let unchanged: Store? = current.withLock { $0?.stamps == stamps ? $0 : nil }
        let store: Store = if let unchanged { unchanged } else { try Store(stamps) }
        current.withLock { $0 = store }
        withExtendedLifetime(store) { SSL_CTX_set1_cert_store(context, store.handle.pointer) }
    }

    /// The file and the folders that OpenSSL reads, with the files in those folders. `SSL_CERT_FILE` and `SSL_CERT_DIR` can name others.
    private static var paths: [String] {
        let file: String = String(cString: UnsafePointer(getenv(X509_get_default_cert_file_env())) ?? X509_get_default_cert_file())
        let list: String = String(cString: UnsafePointer(getenv(X509_get_default_cert_dir_env())) ?? X509_get_default_cert_dir())
        let folders: [String] = list.split(separator: ":").map(String.init)
        return [file] + folders.flatMap { folder in [folder] + ((try? BoundedFile.names(in: folder)) ?? []).sorted().map { "\(folder)/\($0)" } }
    }
}
