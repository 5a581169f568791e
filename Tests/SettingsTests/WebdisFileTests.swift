import Access
import Bytes
import Testing

@testable import Settings

@Suite("webdis.json") struct WebdisFileTests {
    private func load(_ json: String, environment: [String: String] = [:], flags: [(flag: String, value: String)] = []) throws(SettingsErrors)
        -> LoadedSettings
    {
        try Settings.load(SettingsInput(webdisFile: "webdis.json", environment: environment, flags: flags, readFile: { _ in Array(json.utf8) }))
    }

    private func errors(_ json: String, environment: [String: String] = [:]) -> String {
        do throws(SettingsErrors) {
            _ = try load(json, environment: environment)
            return "none"
        } catch { return error.description }
    }

    @Test("an empty file gives Webdis's defaults, in its dialect")
    func defaults() throws {
        let settings = try load("{}").settings
        #expect(settings.source == .fixed([try #require(Endpoint("127.0.0.1:6379", defaultPort: nil))]))
        #expect(settings.http.addresses.map(\.description) == ["0.0.0.0:7379"])
        #expect(settings.http.effectiveAddresses.map(\.description) == ["0.0.0.0:7379"])
        #expect(settings.listen.addresses.isEmpty)
        let gateway = settings.http.gateway
        #expect(gateway.isWebdis && !gateway.hasWebSockets && gateway.corsOrigins == ["*"] && gateway.access.isOpen)
    }

    @Test("client.allow beside the file judges HTTP clients, unless http.allow is set")
    func allowlist() throws {
        let listed = try load("{}", flags: [("http-allow", "10.9.0.5")]).settings.http.allowlist
        let everybody = try load("{}").settings.http.allowlist
        try #require(listed != everybody)
        #expect(try load("{}", flags: [("allow", "10.9.0.5")]).settings.http.allowlist == listed)
        #expect(try load("{}", environment: ["MASTERGATE_CLIENT_ALLOW": "10.9.0.5"]).settings.http.allowlist == listed)
        #expect(try load("{}", flags: [("allow", "10.0.0.0/8"), ("http-allow", "10.9.0.5")]).settings.http.allowlist == listed)
        #expect(throws: SettingsErrors.self) { try load("{}", environment: ["MASTERGATE_CLIENT_ALLOW": ""]) }
    }

    @Test("every key is supported")
    func keys() throws {
        let settings = try load(
            """
            {"redis_host": "redis.example", "redis_port": 6380, "redis_auth": ["gw", "file:secret"], "database": 3, "http_host": "::1", "http_port": "$PORT",
             "http_max_request_size": 10000, "threads": 2, "pool_size": 20, "websockets": true, "default_root": "/GET/index.html", "daemonize": true,
             "pidfile": "/run/w.pid", "user": "www", "group": "data", "logfile": "/var/log/w.log", "verbosity": 8, "log_fsync": "all",
             "ssl": {"enabled": true, "ca_cert_bundle": "ca.pem", "path_to_certs": "/certs", "client_cert": "c.pem", "client_key": "k.pem", "redis_sni": "r"},
             "hiredis": {"keep_alive_sec": 30},
             "acl": [{"disabled": ["DEBUG", "CONFIG SET"]}, {"http_basic_auth": "$LOGIN", "ip": "10.1.2.3/8", "enabled": ["*"]}, {"ip": "0.0.0.0/0", "disabled": ["KEYS"]}]}
            """, environment: ["PORT": "8080", "LOGIN": "me:pw"]
        ).settings
        #expect(settings.source == .fixed([try #require(Endpoint("redis.example:6380", defaultPort: nil))]))
        #expect(settings.redis.credentials == Credentials(user: "gw", password: Secret(utf8: "file:secret")))
        #expect(settings.http.addresses.map(\.description) == ["[::1]:8080"])
        #expect(settings.http.maxBodyBytes == 10_000 && settings.threads == 2 && settings.redis.warmLinks == 20)
        #expect(settings.http.gateway.database == 3 && settings.http.gateway.defaultRoot == "/GET/index.html" && settings.http.gateway.hasWebSockets)
        #expect(settings.identity == .init(isDaemon: true, pidFile: "/run/w.pid", user: "www", group: "data"))
        #expect(settings.log.level == .trace && settings.log.file == "/var/log/w.log" && settings.log.syncsEachLine)
        #expect(settings.redis.tls?.authorityPath == "ca.pem" && settings.redis.tls?.serverName == "r")
        #expect(settings.redis.tcpKeepAliveMilliseconds == 30_000)
        let rules = settings.http.gateway.access.rules
        #expect(rules.map { $0.text(showsLogin: true) } == ["-debug -config|set", "ip=10.0.0.0/8 auth=me:pw +*", "-keys"])
    }

