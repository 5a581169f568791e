/// The names of the two settings of a login.
package struct LoginSettings: Sendable, Hashable, CustomStringConvertible {
    private let prefix: String

    /// - Parameter prefix: as in `redis.` or `redis.watch_`.
    package init(prefix: String) { self.prefix = prefix }

    var user: String { prefix + "user" }
    var password: String { prefix + "password" }
    package var description: String { "\(user) and \(password)" }
}

/// How a sentinel or a Redis server is contacted, and what the settings for that are called.
package struct ContactSettings: Sendable {
    package enum Peer: String, Sendable {
        case sentinel
        case redis
    }

    let peer: Peer
    package let showsPassword: Bool
    let speaksTLS: Bool
    /// The section with the settings for TLS.
    package var group: String
    /// The setting with the addresses, as it stands in a sentence.
    package var addresses: String
    package var login: LoginSettings
    /// Nil for the default user.
    package var user: String?
    package var isCluster: Bool = false
    /// Whether the address is no mistake in a setting: the sentinels named it, or the server has answered there.
    package var isAddressTrusted: Bool = false
    /// The steps for which no setting is given.
    package var unset: [ContactStep] = []
    private(set) var isUnproven: Bool = false
    private(set) var isAnnounced: Bool = false

    package init(_ peer: Peer, showsPassword: Bool, speaksTLS: Bool) {
        self.peer = peer
        self.showsPassword = showsPassword
        self.speaksTLS = speaksTLS
        group = peer.rawValue
        addresses = peer == .sentinel ? "sentinel.addresses" : "the setting upstream"
        login = LoginSettings(prefix: "\(peer.rawValue).")
    }

    /// Returns the contact with a peer that has never answered, where a mistake in the settings is the likely cause.
    ///
    /// - Parameter isAnnounced: whether its address comes from another server, not from a setting.
    package func unproven(_ isUnproven: Bool, isAnnounced: Bool = false) -> ContactSettings {
        var contact: ContactSettings = self
        contact.isUnproven = isUnproven
        contact.isAnnounced = isUnproven && isAnnounced
        return contact
    }
}
