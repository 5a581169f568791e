import Access
import Bytes

/// Turns documents into pools and services: each host that is a destination becomes a pool, and each host that clients dial a service.
struct DocumentRules {
    private let known: KnownHosts
    private var addresses: ServiceAddresses { known.addresses }
    /// The pools of the configuration that stand for hosts, by host name.
    private let givenPools: [String: String]
    private let unknownPassword: Secret
    /// Whether every host lets nobody in, and whether those without a document do that were not open before.
    var closesAllHosts = false
    var closesNewHosts = false
    /// The namespaces in which the latter holds, because a document cannot be used and does not tell its hosts.
    private var doubtedNamespaces: Set<String> = []
    private let formerOpenHosts: Set<String>
    /// The hosts without a document that let everybody in.
    private(set) var openHosts: Set<String> = []
    /// Number of services that let nobody in.
    private(set) var closedCount = 0
    private var secrets: [KubernetesObject.Identity: SecretDocument] = [:]
    private var destinations: [String: (document: RedisDestinationDocument, object: KubernetesObject)] = [:]
    /// There is a pool for each host and port.
    private(set) var poolNames: Set<String> = []
    /// The names by which listeners can mean a service, each with the services that would have it. The first one does.
    private var names: [String: [String]] = [:]
    /// All hosts of all RedisServices, by their full names.
    private var describedHosts: Set<String> = []
    /// The hosts of those that are in force.
    private var takenHosts: Set<String> = []
    /// The short names of hosts, which no document takes by its own name.
    private let shortNames: Set<String>
    private(set) var serviceNames: Set<String> = []
    private(set) var entries: [SettingEntry] = []
    private(set) var problems: [(object: KubernetesObject.Identity, error: SettingsError)] = []

    init(_ known: KnownHosts, pools: [String: String], unknownPassword: Secret, formerOpenHosts: Set<String>) {
        (self.known, givenPools, self.unknownPassword, self.formerOpenHosts) = (known, pools, unknownPassword, formerOpenHosts)
        shortNames = Set(known.all.flatMap(HostName.short))
    }

    // MARK: Documents

    mutating func add(_ object: KubernetesObject, _ secret: SecretDocument) { secrets[object.identity] = secret }

    mutating func add(_ object: KubernetesObject, _ document: RedisDestinationDocument) {
        guard !ownHosts([document.host], of: object).isEmpty else { return }
        let host = HostName.full(document.host, namespace: object.identity.namespace)
        // As with Aeraki, the first one counts.
        if destinations[host] == nil { destinations[host] = (document, object) }
    }

    mutating func add(_ object: KubernetesObject, _ document: RedisServiceDocument) {
        let hosts = describe(document.hosts, of: object)
        guard let host = hosts.first else { return }
        guard !serviceNames.contains(host), !takenHosts.contains(host) else {
            return note(object, "spec.host", "another RedisService has this host already, and takes precedence")
        }
        for host in hosts.dropFirst() where takenHosts.contains(host) {
            note(object, "spec.host", "another RedisService has the host \(QuotedText.message(host)) already, and takes precedence")
        }
        takenHosts.formUnion(hosts)
        let toItself = RedisServiceDocument.Route(prefix: "", removesPrefix: false, target: .init(host: host, port: nil), mirrors: [])
        let given = document.routes.isEmpty ? [toItself] : document.routes
        let routes = given.map { route in
            let target = pool(of: route.target, seenFrom: object)
            let mirrors = route.mirrors.map {
                Settings.Mirror(pool: pool(of: $0.target, seenFrom: object), frequency: $0.frequency, excludesReads: $0.excludesReads)
            }
            if mirrors.contains(where: { $0.pool == target }) {
                note(object, "spec.redis", "a host would be its own mirror, and run each command twice; this mirror is left out")
            }
            return Settings.Route(
                prefix: route.prefix, removesPrefix: route.removesPrefix, pool: target, mirrors: mirrors.filter { $0.pool != target },
                ignoresCase: document.ignoresCase)
        }
        addService(host, otherNames: names(hosts, of: object), routes, object)
        add(.services, host, "read_policy", .text(document.policy.rawValue), object)
        if !document.faults.isEmpty { add(.services, host, "faults", .faults(document.faults), object) }
        guard document.credentials != nil || closesAllHosts else { return }
        guard let found = document.credentials.flatMap({ credentials($0, of: object) }), !closesAllHosts else { return lock(host, object) }
        if let doubt = try? SecretCheck.doubt(about: Secret(utf8: found.password)), doubt.isGuessable {
            note(object, "auth", "the password \(doubt.message), so anybody who guesses that would get in; write a random one")
            return lock(host, object)
        }
        if let user = found.user { add(.services, host, "client.user", .text(user), object) }
        add(.services, host, "client.password", .secret(.literal(Secret(utf8: found.password))), object)
    }

