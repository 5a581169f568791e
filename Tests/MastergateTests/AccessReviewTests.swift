import Access
import AccessReview
import Settings
import TestSupport
import Testing

@Suite("Settings that may admit more than was meant", .exclusive) struct AccessReviewTests {
    private static let network = "client.allow: [10.0.0.0/8]\n"
    private static let shop = "pools.data.servers: r:1\nservices: {shop: {routes: [{pool: data}], client: {password: secret}}}\n"

    private func load(_ yaml: String, environment: [String: String] = [:], flags: [(String, String)] = [], tokens: String = "")
        throws(SettingsErrors) -> LoadedSettings
    {
        let hasServers = ["pools", "upstream:", "sentinel."].contains(where: yaml.contains)
        let text = hasServers ? yaml : "upstream: r:1\n" + yaml
        let input = SettingsInput(file: "m.yaml", environment: environment, flags: flags) { Array(($0 == "t.json" ? tokens : text).utf8) }
        return try Settings.load(input, review: AccessReview.remarks)
    }

    private func refusals(_ yaml: String, environment: [String: String] = [:], tokens: String = "") -> [String] {
        do {
            _ = try load(yaml, environment: environment, tokens: tokens)
            return []
        } catch { return error.errors.map(\.description) }
    }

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
        let found = refusals(Self.network + guards)
        #expect(found.count == 1 && found.allSatisfy { $0.contains("`\(cure): ") && $0.contains("`client.accepted_gaps: [\(cure)]`") }, "\(found)")
        for sound in [guards, "\(cure): other\n" + Self.network + guards, "client.accepted_gaps: [\(cure)]\n" + Self.network + guards] {
            #expect(try load(sound).warnings == [])
        }
    }

    @Test(
        "a guard that does not hold is refused",
        arguments: [
            ("client.password: ''", "client.password: is empty"), ("client: {password: p, allow: []}", "client.allow: is empty"),
            ("client: {password: 'off', accepted_gaps: [client.password]}", "looks like a keyword"), ("admin.token: None", "looks like a keyword"),
            ("http.password: 'off # for now'", "looks like a keyword"), ("client.passwords: ['p', '#old']", "commented out"),
            ("listen.sentinel_password: /run/secrets/s", "the path of a file"), ("http.token: op://vault/item", "a reference"),
            ("client.password: env=SECRET", "a reference"), ("client.password: '`cat secret`'", "a reference"),
            ("client.password: '</run/secrets/s'", "a reference"), ("client.password: p\nhttp.acl: ['auth=u: +*']", "is empty"),
            ("client.password: p\nhttp.acl: ['auth=u:{{password}} +*']", "a placeholder"),
            ("client.accepted_gaps: [http.acl]", "is none of"), ("http.acl: ['-@write']", "`-@write`"), ("http.acl: ['-ft.*']", "`-ft.*`"),
            ("http.acl: ['-config|sett']", "`-config|sett`"), ("http.acl: '-*, auth=app:pw +get, +set'", "a comma ends rule 2"),
            ("http.acl: ['+get +set']", "the rule `-*` before it"),
            ("client.password: p\nhttp.acl: ['auth=reader:r +get ~app:*']", "`auth=reader:******** -*`"),
            ("client.password: p\nhttp.acl: ['-debug', 'auth=user:r +debug']", "may also run FLUSHALL"),
            ("client.password: p\nhttp.acl: ['+* -flushall', 'auth=reader:r +get']", "`auth=reader:******** -*`"),
            ("client.password: p\nhttp.acl: ['ip=10.0.0.0/8 +*']", "`http.acl_default: deny`"),
            ("http.acl: ['auth=app:pw +*']", "`http.acl_default: deny`"), ("http.acl: ['-flushall', '+* -set']", "rule 2 undoes `-flushall`"),
            ("client.password: p\nhttp.acl: ['ip=10.0.0.0/8 auth=admin:a +* -flushall']", "FLUSHALL from other networks"),
            ("http: {token: t, read_only_token: t}", "a secret of its own"), ("client.password: p\nhttp.read_only_token: p", "a secret of its own"),
            (network + "http.acl: ['-flushall', 'ip=10.0.0.0/8 +*']", "rule 2 undoes `-flushall`"), ("client.password: 'value:'", "is empty"),
            ("http.base_path: /redis", "set up for a web server"),
            (network + "http.proxy_protocol: true", "`http.proxy_protocol_from: ["),
            ("listen: {tls_cert: c, tls_key: k, tls_client_ca: a}", "listen.tls_address needs a restart"),
            ("http: {tls_cert: c, tls_key: k}", "`http.tls_address: "), ("tls_verify: true", "`redis.tls: true`"),
            ("pools: {a: {servers: 'r:1', tls_server_name: r}}", "`pools.a.tls: true`"),
            ("sentinel.addresses: s:1\nsentinel.tls_min_version: '1.3'", "`sentinel.tls: true`"),
            ("upstream: redis://r:1?ssl_ca_certs=/ca.pem", "rediss://"), ("sentinel.addresses: redis://s:1?primary=orders", "another master"),
            ("sentinel.addresses: redis+sentinel://s:1/first?master_set=orders", "another master"),
        ])
    func looseGuard(guards: String, words: String) {
        let found = refusals(guards)
        #expect(found.count == 1 && found.allSatisfy { $0.contains(words) }, "\(found)")
    }

    @Test(
        "so is a file of tokens",
        arguments: [
            ("a: ''", "are empty"), ("a:", "are empty"), ("a: {}", "are empty"), ("a: {rights: null, connection_string: 'redis://r'}", "are empty"),
            ("a: -@dangerous", "`-@dangerous`"), ("none: +get", "looks like a keyword"), ("p: +get", "a secret of its own"),
            ("{a: {connection_string: 'redis://r'}, b: {connection_string: 'redis://s'}}", "name 2 servers"),
        ])
    func looseToken(tokens: String, words: String) {
        let found = refusals("client.password: p\nhttp.tokens: t.json", tokens: tokens)
        #expect(found.count == 1 && found.allSatisfy { $0.contains(words) }, "\(found)")
    }

    @Test("one reading lists every refusal") func allRefusals() {
        let guards = Self.network + "http: {token: 'off', acl: ['-flushal']}\ntls_server_name: r"
        #expect(refusals(guards, environment: ["MASTERGATE_PASSWORD": "p"]).count == 5)
    }

    @Test(
        "what only locks out is a warning",
        arguments: [
            ("client.password: p\nhttp.acl: ['auth=reader:r -* +get']", "its `-*` wins within one rule"), ("http.acl: ['-*', '+gett']", "`+gett`"),
            ("client.allow: [10.1.0.0]", "Write 10.1.0.0/16"), ("client.allow: [0.0.0.0]", "Write 0.0.0.0/0"),
            ("redis.password: 'off'", "looks like a keyword"), ("http.token: Bearer abc", "looks like a header"),
            ("upstream: rediss://r:1?ssl_cert_reqs=none", "has no effect"), ("sentinel.addresses: redis://s:1?timeout=5", "has no effect"),
        ])
    func lockOut(guards: String, words: String) throws {
        let found = try load(guards).warnings
        #expect(found.count == 1 && found.allSatisfy { $0.contains(words) }, "\(found)")
    }

    @Test(
        "sound settings get no warning",
        arguments: [
            network, "client.allow: ['0.0.0.0/0', '::/0']", network + "client.password: p\nredis.password: r\nhttp.token: t",
            "client.password: p\nhttp.acl: ['auth=reader:r -*', 'auth=reader:r +get']", "http.acl: ['-hgetall', '&news', 'db=0']",
            "http.acl: ['-monitor', '-monitor', '-json.del']", "http.acl: ['-*', '+get', '+set', '+get']", "http.acl: ['+*', '-flushall']",
            "http.acl: ['-config', '+config|get']", "client.password: p\nhttp.acl: ['-flushall', 'auth=admin:a +*', 'auth=app:b +*']",
            network + "listen.address: 'off'\nredis.password: r\nhttp: {acl: ['+ping', 'auth=app:a +*'], acl_default: deny}",
            "client.password: p\nhttp.acl: ['auth=admin:a -*', 'ip=10.0.0.0/8 auth=admin:a +* -flushall']",
            "http: {read_only_token: t, acl: ['+scan -ttl']}", network + "redis: {watch_user: w, watch_password: p}",
            "client: {password: p, passwords: []}\nhttp.token: ''", "client.password: 'value:off'", "tls: false\ntls_server_name: r",
            "admin.commands_allow: []", network + "listen: {proxy_protocol: true, proxy_protocol_from: [10.0.0.2]}",
        ])
    func sound(guards: String) throws { #expect(try load(guards).warnings == []) }

    @Test("a printed configuration means the same", arguments: [network, "admin.token: env:T", "http.dialect: webdis"])
    func printed(guards: String) throws {
        let first = try load(guards, environment: ["T": "t"])
        let second = try load(first.yaml, environment: ["T": "t"])
        #expect(second.warnings == [] && second.settings.admin == first.settings.admin && second.settings.http == first.settings.http)
    }

    @Test("an empty variable or flag erases no secret") func emptySecret() throws {
        let file = "upstream: redis://:theirs@r:1\nclient.password: ours"
        let byVariables = try load(file, environment: ["MASTERGATE_CLIENT_PASSWORD": "", "MASTERGATE_REDIS_PASSWORD": ""])
        for loaded in [byVariables, try load(file, flags: [("client-password", ""), ("redis-password", "")])] {
            #expect(loaded.settings.listen.credentials?.password == Secret(utf8: "ours"))
            #expect(loaded.settings.redis.credentials?.password == Secret(utf8: "theirs"))
            #expect(loaded.warnings.contains { $0.contains("stays in force") })
        }
    }

    @Test("a file of tokens with a mistake grants nothing new, and revokes what it lacks") func revocation() throws {
        let loaded = try load("http.tokens: t.json", tokens: "{old: +get, kept: +get}")
        func tokens(_ text: String) -> [AccessToken] { loaded.rereadTokens(readFile: { _ in Array(text.utf8) }, review: AccessReview.remarks) }
        let former = loaded.settings.http.gateway.tokens
        #expect(tokens("{kept: -@write, new: +get}") == [former[1]])
        #expect(tokens("{kept: +get, new: +get}").map(\.secret) == [Secret(utf8: "kept"), Secret(utf8: "new")])
        #expect(tokens("{kept: [") == former)
    }
}
