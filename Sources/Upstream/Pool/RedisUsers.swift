import Access
import Bytes
import Forwarding

/// The users of one pool: the proxy's own, and those of the loop's ``ClientLogins``.
public final class RedisUsers {
    /// Redis's error for clients without a password, if it requires one.
    public static let wantsPassword = "NOAUTH Authentication required."

    /// For each identity, the login that a client had before, and whether links first show that one, because the later user may not
    /// select the database. The former login is nil for the proxy's own, and outlasts its number.
    private var introducers: [Int: (login: ClientLogins.Login?, isNeeded: Bool)] = [:]
    private var identities: ClientLogins { pool.context.logins }
    private unowned let pool: UpstreamPool
    /// The proxy's own user and password: identity 0.
    var login: ChangingLogin

    init(_ pool: UpstreamPool) { (self.pool, login) = (pool, ChangingLogin(pool.settings.login)) }

    /// The number of identities that clients may be using.
    var usedCount: Int { identities.usedCount }

    /// Returns the number of a pair that Redis has accepted.
    ///
    /// - Parameter isConfigured: whether the pair is from the configuration.
    public func identity(user: [UInt8]?, password: [UInt8], isConfigured: Bool = false) -> Int {
        if isOwn(user: user, password: password) { return 0 }
        return identities.number(user: user, password: password, isConfigured: isConfigured, unusedMax: pool.settings.identitiesMax)
    }

    /// Returns the number of a pair without giving it one; nil if Redis has not accepted the pair lately.
    func knownIdentity(user: [UInt8]?, password: [UInt8]) -> Int? { identities.knownNumber(user, password) }

    func releaseFreeLinks(of number: Int) {
        pool.serverGroup?.stopMirrorLinks(of: number, where: \.isIdle)
        pool.sharedLinks.dropGroups(of: number, where: \.isIdle)
        pool.idle.releaseAll(of: number)
    }

    /// Returns whether a link has this identity, or copies for a mirror wait for such a link.
    func isNeeded(_ number: Int) -> Bool {
        pool.links.all.values.contains { $0.carried.identity == number && $0.owner != nil } || pool.serverGroup?.hasMirrorLink(of: number) ?? false
    }

    func forget(_ number: Int) {
        introducers[number] = nil
        pool.scripts.forgetUser(number)
        pool.serverGroup?.stopMirrorLinks(of: number) { _ in true }
        pool.sharedLinks.dropGroups(of: number) { _ in true }
        pool.idle.releaseAll(of: number)
    }

    public func isOwn(user: [UInt8]?, password: [UInt8]) -> Bool {
        user ?? ClientLogins.defaultUser == pool.settings.login.user ?? ClientLogins.defaultUser
            && pool.settings.login.password.map(Secret.init)?.matches(password.span) == true
    }

    /// Returns the user name of an identity; empty for the proxy's own.
    public func name(of number: Int) -> String { identities[number].map { Self.name($0.user) } ?? "" }

    /// Returns the hash of a user's name; 0 for the proxy's own.
    public func hash(of number: Int) -> UInt64 { identities[number]?.user?.withUnsafeBytes { SipHash.hash($0).0 } ?? 0 }

    /// The user that clients without one of their own are at the server.
    public var ownName: String { Self.name(login.shown.user) }

    private static func name(_ user: [UInt8]?) -> String { user.map { String(decoding: $0, as: UTF8.self) } ?? "default" }

    /// Notes that a client with the identity `introducer` has logged in as `number`.
    public func note(_ introducer: Int, before number: Int) {
        guard introducer != number, identities[number] != nil, introducers[number]?.isNeeded != true else { return }
        introducers[number] = (identities[introducer], false)
    }

    /// Returns whether a link that was refused with this error can be opened if another user selects its database.
    public func findsIntroducer(_ state: SessionState, _ words: String) -> Bool {
        guard words.hasPrefix("NOPERM"), let introducer = introducers[state.identity], !introducer.isNeeded, introducer.login != nil else {
            return false
        }
        introducers[state.identity]?.isNeeded = true
        return true
    }

    /// Returns the credentials that set up links of this identity; nil if it does so itself.
    func introducer(of number: Int) -> UpstreamHandshake.Client? {
        introducers[number].flatMap { $0.isNeeded ? $0.login?.credentials : nil }
    }

    public func clientChanged(from old: Int, to new: Int) { if old != new { identities.clientChanged(from: old, to: new) } }

    /// Returns whether links may be opened with this identity.
    func isKnown(_ number: Int) -> Bool { number <= 0 || identities[number] != nil }

    /// The identities whose clients have all left, in no order.
    var unusedIdentities: [Int] { identities.unusedNumbers }

    /// Returns the credentials of this identity; nil for the proxy's own.
    func credentials(of number: Int) -> UpstreamHandshake.Client? { identities[number]?.credentials }
}
