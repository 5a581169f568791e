import Testing

@testable import Settings

@Suite("A setting that is given its default value") struct ExplicitDefaultTests {
    @Test("a hold of 15 s is the operator's choice, also on a reload") func hold() throws {
        let unset = try SettingsFixture("upstream: h").load()
        let set = try SettingsFixture("upstream: h\nfailover.hold: 15s").load()
        #expect(unset.settings.failover.isHoldDefault)
        #expect(!set.settings.failover.isHoldDefault)
        #expect(SettingsChange(from: unset, to: set).keys.map(\.path) == ["failover.hold"])
    }

    @Test("a running proxy prints the hold that is in force") func grownHold() throws {
        let yaml: String = try SettingsFixture("upstream: h").load().resolved.yaml(grownHolds: ["b": 40_000, "a": 20_000])
        #expect(yaml.contains("  # hold: 40s  # grown to what a failover needs: a 20s, b 40s\n"))
    }

    @Test("links get a TCP user timeout only where the user has set one") func userTimeout() throws {
        let pools = "pools: {a: {servers: [h]}, b: {servers: [i], tcp_user_timeout: 1500ms}}"
        #expect(try SettingsFixture(pools).load().settings.pools.map(\.redis.linkUserTimeoutMilliseconds) == [0, 1500])
        let global = try SettingsFixture(pools + "\nredis.tcp_user_timeout: 2s").load()
        #expect(global.settings.pools.map(\.redis.linkUserTimeoutMilliseconds) == [2000, 1500])
    }

    @Test("a printed configuration keeps the difference", arguments: ["", "failover.hold: 15s", "http.dialect: webdis"])
    func printed(line: String) throws {
        let loaded = try SettingsFixture("upstream: h\n" + line).load()
        #expect(try SettingsFixture(loaded.yaml).load().settings == loaded.settings)
    }
}
