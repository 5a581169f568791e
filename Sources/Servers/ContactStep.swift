/// What a server may ask for, in the order in which it does. Each refusal hides the later ones, so the first names them all.
package enum ContactStep: Sendable, Comparable {
    case tls
    case authority
    case name
    case certificate
    case sentinelPassword
    case redisPassword

    /// Returns the step that `kind` stops at; nil if it is not about a missing setting.
    init?(stoppedBy kind: ServerFailure.Kind, of peer: TroubleCause.Peer, speaksTLS: Bool) {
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
    func outlook(towards peer: TroubleCause.Peer, unset: [ContactStep]) -> String {
        let isShared: Bool = peer == .sentinel && self <= .certificate
        let sharedSettings: String = self == .name ? "tls_server_name or tls_verify" : settings
        // A setting that is given and wrong is not cured by further ones.
        guard self == .tls || unset.contains(self) else { return isShared ? "; for Redis and the sentinels together, see \(sharedSettings)" : "" }
        let shared: String = isShared ? "; for Redis and the sentinels together, set \(sharedSettings)" : ""
        let later: [String] = unset.filter { $0 > self }.sorted().map(\.settings)
        return shared + (later.isEmpty ? "" : "; not set either, and often needed: " + later.joined(separator: ", "))
    }
}
