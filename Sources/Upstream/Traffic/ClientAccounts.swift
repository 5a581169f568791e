import Forwarding
import Observability

/// Counts the commands, bytes and errors of a loop's clients, for the present period and the one before.
package struct ClientAccounts: ~Copyable {
    /// 16 bytes for each slot of the loop's connections.
    private struct Account {
        var commands: UInt32 = 0
        var errors: UInt32 = 0
        var bytes = 0

        var use: ClientUse { ClientUse(commands: Int(commands), bytes: bytes, errors: Int(errors)) }

        @inline(__always) mutating func add(commands: Int, bytes: Int, errors: Int) {
            self.commands &+= UInt32(truncatingIfNeeded: commands)
            self.errors &+= UInt32(truncatingIfNeeded: errors)
            self.bytes &+= bytes
        }
    }

    private static let periodMilliseconds = 300_000
    private static let gatewayUsersMax = 1024
    private static let departedMax = 256

    // Bare memory: an array would check for each request whether it is shared.
    private var accounts = UnsafeMutableBufferPointer<Account>.allocate(capacity: 0)
    /// The users of HTTP clients, which show them with each request: by slot, an index into ``gatewayUsers`` plus one.
    private var userNumbers: [UInt16] = []
    private var gatewayUsers: [String] = []
    /// The clients that have left lately. They are added to ``closed`` together.
    private var departed: [ClientOrigin: ClientUse] = [:]
    /// The clients that have left in this period, and all of the period before.
    private var closed = ClientRanking()
    private var former = ClientRanking()
    private var periodBegan: Int?

    deinit { accounts.deallocate() }

    @inline(__always) package mutating func count(commands: Int = 0, bytes: Int = 0, errors: Int = 0, of owner: RequestLedger.Owner) {
        let slot = Int(owner.slot)
        if slot >= accounts.count { grow(to: slot) }
        accounts[slot].add(commands: commands, bytes: bytes, errors: errors)
    }

    /// Grows by a quarter, because doubling would cost an idle client twice as much.
    @inline(never) private mutating func grow(to slot: Int) {
        let larger = UnsafeMutableBufferPointer<Account>.allocate(capacity: slot + slot / 4 + 64)
        larger.initialize(repeating: Account())
        _ = larger.update(fromContentsOf: accounts)
        accounts.deallocate()
        accounts = larger
    }

    package func knowsUser(of owner: RequestLedger.Owner) -> Bool { Int(owner.slot) < userNumbers.count && userNumbers[Int(owner.slot)] != 0 }

    package mutating func note(gatewayUser user: String, of owner: RequestLedger.Owner) {
        if !gatewayUsers.contains(user), gatewayUsers.count < Self.gatewayUsersMax { gatewayUsers.append(user) }
        while userNumbers.count <= Int(owner.slot) { userNumbers.append(0) }
        userNumbers[Int(owner.slot)] = gatewayUsers.firstIndex(of: user).map { UInt16($0 + 1) } ?? 0
    }

    private func gatewayUser(_ slot: Int) -> String? {
        slot < userNumbers.count && userNumbers[slot] != 0 ? gatewayUsers[Int(userNumbers[slot]) - 1] : nil
    }

    private func origin(of client: any FrontConnection, slot: Int) -> ClientOrigin? {
        var origin = client.origin
        if let user = gatewayUser(slot) { origin?.user = user }
        return origin
    }

    func name(of client: any FrontConnection, slot: Int) -> ClientName { origin(of: client, slot: slot)?.shown ?? ClientName() }

    /// Empties a slot for its next client. Returns what it held.
    private mutating func empty(_ slot: Int) -> ClientUse {
        if slot < userNumbers.count { userNumbers[slot] = 0 }
        return slot < accounts.count ? exchange(&accounts[slot], with: Account()).use : ClientUse()
    }

    mutating func forget(_ owner: RequestLedger.Owner) { _ = empty(Int(owner.slot)) }

    /// Closes the account of a client that is about to leave. Its address counts without the port from now on.
    package mutating func close(_ client: any FrontConnection, _ owner: RequestLedger.Owner) {
        guard Int(owner.slot) < accounts.count, accounts[Int(owner.slot)].commands | accounts[Int(owner.slot)].errors != 0 else { return }
        let origin = origin(of: client, slot: Int(owner.slot))
        var use = empty(Int(owner.slot))
        use.closedConnections = 1
        if let origin { departed[origin.group, default: ClientUse()].add(use) }
        if departed.count >= Self.departedMax { (closed, departed) = (allClosed, [:]) }
    }

    private var allClosed: ClientRanking {
        departed.reduce(into: closed) { all, client in
            all.add(client.value, of: client.key.shown)
            all.add(client.value, ofUser: client.key.shown.user)
        }
    }

    /// Gives what a stream of HTTP/2 has used to its connection.
    package mutating func move(_ stream: RequestLedger.Owner, to connection: RequestLedger.Owner) {
        let use = empty(Int(stream.slot))
        count(commands: use.commands, bytes: use.bytes, errors: use.errors, of: connection)
    }

    /// Returns the present period. Of the clients that are still there, only the leading ones are asked for their names.
    private func present(_ clients: ConnectionTable) -> ClientRanking {
        var (ranking, active) = (allClosed, [(Int, ClientUse)]())
        for slot in 0..<min(accounts.count, clients.slotCount) where accounts[slot].commands | accounts[slot].errors != 0 {
            guard let client = clients[slot: slot] else { continue }
            active.append((slot, accounts[slot].use))
            ranking.add(accounts[slot].use, ofUser: gatewayUser(slot) ?? client.userName)
        }
        for (slot, use) in ClientRanking.leading(active) {
            if let client = clients[slot: slot] { ranking.add(use, of: name(of: client, slot: slot)) }
        }
        return ranking
    }

    func ranking(_ clients: ConnectionTable) -> ClientRanking {
        var all = present(clients)
        all.add(former)
        return all
    }

    mutating func timePassed(now: Int, _ clients: ConnectionTable) {
        periodBegan = periodBegan ?? now
        guard let began = periodBegan, now - began >= Self.periodMilliseconds else { return }
        (former, closed, departed, periodBegan) = (present(clients), ClientRanking(), [:], now)
        for slot in accounts.indices { accounts[slot] = Account() }
        // A dormant loop has missed the periods in between.
        if now - began >= 2 * Self.periodMilliseconds { former = ClientRanking() }
    }
}
