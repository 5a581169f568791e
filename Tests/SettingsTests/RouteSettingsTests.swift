import Testing

@testable import Settings

@Suite("Routes, mirrors and faults in the settings") struct RouteSettingsTests {
    private static let pools = "pools: {a: {servers: x}, b: {servers: y}}\n"

    @Test("keys may be divided among pools, and each service may have its own routes")
    func routes() throws {
        let yaml = """
            pools: {a: {servers: x}, b: {servers: y}, c: {servers: z}}
            routes:
              - {prefix: "b:", remove_prefix: true, pool: b, mirrors: [{pool: c, percentage: 0.5, exclude_read_commands: true}]}
              - pool: a
            services:
              web: {routes: [{pool: c}], faults: [{type: DELAY, delay: 100ms, percentage: 1, commands: [GET, "Client|Kill"]}]}
            """
        let settings = try SettingsFixture(yaml).load().settings
        #expect(settings.services.map(\.name) == ["a", "web", "b", "c"])
        #expect(settings.pools.map(\.name) == ["a", "b", "c", "routes.default", "web.routes"])
        #expect(settings.services.map { settings.pools[$0.pool].name } == ["routes.default", "web.routes", "b", "c"])
        let mirror = Settings.Mirror(pool: "c", frequency: 5000, excludesReads: true)
        let routes = [
            Settings.Route(prefix: "b:", removesPrefix: true, pool: "b", mirrors: [mirror]),
            Settings.Route(prefix: "", removesPrefix: false, pool: "a"),
        ]
        #expect(settings.pools[3].source == .routes(routes, faults: []))
        let fault = Settings.Fault(kind: .delay, frequency: 10_000, delayMilliseconds: 100, commands: ["get", "client|kill"])
        #expect(settings.pools[4].source == .routes([Settings.Route(prefix: "", removesPrefix: false, pool: "c")], faults: [fault]))
    }

    @Test("a hash tag makes a route of its own, is printed, and must be a plain name")
    func hashTag() throws {
        let loaded = try SettingsFixture(Self.pools + "routes: [{pool: a, hash_tag: jobs}]").load()
        #expect(try SettingsFixture(loaded.yaml).load().settings.pools.last?.routes.map(\.hashTag) == ["jobs"])
        for name in ["''", "'{jobs}'", "'a*'"] {
            #expect(throws: (any Error).self) { try SettingsFixture(Self.pools + "routes: [{pool: a, hash_tag: \(name)}]").load() }
        }
    }

    @Test("a standalone route is printed, and needs a hash tag")
    func standalone() throws {
        let loaded = try SettingsFixture(Self.pools + "routes: [{pool: a, hash_tag: jobs, standalone: true}]").load()
        #expect(try SettingsFixture(loaded.yaml).load().settings.pools.last?.routes.map(\.isStandalone) == [true])
        #expect(throws: (any Error).self) { try SettingsFixture(Self.pools + "routes: [{pool: a, standalone: true}]").load() }
    }

    @Test("a service may split transactions while others of its cluster do not")
    func splitTransactions() throws {
        let yaml = "pools: {a: {cluster: x}}\nservices: {one: {cross_slot_transactions: split}, other: {routes: [{pool: a}]}}"
        let settings = try SettingsFixture(yaml).load().settings
        #expect(settings.services.map { settings.pools[$0.pool].redis.splitsTransactions } == [true, false, false])
    }

    @Test("the printed configuration has the same routes and faults")
    func printed() throws {
        let yaml =
            Self.pools
            + "routes: [{prefix: \"a b,\", pool: b, mirrors: [{pool: a}]}, {pool: a}]\nfaults: [{type: error, percentage: 12.25}, {type: reset, percentage: 0.0001}]"
        let loaded = try SettingsFixture(yaml).load()
        let again = try SettingsFixture(loaded.yaml).load().settings
        #expect(again.pools == loaded.settings.pools)
        #expect(again.pools.last?.routes.count == 2)
    }

    @Test("without anything to divide, mirror or inject, clients get the pool itself", arguments: ["[{pool: b}]", "[{pool: b, mirrors: []}]"])
    func plainRoute(routes: String) throws {
        let settings = try SettingsFixture(Self.pools + "routes: \(routes)\nfaults: [{type: error, percentage: 0}]").load().settings
        #expect(settings.pools.count == 2)
        #expect(settings.services.first?.pool == 1)
    }

    @Test("a fault for one pool is also for the pool's copy with another read policy")
    func faultOfCopy() throws {
        let yaml = Self.pools + "services: {x: {read_policy: replica, routes: [{pool: a}], faults: [{type: error, pool: a}]}}"
        let settings = try SettingsFixture(yaml).load().settings
        let service = settings.services[try #require(settings.service(named: "x"))]
        guard case .routes(let routes, let faults) = settings.pools[service.pool].source else { return #expect(Bool(false), "it has routes") }
        #expect(faults.map(\.pool) == routes.map(\.pool))
        #expect(routes.map(\.pool) == ["x.a"])
    }

    @Test(
        "mistakes are named with their place",
        arguments: [
            ("routes: [{prefix: x}]", "2:10: routes[0].pool: is missing"),
            ("routes: [{prefix: x, pool: a}, {pool: b, prefix: x}]", "2:32: routes[1]: the prefix \"x\" is given twice; first in line 2"),
            ("routes: [{pool: a}, {pool: b}]", "2:21: routes[1]: a second route without a prefix; first in line 2"),
            ("routes: [{pool: nix}]", "2:9: routes: there is no pool nix"),
            ("routes: [{pool: a, mirrors: [{pool: nix}]}]", "2:9: routes: there is no pool nix"),
            ("routes: [{pool: a, remove_prefix: true}]", "2:10: routes[0]: has no prefix to remove"),
            ("routes: [{prefixes: x, pool: a}]", "2:11: routes[0].prefixes: unknown key; did you mean routes[0].prefix?"),
            (
                "routes: [{pool: a, mirrors: [{pool: b, percentage: 101}]}]",
                "2:52: routes[0].mirrors[0].percentage: expected a number from 0 to 100, found \"101\""
            ),
            ("faults: [{percentage: 1}]", "2:10: faults[0]: expected a fault such as {type: delay, delay: 100ms, percentage: 1}"),
            ("faults: [{type: error, commands: get}]", "2:34: faults[0].commands: expected a list, found text"),
            ("faults: [{type: error, addresses: 10.0.0.1}]", "2:35: faults[0].addresses: expected a list, found text"),
            ("faults: [{type: error, pool: b}]", "2:9: faults: no key of this service is in the pool b"),
            ("services: {x: {read_policy: replica}}", "2:29: services.x.routes: needs a route, such as [{pool: a}]"),
            ("faults: [{type: delay}]", "2:17: faults[0].delay: is missing"),
            (
                "faults: [{type: error, percentage: 60}, {type: reset, percentage: 60}]",
                "2:9: faults: the percentages of all faults add up to more than 100"
            ),
            (
                "faults: [{type: error, percentage: 60}, {type: reset, percentage: 60, commands: [get]}]",
                "2:9: faults: the percentages of all faults for GET add up to more than 100"
            ),
        ])
    func mistakes(line: String, error: String) {
        #expect(SettingsFixture(Self.pools + line).errors() == ["m.yaml:" + error])
    }
}