    /// Lets nobody in at the hosts of a document that cannot be used.
    mutating func close(_ given: [String], of object: KubernetesObject) {
        if given.isEmpty || !given.allSatisfy(HostName.isValid) {
            if object.namesNamespace { doubtedNamespaces.insert(object.identity.namespace) } else { closesNewHosts = true }
        }
        let hosts = describe(given.filter(HostName.isValid), of: object)
        guard let host = hosts.first, !serviceNames.contains(host) else { return }
        addService(host, otherNames: names(hosts, of: object), [.init(pool: pool(of: .init(host: host, port: nil), seenFrom: object))], object)
        lock(host, object)
    }

    private mutating func lock(_ host: String, _ object: KubernetesObject?) {
        closedCount += 1
        add(.services, host, "client.password", .secret(.literal(unknownPassword)), object)
    }

    /// Adds a service for each Redis that no document describes: all its keys are its own.
    mutating func addRemainingHosts() {
        for host in HostName.ordered(addresses.redisHosts.union(destinations.keys)) where !serviceNames.contains(host) && !isDescribed(host) {
            addUndescribed(host, otherNames: [], destinations[host]?.object)
        }
    }

    /// Adds a service for each name of a listener that is none yet, if there is such a host.
    mutating func addHosts(_ listeners: [String], unknownToo: Bool) {
        for name in listeners where names[name] == nil && !serviceNames.contains(name) {
            let found = HostName.ordered(known.all.filter { $0 == name || HostName.short($0).contains(name) }).first
            guard let host = found ?? (unknownToo ? HostName.full(name, namespace: "default") : nil), !serviceNames.contains(host) else { continue }
            addUndescribed(host, otherNames: [name], nil)
        }
    }

    /// Adds the service of a host that no RedisService describes.
    private mutating func addUndescribed(_ host: String, otherNames: [String], _ object: KubernetesObject?) {
        addService(host, otherNames: otherNames + HostName.short(host), [Settings.Route(pool: pool(host, port: nil, object))], object)
        let isDoubted = closesNewHosts || HostName.namespace(of: host).map(doubtedNamespaces.contains) ?? !doubtedNamespaces.isEmpty
        if closesAllHosts || isDescribed(host) || isDoubted && !formerOpenHosts.contains(host) { lock(host, object) } else { openHosts.insert(host) }
    }

    /// Closes a host that only listeners without a name lead to, because they would lead past every RedisService. Returns whether it was open.
    mutating func closeUnlessNamed(_ host: String, by listeners: [String]) -> Bool {
        let isNamed = listeners.contains { $0 == host || names[$0]?.first == host }
        guard !isNamed, openHosts.remove(host) != nil else { return false }
        lock(host, nil)
        return true
    }

    /// Returns a warning for each name of a listener that several services go by.
    func warnings(about listeners: [String]) -> [SettingsError] {
        Set(listeners).sorted().compactMap { name in
            guard let hosts = names[name], hosts.count > 1, !serviceNames.contains(name) else { return nil }
            return .warning(.standard, key: "listen.address", "\(name) leads to \(hosts[0]), but could mean \(hosts[1]) too; write the host in full")
        }
    }

    // MARK: Hosts

    /// Returns those of `hosts` that `object` has a say about.
    private mutating func ownHosts(_ hosts: [String], of object: KubernetesObject) -> [String] {
        hosts.filter { host in
            guard let namespace = known.foreignNamespace(of: host, in: object) else { return true }
            note(object, "spec.host", "\(QuotedText.message(host)) is ignored: only a document of the namespace \(namespace) can describe it")
            return false
        }
    }

    /// Returns the full names of the hosts of a RedisService, and notes that it describes them.
    private mutating func describe(_ hosts: [String], of object: KubernetesObject) -> [String] {
        let full = ownHosts(hosts, of: object).map { known.full($0, in: object) }
        describedHosts.formUnion(full)
        return full
    }

    private func isDescribed(_ host: String) -> Bool {
        describedHosts.contains(host) || HostName.short(host).contains { $0.contains(".") && describedHosts.contains($0) }
    }

