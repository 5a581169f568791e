import Durability
import EventLoop
import Forwarding
import Observability
import Routing
import Sentinel
import Watch

/// Stands in for the worker loops where pools are watched, but no client is served.
final class AbsentWorkers: RouteSink, WatchEvents {
    private unowned let pools: WatchedPools
    let loopCount = 1
    let listeners: [SocketAddress] = []

    init(_ pools: WatchedPools) { self.pools = pools }

    func fence(pool: Int, generation: UInt64) {
        let context = pools.all[pool].context
        context.loop.atTurnEnd { context.routes.loopFenced(0, generation: generation) }
    }

    func makeNode(ofPool pool: Int, named name: String, as role: NodeRole) -> WatchContext { pools.addNode(of: pool, named: name, as: role) }

    func dropNode(_ node: WatchContext) { pools.dropNode(node) }

    func collectCounters(ofPool pool: Int, _ done: @escaping (PoolCounters) -> Void) {
        pools.all[pool].context.loop.atTurnEnd { done(PoolCounters()) }
    }

    func countInFlight(atHeldPool pool: Int, _ done: @escaping (Int) -> Void) { pools.all[pool].context.loop.atTurnEnd { done(0) } }

    func open(pool: Int, generation: UInt64, to address: SocketAddress, serverName: String, serversID: Int, doubts: [Int]) {
        let context = pools.all[pool].context
        context.loop.atTurnEnd { context.routes.loopServes(0, generation) }
    }

    func prepare(pool: Int, for address: SocketAddress, serverName: String) {}
    func suspend(pool: Int, _ reason: Hold) {}
    func topologyChanged(_ topology: Topology, ofPool pool: Int) {}
    func watchSpeaks(from address: String) {}
    func connectionFellSilent(to server: SocketAddress) {}
    func processWasFound(_ runID: String?, at address: SocketAddress, formerAskedAt: Int) {}
    func readServersChanged(_ servers: ReadServers?, ofPool pool: Int) {}
    func clusterChanged(_ map: ClusterMap, ofPool pool: Int) {}
    func routingChanged() {}
    func masterReached(_ offset: UInt64, ofPool pool: Int) {}
    func tell(loop: Int?, _ answer: ConfirmationAnswer, ofPool pool: Int) {}
}
