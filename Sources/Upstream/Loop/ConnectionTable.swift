import Forwarding
import Observability

/// A client's connection, as its loop sees it.
package protocol FrontConnection: SharedLinkUser {
    /// The client's protocol; nil for a part of another connection.
    var front: Front? { get }
    /// That other connection, if it is a client's.
    var carrier: RequestLedger.Owner? { get }
    var pool: UpstreamPool { get }
    /// The index of the service that it has connected to; `.max` for a part of the proxy that sends on behalf of a client.
    var service: Int { get }
    /// Checks everything that depends on time.
    func sweep(now: Int)
    /// Closes once nothing is in flight.
    func drain()
    /// Closes at once, because the process ends.
    func cut()
    /// Commands in flight to a master that gets no more at the moment, except for blocking ones.
    var inFlightWhileHeld: Int { get }
    /// The same for other pools than its own, which it reaches by routes.
    var inFlightAtHeldPools: [(pool: Int, count: Int)] { get }
    /// Bytes that the client has not read.
    var bufferedBytes: Int { get }
    /// Approximate memory held for the client, in bytes.
    var heldBytes: Int { get }
    /// Disconnects the client, because it holds the most memory and none is left.
    func evict()
    func follow(_ move: ServiceMove)
    func gatewayRulesChanged()
    /// Nil for a part of the proxy, and once the connection has ended.
    var origin: ClientOrigin? { get }
    /// Returns what the status page shows of the client; nil for nothing.
    func facts(now: Int) -> ClientFacts?
    /// The user as which it has logged in with Redis; empty if it has not.
    var userName: String { get }
    /// Returns what CLIENT LIST shows of the client where the proxy answers it; nil for nothing.
    func listing(now: Int) -> ListedClient?
    /// Returns the id of the client's own link, which no other client gets afterwards; nil if it has none.
    func disclosedLinkID() -> Int?
    /// The client's own link while a blocking command is in flight there.
    var blockedLink: UpstreamLink? { get }
    /// Disconnects the client after sending its pending output, at the end of the loop's turn.
    func kill(_ reason: CloseReason)
    /// The search for a client that this one has named is over.
    func searchEnded()
    /// The client's unanswered requests may write to keys that are answered from memory from now on.
    func writesWereOverlooked()
}

/// The defaults are those of a part of the proxy that sends on behalf of clients.
extension FrontConnection {
    package var front: Front? { nil }
    public var service: Int { .max }
    public var inFlightWhileHeld: Int { 0 }
    public var inFlightAtHeldPools: [(pool: Int, count: Int)] { [] }
    public var bufferedBytes: Int { 0 }
    public var userName: String { "" }
    public func drain() {}
    public func cut() {}
    public func follow(_ move: ServiceMove) {}
    public func gatewayRulesChanged() {}
    package var carrier: RequestLedger.Owner? { nil }
    package var origin: ClientOrigin? { nil }
    package func facts(now: Int) -> ClientFacts? { nil }
    public func listing(now: Int) -> ListedClient? { nil }
    public func disclosedLinkID() -> Int? { nil }
    public var blockedLink: UpstreamLink? { nil }
    public func kill(_ reason: CloseReason) {}
    public func searchEnded() {}
    public func writesWereOverlooked() {}
}

/// A part of the proxy that asks questions of its own on a shared link. It never leaves, and reads every reply at once.
package protocol InternalClient: FrontConnection {}

extension InternalClient {
    public var hasEnded: Bool { false }
    public func receivesLargeReply(from link: SharedLink) {}
    public func linkGaveUpWaiting(_ link: SharedLink) {}
    public func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) { requestsReturned(reads, replyHasBegun: false, from: link) }
    public func sweep(now: Int) {}
    public func evict() {}
}

/// The connections of a loop by slot. Each slot has a generation, so that a late reply never reaches another client.
public final class ConnectionTable {
    // By slot. One array of structs would have gaps.
    private var slots: [(any FrontConnection)?] = []
    private var generations: [UInt32] = []
    private var areClients: [Bool] = []
    private var free: [UInt32] = []
    /// Number of clients' connections.
    private(set) var count = 0

    init() {
        slots.reserveCapacity(Self.startCapacity)
        free.reserveCapacity(Self.startCapacity)
    }

    private static let startCapacity = 64

    public var isEmpty: Bool { count == 0 }

    /// Number of slots, used or not.
    public var slotCount: Int { slots.count }

    package subscript(slot slot: Int) -> (any FrontConnection)? { slots[slot] }

    /// Reserves a slot for a new connection.
    ///
    /// - Parameter countsAsClient: whether the loop must wait for it to end. False for the proxy's own connections.
    public func reserve(countsAsClient: Bool = true) -> RequestLedger.Owner {
        if countsAsClient { count += 1 }
        let slot = free.popLast() ?? UInt32(truncatingIfNeeded: slots.count)
        if Int(slot) == slots.count {
            slots.append(nil)
            generations.append(0)
            areClients.append(true)
        }
        generations[Int(slot)] &+= 1
        if generations[Int(slot)] == 0 { generations[Int(slot)] = 1 }
        areClients[Int(slot)] = countsAsClient
        return RequestLedger.Owner(slot: slot, generation: generations[Int(slot)])
    }

    package func fill(_ owner: RequestLedger.Owner, _ connection: any FrontConnection) { slots[Int(owner.slot)] = connection }

    /// The connection of `owner`; nil once it has left.
    package subscript(owner: RequestLedger.Owner) -> (any FrontConnection)? {
        let slot = Int(owner.slot)
        guard slot < slots.count, generations[slot] == owner.generation else { return nil }
        return slots[slot]
    }

    subscript(number: ClientNumber) -> (any FrontConnection)? {
        guard slots.indices.contains(number.slot), number.isMeant(generation: generations[number.slot]) else { return nil }
        return slots[number.slot]
    }

    /// Lets go of all connections of a loop that has stopped.
    func removeAll() { slots = slots.map { _ in nil } }

    /// Empties the slot. Returns false if it no longer belongs to `owner`.
    func remove(_ owner: RequestLedger.Owner) -> Bool {
        let slot = Int(owner.slot)
        guard slots.indices.contains(slot), generations[slot] == owner.generation, slots[slot] != nil else {
            return false
        }
        slots[slot] = nil
        generations[slot] &+= 1
        free.append(owner.slot)
        if areClients[slot] { count -= 1 }
        return true
    }
}

extension LoopContext {
    /// Removes a client whose socket has closed.
    package func remove(_ connection: any FrontConnection, _ owner: RequestLedger.Owner) {
        rates?.forget(owner)
        guard clients.remove(owner) else { return }
        accounts.forget(owner)
        events?.removed(connection)
    }
}
