import Testing

@testable import Settings

@Suite("Values that are not read as they were meant") struct MisreadingTests {
    private static let scopedKeys = SettingScope.Kind.allCases.flatMap { kind in kind.keys.compactMap { SettingKey.named($0.path, of: kind, "a") } }

    /// The switch has no default, so a new type needs its samples, and a new setting gets those of its type.
    private static func samples(for key: SettingKey) -> (doubted: [String], sound: [String]) {
        let anyText = ["None", "off", "$NAME", "%NAME%", "{{ name }}", "env:NAME", "name # comment"]
        let hostFields = ["7379", ".example.org", "ops.example:443", "10.0.0.256", "off"]
        switch key.type {
        case .secret, .secrets:
            let unfilled = ["off", "false", "None", "null", "true", "<no value>", "0", "${{ secrets.PW }}", "$redis_password", "<password>"]
            let wrapped = ["Bearer k3Jx", "REDIS_PASSWORD=k3Jx", "redis://:k3Jx@redis"] + (key.type.isList ? ["k3Jx 9sPq"] : [])
            return (unfilled + wrapped, ["k3Jx9sPq2Lm", "value:off", "QUJDREVGRw==", "value:k3Jx 9sPq"])
        case .size(let range, let isZeroSpecial):
            let standard = Quantity.size.parse(key.defaultText) ?? 0
            let small = standard == 1024 ? [] : [1, 16, 64].filter(range.contains).map(String.init)
            let zero = range.contains(0) ? ["0"] : []
            return (small + (isZeroSpecial ? [] : zero), ["1mb", "1048576", "\(range.lowerBound)b"] + (isZeroSpecial ? zero : []))
        case .lag: return (["5", "500"], ["0", "5s", "500b", "1048576"])
        case .servers, .endpoints:
            return (
                [
                    "6380", "127.0.0.1:26379,26380", "s1;s2", "$REDIS_HOST", "$HOST:6379", "%HOST%", "None", "127.0.0.1.6379", "*.example",
                    "redis://6380",
                ],
                ["redis", "redis_1:6380", "s1,s2", "10.0.0.1", "[::1]:6379", "[fe80::1%eth0]:6379", "3scale.example.", "6380.example"]
            )
        case .addressMap: return (["6379=16379"], ["redis-0=127.0.0.1", "[::1]:6379=[::2]:6380"])
        case .hostNames: return (hostFields, ["ops.example", "localhost:7379", "[::1]", "10.0.0.1"])
        case .origins:
            return (["wss://app.example", "https://.example"], ["*", "https://app.example:443", "http://[::1]:3000", "capacitor://localhost"])
        case .ranges: return (["10.1.0.0"], ["10.1.0.0/16", "10.1.0.7"])
        case .path: return (anyText + ["stdout", "STDERR", "-", "syslog:server=a", "~/file", "$HOME/file"], ["/dev/stdout", "./stdout", "file.pem"])
        case .masterNames: return (["None"], ["orders"])
        case .text(.name), .text(.other), .text(.keyPattern), .text(.hostName): return (anyText, ["app", "0"])
        case .text(.serverName): return (anyText + ["redis:6379", "rediss://redis"], ["redis.example", "::1"])
        case .text(.zone):
            return (anyText + ["10.1.0.0/33", "10.1.0.1/16", "10.1.*", "10.1.0.0", "a,b"], ["1", "eu-west-1a", "10.1.0.0/16", "fd00::/8"])
        case .texts(.name), .texts(.other), .texts(.zone), .texts(.serverName): return (anyText + ["a b", "a;b"], ["a,b"])
        case .texts(.hostName): return (hostFields + ["*", "*.example", "https://ops.example", "a.example b.example"], ["ops.example", "ops:9379"])
        case .texts(.keyPattern): return (["true", "config:", "^config:", "config:.*", "a:1 b:2", "user:?"], ["config:*", "env:*", "motd"])
        case .rules:
            return (
                [
                    "auth=a:pw +get, +set", "ip=10.0.0.0/8 +get, +set", "auth=a:pw +get, -del, +set", "auth=a:pw ~a:*, ~b:*", "+get ~app:",
                    "+get ~^app:.*", "+get ~$APP:*",
                ],
                ["-*, auth=a:pw +get +set", "+get, auth=a:pw +set", "auth=a:pw +get, auth=b:pw +set", "auth=a:pw +get, -del"]
            )
        case .boolean, .integer, .duration, .shortDuration, .fileMode, .choice, .listeners, .listener, .routes, .faults, .move: return ([], [])
        }
    }

    /// Leaves out the checks of several settings together, so that each can be given alone.
    private func messages(_ key: SettingKey, _ text: String) -> [SettingsError] {
        var errors: [SettingsError] = []
        _ = ResolvedSettings(SettingsInput(file: "m.yaml") { _ in Array("\(key.path): \(QuotedText.yaml(text))".utf8) }, errors: &errors)
        // The file of `rules` is read at once, and is not what it should be here.
        return errors.filter { $0.isWarning || key.path != SettingKey.rules.path }
    }

    private func warnings(_ yaml: String, flags: [(String, String)] = []) throws -> [String] {
        try SettingsFixture("upstream: a\n" + yaml, flags: flags).load().warnings
    }

