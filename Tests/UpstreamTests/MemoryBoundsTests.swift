import Settings
import TestSupport
import Testing

@testable import Upstream

@Suite("The default of memory.max", .exclusive) struct MemoryBoundsTests {
    private func mebibytes(limit: Int?, _ flags: [(flag: String, value: String)] = []) throws -> Int? {
        let settings = try Settings.load(SettingsInput(flags: [(flag: "upstream", value: "127.0.0.1:1")] + flags) { _ in [] }).settings
        return MemoryBounds(settings, limit: limit.map { $0 << 20 }).maxBytes.map { $0 >> 20 }
    }

    @Test("it leaves room for the process itself") func process() throws {
        #expect(try mebibytes(limit: 128) == 78)
        #expect(try mebibytes(limit: 512) == 347)
        #expect(try mebibytes(limit: nil) == nil)
    }

    @Test("it leaves room for a cache, but keeps a quarter of the container") func cache() throws {
        #expect(try mebibytes(limit: 512, [(flag: "cache-keys", value: "hot:*")]) == 302)
        #expect(try mebibytes(limit: 512, [(flag: "cache-keys", value: "hot:*"), (flag: "cache-memory", value: "1gb")]) == 127)
    }

    @Test("a given limit is not changed") func given() throws {
        #expect(try mebibytes(limit: 128, [(flag: "memory-max", value: "120mb")]) == 120)
    }
}
