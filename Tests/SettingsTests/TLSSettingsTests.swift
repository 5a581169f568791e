import Testing

@testable import Settings

@Suite("TLS settings for Redis and the sentinels") struct TLSSettingsTests {
    private func settings(_ yaml: String) throws -> Settings { try SettingsFixture("upstream: r:1\n" + yaml).load().settings }
    private func errors(_ yaml: String) -> [String] { SettingsFixture("upstream: r:1\n" + yaml).errors() }

    @Test("connections are plain by default") func connectionsArePlainByDefault() throws {
        let settings = try settings("")
        #expect(settings.redis.tls == nil)
        #expect(settings.sentinel.tls == nil)
    }

    @Test("an authority or a certificate turns TLS on", arguments: ["redis", "sentinel"])
    func anAuthorityOrACertificateTurnsTLSOn(section: String) throws {
        func tls(_ yaml: String) throws -> Settings.UpstreamTLS? {
            let settings = try settings("\(section): {\(yaml)}")
            return section == "redis" ? settings.redis.tls : settings.sentinel.tls
        }
        let identity = Settings.TLSIdentity(certificatePath: "c", keyPath: "k")
        #expect(try tls("tls_ca: a") == Settings.UpstreamTLS(authorityPath: "a", verifiesPeer: true))
        #expect(try tls("tls_cert: c, tls_key: k") == Settings.UpstreamTLS(identity: identity, verifiesPeer: true))
        #expect(try tls("tls: true") == Settings.UpstreamTLS(verifiesPeer: true))
        #expect(try tls("tls: false, tls_ca: a") == nil)
        #expect(try tls("tls: false, tls_server_name: n") == nil)
        #expect(
            try tls("tls_ca: a, tls_server_name: n, tls_verify: false")
                == Settings.UpstreamTLS(authorityPath: "a", serverName: "n", verifiesPeer: false))
    }

    @Test("a certificate and its key must be given together", arguments: ["redis", "sentinel"])
    func aCertificateAndItsKeyMustBeGivenTogether(section: String) {
        let column = section.utf8.count + 14
        #expect(
            errors("\(section): {tls_cert: c}") == [
                "m.yaml:2:\(column): \(section).tls_cert: a certificate needs its private key; set \(section).tls_key too"
            ])
        #expect(
            errors("\(section): {tls_key: k}") == [
                "m.yaml:2:\(column - 1): \(section).tls_key: a private key needs its certificate; set \(section).tls_cert too"
            ])
    }

    @Test("the shared settings hold for Redis, the sentinels and each pool, unless these have their own")
    func shared() throws {
        let yaml: String = """
            sentinel: {addresses: [s], tls_cert: c2, tls_key: k2}
            tls_ca: a
            tls_cert: c
            tls_key: k
            redis.tls_verify: yes
            pools: {p: {servers: [p], tls: false}, q: {servers: [q], tls_ca: b}}
            """
        let loaded: LoadedSettings = try SettingsFixture(yaml, flags: [("tls-verify", "ca")]).load()
        let redis: Settings.UpstreamTLS = .init(authorityPath: "a", identity: .init(certificatePath: "c", keyPath: "k"), verifiesPeer: true)
        #expect(loaded.settings.redis.tls == redis)
        #expect(
            loaded.settings.sentinel.tls
                == .init(authorityPath: "a", identity: .init(certificatePath: "c2", keyPath: "k2"), verifiesPeer: true, verifiesName: false))
        #expect(loaded.settings.pools.map(\.redis.tls?.authorityPath) == ["a", nil, "b"])
        #expect(try SettingsFixture(loaded.yaml).load().settings == loaded.settings)
        #expect(try settings("tls: true\nredis.tls: auto").redis.tls == .init(verifiesPeer: true))
    }

    @Test(
        "a mistake in a shared setting is reported once, where it is written",
        arguments: [
            ("tls_cert: c", "m.yaml:2:11: tls_cert: a certificate needs its private key; set tls_key too"),
            (
                "tls_cert: c\ntls_key: k\nredis.tls_cert: d",
                "m.yaml:4:17: redis.tls_cert: a certificate needs its private key; set redis.tls_key too"
            ),
            (
                "tls_verify: ca\ntls: true",
                "m.yaml:2:13: tls_verify: ca needs your own authority, because anybody gets a certificate from the system's; set tls_ca too"
            ),
        ])
    func sharedMistake(yaml: String, expected: String) { #expect(errors(yaml) == [expected]) }

    @Test("a value other than true, false or auto is refused") func aValueOtherThanTrue() {
        #expect(errors("redis.tls: maybe") == ["m.yaml:2:12: redis.tls: expected one of auto, true, false, found \"maybe\""])
    }
}

