import Testing

@testable import Settings

@Suite("Settings for confirmed writes") struct WriteSettingsTests {
    @Test(
        "an option that needs confirmed writes says so",
        arguments: [("writes.hold_reads", "true"), ("writes.without_replica", "accept")])
    func withoutConfirmation(key: String, value: String) throws {
        let flags = [("upstream", "h:1"), (key.replacing(".", with: "-").replacing("_", with: "-"), value)]
        let warnings = try SettingsFixture(flags: flags).load().warnings
        #expect(warnings.count == 1 && warnings[0].hasSuffix("\(key) has no effect without writes.confirm: replicas"))
        #expect(try SettingsFixture(flags: flags + [("writes-confirm", "replicas")]).load().warnings.isEmpty)
    }

    @Test(
        "an empty master is replaced, unless the setting says otherwise",
        arguments: [("mastergate", nil, true), ("mastergate", "serve", false), ("redis", nil, true)] as [(String, String?, Bool)])
    func emptyMaster(leader: String, choice: String?, isReplaced: Bool) throws {
        let flags = [("sentinel", "h:1"), ("failover-leader", leader)] + (choice.map { [("failover-empty-master", $0)] } ?? [])
        #expect(try SettingsFixture(flags: flags).load().settings.redis.replacesEmptyMaster == isReplaced)
    }
}
