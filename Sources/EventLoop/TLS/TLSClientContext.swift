import Bytes
import COpenSSL

/// What TLS connections to Redis or to the sentinels share: the trusted authorities and the client certificate.
public struct TLSClientContext: Sendable {
    private let context: TLSContext
    private let serverName: String?
    private let verifiesName: Bool

    /// - Parameters:
    ///   - authorityFile: PEM file of the certificate authorities that sign the servers' certificates; nil for the system's.
    ///   - identity: the client certificate for servers that ask for one.
    ///   - serverName: name that the servers' certificates must carry, instead of the host connected to.
    ///   - verifiesPeer: false accepts every certificate, which protects only against passive eavesdropping.
    ///   - verifiesName: false accepts every certificate that the authorities have signed.
    /// - Throws: ``IOError`` with the file's name and OpenSSL's message if a file cannot be used.
    public init(
        authorityFile: String?, identity: TLSIdentity? = nil, serverName: String? = nil, verifiesPeer: Bool = true,
        verifiesName: Bool = true, strength: TLSStrength = TLSStrength()
    ) throws(IOError) {
        context = try TLSContext(TLS_client_method(), strength)
        self.serverName = serverName
        self.verifiesName = verifiesPeer && verifiesName
        if let authorityFile {
            try context.trust(authorityFile: authorityFile)
        } else if verifiesPeer {
            try SystemAuthorities.share(with: context.pointer)
        }
        if let identity { try context.show(identity) }
        SSL_CTX_set_verify(context.pointer, verifiesPeer ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nil)
    }

    /// OpenSSL's store of the trusted authorities.
    var authorities: OpaquePointer? { SSL_CTX_get_cert_store(context.pointer) }

    /// Seconds until the client certificate expires; nil without one.
    public var certificateSecondsLeft: Int? { context.certificateSecondsLeft }

    static var libraryVersion: UnsafePointer<CChar> { OpenSSL_version(OPENSSL_VERSION) }

    /// Returns a client connection on `fd`. The certificate must be for `host` (a name or an IP address), unless the context sets
    /// another name or does not verify.
    func connection(fd: Int32, serverName host: String) throws(IOError) -> TLSConnection {
        let (connection, ssl) = try context.connection(fd)
        let written: String = serverName ?? host
        // RFC 6066, section 3, forbids a final dot.
        let name: String = DomainName.canonical(written)
        guard let parameters = SSL_get0_param(ssl) else { throw TLSConnection.error("TLS") }
        if X509_VERIFY_PARAM_set1_ip_asc(parameters, name) != 1 {
            ERR_clear_error()
            // An empty name would disable the check.
            guard !name.isEmpty || !verifiesName else { throw IOError("TLS server name", detail: "none is known") }
            guard name.isEmpty || SSL_set1_host(ssl, name) == 1 && mg_ssl_set_server_name(ssl, name) == 1 else {
                throw TLSConnection.error("TLS server name \(name)")
            }
            // Some certificates have the dot all the same.
            if written.count > name.count { SSL_add1_host(ssl, written) }
        }
        if !verifiesName {
            X509_VERIFY_PARAM_set1_host(parameters, nil, 0)
            X509_VERIFY_PARAM_set1_ip(parameters, nil, 0)
        }
        SSL_set_connect_state(ssl)
        return connection
    }
}
