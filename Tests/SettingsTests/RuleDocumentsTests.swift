import Bytes
import Testing

@testable import Settings

@Suite("Kubernetes documents as rules") struct RuleDocumentsTests {
    /// Settings from documents, read again and again as a running process does.
    private final class Source {
        var files: [String: String] = [:]
        var flags: [(flag: String, value: String)] = [("rules", "rules")]
        let documents = RuleDocuments()

        init(_ document: String, resolve: [String] = ["cache.shop.svc.cluster.local:6379:10.0.0.1:7001"]) {
            files["rules/a.yaml"] = document
            flags += resolve.map { ("resolve", $0) }
        }

        func load() throws -> LoadedSettings {
            let files = files
            var input = SettingsInput(flags: flags) { name in
                guard let text = files[name] else { throw SettingsFixture.NoSuchFile() }
                return Array(text.utf8)
            }
            input.documents = documents
            input.listFolder = { path in files.keys.filter { $0.hasPrefix(path + "/") }.map { String($0.dropFirst(path.count + 1)) } }
            return try Settings.load(input)
        }
    }

    private static let service = """
        apiVersion: redis.aeraki.io/v1alpha1
        kind: RedisService
        metadata: {name: app, namespace: shop}
        spec:
          host: [cache.shop.svc.cluster.local]
          settings: {readPolicy: REPLICA, auth: {secret: {name: pw, passwordField: key}}}
          redis:
          - match: {key: {prefix: "user:", removePrefix: true}}
            route: {host: users}
            mirror: [{route: {host: cache}, percentage: {value: 0.5}, excludeReadCommands: true}]
          - route: {host: cache.shop.svc.cluster.local}
          faults: [{type: DELAY, delay: 1s500ms, percentage: {value: 2}, commands: [GET]}]
        """
    private static let secret = "kind: Secret\nmetadata: {name: pw, namespace: shop}\ndata: {key: c2VjcmV0Cg==, password: eA==}\n"

    @Test("a new service of another namespace does not take the short name of one in the namespace default")
    func shortNames() throws {
        let servers = ["redis.default", "redis.archive"].map { "\($0).svc.cluster.local:6379:10.0.0.1:7001" }
        for resolve in [[servers[0]], servers] {
            let source = Source("", resolve: resolve)
            source.flags.append(("listen", "redis=127.0.0.1:6380"))
            let settings = try source.load().settings
            let service = try #require(settings.service(named: "redis"))
            #expect(settings.services[service].name == "redis.default.svc.cluster.local")
        }
    }

