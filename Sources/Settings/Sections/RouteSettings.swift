extension Settings {
    /// Which pool the keys with a prefix belong to.
    package struct Route: Sendable, Equatable {
        /// Empty for all keys that no other route takes.
        package var prefix = ""
        /// Whether the servers know the keys without the prefix.
        package var removesPrefix = false
        package var pool: String
        /// What the servers know its keys with in front, in braces; empty for nothing.
        package var hashTag = ""
        /// Whether the keys under the hash tag are presented as a server of their own, with scripts and databases.
        package var isStandalone = false
        package var mirrors: [Mirror] = []
        /// Whether letters of either case match those of the prefix.
        package var ignoresCase = false
        /// Whether replicas may answer its reads.
        package var asksReplicas = false

        var yaml: String {
            let prefix = prefix.isEmpty ? "" : "prefix: \(QuotedText.yaml(prefix)), "
            let copies = mirrors.isEmpty ? "" : ", mirrors: [\(mirrors.map(\.yaml).joined(separator: ", "))]"
            let options = "\(removesPrefix ? "remove_prefix: true, " : "")\(ignoresCase ? "ignore_case: true, " : "")"
            let tag = hashTag.isEmpty ? "" : "hash_tag: \(QuotedText.yaml(hashTag)), \(isStandalone ? "standalone: true, " : "")"
            return "{\(prefix)\(options)\(tag)pool: \(QuotedText.yaml(pool))\(copies)}"
        }
    }

    /// A pool that gets a copy of commands.
    package struct Mirror: Sendable, Equatable {
        package var pool: String
        /// How many commands it gets, in millionths.
        package var frequency = 1_000_000
        package var excludesReads = false
        /// Whether to count the replies that differ from those of the pool itself.
        package var comparesReplies = false

        package var yaml: String {
            let options = "\(excludesReads ? ", exclude_read_commands: true" : "")\(comparesReplies ? ", compare: true" : "")"
            return "{pool: \(QuotedText.yaml(pool)), percentage: \(Percentage.text(frequency))\(options)}"
        }
    }
}

extension SettingKey {
    /// Settings that are mappings or lists of them, and can only be given in a configuration file.
    static let fileKeys: [SettingKey] = [routes, faults, movesTo]

    /// Settings that only pools and services have.
    static let innerKeys: [SettingKey] = [hosts]

    static let hosts = SettingKey(
        "hosts", .texts(.name), default: "", isReloadable: false, "Other names: for a service in listen.address, for a pool in documents")

    package static let faults = SettingKey(
        "faults", .faults, default: "", isReloadable: true, "Faults to inject into the answers, to test how clients cope with them")

    package static let routes = SettingKey(
        "routes", .routes, default: "", isReloadable: true, "Which keys belong to which pool, by their prefixes; the longest decides")
}

/// `routes`: a list of mappings.
extension SettingsFile {
    private static let routesMax = 4096

    mutating func readList(_ node: YAMLNode, _ key: SettingKey) {
        if key.type == .move { return readMove(node, key) }
        if key.type == .faults { readFaults(node, key) } else { readRoutes(node, key) }
    }

    /// Reads `moves_to`: a pool's name, or a route for all keys.
    private mutating func readMove(_ node: YAMLNode, _ key: SettingKey) {
        var target: Settings.Route?
        switch node.content {
        case .scalar(let pool) where !pool.isEmpty: target = Settings.Route(pool: pool)
        case .mapping(let members) where members.allSatisfy({ ["pool", "hash_tag", "standalone"].contains($0.key) }): target = route(node, key.path)
        default: add(node.place, key.path, "expected \(key.type.expectation)")
        }
        if let target { add(SettingEntry(key, value: .routes([target]), node.place, in: name)) }
    }

    private mutating func readRoutes(_ node: YAMLNode, _ key: SettingKey) {
        guard case .sequence(let items) = node.content, !items.isEmpty else {
            return add(node.place, key.path, "expected \(key.type.expectation), found \(node.kind)")
        }
        guard items.count <= Self.routesMax else { return add(node.place, key.path, "more than \(Self.routesMax) routes") }
        var routes: [Settings.Route] = []
        var places: [String: YAMLPlace] = [:]
        for (index, item) in items.enumerated() {
            guard let route = route(item, "\(key.path)[\(index)]") else { continue }
            if let first = places[route.prefix] {
                let words = route.prefix.isEmpty ? "a second route without a prefix" : "the prefix \(QuotedText.message(route.prefix)) is given twice"
                add(item.place, "\(key.path)[\(index)]", "\(words); first in line \(first.line)")
            }
            places[route.prefix] = item.place
            routes.append(route)
        }
        if routes.count == items.count { add(SettingEntry(key, value: .routes(routes), node.place, in: name)) }
    }

