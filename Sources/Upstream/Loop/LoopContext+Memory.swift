/// What a loop does about the memory that all clients hold together.
extension LoopContext {
    public func checkMemory() {
        memory.check()
        applyMemoryBounds()
    }

    /// Checks the memory in each sweep, and disconnects clients if there is none left.
    public func sweepMemory() {
        memory.check()
        eviction.sweep()
        applyMemoryBounds()
        trimmer.sweep()
    }

    /// Does the same after a read. A burst can fill a container between two sweeps.
    func heldMemoryRose() {
        eviction.evictIfExceeded()
        applyMemoryBounds()
    }

    private func applyMemoryBounds() {
        memory.checkHeld()
        comfortableOutputBytes = memory.isShort ? MemoryBounds.smallBytes : settings.redis.linkBufferBytes
        loop.heldBytesAlarm = memory.alarmBytes
    }

    /// Unsent bytes above which a client is disconnected if others wait for it.
    public var outputLimitBytes: Int { memory.isShort ? MemoryBounds.smallBytes : settings.client.outputLimitBytes }
}
