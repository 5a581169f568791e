/// Explains why a sentinel or a Redis server is unusable, and names the setting to check. Pure.
///
/// Most such problems are configuration mistakes, and each server words them in its own way.
package enum TroubleCause {
    package enum Peer: String, Sendable {
        case sentinel
        case redis
    }

    /// How the peer was contacted.
    package struct Manner: Sendable {
        package var showsPassword: Bool
        package var speaksTLS: Bool
        /// The setting with the addresses of the servers.
        package var addresses = "upstream"
        /// The settings with the user and password, if not `redis.user` and `redis.password` or those of the sentinels.
        package var credentials: String?
        /// Whether its address is no mistake in a setting: the sentinels named it, or it has answered there.
        package var isAddressTrusted: Bool
        /// The steps for which no setting is given.
        package var unset: [ContactStep] = []
        private(set) var isUnproven = false
        private(set) var isAnnounced = false

        /// Returns the manner towards a peer that has never answered, where a mistake in the settings is the likely cause.
        ///
        /// - Parameter isAnnounced: whether its address comes from another server, not from a setting.
        package func unproven(_ isUnproven: Bool, isAnnounced: Bool = false) -> Manner {
            var manner = self
            (manner.isUnproven, manner.isAnnounced) = (isUnproven, isUnproven && isAnnounced)
            return manner
        }

        package init(showsPassword: Bool, speaksTLS: Bool, credentials: String? = nil, isAddressTrusted: Bool = false) {
            self.showsPassword = showsPassword
            self.speaksTLS = speaksTLS
            self.credentials = credentials
            self.isAddressTrusted = isAddressTrusted
        }
    }

    /// Returns the likely cause of `failure`; nil if there are many.
    package static func words(_ failure: ServerFailure, of peer: Peer, _ manner: Manner) -> String? {
        guard let cause: String = cause(of: failure, at: peer, manner) else { return nil }
        guard manner.isUnproven, let step: ContactStep = ContactStep(stoppedBy: failure.kind, of: peer, speaksTLS: manner.speaksTLS) else {
            return cause
        }
        return cause + step.outlook(towards: peer, unset: manner.unset)
    }

    private static func cause(of failure: ServerFailure, at peer: Peer, _ manner: Manner) -> String? {
        let group = peer.rawValue
        let who = peer == .sentinel ? "the sentinel" : "Redis"
        let addresses = peer == .sentinel ? "sentinel.addresses" : "the setting \(manner.addresses)"
        let credentials = manner.credentials ?? "\(group).user and \(group).password"
        let certificate = "\(group).tls_cert and \(group).tls_key"
        return switch failure.kind {
        case .unresolved: "the name is not known here" + (manner.isAnnounced ? "; \(announcedAddressCure)" : ": see \(addresses)")
        case .refused where manner.isAnnounced: "nobody listens there; \(announcedAddressCure)"
        case .refused: "nobody listens there: " + (manner.isAddressTrusted ? "does Redis run?" : "see \(addresses)")
        case .timedOut where manner.isAnnounced: "it does not answer; \(announcedAddressCure)"
        case .timedOut where manner.speaksTLS: "\(who) does not answer; if it does not speak TLS at this port, see \(group).tls"
        case .closed where manner.isUnproven:
            "\(who) closes the connection without an answer, and may require "
                + (manner.speaksTLS ? "a client certificate (\(certificate)), or no TLS (\(group).tls)" : "TLS: see \(group).tls")
        case .ownPort:
            "this is Mastergate's own port: "
                + (manner.isAddressTrusted
                    ? "correct the address that is announced for Redis, or set redis.address_map" : "see \(addresses) and listen.address")
        case .unreadable where !manner.speaksTLS: "\(who) may require TLS: see \(group).tls"
        case .untrustedCertificate: "the certificate of \(who) is not trusted: see \(group).tls_ca"
        case .misnamedCertificate:
            "the certificate of \(who) is not trusted for this name or address: set \(group).tls_server_name to a name that it has, "
                + "or tls_verify: ca to check only who signed it"
        case .expiredCertificate:
            "the certificate of \(who), or of its authority, has expired: renew it, and "
                + (peer == .sentinel ? "restart the sentinel" : "load it with CONFIG SET tls-cert-file; a restart can lose data")
        case .certificateRequired: "\(who) wants a client certificate: set \(certificate)"
        case .certificateRejected:
            "\(who) ends the handshake, most likely for a client certificate that is missing or that it does not accept: see \(certificate)"
        case .plainText: "\(who) does not speak TLS at this port: see \(group).tls"
        case .passwordRequired where !manner.showsPassword:
            "\(who) wants a password: set \(group).password"
                + (manner.addresses == "cluster" ? ", or \(group).watch_password if clients are to bring their own" : "")
        case .wrongPassword, .passwordRequired: "\(who) refuses the password: see \(credentials)"
        case .needlessPassword: "\(who) has no password, so \(group).password is not needed"
        case .protectedMode: "\(who) is in protected mode, which accepts only local clients: give it a password, and set \(group).password"
        case .tooManyClients: "\(who) has no room for another connection: raise its maxclients"
        case .loading: "Redis is loading its data"
        case .forbidden:
            "\(who) does not let \(credentials.prefix { $0 != " " }) do what is needed (\(failure)); `mastergate doctor --acl` prints the rights"
        case .unknownCommand where peer == .sentinel:
            "this is a Redis server, not a sentinel: sentinel.addresses must name sentinels, which usually listen on port 26379"
        case .clusterDisabled: "this server is not a node of a Redis Cluster: name it in the setting upstream, not in cluster"
        case .timedOut, .closed, .unreadable, .unknownCommand, .failoverImpossible, .other: nil
        }
    }

    package static let announcedAddressCure =
        "if it runs, but cannot be reached from here at the address that it announces, set redis.address_map, "
        + "or its announce-ip (replica-announce-ip, sentinel announce-ip, cluster-announce-ip)"

    /// Most names listed.
    private static let namesMax = 10

    /// Returns the message for a master that the sentinels do not monitor.
    package static func unknownMaster(_ name: String, known: [String]) -> String {
        let names =
            known.isEmpty
            ? "none" : known.prefix(namesMax).joined(separator: ", ") + (known.count > namesMax ? " and \(known.count - namesMax) more" : "")
        return "the sentinels know no master \(name); they know: \(names); see sentinel.master_names"
    }
}