    /// Returns the other names by which listeners can mean the service of `hosts`.
    private func names(_ hosts: [String], of object: KubernetesObject) -> [String] {
        let others = hosts.dropFirst().flatMap { [$0] + HostName.short($0) }
        let name = object.identity.name
        let isOfHost = shortNames.contains(name) && !hosts.flatMap(HostName.short).contains(name)
        let own = isOfHost || known.foreignNamespace(of: name, in: object) != nil ? [] : [name]
        return (others + own + hosts.prefix(1).flatMap(HostName.short)).filter { !known.isOfOthers($0, than: hosts, of: object) }
    }

    // MARK: Settings

    private mutating func addService(_ host: String, otherNames: some Sequence<String>, _ routes: [Settings.Route], _ object: KubernetesObject?) {
        serviceNames.insert(host)
        var own: [String] = []
        for name in otherNames where name != host && MasterName.isValid(name) && names[name]?.last != host {
            if names[name] == nil { own.append(name) }
            names[name, default: []].append(host)
        }
        add(.services, host, "hosts", .texts(own), object)
        add(.services, host, "routes", .routes(routes), object)
    }

    private mutating func pool(of target: RedisServiceDocument.Target, seenFrom object: KubernetesObject) -> String {
        pool(HostName.full(target.host, namespace: object.identity.namespace), port: target.port, object)
    }

    /// Returns the pool of a host, which is added if there is none.
    private mutating func pool(_ host: String, port: UInt16?, _ object: KubernetesObject?) -> String {
        if let given = givenPools[host] { return given }
        let destination = destinations[host]
        // Another kind of pool needs another name, because its links are of another kind.
        let name = host + (port.map { "-\($0)" } ?? "") + (destination?.document.isCluster == true ? ".cluster" : "")
        guard poolNames.insert(name).inserted else { return name }
        let servers = addresses.servers(of: host, port: port)
        let object = destination?.object ?? object
        if let document = destination?.document, document.isCluster {
            let seeds = document.discoveryEndpoints.flatMap { text -> [Endpoint] in
                let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
                let seed = HostName.full(parts.first ?? "", namespace: destination?.object.identity.namespace ?? "default")
                return addresses.servers(of: seed, port: parts.count > 1 ? UInt16(parts[1]) : nil)
            }
            add(.pools, name, "cluster", .endpoints(seeds.isEmpty ? servers : seeds), object)
        } else {
            add(.pools, name, "servers", .endpoints(servers), object)
        }
        // Clients of the documents' own proxy know that a replica can be behind.
        add(.pools, name, "read_own_writes", .boolean(false), object)
        guard let destination else { return name }
        if let milliseconds = destination.document.connectTimeoutMilliseconds, SettingBounds.wait.contains(milliseconds) {
            add(.pools, name, "connect_timeout", .number(milliseconds), object)
        }
        guard let found = destination.document.credentials.flatMap({ credentials($0, of: destination.object) }) else { return name }
        if let user = found.user { add(.pools, name, "user", .text(user), object) }
        add(.pools, name, "password", .secret(.literal(Secret(utf8: found.password))), object)
        return name
    }

    private mutating func credentials(_ credentials: DocumentCredentials, of object: KubernetesObject) -> (user: String?, password: String)? {
        switch credentials {
        case .plain(let user, let password): return (user, password)
        case .secret(let name, let userField, let passwordField):
            let identity = KubernetesObject.Identity(kind: "Secret", namespace: object.identity.namespace, name: name)
            if let found = secrets[identity]?.credentials(userField: userField, passwordField: passwordField) {
                do { _ = try SecretCheck.doubt(about: Secret(utf8: found.password)) } catch {
                    note(object, "auth.secret", "the password of the Secret \(name) \(error.message)")
                    return nil
                }
                return found
            }
            let words =
                secrets[identity] == nil
                ? "there is no Secret \(name) in the namespace \(identity.namespace)" : "the Secret \(name) holds no password"
            note(object, "auth.secret", words)
            return nil
        }
    }

    private mutating func note(_ object: KubernetesObject, _ field: String, _ message: String) {
        problems.append((object.identity, object.error(DocumentFault(place: object.root.place, field: field, message: message))))
    }

    private mutating func add(_ kind: SettingScope.Kind, _ name: String, _ path: String, _ value: SettingValue, _ object: KubernetesObject?) {
        guard let key = SettingKey.named(path, of: kind, name) else { return }
        let place = object?.root.place ?? YAMLPlace(line: 1, column: 1)
        entries.append(SettingEntry(key, value: value, place, in: object?.file ?? "resolve"))
    }
}
