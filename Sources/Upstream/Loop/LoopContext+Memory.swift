import Bytes

/// What a loop does about the memory that all clients hold together.
extension LoopContext {
    public func checkMemory() {
        memory.check()
        comfortableOutputBytes = memory.isShort ? MemoryBounds.smallBytes : settings.redis.linkBufferBytes
    }

    /// Unsent bytes above which a client is disconnected if others wait for it.
    public var outputLimitBytes: Int { memory.isShort ? MemoryBounds.smallBytes : settings.client.outputLimitBytes }

    /// Disconnects the clients that hold the most, until the limit is met. There may be thousands that hold little each.
    public func evict() {
        var holders: [(slot: Int, bytes: Int)] = []
        for slot in 0..<clients.slotCount {
            if let bytes = clients[slot: slot]?.heldBytes, bytes >= MemoryBounds.evictableBytesMin { holders.append((slot, bytes)) }
        }
        holders.sort { $0.bytes > $1.bytes }
        for (slot, _) in holders {
            guard memory.isExceeded else { return }
            counters.memoryEvictions += 1
            clients[slot: slot]?.evict()
        }
    }
}
