import TestSupport
import Testing

@testable import Settings
@testable import mastergate

@Suite("rules explain", .exclusive) struct RuleExplanationTests {
    private struct NoSuchFile: Error {}

    private func load(_ text: String, asDocument: Bool) throws -> Settings {
        let flags = asDocument ? [("rules", "rules"), ("resolve", "cache.shop.svc.cluster.local:6379:10.0.0.1:7001")] : []
        var input = SettingsInput(file: asDocument ? nil : "rules/a.yaml", flags: flags.map { (flag: $0.0, value: $0.1) }) { name in
            guard name == "rules/a.yaml" else { throw NoSuchFile() }
            return Array(text.utf8)
        }
        input.documents = RuleDocuments()
        input.listFolder = { $0 == "rules" ? ["a.yaml"] : [] }
        return try Settings.load(input).settings
    }

    @Test("the rules that a command would meet are told in words") func documents() throws {
        let settings = try load(
            """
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
            ---
            kind: Secret
            metadata: {name: pw, namespace: shop}
            data: {key: c2VjcmV0Cg==, password: eA==}
            """, asDocument: true)
        let lines = { (key: String, command: String) in RuleExplanation(settings, command: command).lines(of: key, service: "cache") }
        #expect(
            lines("user:7", "LPUSH") == [
                "service: cache.shop.svc.cluster.local, with a password of its own",
                "route: prefix \"user:\" → pool cache.shop.svc.cluster.local.users.shop.svc.cluster.local, where the key is \"7\"",
                "pool: cache.shop.svc.cluster.local.users.shop.svc.cluster.local, users.shop.svc.cluster.local:6379; reads: replica",
                "server: the master",
                "mirror: {pool: \"cache.shop.svc.cluster.local\", percentage: 0.5000, exclude_read_commands: true}",
            ])
        let read = lines("user:7", "GET")
        #expect(read?[1] == "fault: {type: delay, percentage: 2, delay: 1500ms, commands: [\"get\"]}")
        #expect(read?.last == "server: a replica", "the mirror gets writes alone")
        #expect(lines("x", "SET")?.count == 4)
        #expect(RuleExplanation(settings, command: nil).lines(of: "x", service: "nix") == nil)
    }

    @Test(
        "it tells what clients meet",
        arguments: [
            ("É:1", "GET", 1, "prefix \"É:\" → pool b"), ("é:1", "GET", 1, "all other keys → pool a"),
            ("USER:1", "GET", 2, "prefix \"user:\" → pool b"), ("user:1", "PING", 0, "none; the command has no key"),
            ("USER:1", "DBSIZE", 1, "none; the command has no key"),
        ])
    func asClients(key: String, command: String, faultCount: Int, route: String) throws {
        let settings = try load(
            """
            pools: {a: {servers: ["10.0.0.1:1"]}, b: {servers: ["10.0.0.1:2"]}}
            routes: [{prefix: "É:", ignore_case: true, pool: b}, {prefix: "user:", ignore_case: true, pool: b}, {pool: a}]
            faults: [{type: error, percentage: 1}, {type: error, percentage: 1, prefix: "USER:"}]
            """, asDocument: false)
        let lines = try #require(RuleExplanation(settings, command: command).lines(of: key, service: nil))
        #expect(lines.count { $0.hasPrefix("fault: ") } == faultCount)
        #expect(lines.contains("route: \(route)"))
    }
}
