import COpenSSL

/// What TLS connections from clients share: the server certificate, and the rules for client certificates.
public struct TLSServerContext: Sendable {
    /// Whether clients must show a certificate.
    public enum ClientCertificate: Sendable, Equatable {
        /// No certificate is requested.
        case ignored
        /// A certificate is optional, but must be signed by an authority in this PEM file.
        case optional(authorityFile: String)
        /// A certificate is required and must be signed by an authority in this PEM file.
        case required(authorityFile: String)

        fileprivate var authorityFile: String? {
            switch self {
            case .ignored: nil
            case .optional(let file), .required(let file): file
            }
        }
    }

    private let context: TLSContext
    let handshakeTimeoutMilliseconds: Int

    /// - Parameter offersHTTP2: whether the handshake may select HTTP/2 (``StreamSocket/hasAgreedOnHTTP2``).
    /// - Throws: ``IOError`` with the file's name and OpenSSL's message if a file cannot be used.
    public init(
        _ identity: TLSIdentity, clientCertificate: ClientCertificate, handshakeTimeoutMilliseconds: Int, strength: TLSStrength = TLSStrength(),
        offersHTTP2: Bool = false
    ) throws(IOError) {
        context = try TLSContext(TLS_server_method(), strength)
        self.handshakeTimeoutMilliseconds = handshakeTimeoutMilliseconds
        // A client that closes its side so still gets its replies, as from Redis. Requests show by themselves whether they are whole.
        mg_ssl_allow_bare_end(context.pointer)
        try context.show(identity)
        guard mg_ssl_keep_no_sessions(context.pointer) == 1 else { throw TLSConnection.error("TLS") }
        if offersHTTP2 { mg_ssl_offer_http2(context.pointer) }
        guard let file = clientCertificate.authorityFile else { return }
        try context.trust(authorityFile: file)
        // A client with several certificates chooses by the names of these authorities.
        SSL_CTX_set_client_CA_list(context.pointer, SSL_load_client_CA_file(file))
        var mode = SSL_VERIFY_PEER
        if case .required = clientCertificate { mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT }
        SSL_CTX_set_verify(context.pointer, mode, nil)
    }

    /// Seconds until the server certificate expires; negative once it has expired. Nil if unknown.
    public var certificateSecondsLeft: Int? { context.certificateSecondsLeft }

    func connection(fd: Int32, client: SocketAddress) throws(IOError) -> TLSConnection {
        let (connection, ssl) = try context.connection(fd)
        connection.client = client
        SSL_set_accept_state(ssl)
        return connection
    }
}