@Suite("TLS settings for clients") struct FrontTLSSettingsTests {
    private static let base = "upstream: r:1\nlisten: {tls_address: ':6380', tls_cert: c, tls_key: k"

    @Test("plain and TLS ports can be used side by side") func plainAndTLSPortsCanBeUsedSideBySide() throws {
        let yaml =
            Self.base
            + "}\nhttp: {address: off, tls_address: '127.0.0.1:7443', tls_cert: d, tls_key: l, tls_client_ca: a, tls_client_auth: optional}\nclient.password: p"
        let settings = try SettingsFixture(yaml).load().settings
        #expect(settings.listen.effectiveAddresses.map(\.description) == [":6379"])
        #expect(settings.listen.effectiveTLSAddresses.map(\.description) == [":6380"])
        #expect(settings.listen.tls?.identity == Settings.TLSIdentity(certificatePath: "c", keyPath: "k"))
        #expect(settings.listen.tls?.requiresClientCertificate == false)
        #expect(settings.http.effectiveTLSAddresses.map(\.description) == ["127.0.0.1:7443"])
        #expect(settings.http.tls?.clientAuthorityPath == "a")
        #expect(settings.http.tls?.requiresClientCertificate == false)
        #expect(settings.handshakeTimeoutMilliseconds == 10_000)
    }

    @Test("an unprotected TLS port is restricted to loopback unless it requires a certificate")
    func anUnprotectedTLSPortIsRestrictedToLoopbackUnlessItRequiresACertificate() throws {
        let open = try SettingsFixture(Self.base + "}").load().settings
        #expect(open.listen.effectiveTLSAddresses.map(\.description) == ["127.0.0.1:6380", "[::1]:6380"])
        guard case .loopbackOnly(let reason) = open.listen.tlsExposure else {
            Issue.record("exposed")
            return
        }
        #expect(reason.hasPrefix("the Redis front end with TLS listens on loopback only"))
        let optional = try SettingsFixture(Self.base + ", tls_client_ca: a, tls_client_auth: optional}").load().settings
        #expect(optional.listen.tlsExposure != .asConfigured)
        let required = try SettingsFixture(Self.base + ", tls_client_ca: a}").load().settings
        #expect(required.listen.tlsExposure == .asConfigured)
        #expect(required.listen.effectiveTLSAddresses.map(\.description) == [":6380"])
        // The certificate protects only the port that requires it.
        #expect(required.listen.exposure != .asConfigured)
    }

    @Test(
        "errors name the place and the missing setting",
        arguments: [
            ("listen.tls_address: ':1'", "m.yaml:2:21: listen.tls_address: TLS needs a certificate; set listen.tls_cert too"),
            ("http.tls_address: ':1'", "m.yaml:2:19: http.tls_address: TLS needs a certificate; set http.tls_cert too"),
            ("http.tls_cert: c", "m.yaml:2:16: http.tls_cert: a certificate needs its private key; set http.tls_key too"),
            ("listen.tls_key: k", "m.yaml:2:17: listen.tls_key: a private key needs its certificate; set listen.tls_cert too"),
            ("listen.tls_client_auth: never", "m.yaml:2:25: listen.tls_client_auth: expected one of required, optional, found \"never\""),
            (
                "listen: {tls_address: ':6379', tls_cert: c, tls_key: k}",
                "m.yaml:2:23: listen.tls_address: port 6379 is used twice; also by listen.address"
            ),
            ("http: {tls_address: 'a=:1', tls_cert: c, tls_key: k}", "m.yaml:2:21: http.tls_address: a=:1 names a master, but the upstream is fixed"),
            ("client.handshake_timeout: 0", "m.yaml:2:27: client.handshake_timeout: must be from 1ms to 1h, is 0"),
        ])
    func errorsNameThePlaceAndTheMissingSetting(yaml: String, expected: String) {
        #expect(SettingsFixture("upstream: r:1\n" + yaml).errors() == [expected])
    }

    @Test("a TLS port alone is enough to serve") func aTLSPortAloneIsEnoughToServe() throws {
        let settings = try SettingsFixture(Self.base + ", address: off}\nhttp.address: off").load().settings
        #expect(settings.listen.addresses.isEmpty)
        let printed = try SettingsFixture(Self.base + "}").load()
        #expect(try SettingsFixture(printed.yaml).load().settings == printed.settings)
    }
}
