import Observability
import Servers

/// What a server may ask for, in the order in which it does. Each refusal hides the later ones, so the first names them all.
package enum ContactStep: Sendable, Comparable {
    case tls
    case authority
    case name
    case certificate
    case sentinelPassword
    case redisPassword

    /// Returns the step that `kind` stops at; nil if it is not about a missing setting.
    init?(stoppedBy kind: ServerFailure.Kind, of peer: ContactSettings.Peer, speaksTLS: Bool) {
        switch kind {
        case .closed: self = speaksTLS ? .certificate : .tls
        case .unreadable where !speaksTLS: self = .tls
        case .untrustedCertificate: self = .authority
        case .misnamedCertificate: self = .name
        case .certificateRequired, .certificateRejected: self = .certificate
        case .passwordRequired, .protectedMode: self = peer == .sentinel ? .sentinelPassword : .redisPassword
        default: return nil
        }
    }

    private var settings: String {
        switch self {
        case .tls: "tls"
        case .authority: "tls_ca"
        case .name: "tls_server_name or tls_verify: ca (if the certificates lack the addresses)"
        case .certificate: "tls_cert, tls_key"
        case .sentinelPassword: "sentinel.password"
        case .redisPassword: "redis.password"
        }
    }

    /// Returns what to add to the message about this step.
    ///
    /// - Parameter unset: the steps for which no setting is given.
    func outlook(towards peer: ContactSettings.Peer, unset: [ContactStep]) -> String {
        let isShared: Bool = peer == .sentinel && self <= .certificate
        let sharedSettings: String = self == .name ? "tls_server_name or tls_verify" : settings
        // A setting that is given and wrong is not cured by further ones.
        guard self == .tls || unset.contains(self) else { return isShared ? "; for Redis and the sentinels together, see \(sharedSettings)" : "" }
        let shared: String = isShared ? "; for Redis and the sentinels together, set \(sharedSettings)" : ""
        let later: [String] = unset.filter { $0 > self }.sorted().map(\.settings)
        return shared + (later.isEmpty ? "" : "; not set either, and often needed: " + later.joined(separator: ", "))
    }

    /// Returns the steps for the settings that the peer may ask for after this one.
    func laterSteps(_ contact: ContactSettings) -> [Fix.Step] {
        let group: String = contact.group
        return contact.unset.filter { $0 > self }.sorted().compactMap { step -> Fix.Step? in
            switch step {
            case .authority: "If your own authority has signed the certificates, set \(group).tls_ca to its PEM file."
            case .certificate: "If tls-auth-clients is yes, as it is by default, set \(group).tls_cert and \(group).tls_key."
            case .sentinelPassword: "If the sentinels have a password, set \(contact.login.password)."
            case .redisPassword where contact.peer == .redis: "If Redis has a password, set \(contact.login.password)."
            case .tls, .name, .redisPassword: nil
            }
        }
    }
}
