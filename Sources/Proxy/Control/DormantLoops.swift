import Observability
import Routing
import Sentinel
import Upstream

/// The worker loops without clients, which the control loop does not wake for news that changes all the time.
struct DormantLoops {
    /// The last counters of each, by its index.
    private(set) var counters: [Int: LoopCounters] = [:]
    /// The last news, by the index of the pool.
    private var topologies: [Int: Topology] = [:]
    private var readServers: [Int: ReadServers?] = [:]
    var processes: ServerProcesses = ServerProcesses()

    /// All loops but the first begin dormant.
    init(loopCount: Int) { for index in (0..<loopCount).dropFirst() { counters[index] = LoopCounters() } }

    func contains(_ loop: Int) -> Bool { counters[loop] != nil }

    mutating func add(_ loop: Int, _ last: LoopCounters) { counters[loop] = last }

    /// Returns the message that brings the loop up to date.
    mutating func remove(_ loop: Int) -> @Sendable (Worker) -> Void {
        counters[loop] = nil
        return { [topologies, readServers, processes] worker in
            worker.context.processes = processes
            for (pool, topology) in topologies { worker.topologyChanged(pool: pool, topology) }
            for (pool, servers) in readServers { worker.readServersChanged(pool: pool, servers) }
            worker.woke()
        }
    }

    /// Returns whether the dormant loops must hear of it at once, because each loop counts the time of an outage itself.
    mutating func note(_ topology: Topology, ofPool pool: Int) -> Bool {
        let former: Topology? = topologies.updateValue(topology, forKey: pool)
        return former?.masterState != topology.masterState || former?.isPaused != topology.isPaused
    }

    mutating func note(_ servers: ReadServers?, ofPool pool: Int) { readServers[pool] = .some(servers) }
}
