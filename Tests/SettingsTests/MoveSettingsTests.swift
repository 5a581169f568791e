import Testing

@testable import Settings

@Suite("moves_to") struct MoveSettingsTests {
    @Test("after the cutover a service keeps its name and place, and leads to the target")
    func cutover() throws {
        let loaded = try SettingsFixture("{upstream: a, moves_to: {pool: new, hash_tag: jobs}, pools: {new: {cluster: [b]}}}").load()
        let moved = loaded.following(loaded.settings.plannedMoves).settings
        #expect(loaded.settings.plannedMoves.map(\.identity) == ["a:6379 {jobs} false"])
        #expect(moved.services.map(\.name) == ["mymaster", "new"])
        #expect(moved.pools[moved.services[0].pool].routes.map(\.hashTag) == ["jobs"])
        #expect(!moved.pools.contains { $0.name == "mymaster" })
        #expect(try SettingsFixture(loaded.yaml).load().settings == loaded.settings)
    }

    @Test("the cache and replica reads rest until the cutover", arguments: ["cache.keys: [x]", "redis.read_policy: any"])
    func masterReads(setting: String) throws {
        let text = "{\(setting), pools: {old: {servers: [a], moves_to: new}, new: {servers: [b]}}}"
        let loaded = try SettingsFixture(text).load()
        #expect(loaded.settings.services[0].cache == nil)
        #expect(loaded.settings.pools[0].redis.reading.policy == .master)
        #expect(loaded.warnings.contains { $0.contains("until the cutover") })
        let moved = loaded.following(loaded.settings.plannedMoves).settings
        #expect(moved.services[0].cache != nil || moved.pools[0].redis.reading.policy == .any)
    }

    @Test(
        "a move that cannot work is refused",
        arguments: [
            ("upstream: a, moves_to: other", "there is no pool other"),
            ("upstream: b, moves_to: new", "the same servers"),
            ("cluster: [a], moves_to: new", "a cluster cannot be moved"),
            ("upstream: a, moves_to: new, routes: [{pool: mymaster}, {prefix: x, pool: new}]", "uses the same keys"),
            ("moves_to: new", "exactly one master"),
            ("upstream: a, moves_to: {pool: new, prefix: x}", "expected the name of a pool"),
            ("upstream: a, moves_to: new, routes: [{pool: mymaster, mirrors: [{pool: new}]}]", "is a mirror"),
            ("upstream: a, moves_to: {pool: new, hash_tag: x}, routes: [{pool: mymaster, hash_tag: y}]", "has a hash_tag already"),
        ])
    func refusal(text: String, words: String) {
        let error = #expect(throws: SettingsErrors.self) { try SettingsFixture("{\(text), pools: {new: {servers: [b]}}}").load() }
        #expect(error?.errors.contains { $0.description.contains(words) } == true)
    }
}
