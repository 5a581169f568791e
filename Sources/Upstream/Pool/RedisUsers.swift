import Access
import Bytes
import Forwarding

/// The users of one pool: the proxy's own, and those that clients have logged in as, so that links can be opened for them. Passwords are kept
/// in memory only, and never shown.
///
/// The number of a pair of user and password is never reused. There is a limit for pairs: unused ones make room for new ones.
/// Those of the configuration (`user=` in `http.acl`) do not count.
public final class RedisUsers {
    /// Redis's error for clients without a password, if it requires one.
    public static let wantsPassword = "NOAUTH Authentication required."

    private struct Identity {
        let number: Int
        let user: [UInt8]?
        let password: Secret
        /// Number of connected clients that use it.
        var holderCount = 0
        /// The identity that a client had before this one.
        var introducer: Int?
        /// Whether links first authenticate as that one, because this user may not select the database.
        var isIntroduced = false
        var isConfigured: Bool
    }

    /// Oldest first.
    private var identities: [Identity] = []
    private var lastNumber = 0
    private unowned let pool: UpstreamPool
    /// The proxy's own user and password: identity 0.
    var login: ChangingLogin

    init(_ pool: UpstreamPool) { (self.pool, login) = (pool, ChangingLogin(pool.settings.login)) }

    /// Returns the number of a pair that Redis has accepted; nil if clients use as many as are allowed.
    ///
    /// - Parameter isConfigured: whether the pair is from the configuration.
    public func identity(user: [UInt8]?, password: [UInt8], isConfigured: Bool = false) -> Int? {
        if isOwn(user: user, password: password) { return 0 }
        if let index = index(user, password) {
            if isConfigured { identities[index].isConfigured = true }
            return identities[index].number
        }
        if !isConfigured, identities.count(where: { !$0.isConfigured }) >= pool.settings.identitiesMax {
            guard let unused = identities.firstIndex(where: { $0.holderCount == 0 && !$0.isConfigured }) else { return nil }
            pool.sharedLinks.dropGroups(of: identities.remove(at: unused).number)
        }
        lastNumber += 1
        identities.append(Identity(number: lastNumber, user: user, password: Secret(password), isConfigured: isConfigured))
        return lastNumber
    }

    private func index(_ user: [UInt8]?, _ password: [UInt8]) -> Int? {
        identities.firstIndex { Self.isSame(user, $0.user) && $0.password.matches(password.span) }
    }

    /// Returns whether these are the proxy's own user and password.
    public func isOwn(user: [UInt8]?, password: [UInt8]) -> Bool {
        Self.isSame(user, pool.settings.login.user) && pool.settings.login.password.map(Secret.init)?.matches(password.span) == true
    }

    /// Returns the user name of an identity; empty for the proxy's own.
    public func name(of number: Int) -> String { identities.first { $0.number == number }.map { Self.name($0.user) } ?? "" }

    /// Returns the hash of a user's name; 0 for the proxy's own.
    public func hash(of number: Int) -> UInt64 { identities.first { $0.number == number }?.user?.withUnsafeBytes { SipHash.hash($0).0 } ?? 0 }

    /// The user that clients without one of their own are at the server.
    public var ownName: String { Self.name(login.shown.user) }

    private static func name(_ user: [UInt8]?) -> String { user.map { String(decoding: $0, as: UTF8.self) } ?? "default" }

    /// Notes that a client with the identity `introducer` has logged in as `number`.
    public func note(_ introducer: Int, before number: Int) {
        guard introducer != number, let index = identities.firstIndex(where: { $0.number == number }), !identities[index].isIntroduced else { return }
        identities[index].introducer = introducer
    }

    /// Returns whether a link that was refused with this error can be opened if another user selects its database.
    public func findsIntroducer(_ state: SessionState, _ words: String) -> Bool {
        guard words.hasPrefix("NOPERM"), let index = identities.firstIndex(where: { $0.number == state.identity }),
            let introducer = identities[index].introducer, !identities[index].isIntroduced, credentials(of: introducer) != nil
        else { return false }
        identities[index].isIntroduced = true
        return true
    }

    /// Returns the credentials that set up links of this identity; nil if it does so itself.
    func introducer(of number: Int) -> UpstreamHandshake.Client? {
        guard let identity = identities.first(where: { $0.number == number }), identity.isIntroduced else { return nil }
        return identity.introducer.flatMap { credentials(of: $0) }
    }

    /// Notes that a client has changed its identity.
    public func clientChanged(from old: Int, to new: Int) {
        for index in identities.indices where old != new {
            if identities[index].number == old { identities[index].holderCount -= 1 }
            if identities[index].number == new { identities[index].holderCount += 1 }
        }
    }

    /// Returns whether links may be opened with this identity.
    func isKnown(_ number: Int) -> Bool { number <= 0 || identities.contains { $0.number == number } }

    /// Returns the credentials of this identity; nil for the proxy's own.
    func credentials(of number: Int) -> UpstreamHandshake.Client? {
        identities.first { $0.number == number }.map { UpstreamHandshake.Client(user: $0.user, password: $0.password.revealedBytes) }
    }

    /// AUTH without a user means the user `default`.
    private static func isSame(_ one: [UInt8]?, _ other: [UInt8]?) -> Bool {
        let byDefault = Array("default".utf8)
        return (one ?? byDefault) == (other ?? byDefault)
    }
}
