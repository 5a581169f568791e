import Testing

@testable import Settings

@Suite("Pools and services") struct PoolSettingsTests {
    private let text = """
        redis: {user: common, password: secret, connect_timeout: 2s}
        sentinel: {poll_interval: 300ms}
        pools:
          main:
            sentinel: {addresses: [s1:26379, s2], master_name: orders, password: watch}
            password: mine
            command_timeout: 5s
          legacy:
            servers: [10.0.0.7]
        services:
          web:
            routes: [{pool: legacy}]
            client: {password: shown}
        listen: {address: ["main=:6380", "web=:6381"]}
        """

    @Test("a setting can be added as one line, as messages write it")
    func wholePath() throws {
        let settings = try SettingsFixture(text + "\npools.legacy.command_timeout: 7s\npools.eu.west.servers: [10.0.0.8]").load().settings
        #expect(settings.pools.map(\.name) == ["main", "legacy", "eu.west"])
        #expect(settings.pools[1].redis.commandTimeoutMilliseconds == 7000)
        #expect(throws: (any Error).self) { try SettingsFixture(text + "\npools.main.command_timeout: 7s").load() }
    }

    @Test("a pool has its own settings, and falls back to the global ones")
    func pool() throws {
        let settings = try SettingsFixture(text).load().settings
        #expect(settings.pools.map(\.name) == ["main", "legacy"])
        let main = settings.pools[0]
        #expect(main.source == .sentinels)
        #expect(main.masterName == "orders")
        #expect(main.sentinel.addresses.map(\.description) == ["s1:26379", "s2:26379"])
        #expect(main.sentinel.credentials?.password.revealedBytes == Array("watch".utf8))
        #expect(main.sentinel.pollIntervalMilliseconds == 300)
        #expect(main.redis.commandTimeoutMilliseconds == 5000)
        #expect(main.redis.connectTimeoutMilliseconds == 2000)
        let legacy = settings.pools[1]
        #expect(legacy.source == .fixed(legacy.source.servers))
        #expect(legacy.source.servers.map(\.description) == ["10.0.0.7:6379"])
        #expect(legacy.redis.credentials?.user == "common")
    }

    @Test("a user is never combined with another user's password")
    func credentials() throws {
        let main = try SettingsFixture(text).load().settings.pools[0]
        #expect(main.redis.credentials?.user == nil)
        #expect(main.redis.credentials?.password.revealedBytes == Array("mine".utf8))
    }

    @Test("a service leads to its pool, and each pool has a service of its name")
    func services() throws {
        let settings = try SettingsFixture(text).load().settings
        #expect(settings.services.map(\.name) == ["web", "main", "legacy"])
        #expect(settings.services.map(\.pool) == [1, 0, 1])
        #expect(settings.services[0].credentials?.password.revealedBytes == Array("shown".utf8))
        #expect(settings.service(named: nil) == 0)
        #expect(settings.service(named: "legacy") == 2)
        #expect(settings.service(named: "other") == nil)
    }

