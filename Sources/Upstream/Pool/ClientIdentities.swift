import Access
import Forwarding

/// The credentials that clients have sent and Redis has accepted, so that the proxy can open links for these users. Kept in
/// memory only, and never shown.
///
/// The number of a pair of user and password is never reused. There is a limit for pairs: unused ones make room for new ones.
/// Those of the configuration (`user=` in `http.acl`) do not count.
struct ClientIdentities {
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
    private let countMax: Int
    /// The proxy's own credentials for Redis: identity 0.
    private var own: (user: [UInt8]?, password: Secret?)

    init(own user: [UInt8]?, _ password: [UInt8]?, countMax: Int) {
        own = (user, password.map(Secret.init))
        self.countMax = countMax
    }

    /// Replaces the proxy's own credentials.
    mutating func change(own user: [UInt8]?, _ password: [UInt8]?) { own = (user, password.map(Secret.init)) }

    /// Returns the number of a pair, and the one that had to make room for it; nil if clients use as many as are allowed.
    ///
    /// - Parameter isConfigured: whether the pair is from the configuration.
    mutating func number(user: [UInt8]?, password: [UInt8], isConfigured: Bool) -> (number: Int, forgotten: Int?)? {
        if isOwn(user: user, password: password) { return (0, nil) }
        if let index = index(user, password) {
            if isConfigured { identities[index].isConfigured = true }
            return (identities[index].number, nil)
        }
        var forgotten: Int?
        if !isConfigured, identities.count(where: { !$0.isConfigured }) >= countMax {
            guard let unused = identities.firstIndex(where: { $0.holderCount == 0 && !$0.isConfigured }) else { return nil }
            forgotten = identities.remove(at: unused).number
        }
        lastNumber += 1
        identities.append(Identity(number: lastNumber, user: user, password: Secret(password), isConfigured: isConfigured))
        return (lastNumber, forgotten)
    }

    private func index(_ user: [UInt8]?, _ password: [UInt8]) -> Int? {
        identities.firstIndex { Self.isSame(user, $0.user) && $0.password.matches(password.span) }
    }

    /// Returns whether these are the proxy's own user and password.
    func isOwn(user: [UInt8]?, password: [UInt8]) -> Bool { Self.isSame(user, own.user) && own.password?.matches(password.span) == true }

    /// Notes that a client with the identity `introducer` has logged in as `number`.
    mutating func note(_ introducer: Int, before number: Int) {
        guard introducer != number, let index = identities.firstIndex(where: { $0.number == number }), !identities[index].isIntroduced else { return }
        identities[index].introducer = introducer
    }

    /// Notes that the user may not set up links. Returns whether another identity is now known that can do it.
    mutating func mustBeIntroduced(_ number: Int) -> Bool {
        guard let index = identities.firstIndex(where: { $0.number == number }), let introducer = identities[index].introducer,
            !identities[index].isIntroduced,
            credentials(of: introducer) != nil
        else { return false }
        identities[index].isIntroduced = true
        return true
    }

    /// Returns the credentials that set up links of this identity; nil if it does so itself.
    func introducer(of number: Int) -> UpstreamHandshake.Client? {
        guard let identity = identities.first(where: { $0.number == number }), identity.isIntroduced else { return nil }
        return identity.introducer.flatMap { credentials(of: $0) }
    }

    /// Changes the number of clients that use the identity.
    mutating func changeHolders(of number: Int, by difference: Int) {
        guard let index = identities.firstIndex(where: { $0.number == number }) else { return }
        identities[index].holderCount += difference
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
