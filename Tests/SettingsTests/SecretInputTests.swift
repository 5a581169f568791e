import Access
import Testing

@testable import Settings

@Suite("Secrets as people give them") struct SecretInputTests {
    private static let keys = SettingKey.all.filter(\.type.isSecret)

    /// Returns fixtures that give `text` for `key` directly, in a file and in a variable.
    private func ways(_ key: SettingKey, _ text: String) -> [SettingsFixture] {
        [text, "file:secret", "env:SECRET"].map {
            var fixture = SettingsFixture("upstream: a", environment: [key.environmentNames[0]: $0, "SECRET": text])
            fixture.files["secret"] = Array((text + "\n").utf8)
            return fixture
        }
    }

    @Test("a variable that a setting reads is not taken for a misspelled setting") func referencedVariable() {
        let environment = ["MASTERGATE_PASSWORD": "kjh234kjhsdf98"]
        #expect(SettingsFixture("upstream: r:1\nclient: {password: 'env:MASTERGATE_PASSWORD'}", environment: environment).errors() == [])
        #expect(SettingsFixture("upstream: r:1", environment: environment).errors().count == 1)
    }

    @Test("what anybody could guess is an error", arguments: ["${REDIS_PASSWORD}", "${PW:-}", "$(PW)", "\"${PW}\"", "  ", "\"\"", "\u{A0}"])
    func guessable(text: String) {
        for key in Self.keys {
            for fixture in ways(key, text) { #expect(fixture.errors().map { $0.contains("\(key.path): ") } == [true], "\(key.path)") }
        }
    }

    @Test(
        "what may be a mistake stays the secret, with a warning that does not show it",
        arguments: [
            "\"hunter\"", "hunter\u{A0}", "hunter # prod", "hunter\rtwo", "hun\0ter!",
        ])
    func doubtful(text: String) throws {
        for key in Self.keys {
            for fixture in ways(key, text) {
                let loaded = try fixture.load()
                #expect(loaded.resolved.secrets(key) == [Secret(utf8: text)])
                #expect(loaded.warnings.count == 1 && !loaded.warnings[0].lowercased().contains("hunter"), "\(loaded.warnings)")
            }
        }
    }

    @Test(
        "what a stranger could guess is refused if clients show it",
        arguments: ["$HUNTER", "hunter-${X}", "File:hunter", "{{ hunter }}", "%HUNTER%", "@/run/hunter", "$(cat hunter)"])
    func likely(text: String) throws {
        for key in Self.keys {
            for fixture in ways(key, text) {
                let found = key.isGuard ? fixture.errors() : try fixture.load().warnings
                #expect(found.count == 1 && !found[0].lowercased().contains("hunter"), "\(found)")
            }
        }
    }

    @Test("a reference in quotes is followed", arguments: ["\"file:secret\"", "'env:SECRET'", "\"file:secret\"\r"])
    func quotedReference(text: String) throws {
        for key in Self.keys {
            var fixture = SettingsFixture("upstream: a", environment: [key.environmentNames[0]: text, "SECRET": "open"])
            fixture.files["secret"] = Array("open\n".utf8)
            let loaded = try fixture.load()
            #expect(loaded.resolved.secrets(key) == [Secret(utf8: "open")])
            #expect(loaded.warnings.map { $0.contains("is in quotes") } == [true])
        }
    }

    @Test("value: takes any secret as it stands, and a placeholder that is overridden does no harm") func meant() throws {
        let fixture = SettingsFixture("upstream: a\nredis.password: ${PW}\nclient.password: value:${PW}", flags: [("redis-password", "p$w#{1}")])
        let loaded = try fixture.load()
        #expect(loaded.warnings == [] && loaded.resolved.secret(.clientPassword) == Secret(utf8: "${PW}"))
    }

    @Test("a list in a variable may be written as in a file", arguments: [#"["a", "b"]"#, "[a, b]", "['a','b']"])
    func brackets(text: String) throws {
        let loaded = try SettingsFixture("upstream: '[::1],[::2]'", environment: ["MASTERGATE_CLIENT_PASSWORDS": text]).load()
        #expect(loaded.resolved.secrets(.clientPasswords) == [Secret(utf8: "a"), Secret(utf8: "b")])
        #expect(loaded.resolved[.upstream].endpoints.map(\.host) == ["::1", "::2"])
    }

    @Test(
        "a secret in the wrong syntax is not shown",
        arguments: [
            ("client: {password:hunter}", "a space must follow"), ("client.password: #hunter", "needs quotes"),
            ("client.password: {{ hunter }}", "placeholder"),
        ])
    func syntax(yaml: String, cause: String) {
        #expect(SettingsFixture("upstream: a\n" + yaml).errors().map { $0.contains(cause) && !$0.contains("hunter") } == [true])
    }

    @Test("comments and blank lines in a list are no passwords") func comments() throws {
        var fixture = SettingsFixture("upstream: a\nclient.passwords: file:list")
        fixture.files["list"] = Array("# rotated in May\nfirst\n  \nsecond\n\nthird # old\n".utf8)
        let loaded = try fixture.load()
        #expect(loaded.resolved.secrets(.clientPasswords) == ["first", "second", "third # old"].map { Secret(utf8: $0) })
        #expect(loaded.warnings.map { $0.firstMatch(of: #/"list" line (\d)/#)?.1 } == ["1", "3", "6"])
        fixture.files["list"] = Array("# none yet\n".utf8)
        #expect(fixture.errors() == ["m.yaml:2:19: client.passwords: \"list\" holds nothing but blank lines and comments"])
    }

    @Test(
        "a file that is no text is the secret, byte for byte", arguments: [[0xFF, 0xFE, 0x00, 0xD8], [0x80, 0x0D, 0x0A, 0x00, 0x01]] as [[UInt8]])
    func binary(bytes: [UInt8]) throws {
        var fixture = SettingsFixture("upstream: a\nredis.password: file:secret")
        fixture.files["secret"] = bytes
        #expect(try fixture.load().resolved.secret(.redisPassword) == Secret(bytes))
    }

    @Test(
        "a file of tokens is checked in the same way, and its errors show no token",
        arguments: ["\"${TOKEN}\": readonly", "hunter: {rights: [a]}", "hunter: *b"])
    func tokens(text: String) {
        var fixture = SettingsFixture("upstream: a\nhttp.tokens: tokens")
        fixture.files["tokens"] = Array(text.utf8)
        #expect(fixture.errors().map { $0.hasPrefix("tokens:1:") && !$0.contains("hunter") } == [true])
    }
}
