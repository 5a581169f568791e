import Migration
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

    @Test("one record proves the move, but only all masters together deny it or vouch for the copy")
    func verdicts() {
        #expect(MoveVerdict(isSourceFenced: false, records: [nil, .moved], haveAllAnswered: false) == .target)
        #expect(MoveVerdict(isSourceFenced: false, records: [nil], haveAllAnswered: false) == .unknown)
        #expect(MoveVerdict(isSourceFenced: false, records: [.complete], haveAllAnswered: true) == .source)
        #expect(MoveVerdict(isSourceFenced: true, records: [.complete, .copying], haveAllAnswered: true) == .nowhere)
    }

    @Test("a standalone route owns the keys of its 16 databases, and no others with its tag")
    func ownedKeys() {
        let keys = ["{t}a", "db15:{t}a", "db16:{t}a", "x{t}", "{tt}a"].map { Array($0.utf8) }
        #expect(KeyPlacement(hashTag: "t", isStandalone: true).owned(among: keys, inStoredDatabase: 0) == Array(keys[..<2]))
        #expect(KeyPlacement(hashTag: "t", isStandalone: true).owned(among: keys, inStoredDatabase: 1).isEmpty)
        #expect(KeyPlacement(hashTag: "t", isStandalone: false).owned(among: keys, inStoredDatabase: 1) == [keys[0]])
    }

    @Test("the record keeps its name from release to release")
    func recordName() { #expect(MoveRecord(identity: "a").library == "mastergate_move_af63dc4c8601ec8c") }
}