    @Test("an address without a name that leads to a service and not to the first pool is warned of")
    func unnamedAddresses() throws {
        func warnings(_ yaml: String) throws -> [String] { try SettingsFixture(yaml).load().settings.unnamedAddressWarnings }
        #expect(
            try warnings(text) == [":7379 leads to the service web, not to main, because it has no name; write web=:7379 or main=:7379"])
        #expect(try warnings(text + "\nhttp: {address: \"main=:7379\"}") == [])
        #expect(try warnings("sentinel: {addresses: s}\npools: {other: {servers: x}}") == [])
        #expect(try warnings("upstream: x\nservices: {web: {client: {password: p}}}") == [])
    }

    @Test("a reload does not lead an address without a name to a new service")
    func addedService() throws {
        let pools = "pools: {main: {servers: x}, other: {servers: y}}\n"
        func errors(_ old: String, _ new: String) throws -> [String] {
            try SettingsChange(from: SettingsFixture(old).load(), to: SettingsFixture(new).load()).errors.map(\.description)
        }
        #expect(
            try errors(pools, pools + "services: {web: {routes: [{pool: other}]}}") == [
                "m.yaml:2:26: services.web.routes: :6379 has no name, and would lead to web instead of main: that changes with a restart only. "
                    + "Name the address, or put main first"
            ])
        #expect(try errors(pools, pools + "services: {main: {routes: [{pool: main}]}, web: {routes: [{pool: other}]}}") == [])
        #expect(try errors(pools, "pools: {another: {servers: y}}") == [])
        #expect(try errors(pools, pools + "routes: [{pool: other}]") == [])
        #expect(try errors(pools + "routes: [{prefix: o, pool: other}, {pool: main}]", pools) == [])
        #expect(try errors(pools + "routes: [{pool: other}]", pools).count == 1)
        #expect(try errors("upstream: x", "cluster: y\nredis: {tls: true}") == [])
        let named = "listen: {address: \"main=:6379\"}\nhttp: {address: off}\n" + pools
        #expect(try errors(named, named + "services: {web: {routes: [{pool: other}]}}") == [])
    }

    @Test("a listener with its own password is open to the network, one without is restricted to loopback")
    func exposure() throws {
        let listen = try SettingsFixture(text).load().settings.listen
        #expect(listen.effectiveAddresses.map(\.description) == ["main=127.0.0.1:6380", "main=[::1]:6380", "web=:6381"])
    }

    @Test("without pools, the masters of sentinel.master_names are the pools and share the sentinels")
    func masterNames() throws {
        let settings = try SettingsFixture("sentinel: {addresses: s1, master_names: [a, b]}").load().settings
        #expect(settings.pools.map(\.name) == ["a", "b"])
        #expect(settings.pools.allSatisfy { !$0.isDescribed && $0.sentinel == settings.sentinel && $0.redis == settings.redis })
        #expect(settings.services.map(\.name) == ["a", "b"])
    }

    @Test("the printed configuration can be loaded again with the same pools")
    func printed() throws {
        let loaded = try SettingsFixture(text).load()
        let again = try SettingsFixture(loaded.resolved.writtenYAML).load()
        #expect(again.settings == loaded.settings)
        #expect(!loaded.yaml.contains("mine"))
        #expect(loaded.yaml.contains("  main:\n    sentinel.addresses: [\"s1:26379\", \"s2:26379\"]  # m.yaml:5:27\n"), "\(loaded.yaml)")
    }

    @Test(
        "errors have file, line and key",
        arguments: [
            (
                "pools: {a: {sentinel: {adresses: x}}}",
                "m.yaml:1:24: pools.a.sentinel.adresses: unknown key; did you mean pools.a.sentinel.addresses?"
            ),
            ("pools: {a: {password: x}}", "m.yaml:1:23: pools.a: needs sentinel.addresses, servers or cluster"),
            (
                "pools: {a: {servers: x, sentinel.addresses: y}}",
                "m.yaml:1:22: pools.a: gives several of sentinel.addresses, servers and cluster; give one of them"
            ),
            ("pools: {a: {}}", "m.yaml:1:12: pools.a: expected at least one setting of a pool, such as servers: [HOST:PORT]"),
            ("pools: [a]", "m.yaml:1:8: pools: expected names of pools, each with its settings, found a list"),
            ("pools: {'a b': {servers: x}}", "m.yaml:1:9: pools.a b: a name has letters, digits, '.', '-' and '_'"),
            ("pools: {a: {servers: x, user: u}}", "m.yaml:1:31: pools.a.user: a user needs a password; set pools.a.password too"),
            ("pools: {a: {servers: x}}\nservices: {s: {routes: [{pool: b}]}}", "m.yaml:2:24: services.s.routes: there is no pool b"),
            (
                "pools: {a: {servers: x}}\nservices: {s: {routes: {pool: a}}}",
                "m.yaml:2:24: services.s.routes: expected a list of routes such as [{prefix: \"user:\", pool: users}, {pool: main}], found a mapping"
            ),
            ("pools: {a: {servers: x}}\nservices: {s: {routes: [{pool: a, weight: 1}]}}", "m.yaml:2:35: services.s.routes[0].weight: unknown key"),
            ("pools: {a: {servers: x}}\nlisten: {address: 'b=:1'}", "m.yaml:2:19: listen.address: b=:1 names neither a service nor a pool"),
            ("upstream: x\npools: {mymaster: {servers: x}}", "m.yaml:2:29: pools.mymaster: has the name of a master of sentinel.master_names"),
        ])
    func errors(yaml: String, expected: String) { #expect(SettingsFixture(yaml).errors() == [expected]) }

    @Test("pools can be changed without a restart")
    func change() throws {
        let old = try SettingsFixture(text).load()
        let new = try SettingsFixture(text.split(separator: "\n").filter { !$0.contains("password: mine") }.joined(separator: "\n") + "\n").load()
        let change = SettingsChange(from: old, to: new)
        #expect(change.errors.isEmpty)
        #expect(change.keys.map(\.path) == ["pools.main.password"])
        #expect(new.settings.pools[0].redis.credentials?.user == "common")
    }
}