    @Test("every setting warns of the usual mistakes of its type, and of no sound value") func everySetting() {
        // The settings of pools and services share the types of the global ones.
        var scopedTypes: Set<String> = []
        for key in SettingKey.all + Self.scopedKeys.filter({ scopedTypes.insert($0.type.placeholder).inserted }) {
            let (doubted, sound) = Self.samples(for: key)
            for text in doubted where AddressURLs.takesURLs(key) || text != "redis://6380" {
                let found = messages(key, text)
                // AccessReviewTests has the mistakes in a guard that are refused.
                #expect(
                    found.map { ($0.isWarning || key.isGuard && $0.kind == .refusal) && $0.key == key.path } == [true],
                    "\(key.path): \(text) gets \(found)")
                #expect(!key.type.isSecret || !found.contains { $0.message.contains(text) }, "\(key.path): \(text) is shown")
            }
            for text in sound { #expect(messages(key, text) == [], "\(key.path): \(text)") }
        }
    }

    @Test(
        "a warning says how the value was read, and what to write",
        arguments: [
            ("memory.max: 512", "m.yaml:2:13: memory.max: 512 has no unit, so it is read as 512 bytes. Write 512mb, or 512b if bytes are meant"),
            (
                "listen.announce: 6380",
                #"m.yaml:2:18: listen.announce: "6380" is read as the name of a host. A port needs its host, as in 127.0.0.1:6380"#
            ),
            ("cache.keys: a:1;b:2", #"m.yaml:2:13: cache.keys: "a:1;b:2" is read as one item. Separate items by commas: "a:1,b:2""#),
        ])
    func wording(yaml: String, expected: String) throws { #expect(try warnings(yaml) == [expected]) }

    @Test("the defaults, written out, get no warning, and neither does a value that is overridden") func silent() throws {
        #expect(try SettingsFixture(SettingsFixture("upstream: a").load().yaml).load().warnings == [])
        #expect(try warnings("memory.max: 512", flags: [("memory-max", "512mb")]) == [])
    }

    @Test(
        "only a bare comma leaves a doubt whether two rules are one",
        arguments: [
            ("[auth=a:pw +get, +set]", 1), ("[auth=a:pw +get,+set]", 1), (#"["auth=a:pw +get", "+set"]"#, 0), (#"["auth=a:pw +get","+set"]"#, 0),
            ("\n- auth=a:pw +get\n- +set", 0), (#"'["auth=a:pw +get", "+set"]'"#, 0),
        ])
    func commas(yaml: String, count: Int) {
        let found = SettingsFixture("upstream: a\nhttp.acl: " + yaml).errors()
        #expect(found.count == count && found.allSatisfy { $0.contains("without the login of rule 1") && !$0.contains("pw") }, "\(found)")
    }

    @Test("the password of a rule gets the checks of a secret", arguments: ["None", "$HUNTER"])
    func rulePassword(password: String) {
        let found = SettingsFixture("upstream: a\nhttp.acl: auth=a:\(password) +get").errors()
        #expect(found.map { $0.contains("anybody who guesses") && !$0.contains(password) } == [true])
    }

    @Test("a prefix is no pattern", arguments: [#"routes: [{prefix: "user:*", pool: b}]"#, #"faults: [{type: error, prefix: "^user:", pool: b}]"#])
    func prefixes(yaml: String) throws {
        let found = try SettingsFixture("pools.b.servers: b\n" + yaml).load().warnings
        #expect(found.map { $0.contains("is read letter by letter") } == [true], "\(found)")
    }

    @Test("an origin with the default port also allows the origin that browsers send") func defaultPorts() throws {
        let written = ["https://a.example:443", "http://b.example:80", "http://c.example:443"]
        let loaded = try SettingsFixture("upstream: a\nhttp.cors_origins: " + written.joined(separator: ",")).load()
        #expect(loaded.settings.http.gateway.corsOrigins == written + ["https://a.example", "http://b.example"])
    }

    @Test("a file of Webdis has its sizes in bytes") func webdis() throws {
        var fixture = SettingsFixture()
        fixture.webdisFile = "webdis.json"
        fixture.files["webdis.json"] = Array(#"{"http_host": "127.0.0.1", "http_max_request_size": 1024}"#.utf8)
        #expect(try fixture.load().warnings == [])
    }

    @Test("a listener without a name that leads past the RedisService", arguments: [(":6379", 1), ("shop.example=:6379", 0)])
    func unnamedListener(address: String, count: Int) throws {
        let hosts = ["archive", "shop"].map { ("resolve", "\($0).example:6379:10.0.0.1:7001") }
        var fixture = SettingsFixture(flags: [("rules", "rules"), ("listen", address), ("http", "off")] + hosts)
        let service = "apiVersion: redis.aeraki.io/v1alpha1\nkind: RedisService\nmetadata: {name: app}\nspec: {host: [shop.example]}"
        fixture.files["rules/a.yaml"] = Array(service.utf8)
        let found = try fixture.load().warnings
        #expect(found.count == count && found.allSatisfy { $0.contains("leads to archive.example, which no RedisService describes") }, "\(found)")
    }
}
