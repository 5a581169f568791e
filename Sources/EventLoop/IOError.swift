import Glibc

/// A failed system call and its reason.
public struct IOError: Error, Sendable, Equatable, CustomStringConvertible {
    public let operation: String
    /// The `errno`; 0 if only ``detail`` gives the reason.
    public let code: Int32
    public let detail: String

    public init(_ operation: String, _ code: Int32) {
        self.operation = operation
        self.code = code
        detail = String(cString: strerror(code))
    }

    public init(_ operation: String, detail: String) {
        self.operation = operation
        code = 0
        self.detail = detail
    }

    /// Whether this machine lacks the address, or its whole family.
    public var isAboutMissingAddress: Bool { code == EADDRNOTAVAIL || code == EAFNOSUPPORT }

    /// Whether nothing came back from the peer's machine, as opposed to a refusal.
    public var isAboutSilence: Bool { [ETIMEDOUT, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENETDOWN].contains(code) }

    public var description: String { "\(operation): \(detail)" }
}
