import Forwarding
import Testing

@Suite("Where a client has written") struct WriteHistoryTests {
    private struct World {
        var history = WriteHistory()
        var terms: [UInt32] = [1, 1, 1]

        func master(_ pool: Int) -> WriteHistory.Master { .init(pool: pool, term: terms[pool]) }
        mutating func write(_ pool: Int) { history.wrote(to: master(pool)) }
        mutating func confirm(_ pool: Int) { history.confirmed(by: master(pool)) }
        mutating func failOver(_ pool: Int) { terms[pool] += 1 }

        /// Returns the verdicts on two WAITs in a row.
        mutating func waitTwice() -> [Bool] { (0..<2).map { _ in history.waited { [terms] in terms[Int($0.pool)] == $0.term } } }
    }

    @Test("each pool is listed once, also after its writes were confirmed") func pools() {
        var world = World()
        for pool in [2, 0, 2] { world.write(pool) }
        world.confirm(2)
        #expect(world.history.pools == [2, 0])
        world.failOver(1)
        #expect(world.waitTwice() == [true, true])
    }

    @Test("a loss is reported until the client has heard of it and written again", arguments: [0, 1]) func loss(next: Int) {
        var world = World()
        world.write(0)
        world.failOver(0)
        world.write(next)
        #expect(world.waitTwice() == [false, false])
        world.write(next)
        #expect(world.waitTwice() == [true, true])
        #expect(world.history.pools == [next])
    }

    @Test("writes that were confirmed before a failover do not fail the WAIT for later ones", arguments: [0, 1]) func confirmed(next: Int) {
        var world = World()
        world.write(0)
        world.confirm(0)
        world.failOver(0)
        var idle = world
        #expect(idle.waitTwice() == [false, false])
        world.write(next)
        #expect(world.waitTwice() == [true, true])
    }

    @Test("a confirmation does not cover later writes") func later() {
        var world = World()
        world.write(0)
        world.confirm(0)
        world.write(0)
        world.failOver(0)
        world.write(0)
        #expect(world.waitTwice() == [false, false])
    }

    @Test(
        "only what can change data counts as a write",
        arguments: [
            ("SET k v", true), ("EVAL s 0", true), ("FCALL f 0", true), ("BLPOP k 0", true), ("SOME.MODULE k", true), ("PING", false),
            ("EVAL_RO s 0", false), ("PUBLISH c m", false), ("MULTI", false), ("WAIT 1 0", false),
        ])
    func writes(line: String, isWrite: Bool) {
        let sent = requests("GET k", line)
        let mayWrite = CommandKinds.standard.mayWrite(sent.span)
        #expect(mayWrite == isWrite)
    }
}
