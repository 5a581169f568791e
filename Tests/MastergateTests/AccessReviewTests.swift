import Access
import AccessReview
import Settings
import TestSupport
import Testing

@Suite("Warnings about access", .exclusive) struct AccessReviewTests {
    private static let network = "client.allow: [10.0.0.0/8]\n"
    private static let shop = "pools.data.servers: r:1\nservices: {shop: {routes: [{pool: data}], client: {password: secret}}}\n"

    private func load(_ yaml: String, environment: [String: String] = [:], flags: [(String, String)] = []) throws -> LoadedSettings {
        let text = yaml.contains("pools") || yaml.contains("upstream:") ? yaml : "upstream: r:1\n" + yaml
        return try Settings.load(SettingsInput(file: "m.yaml", environment: environment, flags: flags) { _ in Array(text.utf8) })
    }

    private func warnings(_ loaded: LoadedSettings) -> [String] { loaded.warnings + AccessReview.warnings(loaded) }

    @Test(
        "data with a password that the network reaches without one",
        arguments: [
            ("redis.password: secret", "client.password"), ("upstream: redis://:secret@r:1", "client.password"),
            ("http.token: secret", "client.password"), ("http.password: secret", "client.password"), (shop, "http.password"),
            ("listen: {tls_address: ':6380', tls_cert: c, tls_key: k, tls_client_ca: a}", "client.password"),
            ("listen.address: 'off'\nhttp.acl: ['-debug', 'auth=user:secret +*']", "http.password"),
            ("pools: {a: {servers: 'r:1'}, b: {servers: 'r:2', password: secret}}", "client.password"),
        ])
    func openData(guards: String, cure: String) throws {
        let found = warnings(try load(Self.network + guards))
        #expect(found.count == 1 && found.allSatisfy { $0.contains("`\(cure): ") }, "\(found)")
        for sound in [guards, "\(cure): other\n" + Self.network + guards, "client.accepted_gaps: [\(cure)]\n" + Self.network + guards] {
            #expect(warnings(try load(sound)) == [])
        }
    }

    @Test(
        "a guard that changes nothing",
        arguments: [
            ("client.password: ''", "client.password: is empty"), ("client: {password: p, allow: []}", "client.allow: is empty"),
            ("client.password: p\nhttp.acl: ['auth=reader:r +get ~app:*']", "`auth=reader:******** -*`"),
            ("client.password: p\nhttp.acl: ['auth=reader:r -* +get']", "its `-*` wins within one rule"),
            ("client.password: p\nhttp.acl: ['-debug', 'auth=user:r +debug']", "may also run FLUSHALL"),
            ("client.password: p\nhttp.acl: ['+* -flushall', 'auth=reader:r +get']", "`auth=reader:******** -*`"),
            ("client.password: p\nhttp.acl: ['ip=10.0.0.0/8 +*']", "`http.acl_default: deny`"),
            ("http: {acl: ['-flushall', '+* -set']}", "rule 1 changes nothing"), ("http: {address: 'off', acl: ['-flushall']}", "only for HTTP"),
            ("http: {acl: ['ip=10.0.0.0/8 -set']}", "No client of its network"),
            ("listen: {address: '127.0.0.1:6380', allow: [127.0.0.0/8]}", "listen.allow: changes nothing"),
            ("http: {dialect: webdis, password: p, token: t}", "http.token: changes nothing"),
            ("http: {token: t, read_only_token: t}", "http.read_only_token: changes nothing"),
            ("listen.address: 'off'\nhttp.allow: ['0.0.0.0/0', '::/0']\n" + network, "client.allow: changes nothing"),
            ("listen: {tls_cert: c, tls_key: k, tls_client_ca: a}", "listen.tls_address needs a restart"),
            ("client.password: p\nhttp.acl: ['ip=10.0.0.0/8 auth=admin:a +* -flushall']", "FLUSHALL from other networks"),
            ("client.password: p\nhttp.read_only_token: p", "is also a password"),
            ("listen.sentinel_password: p", "listen.sentinel_password: changes nothing"),
            ("admin: {address: ':9379', allow: [10.0.0.0/8], commands_allow: [10.0.0.0/8], token: t}", "admin.token: changes nothing"),
            ("client.allow: [10.1.0.0]", "Write 10.1.0.0/16"), ("client.allow: [0.0.0.0]", "Write 0.0.0.0/0"),
        ])
    func idleGuard(guards: String, words: String) throws {
        let found = warnings(try load(guards))
        #expect(found.count == 1 && found.allSatisfy { $0.contains(words) }, "\(found)")
    }

    @Test(
        "sound settings get no warning",
        arguments: [
            network, "client.allow: ['0.0.0.0/0', '::/0']", network + "client.password: p\nredis.password: r\nhttp.token: t",
            "client.password: p\nhttp.acl: ['auth=reader:r -*', 'auth=reader:r +get']", "http.acl: ['-hgetall', '&news', 'db=0']",
            "http.acl: ['-monitor']",
            network + "listen.address: 'off'\nredis.password: r\nhttp: {acl: ['+ping', 'auth=app:a +*'], acl_default: deny}",
            "client.password: p\nhttp.acl: ['auth=admin:a -*', 'ip=10.0.0.0/8 auth=admin:a +* -flushall']",
            "http: {read_only_token: t, acl: ['+scan -ttl']}", network + "redis: {watch_user: w, watch_password: p}",
        ])
    func sound(guards: String) throws { #expect(warnings(try load(guards)) == []) }

    @Test("a printed configuration gets no warning") func printed() throws { #expect(warnings(try load(load(Self.network).yaml)) == []) }

    @Test("an empty variable or flag erases no secret") func emptySecret() throws {
        let file = "upstream: redis://:theirs@r:1\nclient.password: ours"
        let byVariables = try load(file, environment: ["MASTERGATE_CLIENT_PASSWORD": "", "MASTERGATE_REDIS_PASSWORD": ""])
        for loaded in [byVariables, try load(file, flags: [("client-password", ""), ("redis-password", "")])] {
            #expect(loaded.settings.listen.credentials?.password == Secret(utf8: "ours"))
            #expect(loaded.settings.redis.credentials?.password == Secret(utf8: "theirs"))
            #expect(warnings(loaded).contains { $0.contains("stays in force") })
        }
    }
}