    private mutating func mirrors(_ node: YAMLNode, _ path: String) -> [Settings.Mirror] {
        guard case .sequence(let items) = node.content else {
            add(node.place, path, "expected a list such as [{pool: shadow, percentage: 25}], found \(node.kind)")
            return []
        }
        return items.enumerated().compactMap { mirror($0.element, "\(path)[\($0.offset)]") }
    }

    private mutating func mirror(_ node: YAMLNode, _ path: String) -> Settings.Mirror? {
        guard case .mapping(let members) = node.content else {
            add(node.place, path, "expected a mirror such as {pool: shadow, percentage: 25}, found \(node.kind)")
            return nil
        }
        var mirror = Settings.Mirror(pool: "")
        for member in members {
            let text = member.value.text ?? ""
            var expected: String?
            switch member.key {
            case "pool": mirror.pool = text
            case "percentage":
                if let value = Percentage.parse(text) { mirror.frequency = value } else { expected = "a number from 0 to 100" }
            case "exclude_read_commands": if let value = InputText.boolean(text) { mirror.excludesReads = value } else { expected = "true or false" }
            case "compare": if let value = InputText.boolean(text) { mirror.comparesReplies = value } else { expected = "true or false" }
            default:
                let nearest = NearestName.find(member.key, among: ["pool", "percentage", "exclude_read_commands", "compare"])
                add(member.keyPlace, "\(path).\(member.key)", "unknown key", suggestion: nearest)
            }
            if let expected { add(member.value.place, "\(path).\(member.key)", "expected \(expected), found \(QuotedText.message(text))") }
        }
        if mirror.pool.isEmpty { add(node.place, "\(path).pool", "is missing") }
        return mirror
    }

    /// Reads one route. Returns nil after an error.
    private mutating func route(_ node: YAMLNode, _ path: String) -> Settings.Route? {
        guard case .mapping(let members) = node.content else {
            add(node.place, path, "expected a route such as {prefix: \"user:\", pool: users}, found \(node.kind)")
            return nil
        }
        var route = Settings.Route(pool: "")
        let errorCount = errors.count
        for member in members {
            if member.key == "mirrors" {
                route.mirrors = mirrors(member.value, "\(path).mirrors")
                continue
            }
            guard case .scalar(let text) = member.value.content else {
                add(member.value.place, "\(path).\(member.key)", "expected text, found \(member.value.kind)")
                continue
            }
            switch member.key {
            case "prefix" where text.isEmpty: add(member.value.place, "\(path).prefix", "is empty; leave it out for all other keys")
            case "prefix": route.prefix = text
            case "pool": route.pool = text
            // A server would read these as part of a pattern, as in SORT … BY.
            case "hash_tag" where text.isEmpty || text.contains(where: "{}*?[]\\>".contains):
                add(member.value.place, "\(path).hash_tag", "expected a name without any of {}*?[]\\>, found \(QuotedText.message(text))")
            case "hash_tag": route.hashTag = text
            case "remove_prefix", "ignore_case", "standalone":
                guard case .boolean(let value)? = try? SettingType.boolean.parse(text) else {
                    add(member.value.place, "\(path).\(member.key)", "expected \(SettingType.boolean.expectation), found \(QuotedText.message(text))")
                    continue
                }
                switch member.key {
                case "remove_prefix": route.removesPrefix = value
                case "ignore_case": route.ignoresCase = value
                default: route.isStandalone = value
                }
            default:
                let known = ["prefix", "pool", "remove_prefix", "hash_tag", "standalone", "ignore_case", "mirrors"]
                let nearest = NearestName.find(member.key, among: known).map { "\(path).\($0)" }
                add(member.keyPlace, "\(path).\(member.key)", "unknown key", suggestion: nearest)
            }
        }
        if route.pool.isEmpty, errors.count == errorCount { add(node.place, "\(path).pool", "is missing") }
        if route.removesPrefix, route.prefix.isEmpty, errors.count == errorCount { add(node.place, path, "has no prefix to remove") }
        if route.isStandalone, route.hashTag.isEmpty, errors.count == errorCount {
            add(node.place, "\(path).standalone", "needs a hash_tag that keeps the route's keys together; add one, such as hash_tag: jobs")
        }
        return errors.count == errorCount ? route : nil
    }
}
