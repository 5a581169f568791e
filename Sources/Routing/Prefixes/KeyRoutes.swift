import Bytes

/// Which pool each key belongs to, by its prefix. The longest prefix decides, whatever the order of the routes.
///
/// A pool is given by a number that it keeps as long as the process knows it.
public final class KeyRoutes: Sendable, Equatable {
    public struct Route: Sendable, Equatable {
        /// Empty for all keys that no other route takes.
        public let prefix: [UInt8]
        public private(set) var pool: Int
        /// Whether the servers know the keys without the prefix.
        public let removesPrefix: Bool
        /// What the servers know the keys with in front, braces included, so that all are in one slot; empty for nothing.
        public private(set) var hashTag: [UInt8]
        /// Whether the keys under the hash tag are presented as a server of their own.
        public let isStandalone: Bool
        /// Pools that get the same commands, whose answers nobody sees.
        public let mirrors: [Mirror]
        /// Whether letters of either case match those of the prefix.
        public let ignoresCase: Bool
        /// The prefix as it was configured.
        public private(set) var name: [UInt8]

        public init(
            prefix: [UInt8], pool: Int, removesPrefix: Bool, hashTag: [UInt8] = [], mirrors: [Mirror] = [], ignoresCase: Bool = false,
            isStandalone: Bool = false
        ) {
            self.isStandalone = isStandalone
            (self.prefix, self.pool, self.removesPrefix, self.mirrors) = (prefix, pool, removesPrefix && !prefix.isEmpty, mirrors)
            (self.hashTag, self.ignoresCase, name) = (hashTag, ignoresCase, prefix)
        }

        /// Whether the servers know the keys by other names than the clients.
        public var renamesKeys: Bool { removesPrefix || !hashTag.isEmpty }

        /// Returns the servers' name for one of its keys.
        public func serverName(of key: Span<UInt8>) -> [UInt8] {
            var name = hashTag
            name.append(key, in: (removesPrefix ? prefix.count : 0)..<key.count)
            return name
        }

        /// Returns the hash slot of that name.
        func hashSlot(of key: Span<UInt8>) -> Int {
            let tag = hashTag
            return tag.isEmpty ? HashSlot.of(key.extracting((removesPrefix ? prefix.count : 0)..<key.count)) : HashSlot.of(tag.span)
        }

        /// Returns the key that the servers would know as `name`; nil if there is none.
        fileprivate func clientName(of name: [UInt8]) -> [UInt8]? {
            name.starts(with: hashTag) ? (removesPrefix ? prefix : []) + name.dropFirst(hashTag.count) : nil
        }

        /// Returns the route in another database than 0, if the links to its pool stay in database 0.
        fileprivate func inDatabase(_ database: Int) -> Route {
            var route = self
            if isStandalone { route.hashTag = DatabaseTag.tag(of: database, under: hashTag) } else { route.pool = KeyRoutes.noPool }
            return route
        }

        /// What it does with its keys.
        fileprivate var way: Way { Way(pool: pool, renamesKeys: renamesKeys, mirrors: mirrors) }

        /// The route for keys that begin with the other case of the prefix's first letter; nil if there are none.
        var alias: Route? {
            guard ignoresCase, let first = prefix.first else { return nil }
            let other = ASCII.lowercased(first) == first ? ASCII.uppercased(first) : ASCII.lowercased(first)
            guard other != first else { return nil }
            var alias = Route(
                prefix: [other] + prefix.dropFirst(), pool: pool, removesPrefix: removesPrefix, hashTag: hashTag, mirrors: mirrors, ignoresCase: true,
                isStandalone: isStandalone)
            alias.name = name
            return alias
        }
    }

    fileprivate struct Way: Hashable {
        let pool: Int
        let renamesKeys: Bool
        let mirrors: [Mirror]
    }

    public struct Mirror: Sendable, Hashable {
        public let pool: Int
        /// How many commands it gets, in millionths.
        public let frequency: Int
        public let excludesReads: Bool
        /// Whether to count the replies that differ from those of the pool itself.
        public let comparesReplies: Bool

