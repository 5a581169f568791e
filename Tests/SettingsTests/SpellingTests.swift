import Access
import TestSupport
import Testing

@testable import Settings

/// Whatever way a value or a file is written, the configuration is that of the clean one.
@Suite("Other spellings and encodings") struct SpellingTests {
    /// Writes values in ways that people and programs do.
    private struct Speller {
        var random: SeededGenerator

        mutating func pick<Choice>(_ choices: [Choice]) -> Choice { choices[Int.random(in: choices.indices, using: &random)] }

        mutating func anyCase(_ text: String) -> String { pick([text, text.uppercased(), text.prefix(1).uppercased() + text.dropFirst()]) }

        /// Returns `value` divided by 10 to the power of `digits`.
        func shifted(_ value: Int, by digits: Int) -> String {
            let text = String(repeating: "0", count: max(0, digits + 1 - String(value).count)) + String(value)
            return "\(text.dropLast(digits)).\(text.suffix(digits))"
        }

        mutating func duration(microseconds value: Int) -> String {
            let parts = "\(value / 60_000_000)m\(shifted(value % 60_000_000, by: 6))s"
            return anyCase(pick(["\(value)us", "\(shifted(value, by: 3))ms", "\(shifted(value, by: 6)) s", "\(value)000ns", parts]))
        }

        /// Returns a value of `type` in its clean spelling and in another; nil for a type that has only one.
        mutating func pair(_ type: SettingType) -> (clean: String, other: String)? {
            switch type {
            case .boolean:
                let value = pick([true, false])
                return (String(value), anyCase(pick(value ? ["true", "yes", "on", "1"] : ["false", "no", "off", "0"])))
            case .choice(let words):
                let word = pick(words)
                return (word, anyCase(pick([word, word.replacing("_", with: "-")])))
            case .integer(let range):
                let value = Int.random(in: range, using: &random)
                return ("\(value)", pick(["\(value).0", "\(shifted(value, by: 2))e+02", String(value).map(String.init).joined(separator: "_")]))
            case .duration(let range):
                let value = Int.random(in: range, using: &random)
                return ("\(value)ms", duration(microseconds: value * 1000))
            case .shortDuration(let range):
                let value = Int.random(in: range, using: &random)
                return ("\(value)us", duration(microseconds: value))
            case .size(let range, _):
                let units = [
                    ("Ki", 1 << 10), ("KiB", 1 << 10), ("Mi", 1 << 20), (" MB", 1 << 20), ("Gi", 1 << 30), ("k", 1000), ("G", 1_000_000_000),
                ]
                let (unit, factor) = pick(units.filter { range.lowerBound / $0.1 < range.upperBound / $0.1 } + [("B", 1)])
                let count = Int.random(in: (range.lowerBound + factor - 1) / factor...range.upperBound / factor, using: &random)
                return ("\(count * factor)b", "\(count)\(unit)")
            case .ranges: return ("10.0.0.0/8,::1", pick(["10.0.0.0/8, ::1,", " 10.0.0.0/8 ,::1 , "]))
            case .listeners, .listener: return ("off", anyCase(pick(["off", "false"])))
            case .fileMode: return ("0660", pick(["660", "0o660"]))
            default: return nil
            }
        }
    }

    private func resolved(_ fixture: SettingsFixture) -> (values: ResolvedSettings, errors: [SettingsError]) {
        var errors: [SettingsError] = []
        let input = SettingsInput(file: fixture.hasFile ? "m.yaml" : nil, environment: fixture.environment, flags: fixture.flags) {
            fixture.files[$0] ?? []
        }
        return (ResolvedSettings(input, errors: &errors), errors)
    }

