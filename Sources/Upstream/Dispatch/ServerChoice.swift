import Forwarding
import Routing

/// Which server takes the requests of a ``RunPlan`` on its shared link.
extension ServerGroup {
    /// Returns nil if a ``Router`` must decide.
    ///
    /// - Parameters:
    ///   - onlyReads: whether the link could give the requests back before their replies have come.
    ///   - awaitsWrite: whether the client has a write in flight.
    @inline(__always) func server(
        for requests: Span<UInt8>, _ plan: RunPlan, _ unit: RunPlan.Unit, onlyReads: Bool, awaitsWrite: Bool, _ client: Dispatcher.Client
    ) -> ClusterMap.Node? {
        guard let server = usualServer(for: plan, unit, onlyReads: onlyReads, awaitsWrite: awaitsWrite, client) else { return nil }
        guard server != plan.master, context.readCheck(at: server, of: plan.master)?.allows(requests, context.run, unit, map.commands) == false else {
            return server
        }
        // The rest of a pipeline follows, because a change of link costs a round trip.
        lastRead?.server = plan.master
        return plan.master
    }

    /// Returns the server for keys that no other client has written.
    private func usualServer(for plan: RunPlan, _ unit: RunPlan.Unit, onlyReads: Bool, awaitsWrite: Bool, _ client: Dispatcher.Client) -> ClusterMap
        .Node?
    {
        if client.inFlight > 0, plan.replicaReads == .all, onlyReads, !awaitsWrite, let last = lastRead, last.client == client.owner,
            last.master == plan.master, last.turn == context.loop.turnStamp
        {
            return last.server
        }
        if case .commands = unit, plan.replicaReads == .none, client.inFlight > 0 { return plan.master }
        guard context.pools.indices.contains(plan.master) else { return nil }
        let master = context.pools[plan.master]
        switch unit {
        case .transaction: return master.transactions.includes(0) && !master.writesWait ? plan.master : nil
        case .script: return plan.replicaReads == .none && master.scripts.areShared(as: 0) ? plan.master : nil
        case .commands: break
        }
        guard plan.replicaReads != .none, let servers = master.readChoices, servers.policy != .master else { return plan.master }
        guard plan.replicaReads == .all, onlyReads, !(servers.isConsistent && awaitsWrite) else { return nil }
        let history = context.reads[client.owner]
        let choice = servers.choose(
            &history[plan.master], turn: master.nextReadTurn(), now: context.loop.nowMilliseconds, reshardedAt: map.reshardedAt(plan.master),
            isMasterServing: master.isServing
        ) { [context] in context.pools.indices.contains($0) && context.pools[$0].isServing }
        let server: ClusterMap.Node? =
            switch choice {
            case .replica(let node): node
            // What a client that writes sees at the master, a replica must have before it is asked again. The session keeps track of that.
            case .master: servers.isConsistent && history.wroteAt > 0 ? nil : plan.master
            case .nobody, .later: nil
            }
        lastRead = server.map { (client.owner, plan.master, context.loop.turnStamp, $0) }
        return server
    }
}
