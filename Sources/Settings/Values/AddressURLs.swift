import Bytes

/// Replaces the URLs in `upstream`, `cluster` and `sentinel.addresses` by the settings that they stand for.
struct AddressURLs {
    private let entry: SettingEntry
    /// The setting that gets the hosts.
    private var target: SettingKey
    private var hosts: [SettingEntry.Item] = []
    private var implied: [(key: SettingKey, text: String)] = []
    /// See ``RedisURL/loneName``.
    private var lone: (name: String, user: SettingKey, password: SettingKey)?
    private var idleOptions: [(name: String, value: String)] = []

    private static let keys: [SettingKey] = [.upstream, .cluster, .sentinelAddresses]

    static func takesURLs(_ key: SettingKey) -> Bool { base(of: key) != nil }

    private static func base(of key: SettingKey) -> SettingKey? { keys.first { $0.path == key.scope?.base ?? key.path } }

    /// Returns `entries`, which are in the order of their strength, without URLs.
    static func expanded(_ entries: [SettingEntry], _ errors: inout [SettingsError]) -> [SettingEntry] {
        let winners = Dictionary(entries.indices.map { (entries[$0].key.path, $0) }) { _, later in later }
        var (result, additions): ([SettingEntry], [SettingEntry]) = ([], [])
        var given = winners.mapValues { entries[$0] }
        for (index, entry) in entries.enumerated() {
            guard let base = base(of: entry.key), entry.items.contains(where: { RedisURL.isURL($0.text) }) else {
                result.append(entry)
                continue
            }
            do throws(SettingFault) {
                var urls = AddressURLs(entry: entry, target: base)
                for item in entry.items { try urls.add(item) }
                // The password of an address that is overridden must not be shown to another server.
                guard winners[entry.key.path] == index else { continue }
                additions += try urls.entries(beside: &given)
                result.append(SettingEntry(urls.own(urls.target), sequence: urls.hosts, entry.source))
                errors += urls.idleOptions.map { urls.remark(about: $0, beside: given) }
            } catch { errors.append(SettingsError(entry.source, key: entry.key.path, error.message)) }
        }
        return result + additions
    }

    /// An option that Mastergate does not know is refused if it may choose the master, or ask for TLS.
    private func remark(about option: (name: String, value: String), beside given: [String: SettingEntry]) -> SettingsError {
        let name: String = option.name.lowercased()
        let problem: String = "the option \(QuotedText.message(option.name)) of the URL has no effect"
        let isOfSentinels: Bool = target.path == SettingKey.sentinelAddresses.path
        let masterKey: SettingKey = own(.sentinelMasterNames)
        let mayBeName: Bool = MasterName.isValid(option.value) && option.value.first?.isNumber == false && InputText.boolean(option.value) == nil
        let isOfTLS: Bool = ["ssl", "tls", "cert"].contains(where: name.contains)
        let named: [String]? = given[masterKey.path]?.items.map(\.text)
        if isOfSentinels, mayBeName, !isOfTLS, named.map({ name.contains("master") && $0 != [option.value] }) ?? true {
            let cure: String = "Name the master by `\(masterKey.path): NAME`, and remove the option"
            return .refusal(entry.source, key: entry.key.path, "\(problem), so another master may get the writes. \(cure)")
        }
        let switches: [SettingKey] = [own(isOfSentinels ? .sentinelTLS.isOn : .redisTLS.isOn), .sharedTLS.isOn]
        if isOfTLS, !switches.contains(where: { given[$0.path]?.items.first.flatMap { InputText.boolean($0.text) } != nil }) {
            return .refusal(
                entry.source, key: entry.key.path, "\(problem), so the password travels in the clear. Write rediss://, or remove the option")
        }
        return .warning(entry.source, key: entry.key.path, "\(problem); remove it")
    }

    /// Returns the setting `key` of the pool that the URLs belong to.
    private func own(_ key: SettingKey) -> SettingKey {
        guard let scope = entry.key.scope, let path = scope.kind.keys.first(where: { $0.base.path == key.path })?.path else { return key }
        return SettingKey.named(path, of: scope.kind, scope.name) ?? key
    }