    @Test("every setting has the same value in its other spellings, from every source", arguments: 0..<UInt64(Soak.share(of: 100)))
    func values(seed: UInt64) {
        var speller = Speller(random: SeededGenerator(seed: seed))
        var (clean, other) = (SettingsFixture(), SettingsFixture(""))
        var written: [(key: SettingKey, text: String)] = []
        for key in SettingKey.all where key.path != SettingKey.kubernetes.path {
            guard let pair = speller.pair(key.type) else { continue }
            written.append((key, pair.other))
            clean.flags.append((key.flag, pair.clean))
            switch speller.pick([0, 1, 2]) {
            case 0: other.flags.append((key.flag, pair.other))
            case 1: other.environment[key.environmentNames[0]] = speller.pick([pair.other, "\"\(pair.other)\"", "\(pair.other)\r"])
            default: other.files["m.yaml"]? += "\(key.path): \(pair.other)\n".utf8
            }
        }
        let (expected, found) = (resolved(clean), resolved(other))
        #expect(expected.errors == [] && found.errors == [])
        #expect(written.count > 100)
        for (key, text) in written { #expect(found.values[key] == expected.values[key], "\(key.path): \(text)") }
    }

    /// Each file in its clean form, followed by others.
    private static let samples: [String: [String]] = [
        "m.yaml": [
            """
            pools:
              a: {servers: "a:1", password: "p\u{1F511}", connect_timeout: 1500ms}
              b: {servers: "b:1", password: "p\u{1F511}", connect_timeout: 2s}
            client: {password: "file:one", passwords: "file:several"}
            http: {tokens: tokens}
            rules: rules

            """,
            """
            ---
            x-pool: &pool {password: "p\u{1F511}", connect_timeout: 1.5s}
            pools:
              a: {<<: *pool, servers: !!str "a:1"}
              b:
                connect_timeout: 2s
                <<: [{servers: "redis://b:1/0"}, *pool]
            client: {password: "file:one", passwords: ["file:several"], }
            http.tokens: tokens
            rules: rules
            ---

            """,
            #"""
            {"pools": {"a": {"servers": "a:1", "password": "p\ud83d\udd11", "connect_timeout": "1.5s"},
                       "b": {"servers": "redis://:p%F0%9F%94%91@b:1", "connect_timeout": "2s"}},
             "client": {"password": "file:one", "passwords": "file:several"}, "http": {"tokens": "tokens"}, "rules": "rules"}
            \#t
            """#,
        ],
        "webdis.json": [#"{"database": 3, "threads": 2}"#, "{\n\t\"database\": \"3\",\n\t\"threads\": 2,\n\t\"acl\": null\n}\n\t\n"],
        "one": ["s\u{E9}same", "s\u{E9}same\n"],
        "several": ["first\nsecond\n", "\nfirst\n\nsecond"],
        "tokens": [#"{"one": "readonly", "two": "readonly"}"#, "one: &rights readonly\ntwo: *rights\n---\n"],
        "rules/a.yaml": [
            """
            kind: RedisService
            metadata: {name: app, namespace: shop}
            spec:
              host: [cache]
              settings: {readPolicy: REPLICA, auth: {plain: {password: open}}}
              redis: [{match: {key: {prefix: u, removePrefix: true}}, route: {host: users}, mirror: [{route: {host: cache}, percentage: {value: 5}}]}]
              faults: [{type: DELAY, delay: 100ms, percentage: {value: 0.5}, commands: [SET]}, {type: ERROR, percentage: {value: 0}}]

            """,
            """
            apiVersion: apps/v1
            kind: Deployment
            metadata: {name: web, name: twice, labels: &labels {app: !Ref web}}
            ---
            apiVersion: v1
            kind: ConfigMap
            data: {{ .Values.data
            --- # the service
            kind: RedisService
            metadata: {name: app, namespace: shop}
            spec:
              host: &host cache
              settings: {read_policy: replica, auth: {plain: {password: open, username: ""}, secret: null}}
              redis: {match: [{key: {prefix: u, remove_prefix: True}}], route: {host: users, port: 0}, mirror: {route: {host: *host}, percentage: 5}}
              faults: [{delay: 0.100s, percentage: {value: 5e-1}, commands: SET}, {type: 1, percentage: {}}]
            ---

            """,
            """
            {"kind": "RedisServiceList", "items": [{"metadata": {"name": "app", "namespace": "shop", "annotations": {"by": "\u{7F}\u{92}"}},
              "spec": {"host": ["cache"], "settings": {"readPolicy": 2, "auth": {"plain": {"password": "open"}}},
                "redis": [{"match": {"key": {"prefix": "u", "removePrefix": true}}, "route": {"host": "users"},
                  "mirror": [{"route": {"host": "cache"}, "percentage": {"value": "5"}}]}],
                "faults": [{"delay": "0.100000s", "percentage": {"value": 0.5}, "commands": ["set"]}, {"type": "ERROR", "percentage": {}}]}}]}
            """,
        ],
    ]

    @Test("every file gives the same settings in its other forms and encodings", arguments: 0..<UInt64(Soak.share(of: 200)))
    func files(seed: UInt64) throws {
        var speller = Speller(random: SeededGenerator(seed: seed))
        var (clean, other) = (SettingsFixture(""), SettingsFixture(""))
        (clean.webdisFile, other.webdisFile) = ("webdis.json", "webdis.json")
        for (name, forms) in Self.samples.sorted(by: { $0.key < $1.key }) {
            clean.files[name] = Array(forms[0].utf8)
            let bytes = speller.pick(FileEncoding.allCases).bytes(of: speller.pick(forms), lineBreak: speller.pick(["\n", "\r\n"]))
            other.files[name.hasPrefix("rules/") ? speller.pick(["rules/a.yaml", "rules/A.YAML", "rules/a.Json"]) : name] = bytes
        }
        let (expected, found) = (try clean.load(), try other.load())
        #expect(found.documentProblems == [] && found.warnings == expected.warnings)
        #expect(found.settings == expected.settings)
        #expect(found.settings.listen.credentials?.verify(user: Array("default".utf8).span, password: Array("s\u{E9}same".utf8).span) == true)
        #expect(
            found.settings.services.first { $0.name.hasPrefix("cache") }?.credentials?.verify(
                user: Array("default".utf8).span, password: Array("open".utf8).span) == true)
    }

    @Test(
        "units have the meaning that Redis and Kubernetes give them, and nothing is rounded to 0",
        arguments: [
            (SettingKey.memoryMax, "1G", 1_000_000_000), (.memoryMax, "1gb", 1 << 30), (.memoryMax, "1.5Gi", 3 << 29), (.failoverHold, "500us", 1),
            (.failoverHold, "1h 30min", 5_400_000), (.scriptsSharedBelow, "500\u{B5}s", 500),
        ])
    func units(key: SettingKey, text: String, value: Int) throws {
        #expect(try key.type.parse(text) == .number(value))
    }

    @Test(
        "what has two meanings or none is refused",
        arguments: ["5", "1.5", "1,5s", "s", "1.s", "-1s", "1m30", "1e999s", "1e99999s", "99999999999999999999999s", "1__0s", "5 parsecs"])
    func refused(text: String) { #expect(Quantity.duration.parse(text) == nil) }

    @Test("aliases that stand for too much are refused before they are expanded") func aliases() {
        let levels = (1...6).map { level in "x-\(level): &a\(level) [\(Array(repeating: "*a\(level - 1)", count: 30).joined(separator: ","))]\n" }
        #expect(SettingsFixture("x-0: &a0 a\n" + levels.joined()).errors().map { $0.contains("aliases stand for more than 100000 values") } == [true])
        let long = "x-0: &a \(String(repeating: "a", count: 500_000))\ncache.keys: [\(Array(repeating: "*a", count: 100).joined(separator: ","))]"
        #expect(SettingsFixture(long).errors().map { $0.contains("aliases stand for more") } == [true])
        #expect(SettingsFixture("x-a: &a [[[[[1]]]]]\nx-b: [[[[*a]]]]").errors() == ["m.yaml:2:10: x-b: nested deeper than 8 levels"])
    }

    @Test(
        "a character that cannot be seen is named, with its line",
        arguments: [
            ("sentinel:\n\taddresses: [a]", "m.yaml:2:1", "a tab"), ("sentinel:\n  user: a\n\tpassword: b", "m.yaml:3:1", "a tab"),
            ("sentinel:\n\u{A0}\u{A0}addresses: [a]", "m.yaml:2:1", "no-break space"), ("upstream:\u{A0}a", "m.yaml:1:1", "no-break space"),
            ("upstream: a\nthreads:\u{A0}2\nlog: {}", "m.yaml:3:1", "line 2 holds a no-break space"),
            ("upstream: a\nclient.password: abc\u{A0}", "m.yaml:2:18", "no-break space"),
            ("upstream: a\nfailover.hold: 5\u{202F}s", "m.yaml:2:16", "no-break space"),
            ("upstream: a\n# \u{7F}", "m.yaml:2:3", "control characters"),
        ])
    func invisible(yaml: String, place: String, cause: String) {
        let errors = SettingsFixture(yaml).errors()
        #expect(errors.count == 1 && errors[0].hasPrefix(place) && errors[0].contains(cause), "\(errors)")
    }

    @Test(
        "the variables of a Service are passed over in silence",
        arguments: ["mastergate", "mastergate-sentinel", "mastergate-http", "mastergate-admin", "mastergate-listen-tls", "mastergate-redis"])
    func serviceLinks(service: String) throws {
        let address = "tcp://10.0.0.1:6379"
        let links = [
            "SERVICE_HOST": "10.0.0.1", "SERVICE_PORT": "6379", "SERVICE_PORT_TCP_REDIS": "6379", "PORT": address, "PORT_6379_TCP": address,
            "PORT_6379_TCP_PROTO": "tcp", "PORT_6379_TCP_PORT": "6379", "PORT_6379_TCP_ADDR": "10.0.0.1",
        ]
        let prefix = service.uppercased().replacing("-", with: "_")
        let environment = Dictionary(uniqueKeysWithValues: links.map { ("\(prefix)_\($0.key)", $0.value) })
        #expect(try SettingsFixture("upstream: a", environment: environment).load().warnings == [])
    }

    @Test("any other unknown variable is reported") func unknownVariables() throws {
        #expect(SettingsFixture("upstream: a", environment: ["MASTERGATE_SENTINEL_PORT": "26379"]).errors().count == 1)
        let warnings = try SettingsFixture("upstream: a", environment: ["MASTERGATE_URL": "secret"]).load().warnings
        #expect(warnings == ["MASTERGATE_URL: is not a setting, and has no effect; mastergate --help-all lists the variables"])
    }
}
