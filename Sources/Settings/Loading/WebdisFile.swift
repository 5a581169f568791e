import Access
import Bytes

/// Converts a `webdis.json` into entries for our own settings, and anything invalid into errors with their place.
///
/// All of Webdis's keys are supported, even those that Webdis itself ignores (`user`, `group`, `hiredis.keep_alive_sec`).
/// `"$NAME"` is replaced by an environment variable. What Webdis passes over (an unknown key, a value of the wrong type) gives a warning,
/// unless that could open the port to more clients or lead to another server: then it is an error. Source: Webdis's README and the observed
/// behaviour of its binary.
package struct WebdisFile {
    let name: String
    private let environment: [String: String]
    private(set) var entries: [SettingEntry] = []
    private(set) var errors: [SettingsError] = []
    /// Whether it is strict JSON. In anything else, an unknown key may be a known one after a comment.
    private var isJSON = false
    /// The keys that limit who may do what, as far as the file lacks them.
    private var absentGuards: [String] = []
    private var host: Text?
    private var port: Text?
    private var httpHost: Text?
    private var httpPort: Text?

    /// A value with its place, after replacing an environment variable.
    struct Text {
        let value: String
        /// Name of the variable that it came from, if any.
        let variable: String?
        let source: SettingSource

        /// The value in the notation for secrets.
        var secret: String {
            variable.map { "env:" + $0 } ?? SecretReference.text(ofValue: value)
        }
    }

    init(name: String, bytes: [UInt8], environment: [String: String]) {
        self.name = name
        self.environment = environment
        do throws(YAMLError) {
            guard let document = try ParsedDocument.only(in: bytes), document.root.isMapping else {
                errors.append(notJSON(bytes) ?? SettingsError(.wholeFile(name: name), key: "", "expected a JSON object of Webdis's settings"))
                return
            }
            if !Self.hasKeysOfWebdis(document.root), let ours = document.root.members.first(where: { Self.isOnlyOurs($0.key) }) {
                errors.append(
                    SettingsError(source(ours.keyPlace), key: ours.key, "is a key of Mastergate, not of Webdis; give this file by --config"))
                return
            }
            isJSON = document.isJSON
            absentGuards = ["acl", "http_host"].filter { document.root[$0] == nil }
            for problem in document.problems {
                let isHarmless = isJSON && problem.isDuplicate
                errors.append(
                    isHarmless ? .warning(source(problem.place), key: problem.key, problem.message + "; the last counts") : problem.inFile(name))
            }
            for member in document.root.members where member.value.content != .null { read(member) }
        } catch {
            errors = [notJSON(bytes) ?? error.inFile(name)]
        }
        addFixed()
    }

    /// Returns why `bytes` are no JSON; nil if they are, or are empty.
    private func notJSON(_ bytes: [UInt8]) -> SettingsError? {
        do { if !bytes.isEmpty { _ = try JSONTreeReader.read(TextEncoding.document(bytes), ParsedDocument.Limits()) } } catch {
            return error.inFile(name)
        }
        return nil
    }

    /// Returns whether a file is meant for Webdis, whatever its name.
    package static func isMeant(by bytes: [UInt8]) -> Bool {
        guard let document = try? ParsedDocument.only(in: bytes) else { return false }
        return document.isJSON && hasKeysOfWebdis(document.root)
    }

    /// Returns whether a file has keys that only Webdis knows, and none that only Mastergate knows.
    static func isMeantForWebdisAlone(_ bytes: [UInt8]) -> Bool {
        guard isMeant(by: bytes), let document = try? ParsedDocument.only(in: bytes) else { return false }
        return !document.root.members.contains { isOnlyOurs($0.key) }
    }

    private static func hasKeysOfWebdis(_ root: YAMLNode) -> Bool {
        root.members.contains { keys.contains($0.key) && SettingKey.named($0.key) == nil }
    }

    private static func isOnlyOurs(_ key: String) -> Bool {
        let isOurs = SettingKey.named(key) != nil || SettingKey.sections.contains(key) || SettingScope.Kind(rawValue: key) != nil
        return isOurs && !keys.contains(key)
    }

    private mutating func read(_ member: YAMLNode.Entry) {
        let key = member.key
        switch key {
        case "redis_host":
            host = text(member)
            if host.map({ RedisURL.isURL($0.value) }) == true {
                host = nil
                wrong(member.value, key, "expected a host; a URL is given by --upstream")
            }
        case "redis_port": port = number(member, 1...65535)
        case "redis_auth": readAuthentication(member)
        case "database": if let number = number(member, 0...Int(Int32.max)) { add(.httpDatabase, number) }
        case "http_host": httpHost = text(member)
        case "http_port": httpPort = number(member, 0...65535)
        case "http_max_request_size": if let number = number(member, 1...SettingBounds.sizeMax) { add(.httpMaxBody, number) }
        case "threads": if let number = number(member, 1...256) { add(.threads, number) }
        case "pool_size": if let number = number(member, 1...1000) { add(.redisWarmLinks, number) }
        case "websockets": if let value = boolean(member) { add(.httpWebSockets, value) }
        case "default_root": if let text = text(member) { add(.httpDefaultRoot, text) }
        case "acl": readACL(member)
        case "daemonize": if let value = boolean(member) { add(.daemonize, value) }
        case "pidfile": if let text = text(member) { add(.pidFile, text) }
        case "user": if let text = text(member) { add(.user, text) }
        case "group": if let text = text(member) { add(.group, text) }
        case "logfile": if let text = text(member) { add(.logFile, text) }
        case "verbosity": readVerbosity(member)
        case "log_fsync": readFsync(member)
        case "ssl": readTLS(member)
        case "hiredis": readConnectionOptions(member)
        default: unknown(member, in: nil, among: Self.keys)
        }
    }

    private static let keys = [
        "redis_host", "redis_port", "redis_auth", "database", "http_host", "http_port", "http_max_request_size", "threads", "pool_size",
        "websockets", "default_root", "acl", "daemonize", "pidfile", "user", "group", "logfile", "verbosity", "log_fsync", "ssl", "hiredis",
    ]

    private static let tlsKeys = ["enabled", "ca_cert_bundle", "path_to_certs", "client_cert", "client_key", "redis_sni"]

    /// In these, Webdis's way with an unset variable does no harm: its name is the text.
    private static let literalKeys =
        [
            "redis_host", "default_root", "pidfile", "logfile", "user", "group", "acl.enabled", "acl.disabled",
        ] + tlsKeys.dropFirst().map { "ssl." + $0 }

    /// What is wrong with these is an error: their defaults would let more clients in, or lead to another server.
    private static let strictKeys = ["acl", "http_host", "http_port", "redis_host", "redis_port", "ssl"]

    // MARK: Single values

    private mutating func add(_ key: SettingKey, _ text: Text) {
        entries.append(SettingEntry(key, text: key.type == .secret ? text.secret : text.value, text.source))
    }

    private func source(_ place: YAMLPlace) -> SettingSource { place.inFile(name) }

    private mutating func wrong(_ node: YAMLNode, _ key: String, _ message: String) {
        let isStrict = !isJSON || Self.strictKeys.contains(String(key.prefix { $0 != "." }))
        let place = source(node.place)
        errors.append(isStrict ? SettingsError(place, key: key, message) : .warning(place, key: key, message + "; it is ignored"))
    }

    /// Notes a key that Webdis does not have. To pass over a misspelt one could allow what it denies.
    private mutating func unknown(_ member: YAMLNode.Entry, in section: String?, among keys: [String]) {
        let nearest = NearestName.find(member.key.lowercased(), among: keys)
        let (place, path) = (source(member.keyPlace), (section.map { $0 + "." } ?? "") + member.key)
        if !isJSON || nearest.map({ section == "acl" || section == nil && absentGuards.contains($0) }) == true {
            errors.append(SettingsError(place, key: path, "Webdis has no such key", suggestion: nearest))
        } else {
            errors.append(.warning(place, key: path, "Webdis has no such key, so it is ignored", suggestion: nearest))
        }
    }

    private mutating func text(_ member: YAMLNode.Entry, _ path: String? = nil) -> Text? { text(member.value, path ?? member.key) }

    /// Returns the text of a scalar. If it is `$` with a name in capitals, returns the value of that variable.
    private mutating func text(_ node: YAMLNode, _ key: String) -> Text? {
        guard case .scalar(let text) = node.content else {
            wrong(node, key, "expected text, found \(node.kind)")
            return nil
        }
        guard let variable = InputText.variable(text) else { return Text(value: text, variable: nil, source: source(node.place)) }
        guard let value = environment[variable] else {
            let message = "environment variable \(QuotedText.message(variable)) is not set"
            guard Self.literalKeys.contains(key) else {
                wrong(node, key, message)
                return nil
            }
            errors.append(.warning(source(node.place), key: key, message + "; its name is taken as the text"))
            return Text(value: text, variable: nil, source: source(node.place))
        }
        return Text(value: value, variable: variable, source: source(node.place))
    }

    private mutating func number(_ member: YAMLNode.Entry, _ range: ClosedRange<Int>, _ path: String? = nil) -> Text? {
        guard let text = text(member, path) else { return nil }
        guard let value = Int(text.value) ?? DecimalNumber(InputText.trimmed(text.value))?.whole, range.contains(value) else {
            wrong(member.value, path ?? member.key, "expected a whole number from \(range.lowerBound) to \(range.upperBound)")
            return nil
        }
        return Text(value: String(value), variable: nil, source: text.source)
    }

    private mutating func boolean(_ member: YAMLNode.Entry, _ path: String? = nil) -> Text? {
        guard let text = text(member, path) else { return nil }
        let word = text.value.lowercased()
        if word == "true" || word == "false" { return Text(value: word, variable: nil, source: text.source) }
        wrong(member.value, path ?? member.key, "expected true or false")
        return nil
    }

    // MARK: Values that need more than one step

    private mutating func readAuthentication(_ member: YAMLNode.Entry) {
        switch member.value.content {
        case .null: return
        case .scalar:
            if let text = text(member), !text.value.isEmpty { add(.redisPassword, text) }
        case .sequence(let nodes) where nodes.count == 2:
            guard let user = text(nodes[0], member.key), let password = text(nodes[1], member.key) else { return }
            guard !password.value.isEmpty else { return wrong(nodes[1], member.key, "the password is empty") }
            add(.redisUser, user)
            add(.redisPassword, password)
        case .sequence, .mapping: wrong(member.value, member.key, "expected a password, or [user, password]")
        }
    }

    private mutating func readVerbosity(_ member: YAMLNode.Entry) {
        guard let text = text(member) else { return }
        guard let number = Int(text.value) else { return wrong(member.value, member.key, "expected a number from 0 to 8") }
        let levels = ["error", "warning", "notice", "info", "debug"]
        entries.append(SettingEntry(.logLevel, text: number < levels.count ? levels[max(0, number)] : "trace", text.source))
    }

    /// Reads `log_fsync`. An interval in milliseconds becomes our `auto`, which leaves writing to the kernel.
    private mutating func readFsync(_ member: YAMLNode.Entry) {
        guard let text = text(member) else { return }
        guard text.value == "auto" || text.value == "all" || Int(text.value).map({ $0 >= 0 }) == true else {
            return wrong(member.value, member.key, "expected auto, all or a number of milliseconds")
        }
        entries.append(SettingEntry(.logFsync, text: text.value == "all" ? "all" : "auto", text.source))
    }

    private mutating func readTLS(_ member: YAMLNode.Entry) {
        guard case .mapping(let members) = member.value.content else { return wrong(member.value, member.key, "expected an object") }
        var isEnabled = false
        var found: [(SettingKey, Text)] = []
        for inner in members.filter({ $0.key == "enabled" }) + members.filter({ $0.key != "enabled" }) where inner.value.content != .null {
            let path = "ssl." + inner.key
            switch inner.key {
            case "enabled":
                if let value = boolean(inner, path) {
                    isEnabled = value.value == "true"
                    entries.append(SettingEntry(.redisTLS.isOn, text: value.value, value.source))
                }
            // Webdis does not look at these without TLS.
            case _ where Self.tlsKeys.contains(inner.key) && !isEnabled: continue
            case "ca_cert_bundle": if let text = text(inner, path), !text.value.isEmpty { found.insert((.redisTLS.authority, text), at: 0) }
            case "path_to_certs":
                if let text = text(inner, path), !text.value.isEmpty { found.append((.redisTLS.authority, text)) }
            case "client_cert": if let text = text(inner, path), !text.value.isEmpty { found.append((.redisTLS.certificate, text)) }
            case "client_key": if let text = text(inner, path), !text.value.isEmpty { found.append((.redisTLS.key, text)) }
            case "redis_sni": if let text = text(inner, path), !text.value.isEmpty { found.append((.redisTLS.serverName, text)) }
            default: unknown(inner, in: "ssl", among: Self.tlsKeys)
            }
        }
        // A bundle replaces a directory of the same certificates. If both are given, the bundle counts.
        for (key, text) in found where !entries.contains(where: { $0.key.path == key.path }) { add(key, text) }
    }

    private mutating func readConnectionOptions(_ member: YAMLNode.Entry) {
        guard case .mapping(let members) = member.value.content else { return wrong(member.value, member.key, "expected an object") }
        for inner in members {
            let path = "hiredis." + inner.key
            guard inner.key == "keep_alive_sec" else {
                unknown(inner, in: "hiredis", among: ["keep_alive_sec"])
                continue
            }
            if let text = number(inner, 0...86_400, path) { entries.append(SettingEntry(.redisTCPKeepAlive, text: text.value + "s", text.source)) }
        }
    }

    private mutating func readACL(_ member: YAMLNode.Entry) {
        guard case .sequence(let nodes) = member.value.content else { return wrong(member.value, member.key, "expected a list of objects") }
        var items: [SettingEntry.Item] = []
        for node in nodes {
            guard case .mapping(let members) = node.content else {
                wrong(node, member.key, "expected an object with enabled or disabled")
                continue
            }
            if let rule = rule(members, at: node.place) { items.append(.init(text: rule.text(showsLogin: true), source: source(node.place))) }
        }
        if !items.isEmpty { entries.append(SettingEntry(.httpACL, sequence: items, source(member.value.place))) }
    }

    private mutating func rule(_ members: [YAMLNode.Entry], at place: YAMLPlace) -> CommandRule? {
        let errorCount = errors.count
        var range: CIDRRange?
        var login: Secret?
        var allowed: [CommandRule.CommandName] = []
        var denied: [CommandRule.CommandName] = []
        for member in members {
            let path = "acl." + member.key
            switch member.key {
            case "ip": if let text = text(member, path) { range = self.range(text, member.value, path) }
            case "http_basic_auth": if let text = text(member, path) { login = self.login(text, member.value, path) }
            case "enabled" where member.value.content == .null, "disabled" where member.value.content == .null: continue
            case "enabled": allowed = commands(member, path)
            case "disabled": denied = commands(member, path)
            default: unknown(member, in: "acl", among: ["ip", "http_basic_auth", "enabled", "disabled"])
            }
        }
        guard !Array(errors[errorCount...]).hasErrors else { return nil }
        guard !allowed.isEmpty || !denied.isEmpty else {
            if range != nil || login != nil {
                let message: String =
                    #"this entry names no command, so it keeps nobody out. Give it "enabled": ["*"], and put {"disabled": ["*"]} before it"#
                errors.append(.refusal(source(place), key: SettingKey.httpACL.path, message))
            }
            return nil
        }
        return CommandRule(range: range, login: login, allowed: allowed, denied: denied)
    }

    private mutating func login(_ text: Text, _ node: YAMLNode, _ path: String) -> Secret? {
        guard let colon = text.value.firstIndex(of: ":") else {
            wrong(node, path, "expected user:password")
            return nil
        }
        let password = Secret(utf8: String(text.value[colon...].dropFirst()))
        do { if !password.isEmpty { _ = try SecretCheck.doubt(about: password) } } catch { wrong(node, path, error.message) }
        return Secret(utf8: text.value)
    }

    /// Parses an address range. Host bits beyond the mask are ignored, as in Webdis. A mask of zero bits means everyone,
    /// including IPv6.
    private mutating func range(_ text: Text, _ node: YAMLNode, _ path: String) -> CIDRRange? {
        let parts = text.value.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        if parts.count == 2, parts[1] == "0", IPAddress(String(parts[0])) != nil { return nil }
        if parts.count == 2, let address = IPAddress(String(parts[0])), let bits = Int(parts[1]), (0...address.family.bitCount).contains(bits),
            let range = try? CIDRRange(parsing: "\(address.masked(toPrefix: bits))/\(bits)")
        {
            return range
        }
        do { return try CIDRRange(parsing: text.value) } catch {
            wrong(node, path, "\(QuotedText.message(text.value)) \(error)")
            return nil
        }
    }

    private mutating func commands(_ member: YAMLNode.Entry, _ path: String) -> [CommandRule.CommandName] {
        guard case .sequence(let nodes) = member.value.content else {
            wrong(member.value, path, "expected a list of commands")
            return []
        }
        var names: [CommandRule.CommandName] = []
        for node in nodes {
            guard let text = text(node, path) else { continue }
            if let name = CommandRule.CommandName(InputText.trimmed(text.value)) {
                names.append(name)
            } else {
                wrong(node, path, "\(QuotedText.message(text.value)) is no command")
            }
        }
        return names
    }

    // MARK: Entries for every such file

    private mutating func addFixed() {
        // Webdis writes a pid file only when it goes to the background.
        let isDaemon = entries.contains { $0.key.path == SettingKey.daemonize.path && $0.items.first?.text == "true" }
        if !isDaemon { entries.removeAll { $0.key.path == SettingKey.pidFile.path } }
        let whole = SettingSource.wholeFile(name: name)
        let upstream =
            host?.value.hasPrefix("/") == true
            ? Endpoint.unixPrefix + (host?.value ?? "") : Self.place(host?.value ?? "127.0.0.1", port?.value ?? "6379")
        entries.append(SettingEntry(.upstream, text: upstream, host?.source ?? port?.source ?? whole))
        let address = Self.place(httpHost?.value ?? "0.0.0.0", httpPort?.value ?? "7379")
        let source = httpHost?.source ?? httpPort?.source ?? whole
        entries.append(SettingEntry(.httpAddress, sequence: [.init(text: address, source: source)], source))
        let fixed: [(SettingKey, String)] = [
            (.httpDialect, "webdis"), (.listenAddress, "off"), (.httpCORSOrigins, "*"), (.httpETagMax, "4gb"), (.httpCompressionMin, "0"),
            (.httpMaxHeaders, "10000"), (.httpSubscriptionLinks, "16"), (.failoverHold, "250ms"),
        ]
        entries += fixed.map { SettingEntry($0, text: $1, whole) }
        // WebSockets are off by default in Webdis.
        if !entries.contains(where: { $0.key.path == SettingKey.httpWebSockets.path }) {
            entries.append(SettingEntry(.httpWebSockets, text: "false", whole))
        }
        // In Webdis, only the ACL restricts clients.
        entries.append(SettingEntry(.httpAllow, texts: ["0.0.0.0/0", "::/0"], whole))
    }

    private static func place(_ host: String, _ port: String) -> String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}
