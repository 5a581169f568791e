import Access
import Bytes
import Forwarding
import Settings

/// How many commands the clients of one loop may still send: by address, and by user or token. There is none without such a limit.
public final class ClientRates {
    private struct Client {
        /// Changes between the requests of a proxy.
        var ip: IPAddress?
        var address: RateBucket?
        /// Changes with the user.
        var login: UInt64
        var user: RateBucket?
    }

    private let table: RateTable
    private let perAddress: RateLimit?
    private let perUser: RateLimit?
    private var clients: [UInt64: Client] = [:]
    /// The number of requests sent before the present step of a client; nil between two clients.
    public var sentBefore: Int?

    /// Returns nil if the settings have no limit.
    package init?(_ settings: Settings.Client, _ table: RateTable) {
        guard settings.ratePerAddress > 0 || settings.ratePerUser > 0 else { return nil }
        self.table = table
        func limit(_ count: Int) -> RateLimit? {
            count > 0 ? RateLimit(perSecond: count, burstMilliseconds: settings.rateBurstMilliseconds) : nil
        }
        (perAddress, perUser) = (limit(settings.ratePerAddress), limit(settings.ratePerUser))
    }

    private func client(_ owner: RequestLedger.Owner, _ peer: IPAddress?, login: UInt64, user: () -> UInt64, now: Int) -> Client {
        var client = clients[owner.key] ?? Client(login: login)
        if client.ip != peer || client.address == nil {
            (client.ip, client.address) = (peer, peer.map { table.bucket(of: .address($0.site), now: now) })
        }
        if perUser != nil, client.user == nil || client.login != login {
            (client.login, client.user) = (login, table.bucket(of: .login(user()), now: now))
        }
        clients[owner.key] = client
        return client
    }

    /// Returns how many commands a client may send now.
    ///
    /// - Parameters:
    ///   - peer: nil over a Unix socket.
    ///   - login: a number that changes with the client's user or token.
    ///   - user: returns the hash of its name.
    ///   - now: monotonic milliseconds.
    public func allowance(of owner: RequestLedger.Owner, _ peer: IPAddress?, login: UInt64, user: () -> UInt64, now: Int) -> Int {
        let client = client(owner, peer, login: login, user: user, now: now * 1000)
        var least = Int.max
        if let perAddress, let bucket = client.address { least = bucket.allowance(perAddress, now: now * 1000) }
        if let perUser, let bucket = client.user { least = min(least, bucket.allowance(perUser, now: now * 1000)) }
        return least
    }

    /// Returns in how many seconds a refused client may send its next command.
    public func waitSeconds(of owner: RequestLedger.Owner, now: Int) -> Int {
        guard let client = clients[owner.key] else { return 1 }
        let waits = [(perAddress, client.address), (perUser, client.user)].compactMap { limit, bucket in
            limit.flatMap { bucket?.wait($0, now: now * 1000) }
        }
        return ((waits.max() ?? 0) + 999_999) / 1_000_000
    }

    /// Notes that a client has sent `count` commands.
    public func charge(_ count: Int, to owner: RequestLedger.Owner, now: Int) {
        guard count > 0, let client = clients[owner.key] else { return }
        if let perAddress { client.address?.charge(count, perAddress, now: now * 1000) }
        if let perUser { client.user?.charge(count, perUser, now: now * 1000) }
    }

    /// Charges the requests that a client has sent since ``sentBefore``.
    public func chargeSent(to owner: RequestLedger.Owner, upTo sentCount: Int, now: Int) {
        if let before = sentBefore.take() { charge(sentCount &- before, to: owner, now: now) }
    }

    func forget(_ owner: RequestLedger.Owner) { clients[owner.key] = nil }
}

extension LoopContext {
    /// Notes that a command was refused because its client has sent too many.
    public func refusedForRate() {
        boundReached("client.rate_per_address or client.rate_per_user", "commands are refused: their client sends too many")
    }

    package func limitRates(_ table: RateTable) { rates = ClientRates(settings.client, table) }
}
