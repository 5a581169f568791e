import Settings

/// What an operator has paused. Pools are known by name, so a pause outlasts whatever a reload does to them.
package struct Pauses {
    private var names: Set<String> = []
    /// The pools that were resumed by name since everything was paused; nil unless everything was.
    private var exceptions: Set<String>?

    func cover(_ pool: Settings.Pool) -> Bool {
        if names.contains(pool.name) { return true }
        guard let exceptions, !exceptions.contains(pool.name) else { return false }
        // Paused routes would keep the clients from a pool that was resumed.
        return !pool.routes.contains { exceptions.contains($0.pool) }
    }

    package mutating func pause(_ name: String) { names.insert(name) }

    package mutating func pauseAll(except spared: Set<String> = []) { exceptions = exceptions?.intersection(spared) ?? spared }

    /// Extends the pause of everything to the pools that were spared, unless it has ended meanwhile.
    package mutating func endExceptions() { exceptions?.removeAll() }

    package mutating func resume(_ name: String, among pools: [Settings.Pool]) {
        names.remove(name)
        exceptions?.insert(name)
        // Once each pool is resumed, no pause may be left over for those that a later reload adds.
        if !pools.contains(where: cover) { exceptions = nil }
    }

    package mutating func resumeAll() { self = Pauses() }
}
