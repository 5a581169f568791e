import TestSupport
import Testing

@testable import Upstream

@Suite("A read that may have crashed its server", .exclusive) struct SuspectedReadTests {
    private let loop: MemoryLoop
    private var pool: UpstreamPool { loop.context.pools[0] }
    private var links: DedicatedLinks { pool.dedicatedLinks }

    init() throws { loop = try MemoryLoop() }

    @Test("the only request that a server has lost does not run on the next one", arguments: [0, 1, 5], [false, true])
    func onlyRequest(earlierCount: Int, wasFenced: Bool) throws {
        links.lost(earlierCount, isBlocked: false, closedBy: 1)
        if wasFenced { pool.fence() }
        links.lost(3, isBlocked: false, closedBy: nil)
        if wasFenced { try loop.open(pool, generation: 1) }
        links.lost(1, isBlocked: false, closedBy: 1)
        try loop.open(pool, generation: 2)
        #expect(!links.mayRerun)
    }

    @Test("a loss that is reported after the fence is not taken for the only one", arguments: [1, 5])
    func lateReport(earlierCount: Int) throws {
        links.lost(earlierCount, isBlocked: false, closedBy: 1)
        pool.fence()
        links.lost(3, isBlocked: false, closedBy: nil)
        try loop.open(pool, generation: 2)
        links.lost(1, isBlocked: false, closedBy: 1)
        #expect(links.mayRerun)

        links.lost(1, isBlocked: false, closedBy: 2)
        try loop.open(pool, generation: 3)
        #expect(!links.mayRerun)
    }
}