    @Test("a RedisService becomes a service with routes, mirrors, faults, a read policy and a password")
    func whole() throws {
        let source = Source(Self.service + "\n---\n---\n" + Self.secret)
        source.files["rules/b.json"] =
            #"{"kind": "List", "items": [{"kind": "RedisDestination", "metadata": {"name": "u", "namespace": "shop"}, "spec": {"host": "users", "trafficPolicy": {"connectionPool": {"redis": {"mode": "CLUSTER", "auth": {"plain": {"username": "joe", "password": "p"}}}}}}}]}"#
        source.files["rules/README.txt"] = "not: [a document"
        let loaded = try source.load()
        #expect(loaded.documentProblems.isEmpty)
        let settings = loaded.settings
        let service = settings.services[try #require(settings.service(named: "cache"))]
        for name in ["app", "cache.shop", "cache.shop.svc.cluster.local"] {
            #expect(settings.service(named: name).map { settings.services[$0].name } == service.name)
        }
        #expect(service.credentials?.verify(user: Array("default".utf8).span, password: Array("secret".utf8).span) == true)
        guard case .routes(let routes, let faults) = settings.pools[service.pool].source else { return #expect(Bool(false), "a service has routes") }
        #expect(faults == [Settings.Fault(kind: .delay, frequency: 20_000, delayMilliseconds: 1500, commands: ["get"])])
        #expect(routes.map(\.prefix) == ["user:", ""])
        #expect(routes[0].removesPrefix)
        #expect(routes[0].mirrors.map(\.frequency) == [5000])
        let users = try #require(settings.pools.first { $0.name == routes[0].pool })
        #expect(users.source == .cluster([Endpoint(host: "users.shop.svc.cluster.local", port: 6379)]))
        #expect(users.redis.credentials?.user == "joe")
        let cache = try #require(settings.pools.first { $0.name == routes[1].pool })
        #expect(cache.source == .fixed([Endpoint(host: "10.0.0.1", port: 7001)]))
        #expect(cache.redis.reading.policy == .replica)
        #expect(cache.redis.reading.isConsistent == false)
    }

    @Test("the endpoints of a service are those of its slices that are ready, at the port of the same name")
    func slices() throws {
        let slices = """
            kind: Service
            metadata: {name: db, namespace: x}
            spec: {ports: [{name: web, port: 80}, {name: tcp-redis, port: 6380}]}
            ---
            kind: EndpointSlice
            metadata: {name: db-1, namespace: x, labels: {kubernetes.io/service-name: db}}
            ports: [{name: web, port: 8080}, {name: tcp-redis, port: 7000}]
            endpoints: [{addresses: [10.0.0.1]}, {addresses: [10.0.0.2], conditions: {ready: false}}]
            ---
            kind: EndpointSlice
            metadata: {name: db-2, namespace: x, labels: {kubernetes.io/service-name: db}}
            ports: [{name: tcp-redis, port: 7000}]
            endpoints: [{addresses: ["fd00::3"], conditions: {ready: true}}]
            """
        let settings = try Source(slices, resolve: []).load().settings
        #expect(settings.pools.first?.source == .fixed([Endpoint(host: "10.0.0.1", port: 7000), Endpoint(host: "fd00::3", port: 7000)]))
        #expect(settings.service(named: "db") == 0)
    }

    @Test("what else runs in a namespace is not taken for Redis, unless a listener names it")
    func otherServices() throws {
        let services = [("db", "tcp-redis"), ("web", "http"), ("mastergate", "redis")].map {
            "kind: Service\nmetadata: {name: \($0), namespace: shop}\nspec: {ports: [{name: \($1), port: 6379}]}\n"
        }
        let source = Source(services.joined(separator: "---\n"), resolve: [])
        #expect(try source.load().settings.services.map(\.name).filter { $0.contains("shop") } == ["db.shop.svc.cluster.local"])
        source.flags.append(("listen", "web=127.0.0.1:6380"))
        #expect(try source.load().settings.service(named: "web.shop.svc.cluster.local") != nil)
        let error = #expect(throws: SettingsErrors.self) { try Source(services[1], resolve: []).load() }
        #expect(error.map { "\($0)".contains("tcp-redis") } == true, "it says why nothing is found")
    }

    @Test("a document that becomes wrong is named, and its last good version stays; the others count")
    func lastGood() throws {
        let source = Source(Self.service + "\n---\n" + Self.secret)
        _ = try source.load()
        source.files["rules/a.yaml"] =
            Self.service.replacing("REPLICA", with: "SOMETIMES") + "\n---\n" + Self.secret.replacing("c2VjcmV0Cg==", with: "bmV3")
        let loaded = try source.load()
        #expect(
            loaded.documentProblems.map(\.description) == [
                "rules/a.yaml:6:26: RedisService app: spec.settings.readPolicy: expected one of MASTER, PREFER_MASTER, REPLICA, PREFER_REPLICA, ANY, found \"SOMETIMES\""
            ])
        let service = loaded.settings.services[try #require(loaded.settings.service(named: "app"))]
        #expect(loaded.settings.pools[service.pool].routes.count == 2)
        #expect(service.credentials?.verify(user: Array("default".utf8).span, password: Array("new".utf8).span) == true)
        source.files["rules/a.yaml"] = "kind: [\n"
        let broken = try source.load()
        #expect(broken.documentProblems.first?.description.hasPrefix("rules/a.yaml:") == true)
        #expect(broken.settings.service(named: "app") != nil)
    }

    @Test("a host lets nobody in whose document cannot be used, or whose Secret is missing", arguments: [true, false])
    func closed(isBroken: Bool) throws {
        let settings = try Source(isBroken ? Self.service.replacing("DELAY", with: "SLEEP") : Self.service).load().settings
        let service = settings.services[try #require(settings.service(named: "cache"))]
        #expect(service.credentials != nil)
        #expect(service.credentials?.verify(user: Array("default".utf8).span, password: [UInt8]().span) == false)
    }

    @Test(
        "a document that asks for a password in the wrong words lets nobody in",
        arguments: [
            ("secret: {", "secrt: {", "spec.settings.auth.secrt: unknown field; did you mean secret?"),
            ("auth: {", "auht: {", "spec.settings.auht: unknown field; did you mean auth?"),
            ("settings: {", "setings: {", "spec.setings: unknown field; did you mean settings?"),
            ("{secret: {name: pw, passwordField: key}}", "{}", "spec.settings.auth: needs plain or secret"),
            ("{secret: {name: pw, passwordField: key}}", "", "spec.settings.auth: expected a mapping, found nothing"),
            ("kind: RedisService", "kind: Redisservice", "kind: expected one of"), ("kind: RedisService", "", "kind: expected one of"),
            ("name: app, ", "", "metadata.name: is missing"),
        ])
    func misspelt(text: String, other: String, problem: String) throws {
        let loaded = try Source(Self.service.replacing(text, with: other) + "\n---\n" + Self.secret).load()
        #expect(loaded.documentProblems.contains { $0.description.contains(problem) }, "\(loaded.documentProblems)")
        #expect(loaded.settings.services[try #require(loaded.settings.service(named: "cache"))].credentials != nil)
    }

    @Test(
        "every host of a document asks for its password, however it is written",
        arguments: ["Cache.shop.svc.cluster.local.", "cache.shop", "cache", "other, cache"])
    func everyHost(hosts: String) throws {
        let text = Self.service.replacing("host: [cache.shop.svc.cluster.local]", with: "host: [\(hosts)]")
        let settings = try Source(text + "\n---\n" + Self.secret).load().settings
        for name in ["cache", "cache.shop", "cache.shop.svc.cluster.local"] {
            #expect(settings.services[try #require(settings.service(named: name))].credentials != nil, "\(name)")
        }
    }

    @Test("what a file says that could never be read is unknown, so new hosts let nobody in")
    func hidden() throws {
        let source = Source("kind: [", resolve: ["cache.shop.svc.cluster.local:6379:10.0.0.1:7001"])
        let isClosed = { (settings: Settings) in settings.services.allSatisfy { $0.credentials != nil } }
        #expect(isClosed(try source.load().settings))
        source.files["rules/a.yaml"] = ""
        let begun = try source.load()
        #expect(isClosed(begun.settings) && begun.isInDoubt, "somebody may have begun to write it")
        #expect(!isClosed(try source.load().settings))
        source.files["rules/b.yaml"] = "kind: ["
        #expect(!isClosed(try source.load().settings), "a host that was open stays so")
        source.files = ["rules/a.yaml": Self.service + "\n---\n" + Self.secret]
        _ = try source.load()
        source.files = ["rules/c.yaml": Self.service + "\n---\n" + Self.secret + "x: ["]
        let service = try source.load().settings.services.first { $0.name.hasPrefix("cache") }
        #expect(
            service?.credentials?.verify(user: Array("default".utf8).span, password: Array("secret".utf8).span) == true,
            "the file may have another name now")
    }

    @Test(
        "a password that vanishes from the files is only given up when they say the same again",
        arguments: ["", nil, service.replacing("auth", with: "opTimeout")])
    func vanishing(content: String?) throws {
        let source = Source(Self.service + "\n---\n" + Self.secret)
        let isOpen = { (loaded: LoadedSettings) in loaded.settings.services.allSatisfy { $0.credentials == nil } }
        #expect(try !source.load().isInDoubt)
        source.files["rules/a.yaml"] = "metadata: {name: half"
        #expect(try !isOpen(source.load()))
        source.files["rules/a.yaml"] = content?.replacing("{secret: {name: pw, passwordField: key}}", with: "1s")
        let first = try source.load()
        #expect(first.isInDoubt)
        #expect(!isOpen(first))
        let second = try source.load()
        #expect(!second.isInDoubt)
        #expect(isOpen(second))
    }

    @Test("a RedisService that does not count takes no host away from others") func refusedHosts() throws {
        let documents = ["cache", "cache, other", "other"].enumerated().map {
            "kind: RedisService\nmetadata: {name: s\($0.offset), namespace: x}\nspec: {host: [\($0.element)]}\n"
        }
        let source = Source(documents.joined(separator: "---\n"), resolve: [])
        #expect(try source.load().settings.service(named: "other") != nil)
    }

    @Test("of two RedisServices with one host the first counts, and the other is told so", arguments: ["cache", "other, cache"])
    func sameHost(hosts: String) throws {
        let second = "kind: RedisService\nmetadata: {name: late, namespace: shop}\nspec: {host: [\(hosts)]}\n"
        let loaded = try Source(Self.service + "\n---\n" + second + "---\n" + Self.secret).load()
        #expect(loaded.documentProblems.count { "\($0)".contains("another RedisService has") } == 1)
        let service = try #require(loaded.settings.service(named: "cache"))
        #expect(loaded.settings.services[service].credentials != nil)
    }

    @Test("what became of a document in Kubernetes is told in its status, once")
    func verdicts() throws {
        let source = Source("")
        source.flags = [("kubernetes", "true"), ("kubernetes-api", "https://10.0.0.1"), ("kubernetes-namespaces", "shop")]
        let told = { (text: String) throws -> [DocumentVerdict] in
            source.documents.followed = FollowedObjects(try ManifestFile(name: "kubernetes", bytes: Array(text.utf8)).objects)
            source.documents.followed.isComplete = true
            return try source.load().verdicts
        }
        let service = Self.service.replacing("name: app,", with: "name: app, generation: 3,")
        let refused = try #require(try told(service.replacing("REPLICA", with: "\"a\\\"b\"")).first)
        #expect(refused.target.hasPrefix("/apis/redis.aeraki.io/v1alpha1/namespaces/shop/redisservices/app/status?"))
        #expect(!refused.isKnown)
        let body = try ParsedDocument.only(in: Array(refused.body(time: "T").utf8))
        let condition = try #require(body?.root["status"]?["conditions"]?.items.first)
        #expect(condition["status"]?.text == "False")
        #expect(condition["observedGeneration"]?.text == "3")
        #expect(condition["message"]?.text?.hasPrefix("spec.settings.readPolicy: expected one of MASTER") == true)
        let status = "\nstatus: {conditions: [{type: Accepted, status: \"True\", message: in force, observedGeneration: 3}]}"
        #expect(try told(service + status + "\n---\n" + Self.secret).map(\.isKnown) == [true])
        #expect(try told(service.replacing("generation: 3", with: "generation: 4") + status + "\n---\n" + Self.secret).map(\.isKnown) == [false])
    }

    @Test("a pool of the configuration can stand for a host of the documents")
    func ownPool() throws {
        let source = Source(Self.service + "\n---\n" + Self.secret)
        source.files["m.yaml"] = "pools: {main: {sentinel: {addresses: s1}, hosts: [cache.shop.svc.cluster.local]}}"
        let files = source.files
        var input = SettingsInput(file: "m.yaml", flags: source.flags) { Array((files[$0] ?? "").utf8) }
        input.listFolder = { $0 == "rules" ? ["a.yaml"] : nil }
        let settings = try Settings.load(input).settings
        let service = settings.services[try #require(settings.service(named: "cache"))]
        #expect(settings.pools.first { $0.name == settings.pools[service.pool].routes[1].pool }?.source == .sentinels)
    }
}
