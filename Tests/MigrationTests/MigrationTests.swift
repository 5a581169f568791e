import Migration
import RESP
import Testing

@Suite("Migration") struct MigrationTests {
    @Test(
        "no acknowledged write is lost or doubled, whichever runs fail or die, and an undisturbed run ends what they began",
        arguments: 0..<500 as Range<UInt64>)
    func simulation(seed: UInt64) {
        var world = MigrationWorld(seed: seed)
        for _ in 0..<8 { _ = world.run(world.anyGoal()) }
        world.faultPercent = 0
        let aborted = world.run(.abort)
        #expect(aborted == (world.isFenced ? .tooLateToAbort : .aborted))
        #expect(world.isFenced || !world.isDisarmed && world.target.isEmpty)
        #expect(world.run(.cutover) == .moved)
        #expect(world.target == world.acknowledged)
    }

    @Test("an abort rearms the sentinels of a source that does not answer, and leaves the copy")
    func abortWithoutSource() {
        var run = MigrationRun(.abort, MigrationWorld.budget)
        var actions: [MigrationRun.Action] = []
        for outcome in [MigrationRun.Outcome.failed("gone"), .done, .done] {
            run.stepEnded(outcome)
            actions.append(run.action)
        }
        #expect(actions == [.perform(.ruleOutFence), .perform(.rearm), .end(.rearmed("gone"))])
    }

    @Test("a standalone route owns the keys of its 16 databases, and no others with its tag")
    func ownedKeys() {
        let keys = ["{t}a", "db15:{t}b", "db16:{t}a", "x{t}", "{tt}a"].map { Array($0.utf8) }
        let standalone = KeyPlacement(hashTag: "t", isStandalone: true)
        #expect(standalone.originals(of: keys, inStoredDatabase: 0) == [0: [Array("a".utf8)], 15: [Array("b".utf8)]])
        #expect(standalone.originals(of: keys, inStoredDatabase: 1).isEmpty)
        #expect(KeyPlacement(hashTag: "t", isStandalone: false).originals(of: keys, inStoredDatabase: 1) == [1: [Array("a".utf8)]])
    }

    @Test("a search goes through all pages and databases, and counts only the clients' keys", arguments: ["{t}a", "other"])
    func keySearch(lastKey: String) {
        var search = KeySearch(KeyPlacement(hashTag: "t", isStandalone: false), ignoring: "{t}own:")
        let dialogue: [([String], ReplyValue)] = [
            (["INFO", "keyspace"], "db0:keys=9,expires=0\r\ndb3:keys=1,expires=0\r\n"),
            (["SCAN", "0", "MATCH", "*{t}*", "COUNT", "1000"], ["7", ["x{t}"]]),
            (["SCAN", "7", "MATCH", "*{t}*", "COUNT", "1000"], ["0", ["{t}own:marker"]]),
            (["SELECT", "3"], "OK"),
            (["SCAN", "0", "MATCH", "*{t}*", "COUNT", "1000"], ["0", [.init(stringLiteral: lastKey)]]),
        ]
        for (question, reply) in dialogue {
            #expect(search.action == .ask(question))
            search.answered(reply)
        }
        #expect(search.action == .end(hasKeys: lastKey == "{t}a"))
    }
}
