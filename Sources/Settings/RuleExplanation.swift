extension Settings {
    /// Returns in words what a command with `key` would meet, one line for each rule; nil if there is no such service.
    ///
    /// - Parameters:
    ///   - isRead: whether the command only reads, so that mirrors of writes do not get it.
    ///   - isForReplicas: whether a replica may answer it.
    ///   - service: the name in `listen.address`; nil for addresses without a name.
    ///   - command: in any case; nil for the rules of all commands.
    package func explanation(of key: String, command: String?, isRead: Bool, isForReplicas: Bool = false, service: String?) -> [String]? {
        guard let index = self.service(named: service) else { return nil }
        let service = services[index]
        var lines = ["service: \(service.name)\(service.credentials == nil ? "" : ", with a password of its own")"]
        let servers = { (pool: Pool) in [line(pool)] + (command == nil ? [] : [serverLine(pool, isForReplicas: isForReplicas)]) }
        guard case .routes(let routes, let faults) = pools[service.pool].source else { return lines + servers(pools[service.pool]) }
        let route = routes.filter { $0.takes(key) }.max { $0.prefix.utf8.count < $1.prefix.utf8.count }
        let met = faults.filter { $0.isFor(command) && key.utf8.starts(with: $0.prefix.utf8) && ($0.pool == nil || $0.pool == route?.pool) }
        lines += met.map { "fault: \($0.yaml)" }
        guard let route else {
            return lines + ["route: none; the command gets an error"]
        }
        let name = route.removesPrefix ? ", where the key is \(QuotedText.message(String(key.dropFirst(route.prefix.count))))" : ""
        lines.append("route: \(route.prefix.isEmpty ? "all other keys" : "prefix \(QuotedText.message(route.prefix))") → pool \(route.pool)\(name)")
        if let pool = pools.first(where: { $0.name == route.pool }) { lines += servers(pool) }
        return lines + route.mirrors.filter { !(isRead && $0.excludesReads) }.map { "mirror: \($0.yaml)" }
    }

    private func serverLine(_ pool: Pool, isForReplicas: Bool) -> String {
        switch isForReplicas ? pool.redis.reading.policy : .master {
        case .master: "server: the master"
        case .preferMaster: "server: the master; a replica while there is none"
        case .replica: "server: a replica"
        case .preferReplica: "server: a replica; the master if there is none"
        case .any: "server: the master or a replica"
        }
    }

    private func line(_ pool: Pool) -> String {
        let servers =
            switch pool.source {
            case .sentinels: "the master \(pool.masterName) of the sentinels \(pool.sentinel.addresses.map(\.description).joined(separator: ", "))"
            case .fixed(let servers): servers.map(\.description).joined(separator: ", ")
            case .cluster(let nodes): "the Redis Cluster of \(nodes.map(\.description).joined(separator: ", "))"
            case .routes: "several pools"
            }
        return "pool: \(pool.name), \(servers); reads: \(pool.redis.reading.policy.rawValue)"
    }
}

extension Settings.Route {
    fileprivate func takes(_ key: String) -> Bool {
        ignoresCase ? key.lowercased().hasPrefix(prefix.lowercased()) : Array(key.utf8).starts(with: Array(prefix.utf8))
    }
}

extension Settings.Fault {
    fileprivate func isFor(_ command: String?) -> Bool { command.map { commands.isEmpty || commands.contains($0.lowercased()) } ?? true }
}
