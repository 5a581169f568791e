import Settings

/// The rights that Mastergate's users need at the servers of one pool, for the features that are on.
package struct RequiredRights: Equatable {
    /// For the connections that monitor the servers.
    package private(set) var watch: [RedisRight] = []
    /// For the connections that carry clients' commands, besides those commands.
    package private(set) var links: [RedisRight] = []

    private init() {}

    /// - Parameter includesHints: whether to add what the settings of ``Hint``s would need.
    package init(_ pool: Settings.Pool, in settings: Settings, includesHints: Bool = false) {
        let isCluster = if case .cluster = pool.source { true } else { false }
        addMonitoring(pool, isCluster: isCluster)
        if pool.redis.replacesEmptyMaster, isCluster || pool.source == .sentinels { addReplacement(pool.redis, isCluster: isCluster) }
        if pool.redis.writes.areConfirmed { addConfirmation() }
        if pool.redis.leadsFailovers, isCluster || pool.source == .sentinels { addLeading(isCluster: isCluster) }
        addServices(pool, settings)
        links += Self.optional(
            "clients' connections", "ping", "role", "info", "select 0", "client|id", "client|info", "client|unblock 0", "command|info")
        links += Self.optional("WAIT", "function|restore x")
        if isCluster { links += Self.needed("Redis Cluster", "asking") }
        if isCluster, pool.redis.reading.policy != .master { links += Self.needed("redis.read_policy", "readonly") }
        if includesHints, isCluster || pool.source == .sentinels { addHints(pool.redis, isCluster: isCluster) }
    }

    private mutating func addHints(_ redis: Settings.Redis, isCluster: Bool) {
        var hinted: RequiredRights = RequiredRights()
        if !redis.leadsFailovers { hinted.addLeading(isCluster: isCluster) }
        if !redis.writes.areConfirmed { hinted.addConfirmation() }
        func marked(_ rights: [RedisRight]) -> [RedisRight] {
            rights.filter { !$0.isOptional }.map { right in
                var right: RedisRight = right
                right.isForHint = true
                return right
            }
        }
        watch += marked(hinted.watch)
        links += marked(hinted.links)
    }

    private mutating func addMonitoring(_ pool: Settings.Pool, isCluster: Bool) {
        watch += Self.optional(RedisRight.monitoringPurpose, "ping", "role", "info", "slowlog|get", "config|get save", "acl|dryrun default ping")
        watch += Self.optional("mastergate doctor", "acl|getuser default", "acl|list")
        if isCluster { watch += Self.needed("Redis Cluster", "cluster|nodes") }
        if pool.redis.reading.policy != .master { watch += Self.needed("redis.read_policy", "info") }
        guard pool.source == .sentinels else { return }
        watch += Self.optional(RedisRight.monitoringPurpose, "subscribe __sentinel__:hello")
        watch += Self.optional("mastergate doctor", "client|list", "command|list")
        watch += Self.optional("planned failovers", "client|pause 0", "client|unpause", "replicaof no one", "config|rewrite", "client|kill id 0")
    }

    private mutating func addReplacement(_ redis: Settings.Redis, isCluster: Bool) {
        let key = RedisRight.markerKey
        let examples: [String] = ["info", "client|pause 0", "client|unpause", "client|kill id 0"] + (isCluster ? ["cluster|failover"] : [])
        watch += examples.map { RedisRight($0, for: "failover.empty_master", isOptional: !redis.insistsOnReplacement) }
        watch += Self.optional("mastergate allow-restore", "set \(key) 1", "pexpire \(key) 0", "exists \(key)")
        if isCluster { watch += Self.optional("mastergate allow-restore", "readonly") }
        if redis.writes.areConfirmed { watch += Self.optional("failover.empty_master", "eval_ro x 0", "zrange \(key) 0 0") }
    }

    private mutating func addConfirmation() {
        let (purpose, key) = (RedisRight.confirmationPurpose, RedisRight.markerKey)
        watch += Self.needed(
            purpose, "role", "info", "wait 0 1", "set \(key) 1", "pexpire \(key) 0", "pexpiretime \(key)", "select 0", "client|kill id 0")
        watch += Self.optional(purpose, "eval x 0")
        links += Self.needed(purpose, "set \(key) 1", "pexpireat \(key) 1")
        links += Self.optional(purpose, "client|reply on", "eval x 0", "eval_ro x 0", "scan 0", "exists \(key)", "dbsize", "randomkey")
        links += Self.optional(purpose, "zadd \(key) 0 x", "zrem \(key) x", "zrange \(key) 0 0", "zremrangebyscore \(key) 0 0")
    }

    private mutating func addLeading(isCluster: Bool) {
        let (purpose, key) = (RedisRight.leadPurpose, RedisRight.markerKey)
        watch += Self.needed(purpose, "info", "subscribe __sentinel__:hello")
        watch += Self.optional("mastergate allow-restore", "set \(key) 1", "pexpire \(key) 0", "exists \(key)")
        if isCluster {
            watch += Self.needed(purpose, "cluster|failover") + Self.optional("mastergate allow-restore", "readonly")
        } else {
            watch += Self.needed(purpose, "multi", "exec", "replicaof no one", "config|rewrite", "client|kill id 0", "client|pause 0")
        }
    }

    private mutating func addServices(_ pool: Settings.Pool, _ settings: Settings) {
        let moves = settings.plannedMoves.filter { $0.target.name == pool.name }
        if !moves.isEmpty { watch += Self.needed("moves_to", "function|list", "function|load x", "client|setname x") }
        if !moves.isEmpty { watch += Self.optional("moves_to", "select 0", "scan 0") }
        if pool.move != nil { watch += Self.needed("moves_to", "role") }
        if PoolUses(settings).hasStandaloneRoute(to: pool.name) {
            links += Self.needed("standalone routes", "eval x 0", "eval_ro x 0", "scan 0", "command|getkeys get x")
            links += Self.optional("standalone routes", "script|load x")
        }
        let cached = settings.services.filter { $0.cache != nil }.map { settings.pools[$0.pool] }
        if cached.contains(where: { $0.name == pool.name || $0.routes.contains { $0.pool == pool.name } }) {
            links += Self.needed("the cache", "client|tracking on", "info")
        }
    }

    private static func needed(_ purpose: String, _ examples: String...) -> [RedisRight] {
        examples.map { RedisRight($0, for: purpose, isOptional: false) }
    }

    private static func optional(_ purpose: String, _ examples: String...) -> [RedisRight] {
        examples.map { RedisRight($0, for: purpose, isOptional: true) }
    }
}