        public init(pool: Int, frequency: Int, excludesReads: Bool, comparesReplies: Bool = false) {
            (self.pool, self.frequency, self.excludesReads, self.comparesReplies) = (pool, frequency, excludesReads, comparesReplies)
        }

        /// Returns whether it gets its share of such commands.
        public func gets(isRead: Bool) -> Bool { !(isRead && excludesReads) }

        /// Returns whether it gets such a command after this throw of the dice.
        public func gets(isRead: Bool, draw: Int) -> Bool { draw < frequency && gets(isRead: isRead) }
    }

    /// Those with a prefix, by its first byte, the longest of each first.
    private let routes: [Route]
    /// For each first byte, where its routes begin in ``routes``. Those of the next byte follow.
    private let starts: [UInt16]
    /// The first word of each prefix, which rules out most routes by one comparison.
    private let beginnings: [(word: UInt64, mask: UInt64)]
    /// For each first byte, the second bytes of its prefixes, as bits of a small hash.
    private let seconds: [UInt64]
    private let otherwise: Route?
    private let renaming: [Route]
    /// For each route, the place of the first one with the same pool and mirrors.
    private let ways: [Int]
    /// All pools, that of the remaining keys first. It gets what has no key.
    public let pools: [Int]
    /// The pools that get copies of commands.
    public let mirrors: Set<Int>
    /// Whether any route renames its keys, and whether any has mirrors.
    public let renamesKeys: Bool
    public let hasMirrors: Bool
    /// Whether any mirror gets reads as well.
    let mirrorsReads: Bool
    public let comparesReplies: Bool

    /// One for each pool and hash tag of the standalone routes.
    public let standaloneServers: [StandaloneServer]
    public let areAllStandalone: Bool
    /// The routes in databases 1 and up; empty without standalone routes.
    private let otherDatabases: [KeyRoutes]

    /// The pool of a key in a database that its route does not have.
    public static let noPool = -1

    /// - Parameter routes: at most 65,535, without duplicate prefixes.
    public convenience init(_ routes: [Route]) {
        let servers = StandaloneServer.all(of: routes)
        let pools = Set(servers.map(\.pool))
        let databases = servers.isEmpty ? [] : Array(DatabaseTag.databases.dropFirst())
        let others = databases.map { database in
            KeyRoutes(routes.map { pools.contains($0.pool) ? $0.inDatabase(database) : $0 }, [], otherDatabases: [])
        }
        self.init(routes, servers, otherDatabases: others)
    }

    private init(_ routes: [Route], _ standaloneServers: [StandaloneServer], otherDatabases: [KeyRoutes]) {
        self.standaloneServers = standaloneServers
        self.otherDatabases = otherDatabases
        areAllStandalone = !routes.isEmpty && routes.allSatisfy(\.isStandalone)
        let rank: (Route) -> (UInt8, Int) = { ($0.prefix[0], -$0.prefix.count) }
        let spellings: [Route] = routes.flatMap { (route: Route) -> [Route] in [route, route.alias].compactMap(\.self) }
        let prefixed: [Route] = spellings.filter { !$0.prefix.isEmpty }.sorted { rank($0) < rank($1) }
        self.routes = prefixed
        beginnings = prefixed.map(\.prefix).map { (Self.firstWord(of: $0.span), ~(UInt64.max << (8 * $0.count))) }
        starts = (0...256).map { byte in UInt16(clamping: prefixed.firstIndex { Int($0.prefix[0]) >= byte } ?? prefixed.count) }
        seconds = prefixed.map(\.prefix).reduce(into: Array(repeating: 0, count: 256)) { $0[Int($1[0])] |= $1.count > 1 ? Self.bit($1[1]) : .max }
        let otherwise = routes.first(where: \.prefix.isEmpty)
        self.otherwise = otherwise
        let firsts = Dictionary(prefixed.indices.map { (prefixed[$0].way, $0) }) { first, _ in first }
        ways = prefixed.map { $0.way == otherwise?.way ? -1 : firsts[$0.way] ?? -1 }
        var seen: Set<Int> = []
        pools = ((otherwise.map { [$0] } ?? []) + routes).map(\.pool).filter { seen.insert($0).inserted }
        renamesKeys = routes.contains(where: \.renamesKeys)
        renaming = routes.filter(\.renamesKeys)
        mirrors = Set(routes.flatMap { $0.mirrors.map(\.pool) })
        hasMirrors = routes.contains { !$0.mirrors.isEmpty }
        mirrorsReads = routes.contains { $0.mirrors.contains { !$0.excludesReads } }
        comparesReplies = routes.contains { $0.mirrors.contains(where: \.comparesReplies) }
    }

