/// Credentials in a document: given there, or in a Secret of the same namespace.
enum DocumentCredentials: Equatable {
    case plain(user: String?, password: String)
    case secret(name: String, userField: String?, passwordField: String?)

    /// Reads the field `auth` of `message`; nil if it asks for nothing.
    init?(in message: DocumentMessage?) throws(DocumentFault) {
        guard let message, let auth = try message.message("auth", ["plain", "secret"]) else { return nil }
        switch (try auth.message("plain", ["username", "password"]), try auth.message("secret", ["name", "usernameField", "passwordField"])) {
        case (let plain?, nil): self = .plain(user: try plain.text("username"), password: try plain.requiredSecret("password"))
        case (nil, let secret?):
            self = .secret(
                name: try secret.requiredName("name"), userField: try secret.text("usernameField"), passwordField: try secret.text("passwordField"))
        case (nil, nil): throw message.fault("auth", "needs plain or secret")
        case (.some, .some): throw message.fault("auth", "has both plain and secret; give one of them")
        }
    }
}

/// A RedisService of Aeraki: what clients meet that connect to its hosts.
///
/// Source: the custom resource definition `redisservices.redis.aeraki.io`.
struct RedisServiceDocument {
    /// A host with a port, or with the port that the service of that name has.
    struct Target: Equatable {
        let host: String
        let port: UInt16?
    }

    struct Mirror {
        let target: Target
        let frequency: Int
        let excludesReads: Bool
    }

    struct Route {
        let prefix: String
        let removesPrefix: Bool
        let target: Target
        let mirrors: [Mirror]
    }

    /// Some have no effect here: replies are passed on at once, and a cluster's redirections are always followed.
    private static let settingsFields = [
        "auth", "readPolicy", "opTimeout", "enableRedirection", "enableHashtagging", "enableCommandStats", "caseInsensitive",
        "maxBufferSizeBeforeFlush", "bufferFlushTimeout", "maxUpstreamUnknownConnections",
    ]

    let hosts: [String]
    let credentials: DocumentCredentials?
    let policy: Settings.Reading.Policy
    let ignoresCase: Bool
    let routes: [Route]
    let faults: [Settings.Fault]

    /// With `caseInsensitive`, each takes two of the 65,535 places in the table of prefixes.
    private static let routesMax = 30_000
    private static let mirrorsMax = 256

    init(_ object: KubernetesObject, _ warnings: DocumentMessage.Warnings) throws(DocumentFault) {
        let spec = try DocumentMessage.spec(of: object, ["host", "settings", "redis", "faults"], warnings)
        hosts = try spec.names("host")
        guard !hosts.isEmpty else { throw spec.fault("host", "expected a list of host names") }
        for host in hosts { _ = try spec.checked(host: host, of: "host") }
        let settings = try spec.message("settings", Self.settingsFields)
        credentials = try DocumentCredentials(in: settings)
        let policies: KeyValuePairs<String, Settings.Reading.Policy> = [
            "MASTER": .master, "PREFER_MASTER": .preferMaster, "REPLICA": .replica, "PREFER_REPLICA": .preferReplica, "ANY": .any,
        ]
        policy = try settings?.choice("readPolicy", policies) ?? .master
        ignoresCase = try settings?.boolean("caseInsensitive") ?? false
        routes = try Self.routes(spec)
        faults = try Self.faults(spec)
    }

    /// The names that clients dial. Also those of an object that cannot be used otherwise.
    static func hosts(of object: KubernetesObject) -> [String] {
        DocumentMessage.value(at: ["spec", "host"], in: object.root).map(DocumentMessage.names) ?? []
    }

    private static func target(_ message: DocumentMessage) throws(DocumentFault) -> Target {
        let route = try message.requiredMessage("route", ["host", "port"])
        return Target(host: try route.requiredHost(), port: try route.port("port"))
    }

    private static func routes(_ spec: DocumentMessage) throws(DocumentFault) -> [Route] {
        var (routes, prefixes): ([Route], Set<String>) = ([], [])
        for item in try spec.messages("redis", ["match", "route", "mirror"], countMax: routesMax) {
            let route = try route(item)
            guard prefixes.insert(route.prefix).inserted else {
                let words = route.prefix.isEmpty ? "a second route without a prefix" : "the prefix \(QuotedText.message(route.prefix)) is given twice"
                throw DocumentFault(place: item.place, field: item.path, message: words)
            }
            routes.append(route)
        }
        return routes
    }

    private static func route(_ message: DocumentMessage) throws(DocumentFault) -> Route {
        let match = try message.message("match", ["key"])
        let key = try match?.message("key", ["prefix", "removePrefix"])
        let prefix = try key?.text("prefix") ?? ""
        if prefix.isEmpty, (key ?? match)?.hasUnknownFields == true || message.misspells("match") {
            throw message.fault("match", "has an unknown field and no key.prefix, so it would take all keys; write match: {key: {prefix: …}}")
        }
        var mirrors: [Mirror] = []
        for item in try message.messages("mirror", ["route", "percentage", "excludeReadCommands"], countMax: mirrorsMax) where !item.isLeftOut() {
            mirrors.append(Mirror(target: try target(item), frequency: try item.frequency(), excludesReads: try item.boolean("excludeReadCommands")))
        }
        let removesPrefix = try key?.boolean("removePrefix") ?? false
        return Route(prefix: prefix, removesPrefix: removesPrefix && !prefix.isEmpty, target: try target(message), mirrors: mirrors)
    }

    private static func faults(_ spec: DocumentMessage) throws(DocumentFault) -> [Settings.Fault] {
        var faults: [Settings.Fault] = []
        for item in try spec.messages("faults", ["type", "percentage", "delay", "commands"], countMax: SettingsFile.faultsMax) where !item.isLeftOut()
        {
            // Aeraki has the first two.
            let kind: Settings.Fault.Kind = try item.choice("type", ["DELAY": .delay, "ERROR": .error, "RESET": .reset, "BLACKHOLE": .blackhole])
            faults.append(
                Settings.Fault(
                    kind: kind, frequency: try item.frequency(), delayMilliseconds: try item.duration("delay") ?? 0,
                    commands: try item.names("commands").map { $0.lowercased() }))
        }
        if let words = Settings.Fault.excess(of: faults) { throw spec.fault("faults", words) }
        return faults
    }
}
