import Forwarding

/// The open routers of a loop, by the slot of their client, or of their links if they work for the proxy itself.
public struct RouterTable {
    private var slots: [(generation: UInt32, router: Router)?] = []

    @inline(__always) public internal(set) subscript(holder: RequestLedger.Owner) -> Router? {
        get {
            guard Int(holder.slot) < slots.count, let known = slots[Int(holder.slot)] else { return nil }
            return known.generation == holder.generation ? known.router : nil
        }
        set {
            while slots.count <= Int(holder.slot) { slots.append(nil) }
            slots[Int(holder.slot)] = newValue.map { (holder.generation, $0) }
        }
    }

    func router(numbered number: ClientNumber, pool: Int) -> Router? {
        guard number.slot < slots.count, let router = slots[number.slot]?.router else { return nil }
        return router.number == number && router.pool.index == pool ? router : nil
    }
}
