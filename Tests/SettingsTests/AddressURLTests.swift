import Access
import Testing

@testable import Settings

@Suite("Addresses as URLs") struct AddressURLTests {
    @Test(
        "a URL means the settings that it stands for",
        arguments: [
            ("upstream: redis://h", "upstream: h:6379"), ("upstream: REDIS://[::1]:7000/", "upstream: '[::1]:7000'"),
            ("upstream: rediss://app:p%40w@h:6380/0", "upstream: h:6380\nredis: {user: app, password: p@w, tls: true}"),
            ("upstream: redis://:a/b+c,d=?#@@h", "upstream: h\nredis.password: 'a/b+c,d=?#@'"),
            ("upstream: redis://:file:x@h", "upstream: h\nredis.password: value:file:x"),
            ("upstream: unix://app:pw@/run/r.sock?db=0", "upstream: unix:/run/r.sock\nredis: {user: app, password: pw}"),
            ("upstream: unix:///run/r@1.sock?password=pw", "upstream: unix:/run/r@1.sock\nredis.password: pw"),
            ("upstream: a, redis://:p,w@b", "upstream: [a, b]\nredis.password: p,w"),
            ("upstream: redis://pw@h", "upstream: h\nredis.password: pw"),
            ("upstream: redis://app@h\nredis.password: pw", "upstream: h\nredis: {user: app, password: pw}"),
            ("upstream: redis://h?password=pw&ssl=True&db=0", "upstream: h\nredis: {password: pw, tls: true}"),
            ("cluster: redis://:pw@a:1, redis://:pw@b:2,", "cluster: [a:1, b:2]\nredis.password: pw"),
            ("sentinel.addresses: ['rediss://:pw@a', b]", "sentinel: {addresses: [a:26379, b], password: pw, tls: true}"),
            ("upstream: redis+sentinel://u:pw@a,b:1/shop/0", "sentinel: {addresses: [a, b:1], master_names: shop}\nredis: {user: u, password: pw}"),
            ("sentinel.addresses: redis-sentinel://a/0?sentinelPassword=s#shop", "sentinel: {addresses: a, master_names: shop, password: s}"),
            ("sentinel.addresses: sentinel://:pw@a;sentinel://:pw@b", "sentinel.addresses: [a, b]\nredis.password: pw"),
            (
                "redis.user: all\nredis.password: all\npools: {p: {servers: 'redis+sentinel://:pw@a/shop'}}",
                "redis.user: all\nredis.password: all\npools: {p: {sentinel: {addresses: a, master_name: shop}, password: pw}}"
            ),
        ])
    func meaning(url: String, plain: String) throws {
        let loaded = try SettingsFixture(url).load()
        #expect(try loaded.settings == SettingsFixture(plain).load().settings)
        #expect(loaded.warnings == [] && !loaded.yaml.contains(#/"(pw|p@w)"/#))
    }

    @Test(
        "a part that cannot be honoured is explained, and the password is not shown",
        arguments: [
            ("redis://:hunter@h/3", "use SELECT"), ("redis://:hunter@h?db=3", "use SELECT"), ("redis://:hunter@h/shop", "the number of a database"),
            ("redis://app:hunter", "host or port"), ("redis://:hunter@", "host or port"), ("https://:hunter@h", "HTTP API"),
            ("redis://:hunter@a,redis://:hunter2@b", "two values for redis.password"), ("redis://h?password=hunter@x", "%40"),
            ("h:6380,password=hunter,ssl=True", "expected a list"), ("redis://:%FFhunter@h", "%25"), ("redis://h?password=a&hunter", "%26"),
            ("redis:/:hunter,2@h", "expected a list"),
        ])
    func refused(url: String, cause: String) {
        let errors = SettingsFixture(flags: [("upstream", url)]).errors().joined(separator: "\n")
        #expect(errors.contains(cause) && !errors.contains("hunter"), "\(errors)")
    }

    @Test("an option without an effect is named") func idleOption() throws {
        let loaded = try SettingsFixture(flags: [("upstream", "redis://h?timeout=5")]).load()
        #expect(loaded.warnings == ["--upstream: upstream: the option \"timeout\" of the URL has no effect; remove it"])
    }

    @Test("a stronger source overrides a part, an equal one must agree, and an overridden URL keeps its password") func strength() throws {
        let file = "upstream: rediss://:url@h"
        let password = { (fixture: SettingsFixture) in try fixture.load().settings.redis.credentials?.password }
        #expect(try password(SettingsFixture(file, flags: [("redis-password", "flag")])) == Secret(utf8: "flag"))
        #expect(try password(SettingsFixture("redis.password: file", flags: [("upstream", "redis://:url@h")])) == Secret(utf8: "url"))
        #expect(try password(SettingsFixture(file, flags: [("upstream", "other")])) == nil)
        #expect(
            SettingsFixture(file + "\nredis.tls: false").errors() == [
                "m.yaml:1:11: upstream: the URL contradicts redis.tls (m.yaml:2:12); give one of them"
            ])
    }
}