    public static func == (left: KeyRoutes, right: KeyRoutes) -> Bool {
        left.routes == right.routes && left.otherwise == right.otherwise && left.pools == right.pools
    }

    /// Returns whether a standalone route leads to `pool`. Databases are tags there, and all links stay in database 0.
    public func isStandalone(pool: Int) -> Bool { standaloneServers.contains { $0.pool == pool } }

    /// Returns the routes with the tags of `database`; nil if standalone routes have no such database.
    public func inDatabase(_ database: Int) -> KeyRoutes? { database == 0 ? self : otherDatabases.dropFirst(database - 1).first }

    /// Returns nil if the route of `key` is not standalone.
    public func standaloneServer(of key: Span<UInt8>) -> StandaloneServer? {
        guard !standaloneServers.isEmpty, let route = route(of: key) else { return nil }
        return standaloneServers.first { $0.includes(route) }
    }

    /// The standalone server that runs scripts without keys.
    public var mainStandaloneServer: StandaloneServer? { standaloneServer(of: Span()) ?? (areAllStandalone ? standaloneServers.first : nil) }

    /// The standalone server that has all keys.
    public var soleStandaloneServer: StandaloneServer? { areAllStandalone && standaloneServers.count == 1 ? standaloneServers.first : nil }

    /// Returns the route of `key`; nil if it has none.
    public func route(of key: Span<UInt8>) -> Route? { route(at: place(of: key)) }

    /// Returns the pool of `key` without copying its route; nil if it has none.
    public func pool(of key: Span<UInt8>) -> Int? { pool(at: place(of: key)) }

    /// Does the same for its mirrors.
    public func mirrors(of key: Span<UInt8>) -> [Mirror] { index(of: key).map { routes[$0].mirrors } ?? otherwise?.mirrors ?? [] }

    func pool(at place: Int) -> Int? { place >= 0 ? routes[place].pool : otherwise?.pool }

    /// Returns whether either pool gets copies of what runs in the other.
    public func areMirrored(_ one: Int, _ other: Int) -> Bool {
        hasMirrors
            && (routes + (otherwise.map { [$0] } ?? [])).contains { route in
                route.mirrors.contains { [route.pool, $0.pool] == [one, other] || [route.pool, $0.pool] == [other, one] }
            }
    }

    /// Whether any route has a hash tag, so that its pool is likely to hold the keys of others too.
    public var hasHashTags: Bool { renaming.contains { !$0.hashTag.isEmpty } }

    func renamesKeys(of pool: Int) -> Bool { renaming.contains { $0.pool == pool } }

    public func serverName(of key: Span<UInt8>) -> [UInt8] { route(of: key)?.serverName(of: key) ?? [UInt8](key) }

    /// Returns the pools that may have keys that match a client's `pattern`; at least one.
    func pools(matching pattern: [UInt8]) -> [Int] {
        let matching = Set(routes(matching: KeyPattern(pattern)).map(\.pool))
        return matching.isEmpty ? Array(pools.prefix(1)) : pools.filter(matching.contains)
    }

    /// Returns a pattern that matches in `pool` all that a client expects of `pattern`, and little else.
    public func serverPattern(for pattern: [UInt8], in pool: Int) -> [UInt8] {
        let pattern = KeyPattern(pattern)
        return pattern.forServers(of: routes(matching: pattern).filter { $0.pool == pool })
    }

