import Access
import EventLoop
import Forwarding

/// Numbers the pairs of user and password that the clients of a loop have logged in with, so that links to any server can be opened for
/// them. Passwords are kept in memory only, and never shown.
///
/// A number is never reused. A pair is kept while a client uses it, so the limit on clients bounds them. An unused one is forgotten after
/// `redis.idle_link_timeout`, or earlier to make room for a new one. Those of the configuration (`user=` in `http.acl`) stay.
package final class ClientLogins {
    struct Login {
        let user: [UInt8]?
        let password: Secret
        fileprivate var clientCount = 0
        fileprivate var isConfigured = false

        var credentials: UpstreamHandshake.Client { UpstreamHandshake.Client(user: user, password: password.revealedBytes) }
    }

    /// What AUTH without a user means.
    static let defaultUser = Array("default".utf8)

    private unowned let context: LoopContext
    private let loop: EventLoop
    private var logins: [Int: Login] = [:]
    /// The numbers, by the hash of user and password.
    private var numbers: [Int: Int] = [:]
    /// For each pair without a client, when it was last used, in monotonic milliseconds.
    private var unusedSince: [Int: Int] = [:]
    private var lastNumber = 0

    init(_ context: LoopContext) {
        self.context = context
        loop = context.loop
    }

    var usedCount: Int { logins.count - unusedSince.count }
    var unusedNumbers: [Int] { Array(unusedSince.keys) }

    func contains(user: [UInt8]) -> Bool { logins.values.contains { $0.user == user } }
    subscript(number: Int) -> Login? { logins[number] }

    func number(user: [UInt8]?, password: [UInt8], isConfigured: Bool, unusedMax: Int) -> Int {
        let number = knownNumber(user, password) ?? add(user, password, unusedMax: unusedMax)
        if isConfigured {
            logins[number]?.isConfigured = true
            unusedSince[number] = nil
        } else if unusedSince[number] != nil {
            unusedSince[number] = loop.nowMilliseconds
        }
        return number
    }

    func clientChanged(from old: Int, to new: Int) {
        logins[old]?.clientCount -= 1
        logins[new]?.clientCount += 1
        if let left = logins[old], left.clientCount == 0, !left.isConfigured { unusedSince[old] = loop.nowMilliseconds }
        unusedSince[new] = nil
    }

    /// Closes the free links of the pairs that were unused for long enough, and forgets the pairs that nothing else needs.
    package func sweep(now: Int) {
        guard !unusedSince.isEmpty else { return }
        let limit: Int = now - context.settings.redis.idleLinkTimeoutMilliseconds
        for number in unusedSince.filter({ $0.value < limit }).keys.sorted() {
            for pool in context.pools {
                pool.users.releaseFreeLinks(of: number)
            }
            if context.markers.needs(identity: number) || context.pools.contains(where: { $0.users.isNeeded(number) }) {
                unusedSince[number] = now
            } else {
                forget(number)
            }
        }
    }

    /// Returns nil for a pair that Redis has not accepted lately.
    func knownNumber(_ user: [UInt8]?, _ password: [UInt8]) -> Int? {
        guard let number = numbers[Self.hash(user, password)], let known = logins[number] else { return nil }
        return user ?? Self.defaultUser == known.user ?? Self.defaultUser && known.password.matches(password.span) ? number : nil
    }

    private func add(_ user: [UInt8]?, _ password: [UInt8], unusedMax: Int) -> Int {
        let surplus = unusedSince.count + 1 - unusedMax
        if surplus > 0 { for number in unusedSince.keys.sorted().prefix(surplus) { forget(number) } }
        lastNumber += 1
        logins[lastNumber] = Login(user: user, password: Secret(password))
        numbers[Self.hash(user, password)] = lastNumber
        unusedSince[lastNumber] = loop.nowMilliseconds
        return lastNumber
    }

    private func forget(_ number: Int) {
        guard let login = logins.removeValue(forKey: number) else { return }
        numbers[Self.hash(login.user, login.password.revealedBytes)] = nil
        unusedSince[number] = nil
        for pool in context.pools { pool.users.forget(number) }
    }

    /// The hash is keyed anew in each process, so the time of a lookup tells nothing of a password.
    private static func hash(_ user: [UInt8]?, _ password: [UInt8]) -> Int {
        var hasher = Hasher()
        hasher.combine(user ?? defaultUser)
        hasher.combine(password)
        return hasher.finalize()
    }
}
