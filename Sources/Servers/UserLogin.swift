/// Which logins work for an ACL user at one server.
package struct UserLogin {
    /// Why a login that works at one server fails at another.
    package enum Mismatch: String {
        case missing = "does not exist"
        case disabled = "is switched off"
        case otherPasswords = "has other passwords"
    }

    package let isEnabled: Bool
    package let takesAnyPassword: Bool
    /// Hashed once more, so that nothing of a password is kept.
    private let passwords: Set<String>

    package init(flags: [String], passwordHashes: [String]) {
        isEnabled = flags.contains("on")
        takesAnyPassword = flags.contains("nopass")
        passwords = Set(passwordHashes.map(Self.trace))
    }

    /// Returns what may be kept of a password's hash in ACL LIST.
    package static func trace(ofHash hash: String) -> String { "\(hash.hashValue)" }

    package func accepts(trace: String) -> Bool { isEnabled && (takesAnyPassword || passwords.contains(trace)) }

    /// Returns nil if every login that works for this user works for the user of the same name at another server.
    package func mismatch(with other: UserLogin?) -> Mismatch? {
        guard let other else { return .missing }
        guard other.isEnabled else { return .disabled }
        return other.takesAnyPassword || !takesAnyPassword && passwords.isSubset(of: other.passwords) ? nil : .otherPasswords
    }
}