    @Test("the host can be the path of a Unix socket, and additional sentinels replace the server")
    func upstreams() throws {
        #expect(try load(#"{"redis_host": "/run/redis.sock"}"#).settings.source == .fixed([try #require(Endpoint(unixPath: "/run/redis.sock"))]))
        let sentinels = try load(#"{"redis_host": "old"}"#, flags: [("sentinel", "a:26379")]).settings
        #expect(sentinels.source == .sentinels)
        #expect(sentinels.failover.holdMilliseconds == 15_000)
    }

    @Test("flags and variables override the file")
    func strength() throws {
        #expect(try load(#"{"threads": 2}"#, environment: ["MASTERGATE_THREADS": "3"]).settings.threads == 3)
        #expect(try load(#"{"threads": 2}"#, flags: [("threads", "4")]).settings.threads == 4)
    }

    @Test(
        "what Webdis passes over is a warning with its place",
        arguments: [
            (#"{"thread": 4}"#, "1:2: thread: Webdis has no such key, so it is ignored; did you mean threads?"),
            (#"{"threads": "many"}"#, "1:13: threads: expected a whole number from 1 to 256; it is ignored"),
            (#"{"threads": 0}"#, "1:13: threads: expected a whole number from 1 to 256; it is ignored"),
            (#"{"websockets": "perhaps"}"#, "1:16: websockets: expected true or false; it is ignored"),
            (#"{"redis_auth": ["a"]}"#, "1:16: redis_auth: expected a password, or [user, password]; it is ignored"),
            (#"{"redis_auth": ["a", "$NOT_SET"]}"#, "1:22: redis_auth: environment variable \"NOT_SET\" is not set; it is ignored"),
            (#"{"ssl": {"cipher": "x"}}"#, "1:10: ssl.cipher: Webdis has no such key, so it is ignored"),
            (#"{"acl": [{"comment": "x"}]}"#, "1:11: acl.comment: Webdis has no such key, so it is ignored"),
            (#"{"database": 1, "database": 0}"#, "1:17: database: given twice; first in line 1; the last counts"),
        ])
    func passedOver(json: String, message: String) throws {
        let loaded = try load(json)
        #expect(loaded.warnings == ["webdis.json:" + message])
        #expect(try loaded.settings == load("{}").settings)
    }

    @Test("any verbosity is the nearest level") func verbosity() throws {
        #expect(try [99, -1].map { try load("{\"verbosity\": \($0)}").settings.log.level } == [.trace, .error])
    }

    @Test("a file of Webdis is known by its keys") func recognised() {
        let texts = [#"{"http_port": 1}"#, #"{"upstream": "a", "threads": 1}"#, "http_port: 1"]
        #expect(texts.map { WebdisFile.isMeant(by: Array($0.utf8)) } == [true, false, false])
    }

    @Test(
        "what could open the port or lead to another server is an error with its place",
        arguments: [
            ("{\"acl\": [{\"disabled\": \"*\"}]}", "webdis.json:1:23: acl.disabled: expected a list of commands"),
            (
                "{\"acl\": [{\"ip\": \"10.0.0/8\", \"enabled\": [\"GET\"]}]}",
                "webdis.json:1:17: acl.ip: \"10.0.0/8\" is no address or range such as 10.0.0.0/8 or ::1"
            ),
            (#"{"acl": [{"disable": ["*"]}]}"#, "webdis.json:1:11: acl.disable: Webdis has no such key; did you mean disabled?"),
            (#"{"acl": [{"http_basic_auth": "$NOT_SET"}]}"#, "acl.http_basic_auth: environment variable \"NOT_SET\" is not set"),
            (#"{"acl": [{"http_basic_auth": "me:${PW}"}]}"#, "acl.http_basic_auth: is a placeholder"),
            (#"{"ACL": []}"#, "webdis.json:1:2: ACL: Webdis has no such key; did you mean acl?"),
            (#"{"http_hots": "127.0.0.1"}"#, "did you mean http_host?"), ("// mine\n{}", "webdis.json:1:1: invalid JSON: JSON allows no comments"),
            (#"{/* rules */ "acl": []}"#, "Webdis has no such key"),
            (#"{"redis_port": "$NOT_SET"}"#, "webdis.json:1:16: redis_port: environment variable \"NOT_SET\" is not set"),
            (#"{"client": {"password": "x"}}"#, "webdis.json:1:2: client: is a key of Mastergate, not of Webdis; give this file by --config"),
            ("[1]", "webdis.json: expected a JSON object of Webdis's settings"),
            ("", "webdis.json: expected a JSON object of Webdis's settings"),
        ])
    func wrong(json: String, message: String) {
        #expect(errors(json).contains(message), "\(errors(json))")
    }

    @Test(
        "given by --config, it gets one error that names the right flag, unless it has our keys too",
        arguments: [
            (#"{"redis_host": "a", "http_port": 1, "threads": 2}"#, "a.json: has the keys of Webdis; give this file by --webdis-config"),
            (#"{"redis_host": "a", "upstream": "b"}"#, "a.json:1:2: redis_host: unknown key"),
        ])
    func wrongFlag(json: String, message: String) {
        let error = #expect(throws: SettingsErrors.self) { try Settings.load(SettingsInput(file: "a.json", readFile: { _ in Array(json.utf8) })) }
        #expect(error?.description == message)
    }

    @Test("invalid JSON is an error with its line", arguments: ["{\"threads\": 1", "{\"a\"", "{\n  \"threads\": [\n}"])
    func broken(json: String) {
        #expect(errors(json).hasPrefix("webdis.json:"))
        #expect(errors(json).contains("invalid JSON"))
    }

    @Test("the settings converted to YAML are the same, including passwords")
    func converted() throws {
        let json =
            #"{"redis_auth": "value:x", "http_port": 7400, "acl": [{"disabled": ["*"]}, {"http_basic_auth": "a:b c,d%", "enabled": ["GET"]}], "verbosity": 3}"#
        let loaded = try load(json)
        let yaml = loaded.resolved.writtenYAML
        let again = try Settings.load(SettingsInput(file: "m.yaml", readFile: { _ in Array(yaml.utf8) })).settings
        #expect(again == loaded.settings)
        #expect(!loaded.yaml.contains("b c") && !loaded.yaml.contains("value:x"))
    }
}
