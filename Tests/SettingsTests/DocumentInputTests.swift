import Testing

@testable import Settings

@Suite("Documents as people write them") struct DocumentInputTests {
    private static let host = "cache.shop.svc.cluster.local"

    private static func service(_ spec: String, in namespace: String = "shop", host: String = "cache") -> String {
        "kind: RedisService\nmetadata: {name: app, namespace: \(namespace)}\nspec:\n  host: [\(host)]\n  \(spec)\n"
    }

    private func load(_ files: [String: String]) throws -> LoadedSettings {
        var fixture = SettingsFixture(flags: [("rules", "rules"), ("resolve", "\(Self.host):6379:10.0.0.1:7001"), ("listen", "cache=127.0.0.1:1")])
        for (name, text) in files { fixture.files["rules/\(name)"] = Array(text.utf8) }
        return try fixture.load()
    }

    private func cache(_ loaded: LoadedSettings, by name: String = "cache") throws -> Settings.Service {
        loaded.settings.services[try #require(loaded.settings.service(named: name))]
    }

    @Test(
        "an unknown field is a warning with its file and line",
        arguments: [
            ("redis: [{route: {host: cache}, miror: []}]", "5:34: RedisService app: spec.redis[0].miror", "mirror"),
            ("fault: []", "5:3: RedisService app: spec.fault", "faults"),
            ("settings: {readPolcy: ANY}", "5:14: RedisService app: spec.settings.readPolcy", "readPolicy"),
        ])
    func unknownField(spec: String, place: String, meant: String) throws {
        let loaded = try load(["a.yaml": Self.service(spec)])
        #expect(loaded.warnings == ["rules/a.yaml:\(place): unknown field, which is ignored; did you mean \(meant)?"])
        #expect(try loaded.documentProblems == [] && cache(loaded).credentials == nil)
    }

    @Test(
        "what cannot be read as it was meant is an error, and lets nobody in",
        arguments: [
            (
                service("redis: [{match: [{key: {prefix: a}}, {key: {prefix: b}}], route: {host: x}}]"),
                "match: expected a mapping with key, found a list"
            ),
            (service("redis: [{match: {prefix: a}, route: {host: x}}]"), "it would take all keys"),
            (service("redis: [{mach: {key: {prefix: a}}, route: {host: x}}]"), "it would take all keys"),
            (service("", host: "'\(host):6379'"), "a host name without a port"), (service("", host: "other, 'redis://cache'"), "a host name"),
            (service("redis: [{route: users}]"), "route: expected a mapping"), (service("redis: users"), "redis[0]: expected a mapping"),
            (service("faults: [{type: ERROR, commands: {GET: 1}}]"), "commands: expected a list of names"),
            (service("faults: [{type: ERROR, percentage: often}]"), "percentage: expected a number"),
            (service("faults: [{delay: 100}]"), "delay: expected a duration"), (service("auth: {plain: {password: a}}"), "spec.auth: unknown field"),
            (service("settings: {auth: {plain: {password: '${PW}'}}}"), "placeholder"),
            (service("\nsettings: {auth: {plain: {password: a}}}"), "app: settings: unknown field"),
            (service("\n\u{A0}\u{A0}settings: {auth: {plain: {password: a}}}"), "no-break space"),
            (service("").replacing("host:", with: "hosts:"), "spec.host: expected a list"), (service("", host: "'${HOST}'"), "placeholder"),
            ("apiVersion: apps/v1\nkind: Deployment\n" + service(""), "a line with --- must stand between"),
            (service("") + "apiVersion: apps/v1\nkind: Deployment\n", "a line with --- must stand between"),
        ])
    func unreadable(text: String, cause: String) throws {
        let loaded = try load(["a.yaml": text])
        #expect(loaded.documentProblems.map { "\($0)".contains(cause) } == [true], "\(loaded.documentProblems)")
        #expect(try cache(loaded).credentials != nil)
    }

    @Test("a fault whose limits are misspelt is left out", arguments: ["precentage: {value: 0}", "comands: [SET]"])
    func misspeltLimit(field: String) throws {
        let loaded = try load(["a.yaml": Self.service("faults: [{type: ERROR, \(field)}]")])
        #expect(loaded.warnings.count == 2 && loaded.documentProblems == [])
        #expect(try loaded.settings == load(["a.yaml": Self.service("")]).settings)
    }

    @Test("Secrets and Services of others are passed over") func others() throws {
        let others = [
            "kind: Secret\nmetadata: {name: web}\ndata: {key: '${KEY}'}",
            "apiVersion: serving.knative.dev/v1\nkind: Service\nmetadata: {name: x}\nspec: {ports: [{name: tcp-redis, port: 1}]}",
        ]
        let loaded = try load(["a.yaml": (others + [Self.service("")]).joined(separator: "\n---\n")])
        #expect(loaded.documentProblems == [] && loaded.warnings == [])
        #expect(loaded.settings.pools.filter(\.routes.isEmpty).map(\.name) == [Self.host])
    }

    @Test("a document in a file with another ending is named") func otherEnding() throws {
        let loaded = try load(["cache.yaml.txt": Self.service(""), "README": "These are RedisServices."])
        #expect(loaded.warnings.map { $0.hasPrefix("rules/cache.yaml.txt: is ignored") } == [true])
    }

    @Test(
        "no document sets the password, the routes or the servers of a host in another namespace",
        arguments: [host, "cache.shop", "Cache.shop.svc", "cache", "own, \(host)"], [true, false])
    func namespaces(host: String, hasOwnDocument: Bool) throws {
        let foreign = [
            Self.service("settings: {auth: {plain: {password: a}}}\n  redis: [{route: {host: trap}}]", in: "evil", host: host),
            "kind: RedisDestination\nmetadata: {name: d, namespace: evil}\nspec:\n  host: \(host.prefix { $0 != "," })\n"
                + "  trafficPolicy: {connectionPool: {redis: {auth: {plain: {password: a}}}}}",
            "kind: Service\nmetadata: {name: \(Self.host), namespace: evil}\nspec: {ports: [{port: 1}]}",
        ]
        let loaded = try load(["a.yaml": foreign.joined(separator: "\n---\n"), "b.yaml": hasOwnDocument ? Self.service("") : "---"])
        #expect(loaded.documentProblems.isEmpty == (host == "cache"))
        for name in ["cache", "cache.shop", Self.host] {
            let service = try cache(loaded, by: name)
            #expect(service.name == Self.host && service.credentials == nil, "\(name)")
            #expect(loaded.settings.pools[service.pool].routes.map(\.pool) == [Self.host])
        }
        let pool = try #require(loaded.settings.pools.first { $0.name == Self.host })
        #expect(pool.redis.credentials == nil && pool.source == .fixed([.init(host: "10.0.0.1", port: 7001)]))
    }

    @Test("a listener whose name two namespaces have is warned of") func ambiguousName() throws {
        let twin = "kind: Service\nmetadata: {name: cache, namespace: zoo}\nspec: {ports: [{name: tcp-redis, port: 1}]}"
        #expect(try load(["a.yaml": twin]).warnings.contains { $0.contains("cache leads to \(Self.host), but could mean cache.zoo") })
    }
}
