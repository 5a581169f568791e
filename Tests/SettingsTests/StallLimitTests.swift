import Testing

@testable import Settings

@Suite("The limit of a stall") struct StallLimitTests {
    @Test("it is 400 ms unless it is set", arguments: [("", 400), ("failover.stall_limit: 100ms", 100), ("failover.stall_limit: 1h", 3_600_000)])
    func accepted(line: String, milliseconds: Int) throws {
        #expect(try SettingsFixture("upstream: h\n" + line).load().settings.failover.stallLimitMilliseconds == milliseconds)
    }

    @Test("a limit that an idle loop would exceed, or none at all, is refused by name", arguments: ["0", "50ms", "2h", "never"])
    func refused(value: String) {
        let error = #expect(throws: (any Error).self) { try SettingsFixture("upstream: h\nfailover.stall_limit: " + value).load() }
        #expect(error.map { "\($0)" }?.contains("failover.stall_limit") == true)
    }
}
