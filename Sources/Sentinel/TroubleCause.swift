import RESP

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

    /// Returns the cause of `text`, an error of the peer or of the connection to it; nil if it is not recognised.
    package static func words(_ text: String, of peer: Peer, _ manner: Manner) -> String? {
        let group = peer.rawValue
        let who = peer == .sentinel ? "the sentinel" : "Redis"
        return if let word = credentials(text, who, group, manner) {
            word
        } else if text.contains("protected mode") || text.hasPrefix("DENIED") {
            "\(who) is in protected mode, which accepts only local clients: give it a password, and set \(group).password"
        } else if text.hasPrefix(tooManyClients) {
            "\(who) has no room for another connection: raise its maxclients"
        } else if text.hasPrefix("LOADING") {
            "Redis is loading its data"
        } else if text.hasPrefix("NOPERM") {
            "\(who) does not let \(manner.credentials?.prefix { $0 != " " } ?? "\(group).user") do what is needed (\(text)); `mastergate doctor --acl` prints the rights"
        } else if peer == .sentinel, text.hasPrefix("ERR unknown command") {
            "this is a Redis server, not a sentinel: sentinel.addresses must name sentinels, which usually listen on port 26379"
        } else if text.contains("cluster support disabled") {
            "this server is not a node of a Redis Cluster: name it in the setting upstream, not in cluster"
        } else {
            unreachable(text.lowercased(), manner) ?? handshake(text.lowercased(), who, group, manner) ?? connection(text, who, group, manner)
        }
    }

    /// Returns the cause of `text` if it shows that a Redis server is there, and turns connections away.
    package static func refusal(_ text: String, _ manner: Manner) -> String? {
        let isRefusal = [tooManyClients, "certificate", "wrong version number", "protected mode"].contains { text.contains($0) }
        return isRefusal ? words(text, of: .redis, manner) : nil
    }

    package static let tooManyClients = "ERR max number of clients"
    package static let announcedAddressCure =
        "if it runs, but cannot be reached from here at the address that it announces, set redis.address_map, "
        + "or its announce-ip (replica-announce-ip, sentinel announce-ip, cluster-announce-ip)"
    package static let silence = "no answer in time"
    package static let sentinelAsServer = "this is a sentinel, not a Redis server: name it in sentinel.addresses"

    private static func unreachable(_ text: String, _ manner: Manner) -> String? {
        let signs = ["refused", "timed out", "no answer in time", "unreachable", "no route", "not known", "no address", "name resolution"]
        guard manner.isAnnounced, signs.contains(where: { text.contains($0) }) else { return nil }
        let what = text.contains("refused") ? "nobody listens there" : text.contains("resol") ? "the name is not known here" : "it does not answer"
        return "\(what); \(announcedAddressCure)"
    }

    private static func handshake(_ text: String, _ who: String, _ group: String, _ manner: Manner) -> String? {
        let ours = "\(group).tls_cert and \(group).tls_key"
        if text.contains("certificate required") { return "\(who) wants a client certificate: set \(ours)" }
        if text.contains("alert"), ["unknown ca", "certificate", "handshake failure"].contains(where: { text.contains($0) }) {
            return "\(who) ends the handshake, most likely for a client certificate that is missing or that it does not accept: see \(ours)"
        }
        guard manner.isUnproven, text.contains("reset by peer") || text.hasPrefix("closed by") || text.contains("broken pipe") else { return nil }
        return "\(who) closes the connection without an answer, and may require "
            + (manner.speaksTLS ? "a client certificate (\(ours)), or no TLS (\(group).tls)" : "TLS: see \(group).tls")
    }

    private static func credentials(_ text: String, _ who: String, _ group: String, _ manner: Manner) -> String? {
        let refusal = "\(who) refuses the password: see \(manner.credentials ?? "\(group).user and \(group).password")"
        if text.hasPrefix("WRONGPASS") || text.hasPrefix("ERR invalid password") { return refusal }
        if text.hasPrefix("NOAUTH") || text.contains("unauthenticated") {
            let other = manner.addresses == "cluster" ? ", or \(group).watch_password if clients are to bring their own" : ""
            return manner.showsPassword ? refusal : "\(who) wants a password: set \(group).password\(other)"
        }
        guard NeedlessPassword.isMeant(by: text) else { return nil }
        return "\(who) has no password, so \(group).password is not needed"
    }

    private static func connection(_ text: String, _ who: String, _ group: String, _ manner: Manner) -> String? {
        let text = text.lowercased()
        let addresses = group == "sentinel" ? "sentinel.addresses" : "the setting \(manner.addresses)"
        if text.contains("certificate") {
            return "the certificate of \(who == "Redis" ? "Redis" : "the sentinel") is not trusted: see \(group).tls_ca and \(group).tls_server_name"
        }
        if text.contains("wrong version number") || text.contains("packet length too long") || text.contains("unexpected message") {
            return "\(who) does not speak TLS at this port: see \(group).tls"
        }
        if text.contains("connection refused") {
            return manner.isAddressTrusted ? "nobody listens there: does Redis run?" : "nobody listens there: see \(addresses)"
        }
        if text.contains("name or service not known") || text.contains("no address associated")
            || text.contains("temporary failure in name resolution")
        {
            return "the name is not known here: see \(addresses)"
        }
        if manner.speaksTLS, text.contains("timed out") || text.contains("no answer in time") {
            return "\(who) does not answer; if it does not speak TLS at this port, see \(group).tls"
        }
        guard !manner.speaksTLS, text.contains("tls") || text.hasPrefix("unreadable reply") else { return nil }
        return "\(who) may require TLS: see \(group).tls"
    }

    /// Returns whether `text` only reports the end of the connection that follows a refusal.
    package static func isConsequence(_ text: String) -> Bool {
        text.hasPrefix("closed by") || text.hasPrefix("ERR Protocol error: unauthenticated") || text.hasPrefix("NOAUTH")
            || text.contains("reset by peer")
    }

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
