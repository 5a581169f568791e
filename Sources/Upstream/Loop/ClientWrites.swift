import Forwarding

/// The ``WriteHistory`` of each client of a loop. It is kept here, not with the links, because a client's writes take many of them.
public final class ClientWrites {
    private unowned let context: LoopContext
    /// By the slots of the clients, up to the last one that has written.
    private var slots: [(generation: UInt32, history: WriteHistory)] = []

    init(_ context: LoopContext) { self.context = context }

    package subscript(client: RequestLedger.Owner) -> WriteHistory {
        get { isKnown(client) ? slots[Int(client.slot)].history : WriteHistory() }
        _modify {
            while slots.count <= Int(client.slot) { slots.append((0, WriteHistory())) }
            if !isKnown(client) { slots[Int(client.slot)] = (client.generation, WriteHistory()) }
            yield &slots[Int(client.slot)].history
        }
    }

    @inline(__always) private func isKnown(_ client: RequestLedger.Owner) -> Bool {
        Int(client.slot) < slots.count && slots[Int(client.slot)].generation == client.generation
    }

    /// Notes that `requests` of `client` are sent to the master of `pool`. Call it for all that may not be reads.
    @inline(__always) public func sent(_ requests: UnsafeRawBufferPointer, of client: RequestLedger.Owner, to pool: UpstreamPool) {
        if isKnown(client), slots[Int(client.slot)].history.isOpen(at: pool.index) { return }
        noteIfWrite(requests, client, pool)
    }

    private func noteIfWrite(_ requests: UnsafeRawBufferPointer, _ client: RequestLedger.Owner, _ pool: UpstreamPool) {
        if context.kinds.mayWrite(requests.bindMemory(to: UInt8.self).span) { self[client].wrote(to: pool.master) }
    }

    /// Notes a WAIT of `client`. Returns whether today's masters have all the writes that it is about.
    func waited(_ client: RequestLedger.Owner) -> Bool {
        !isKnown(client) || self[client].waited { [context] in context.pools[Int($0.pool)].master == $0 }
    }

    func confirmed(_ client: RequestLedger.Owner, by master: WriteHistory.Master) { if isKnown(client) { self[client].confirmed(by: master) } }
}
