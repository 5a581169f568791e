/// What a server allows the sentinels, the replicas and the applications. All three need that after a failover.
package struct AccessEvidence {
    /// What a sentinel sends to follow a server and to change its role. One refusal aborts the transaction with the promotion.
    package static let sentinelRights: [RedisRight] = ["info", "multi", "slaveof no one", "config|rewrite", "client|kill type normal", "exec"]
        .map { RedisRight($0, for: "a promotion", isOptional: false) }
    package static let replicaRights: [RedisRight] = ["psync ? -1", "replconf"].map { RedisRight($0, for: "replication", isOptional: false) }

    /// The original names of the server's commands, also of renamed ones; nil if COMMAND LIST is refused.
    package var commands: Set<String>?
    /// The commands of ``sentinelRights`` that the server does not know by their original names.
    package var unknownCommands: Set<String> = []
    /// Whether the sentinels' users were looked for, which only an operator's command does.
    package var hasListedClients = false
    /// For each user of a sentinel that could be checked.
    package var rightsMissingForSentinels: [String: [RedisRight]] = [:]
    /// For the server's own `masteruser`; nil if it has none, or if ACL DRYRUN is refused.
    package var rightsMissingForReplicas: [RedisRight]?
    /// The ACL rules of `redis.user`, without its passwords; nil if ACL GETUSER is refused.
    package var clientRules: [String]?
    /// By their names; nil if ACL LIST is refused.
    package var users: [String: RedisUser]?

    package init() {}
}
