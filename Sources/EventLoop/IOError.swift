import Glibc

/// A failed system call and its reason.
public struct IOError: Error, Sendable, Equatable, CustomStringConvertible {
    /// Why TLS has failed.
    public enum TLSFault: Sendable {
        case untrustedCertificate, expiredCertificate
        /// The certificate is for another name or address.
        case misnamedCertificate
        /// The peer wants a certificate of this side, or does not accept the one that it has got.
        case certificateRequired, certificateRejected
        /// The peer does not speak TLS.
        case plainText
        /// The peer has closed the connection during the handshake.
        case ended
        /// The peer has closed the connection without a closure alert, as a process does that is killed.
        case cutShort
    }

    public let operation: String
    /// The `errno`; 0 if only ``detail`` gives the reason.
    public let code: Int32
    public let detail: String
    public private(set) var tlsFault: TLSFault?

    public init(_ operation: String, _ code: Int32) {
        self.operation = operation
        self.code = code
        detail = String(cString: strerror(code))
    }

    public init(_ operation: String, detail: String, tlsFault: TLSFault? = nil) {
        self.tlsFault = tlsFault
        self.operation = operation
        code = 0
        self.detail = detail
    }

    /// Whether this machine lacks the address, or its whole family.
    public var isAboutMissingAddress: Bool { code == EADDRNOTAVAIL || code == EAFNOSUPPORT }

    /// Whether nothing came back from the peer's machine, as opposed to a refusal.
    public var isAboutSilence: Bool { [ETIMEDOUT, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENETDOWN].contains(code) }

    /// Whether the peer's machine says that nobody listens there.
    public var isRefusal: Bool { code == ECONNREFUSED }

    public var isReset: Bool { code == ECONNRESET || code == EPIPE }

    public var description: String { "\(operation): \(detail)" }
}
