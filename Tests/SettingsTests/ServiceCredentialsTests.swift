import Access
import Testing

@testable import Settings

@Suite("Passwords that systemd hands to the service") struct ServiceCredentialsTests {
    private static let copy: String = "/run/credentials/mastergate.service/redis"
    private static let fresh: String = "/run/mastergate-secrets/redis"
    private static let original: String = "/etc/mastergate/secrets/redis"

    private func fixture(isService: Bool, readable: [String]) -> SettingsFixture {
        var fixture: SettingsFixture = SettingsFixture("upstream: h\nredis.password: file:\(Self.copy)")
        if isService { fixture.environment["CREDENTIALS_DIRECTORY"] = "/run/credentials/mastergate.service" }
        for path in readable { fixture.files[path] = Array(path.utf8) }
        return fixture
    }

    @Test(
        "the current one is read",
        arguments: [(true, [copy], copy), (true, [copy, fresh], fresh), (false, [original], original), (false, [copy, fresh, original], original)])
    func current(isService: Bool, readable: [String], expected: String) throws {
        #expect(try fixture(isService: isService, readable: readable).load().settings.redis.credentials?.password == Secret(utf8: expected))
    }

    @Test("outside the service, an error names the original") func missing() {
        #expect(fixture(isService: false, readable: []).errors().first?.contains("it is read from \(Self.original)") == true)
    }
}