    private func routes(matching pattern: KeyPattern) -> [Route] {
        let literal = pattern.literal
        let folded = literal.map(ASCII.lowercased)
        let longer = routes.filter { route in
            route.prefix.count > literal.count
                && (route.ignoresCase ? route.prefix.map(ASCII.lowercased).starts(with: folded) : route.prefix.starts(with: literal))
        }
        return longer + (route(of: literal.span).map { [$0] } ?? [])
    }

    /// Whether a key decides anything.
    public var hasPrefixes: Bool { !routes.isEmpty }

    var placeCount: Int { routes.count }

    /// Returns whether the routes at two places treat their keys alike.
    func areAlike(_ one: Int, _ other: Int) -> Bool { (one < 0 ? one : ways[one]) == (other < 0 ? other : ways[other]) }

    private func index(of key: Span<UInt8>) -> Int? {
        guard key.count > 0, !routes.isEmpty else { return nil }
        let first = Int(key[0])
        let candidates = Int(starts[first])..<Int(starts[first + 1])
        guard seconds[first] & Self.bit(key.count > 1 ? key[1] : 0) != 0 else { return nil }
        let word = Self.firstWord(of: key)
        // Many routes may share their first byte, so the bounds are not checked for each.
        return beginnings.withUnsafeBufferPointer { beginnings in
            var index = candidates.lowerBound
            while index < candidates.upperBound {
                if word & beginnings[index].mask == beginnings[index].word, Self.begins(key, with: routes[index]) { return index }
                index &+= 1
            }
            return nil
        }
    }

    /// Returns the place of the route of `key`, for ``route(at:)``.
    public func place(of key: Span<UInt8>) -> Int { index(of: key) ?? -1 }

    public func route(at place: Int) -> Route? { routes.indices.contains(place) ? routes[place] : otherwise }

    private static func bit(_ byte: UInt8) -> UInt64 { 1 &<< UInt64(ASCII.uppercased(byte) & 63) }

    /// Returns the first eight bytes in one word, in which the case of letters makes no difference.
    private static func firstWord(of key: Span<UInt8>) -> UInt64 {
        var word: UInt64 = 0
        for index in 0..<min(8, key.count) { word |= UInt64(key[index] | 0x20) &<< UInt64(8 &* index) }
        return word
    }

    private static func begins(_ key: Span<UInt8>, with route: Route) -> Bool {
        let prefix = route.prefix
        guard key.count >= prefix.count else { return false }
        for index in prefix.indices where key[index] != prefix[index] {
            guard route.ignoresCase, ASCII.lowercased(key[index]) == ASCII.lowercased(prefix[index]) else { return false }
        }
        return true
    }

    /// Returns the names by which clients can reach `key` of `pool`: usually one, or none if other routes take it.
    public func names(of key: [UInt8], in pool: Int) -> [[UInt8]] {
        var (names, isTagged) = ([[UInt8]](), false)
        for other in renaming where other.pool == pool {
            guard let name = other.clientName(of: key), route(of: name.span)?.name == other.name else { continue }
            names.append(name)
            isTagged = isTagged || !other.hashTag.isEmpty
        }
        // Another route may lead to a key with its tag, which no client expects to see.
        guard !isTagged, let own = route(of: key.span), own.pool == pool, !own.renamesKeys else { return names }
        return otherDatabase(of: key, in: pool) == nil ? [key] + names : names
    }

    /// Does the same for a key of any database.
    public func databaseAndNames(of key: [UInt8], in pool: Int) -> (database: Int, names: [[UInt8]]) {
        let database = otherDatabase(of: key, in: pool) ?? 0
        return (database, inDatabase(database)?.names(of: key, in: pool) ?? [])
    }

    private func otherDatabase(of key: [UInt8], in pool: Int) -> Int? {
        guard isStandalone(pool: pool) else { return nil }
        return otherDatabases.firstIndex { $0.renaming.contains { $0.pool == pool && key.starts(with: $0.hashTag) } }.map { $0 + 1 }
    }
}
