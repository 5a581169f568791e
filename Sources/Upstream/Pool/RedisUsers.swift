import Access
import Bytes
import Forwarding

/// The users of one pool: the proxy's own, and those that clients have logged in as, so that links can be opened for them. Passwords are kept
/// in memory only, and never shown.
///
/// The number of a pair of user and password is never reused. A pair is kept while a client uses it, so the limit on clients bounds them. Of the
/// unused ones, the oldest make room for new ones. Those of the configuration (`user=` in `http.acl`) stay.
public final class RedisUsers {
    /// Redis's error for clients without a password, if it requires one.
    public static let wantsPassword = "NOAUTH Authentication required."

    private struct Identity {
        let user: [UInt8]?
        let password: Secret
        /// Number of connected clients that use it, and of identities in other pools that stand for it.
        var holderCount = 0
        /// The identity that a client had before this one.
        var introducer: Int?
        /// Whether links first authenticate as that one, because this user may not select the database.
        var isIntroduced = false
        var isConfigured = false
        /// The numbers that it holds in the pools of servers, by their indices.
        var numbersAtServers: [Int: Int] = [:]

        var isUnused: Bool { holderCount == 0 && !isConfigured }
    }

    private var identities: [Int: Identity] = [:]
    /// The numbers, by the hash of user and password.
    private var numbers: [Int: Int] = [:]
    private var unused: Set<Int> = []
    private var lastNumber = 0
    private unowned let pool: UpstreamPool
    /// The proxy's own user and password: identity 0.
    var login: ChangingLogin

    init(_ pool: UpstreamPool) { (self.pool, login) = (pool, ChangingLogin(pool.settings.login)) }

    /// The number of identities that clients may be using.
    var usedCount: Int { identities.count - unused.count }

    /// Returns the number of a pair that Redis has accepted.
    ///
    /// - Parameter isConfigured: whether the pair is from the configuration.
    public func identity(user: [UInt8]?, password: [UInt8], isConfigured: Bool = false) -> Int {
        if isOwn(user: user, password: password) { return 0 }
        let number = number(user, password) ?? add(user, password)
        if isConfigured {
            identities[number]?.isConfigured = true
            unused.remove(number)
        }
        return number
    }

    /// Returns the number that `server` has for an identity of this pool, and keeps for as long; nil if the identity is forgotten.
    func identity(_ number: Int, at server: UpstreamPool) -> Int? {
        // The server's own login can change, so that one is looked up each time.
        if let known = identities[number]?.numbersAtServers[server.index], known > 0 { return known }
        guard let login = credentials(of: number) else { return nil }
        let there = server.users.identity(user: login.user, password: login.password)
        let former = identities[number]?.numbersAtServers.updateValue(there, forKey: server.index)
        server.users.clientChanged(from: former ?? 0, to: there)
        return there
    }

    /// Does the same for a pair.
    func identity(user: [UInt8]?, password: [UInt8], at server: UpstreamPool) -> Int {
        number(user, password).flatMap { identity($0, at: server) } ?? server.users.identity(user: user, password: password)
    }

    private func number(_ user: [UInt8]?, _ password: [UInt8]) -> Int? {
        guard let number = numbers[Self.hash(user, password)], let known = identities[number] else { return nil }
        return Self.isSame(user, known.user) && known.password.matches(password.span) ? number : nil
    }

    private func add(_ user: [UInt8]?, _ password: [UInt8]) -> Int {
        let surplus = unused.count + 1 - pool.settings.identitiesMax
        if surplus > 0 { for number in unused.sorted().prefix(surplus) { forget(number) } }
        lastNumber += 1
        identities[lastNumber] = Identity(user: user, password: Secret(password))
        numbers[Self.hash(user, password)] = lastNumber
        unused.insert(lastNumber)
        return lastNumber
    }

    private func forget(_ number: Int) {
        guard let identity = identities.removeValue(forKey: number) else { return }
        numbers[Self.hash(identity.user, identity.password.revealedBytes)] = nil
        unused.remove(number)
        pool.sharedLinks.dropGroups(of: number)
        for (server, there) in identity.numbersAtServers { pool.context.pools[server].users.clientChanged(from: there, to: 0) }
    }

    /// The hash is keyed anew in each process, so the time of a lookup tells nothing of a password.
    private static func hash(_ user: [UInt8]?, _ password: [UInt8]) -> Int {
        var hasher = Hasher()
        hasher.combine(user ?? Array("default".utf8))
        hasher.combine(password)
        return hasher.finalize()
    }

    /// Returns whether these are the proxy's own user and password.
    public func isOwn(user: [UInt8]?, password: [UInt8]) -> Bool {
        Self.isSame(user, pool.settings.login.user) && pool.settings.login.password.map(Secret.init)?.matches(password.span) == true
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
        guard introducer != number, identities[number]?.isIntroduced == false else { return }
        identities[number]?.introducer = introducer
    }

    /// Returns whether a link that was refused with this error can be opened if another user selects its database.
    public func findsIntroducer(_ state: SessionState, _ words: String) -> Bool {
        guard words.hasPrefix("NOPERM"), let identity = identities[state.identity],
            let introducer = identity.introducer, !identity.isIntroduced, credentials(of: introducer) != nil
        else { return false }
        identities[state.identity]?.isIntroduced = true
        return true
    }

    /// Returns the credentials that set up links of this identity; nil if it does so itself.
    func introducer(of number: Int) -> UpstreamHandshake.Client? {
        guard let identity = identities[number], identity.isIntroduced else { return nil }
        return identity.introducer.flatMap { credentials(of: $0) }
    }

    /// Notes that a client has changed its identity.
    public func clientChanged(from old: Int, to new: Int) {
        guard old != new else { return }
        identities[old]?.holderCount -= 1
        identities[new]?.holderCount += 1
        if identities[old]?.isUnused == true { unused.insert(old) }
        unused.remove(new)
    }

    /// Returns whether links may be opened with this identity.
    func isKnown(_ number: Int) -> Bool { number <= 0 || identities[number] != nil }

    /// Returns the credentials of this identity; nil for the proxy's own.
    func credentials(of number: Int) -> UpstreamHandshake.Client? {
        identities[number].map { UpstreamHandshake.Client(user: $0.user, password: $0.password.revealedBytes) }
    }

    /// AUTH without a user means the user `default`.
    private static func isSame(_ one: [UInt8]?, _ other: [UInt8]?) -> Bool {
        let byDefault = Array("default".utf8)
        return (one ?? byDefault) == (other ?? byDefault)
    }
}
