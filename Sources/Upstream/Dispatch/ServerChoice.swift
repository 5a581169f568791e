import Forwarding
import Routing

/// Which server takes the requests of a ``Plan`` on its shared link.
extension ServerGroup {
    /// Returns whether `client` may use the links of the servers at all. Each pool numbers its users on its own, and with
    /// `failover.connections: close` a lost link of a replica would disconnect the client.
    func lendsServerLinks(to client: Dispatcher.Client) -> Bool { client.identity == 0 && pool.hasRoute && pool.settings.keepsClients }

    /// Returns nil if a ``Router`` must decide.
    ///
    /// - Parameters:
    ///   - onlyReads: whether the link could give the requests back before their replies have come.
    ///   - awaitsWrite: whether the client has a write in flight.
    func server(for plan: Plan, _ unit: Plan.Unit, onlyReads: Bool, awaitsWrite: Bool, _ client: RequestLedger.Owner) -> UpstreamPool? {
        guard let master = server(plan.master) else { return nil }
        switch unit {
        case .transaction: return master.transactions.includes(0) && !master.serverIsPaused ? master : nil
        case .script: return plan.replicaReads == .none && master.scripts.areShared(as: 0) ? master : nil
        case .commands: break
        }
        guard plan.replicaReads != .none, let servers = master.readChoices, servers.policy != .master else { return master }
        guard plan.replicaReads == .all, onlyReads, !(servers.isConsistent && awaitsWrite) else { return nil }
        let history = reads(of: client)
        let choice = servers.choose(
            &history[plan.master], turn: master.nextReadTurn(), now: context.loop.nowMilliseconds, isMasterServing: master.isServing
        ) { [context] in context.pools.indices.contains($0) && context.pools[$0].isServing }
        return switch choice {
        case .replica(let node): server(node)
        // What a client that writes sees at the master, a replica must have before it is asked again. The session keeps track of that.
        case .master: servers.isConsistent && history.wroteAt > 0 ? nil : master
        case .nobody, .later: nil
        }
    }

    private func server(_ node: ClusterMap.Node) -> UpstreamPool? {
        context.pools.indices.contains(node) && context.pools[node].cluster == nil ? context.pools[node] : nil
    }
}
