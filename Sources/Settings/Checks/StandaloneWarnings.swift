extension Settings {
    /// A route that a move will make counts too.
    var standaloneRoutes: [Route] { (pools.flatMap(\.routes) + plannedMoves.map(\.route)).filter(\.isStandalone) }

    /// Warnings about standalone routes with different tags to the same servers.
    var standaloneWarnings: [String] {
        let tags = Dictionary(grouping: standaloneRoutes, by: \.pool).mapValues { Set($0.map(\.hashTag)) }
        var groups: [(pool: Pool, tags: Set<String>)] = []
        for pool in pools {
            guard let own = tags[pool.name] else { continue }
            if let index = groups.firstIndex(where: { $0.pool.hasServers(of: pool) }) {
                groups[index].tags.formUnion(own)
            } else {
                groups.append((pool, own))
            }
        }
        return groups.filter { $0.tags.count > 1 }.map { pool, tags in
            let names = tags.sorted().prefix(3).map(QuotedText.message).joined(separator: ", ") + (tags.count > 3 ? " and others" : "")
            return "pool \(pool.name): the standalone routes \(names) share its channels and its scripts, so each hears the others' messages, "
                + "and SCRIPT FLUSH hits all; let their applications use different channel names, or give them pools of their own"
        }
    }
}
