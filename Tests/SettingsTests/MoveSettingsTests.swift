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

    @Test(
        "the advice after a cutover leads every address where the cutover has led it",
        arguments: [
            "", "routes: [{pool: old}]", "routes: [{prefix: 'a:', remove_prefix: true, pool: old}, {pool: other}]",
            "services: {web: {routes: [{pool: other}]}, jobs: {routes: [{prefix: x, pool: other}, {pool: old}]}}",
            "services: {web: {routes: [{pool: other}]}}", "routes: [{prefix: x, pool: other}, {pool: old}]",
        ], [["old", "other"], ["other", "old"]])
    func advice(routes: String, order: [String]) throws {
        let pools = ["old": "{servers: [a], moves_to: {pool: new, hash_tag: shop, standalone: true}}", "other": "{servers: [c]}"]
        let rest = "  new: {cluster: [b]}\nlisten: {address: ['127.0.0.1:1', 'old=127.0.0.1:2', 'other=127.0.0.1:3']}\n"
        let loaded = try SettingsFixture("pools:\n" + order.map { "  \($0): \(pools[$0] ?? "")\n" }.joined() + rest + routes).load()
        let edit = MovedConfiguration(loaded, after: loaded.settings.plannedMoves[0])
        #expect(edit.removals == ["pools.old"])

        // Routes that the advice does not name stay.
        var lines = edit.yaml
        if routes.hasPrefix("routes"), !lines.contains("routes:") { lines.append(routes) }
        if routes.hasPrefix("services"), let head = lines.firstIndex(of: "services:") {
            lines.insert("  web: {routes: [{pool: other}]}", at: head + 1)
        }
        let advised = try SettingsFixture("pools:\n  other: {servers: [c]}\n" + rest + lines.joined(separator: "\n")).load().settings
        let moved = loaded.following(loaded.settings.plannedMoves).settings
        for name in [nil, "old", "other"] + (routes.contains("jobs") ? ["jobs"] : []) {
            #expect(try Self.destination(of: name, in: advised) == Self.destination(of: name, in: moved), "\(name ?? "no name"): \(edit.yaml)")
        }
    }

    private static func destination(of service: String?, in settings: Settings) throws -> [String] {
        let pool = settings.pools[settings.services[try #require(settings.service(named: service))].pool]
        return pool.routes.isEmpty ? [pool.name] : pool.routes.map(\.yaml)
    }

    @Test(
        "standalone routes on the same servers get a warning, also if a move will make one of them",
        arguments: [
            ("services: {a: {routes: [{pool: new, hash_tag: a, standalone: true}]}}", true),
            ("services: {a: {routes: [{pool: same, hash_tag: a, standalone: true}]}}", true),
            ("services: {a: {routes: [{pool: other, hash_tag: a, standalone: true}]}}", false),
        ])
    func sharedChannels(services: String, isWarned: Bool) throws {
        let old = "old: {servers: [a], moves_to: {pool: new, hash_tag: b, standalone: true}}"
        let text = "{\(services), pools: {\(old), new: {cluster: [b]}, same: {cluster: [b, c]}, other: {cluster: [d]}}}"
        #expect(try SettingsFixture(text).load().warnings.contains { $0.contains("channels") && $0.contains("SCRIPT FLUSH") } == isWarned)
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