    private mutating func add(_ item: SettingEntry.Item) throws(SettingFault) {
        guard RedisURL.isURL(item.text) else { return hosts.append(item) }
        guard item.text.utf8.count <= SettingType.textBytesMax else { throw SettingFault("is longer than \(SettingType.textBytesMax) bytes") }
        for url in try RedisURL.all(in: item.text) {
            // A password in a URL without an @ looks like a port, so no host is shown.
            guard !url.hosts.isEmpty, url.hosts.allSatisfy({ $0.hasPrefix("unix:/") || Endpoint($0, defaultPort: 1)?.host.isEmpty == false }) else {
                throw SettingFault("expected a URL such as redis://user:password@host:6379; its host or port cannot be read")
            }
            hosts += url.hosts.map { SettingEntry.Item(text: $0, source: item.source) }
            try add(url)
        }
    }

    private mutating func add(_ url: RedisURL) throws(SettingFault) {
        if url.isOfSentinels {
            guard target.path != SettingKey.cluster.path else { throw SettingFault("the URL names sentinels; give it as sentinel.addresses") }
            target = .sentinelAddresses
        }
        // The login of redis+sentinel:// is that of the master; that of redis:// is always that of its host.
        let isForSentinels = !url.isOfSentinels && target.path == SettingKey.sentinelAddresses.path
        let (user, password): (SettingKey, SettingKey) = isForSentinels ? (.sentinelUser, .sentinelPassword) : (.redisUser, .redisPassword)
        let tls: [SettingKey] = url.isOfSentinels ? [.redisTLS.isOn, .sentinelTLS.isOn] : isForSentinels ? [.sentinelTLS.isOn] : [.redisTLS.isOn]
        if url.usesTLS { for key in tls { try imply(key, "true") } }
        if let name = url.user { try imply(user, name) }
        if let bytes = url.password, !bytes.isEmpty {
            guard let text = String(validating: bytes, as: UTF8.self) else {
                throw SettingFault("the password of the URL is not UTF-8; write % as %25")
            }
            try imply(password, text)
        }
        if let name = url.loneName { lone = (name, user, password) }
        if let name = url.masterName { try imply(.sentinelMasterNames, name) }
        var database = url.database.map { String($0) }
        for (name, value) in url.options {
            switch name.lowercased().filter({ $0 != "_" }) {
            case "db", "database": database = value
            case "username", "user": try imply(user, value)
            case "password": try imply(password, value)
            case "sentinelusername": try imply(.sentinelUser, value)
            case "sentinelpassword": try imply(.sentinelPassword, value)
            case "master", "mastername", "servicename", "sentinelmasterid": try imply(.sentinelMasterNames, value)
            case "ssl", "tls": for key in tls { try imply(key, InputText.boolean(value).map { String($0) } ?? value) }
            default: idleOptions.append((name, value))
            }
        }
        guard database == nil || database == "0" else {
            throw SettingFault(
                "the URL names a database, but each client chooses its own: remove the number, and use SELECT, or http.database for HTTP")
        }
    }

    private mutating func imply(_ key: SettingKey, _ value: String) throws(SettingFault) {
        let text = key.type == .secret ? SecretReference.text(ofValue: value) : value
        guard let former = implied.first(where: { $0.key.path == key.path }) else { return implied.append((key, text)) }
        guard former.text == text else { throw SettingFault("gives two values for \(own(key).path); all servers of a pool need the same one") }
    }

    /// Returns the entries for all but the hosts. A stronger source overrides them; an equal one must agree.
    private mutating func entries(beside given: inout [String: SettingEntry]) throws(SettingFault) -> [SettingEntry] {
        if let (name, user, password) = lone {
            let hasPassword = given[own(password).path] != nil || implied.contains { $0.key.path == password.path }
            try imply(hasPassword ? user : password, name)
        }
        var entries: [SettingEntry] = []
        for (base, text) in implied {
            let new = SettingEntry(own(base), text: text, entry.source)
            if let other = given[new.key.path], other.source.strength >= entry.source.strength {
                var none: [SettingsError] = []
                if other.source.strength > entry.source.strength || other.value(&none) == new.value(&none) { continue }
                throw SettingFault("the URL contradicts \(new.key.path) (\(other.source)); give one of them")
            }
            given[new.key.path] = new
            entries.append(new)
        }
        return entries
    }
}
