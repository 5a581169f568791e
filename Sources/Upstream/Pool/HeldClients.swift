import Forwarding

/// The clients that have waited in the present outage of one pool. A client can begin to wait many times in it, and counts once.
struct HeldClients {
    /// A later client of a slot replaces the former one, so the number of connections bounds the size.
    private var ownersBySlot: [UInt32: RequestLedger.Owner] = [:]

    var isEmpty: Bool { ownersBySlot.isEmpty }

    /// Returns whether `client` is new in this outage.
    mutating func insert(_ client: RequestLedger.Owner) -> Bool {
        ownersBySlot.updateValue(client, forKey: client.slot) != client
    }
}
