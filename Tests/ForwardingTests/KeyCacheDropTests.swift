import Forwarding
import Testing

@Suite("Why remembered replies are dropped") struct KeyCacheDropTests {
    @Test("each is counted once, with its reason") func reasons() {
        // Each half of the memory has room for one reply.
        var cache = KeyCache(
            CachedKeys(patterns: ["*"], commands: [], bytesMax: 600, valueBytesMax: 64, ageMax: 10, isStrict: false), share: 1, KeyVersions())
        func read(_ key: [UInt8], now: Int) {
            guard case .fetch(let number) = cache.read(key.span, key: 0..<1, SessionState(), for: .init(slot: 1, generation: 1), now: now) else {
                return
            }
            _ = cache.fetched(number, Array(":1\r\n".utf8), expiresIn: .never, now: now)
        }
        let key: [UInt8] = [1]
        read(key, now: 0)
        cache.reportedChange(of: key.span)
        for now in [1, 2, 20, 40] { read(key, now: now) }
        for other in 2...5 { read([UInt8(other)], now: 40) }
        cache.forgetAll()
        let dropped = cache.dropped
        #expect(dropped == [1, 2, 3, 2])
    }
}
