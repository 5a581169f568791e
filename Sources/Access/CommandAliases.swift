/// Names under which a server runs one and the same command.
enum CommandAliases {
    private static let pairs: [(String, String)] = [
        ("replicaof", "slaveof"), ("cluster|replicas", "cluster|slaves"), ("psync", "sync"), ("getrange", "substr"), ("hset", "hmset"),
        ("restore", "restore-asking"), ("json.del", "json.forget"), ("slowlog", "commandlog"), ("slowlog|get", "commandlog|get"),
        ("slowlog|len", "commandlog|len"), ("slowlog|reset", "commandlog|reset"),
    ]

    static func of(_ commands: [CommandRule.CommandName]) -> [CommandRule.CommandName] {
        let names: Set<String> = Set(commands.map(\.text))
        let others: [String] = pairs.flatMap { (names.contains($0) ? [$1] : []) + (names.contains($1) ? [$0] : []) }
        return others.compactMap { CommandRule.CommandName($0) }
    }
}
