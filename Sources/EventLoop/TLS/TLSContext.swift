import COpenSSL
import Glibc

/// Certificate and key files that identify one side.
public struct TLSIdentity: Sendable, Equatable {
    /// PEM file of the certificate, followed by its intermediate certificates.
    public var certificateFile: String
    /// PEM file of the certificate's private key, unencrypted.
    public var keyFile: String

    public init(certificateFile: String, keyFile: String) {
        self.certificateFile = certificateFile
        self.keyFile = keyFile
    }

    /// Whether every user of this machine can read the key.
    public var isKeyReadableByAll: Bool {
        var status = stat()
        return stat(keyFile, &status) == 0 && status.st_mode & S_IROTH != 0
    }
}

/// The accepted versions and ciphers of TLS.
public struct TLSStrength: Sendable, Equatable {
    /// Whether TLS 1.2 is refused.
    public var isModernOnly: Bool
    /// OpenSSL's cipher list for TLS 1.2; empty for OpenSSL's default.
    public var ciphers: String
    /// The same for TLS 1.3.
    public var ciphersuites: String

    /// The defaults allow only forward secrecy and authenticated encryption.
    public init(isModernOnly: Bool = false, ciphers: String = "ECDHE+AESGCM:ECDHE+CHACHA20", ciphersuites: String = "") {
        self.isModernOnly = isModernOnly
        self.ciphers = ciphers
        self.ciphersuites = ciphersuites
    }
}

/// The common part of the client and server contexts. It never changes after its setup, so all threads may share it
/// (openssl-threads(7)).
struct TLSContext: Sendable {
    private let handle: SharedHandle

    /// - Parameter method: the side in OpenSSL's terms: `TLS_client_method()` or `TLS_server_method()`.
    init(_ method: OpaquePointer?, _ strength: TLSStrength) throws(IOError) {
        ERR_clear_error()
        guard let context = SSL_CTX_new(method) else { throw TLSConnection.error("TLS") }
        handle = SharedHandle(context) { SSL_CTX_free($0) }
        mg_ssl_prepare(context)
        guard mg_ssl_set_strength(context, strength.isModernOnly ? 1 : 0, strength.ciphers, strength.ciphersuites) == 1 else {
            throw TLSConnection.error("tls_ciphers (\(strength.ciphers)) or tls_ciphersuites (\(strength.ciphersuites))")
        }
    }

    var pointer: OpaquePointer { handle.pointer }

    /// Trusts certificates signed by the authorities in `file`: a PEM file, or an ``AuthorityFolder``.
    func trust(authorityFile file: String) throws(IOError) {
        var status = stat()
        let isFolder = stat(file, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
        guard SSL_CTX_load_verify_locations(pointer, isFolder ? nil : file, isFolder ? file : nil) == 1 else {
            let error = TLSConnection.error("TLS authority file \(file)")
            throw IOError(error.operation, detail: "\(error.detail); name a readable file with the CA's certificate in PEM format")
        }
        // A private key may stand beside the certificates.
        for certificate in AuthorityFolder(file)?.files ?? [] { SSL_CTX_load_verify_locations(pointer, certificate, nil) }
        ERR_clear_error()
        // What is in the file is trusted even if another authority has signed it, as in curl and Go.
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(pointer), UInt(X509_V_FLAG_PARTIAL_CHAIN))
    }

    /// Sets the certificate shown to the peer.
    func show(_ identity: TLSIdentity) throws(IOError) {
        guard SSL_CTX_use_certificate_chain_file(pointer, identity.certificateFile) == 1 else {
            throw TLSConnection.error("TLS certificate file \(identity.certificateFile)")
        }
        var isEncrypted: Int32 = 0
        guard mg_ssl_use_key(pointer, identity.keyFile, &isEncrypted) == 1 else {
            let error: IOError = TLSConnection.error("TLS key file \(identity.keyFile)")
            let cure: String = "the key is encrypted, and Mastergate takes no passphrase; `openssl pkey -in KEY -out COPY` writes a copy without one"
            throw isEncrypted == 0 ? error : IOError(error.operation, detail: cure)
        }
        // OpenSSL keeps a key of another type beside the certificate, without comparing them.
        guard SSL_CTX_check_private_key(pointer) == 1 else {
            ERR_clear_error()
            throw IOError("TLS key file \(identity.keyFile)", detail: "the key is of another type than the certificate; renew both together")
        }
    }

    /// Seconds until the own certificate expires, and negative afterwards; nil without one.
    var certificateSecondsLeft: Int? {
        let seconds = mg_ssl_certificate_seconds_left(pointer)
        return seconds == .min ? nil : Int(seconds)
    }

    /// Returns a connection on `fd`, along with its OpenSSL object.
    func connection(_ fd: Int32) throws(IOError) -> (connection: TLSConnection, ssl: OpaquePointer) {
        ERR_clear_error()
        guard let ssl = SSL_new(pointer) else { throw TLSConnection.error("TLS") }
        let connection = TLSConnection(ssl)
        guard SSL_set_fd(ssl, fd) == 1 else { throw TLSConnection.error("TLS") }
        return (connection, ssl)
    }
}
