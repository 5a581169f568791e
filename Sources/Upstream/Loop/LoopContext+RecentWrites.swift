import Routing

/// What clients have written, for those that read at replicas.
extension LoopContext {
    /// Lets the links follow their writes if the reads of any pool depend on that. Several pools may lead to one master.
    package func readPoliciesChanged() {
        let isNeeded = pools.contains { $0.settings.readServers?.isConsistent == true }
        guard isNeeded != (recentWrites != nil) else { return }
        recentWrites = isNeeded ? .shared : nil
        for pool in pools {
            for link in pool.links.all.values { link.recentWritesChanged() }
        }
    }

    /// Returns what decides which reads `replica` may answer for `master`; nil if it may answer all.
    func readCheck(at replica: ClusterMap.Node, of master: ClusterMap.Node) -> ReadCheck? {
        let pool = pools[master]
        guard let recentWrites, let servers = pool.readChoices, servers.isConsistent else { return nil }
        return ReadCheck(
            recentWrites, master: pool.isServing && !servers.isMasterSilent ? pool.lastServer : nil,
            coveredUntil: servers.replicas.first { $0.node == replica }?.coveredUntil ?? 0,
            scriptsDeclareKeys: pool.settings.redis.reading.scriptsDeclareKeys)
    }
}
