/// What the loops did in the last quarter of an hour, in steps, for the charts of the status page. Pure.
package struct TrafficHistory: Sendable {
    package struct Step: Sendable, Equatable {
        package var commands = 0
        package var errors = 0
        /// Mean latency of the replies timed in this step; nil if there were none.
        package var latencyMicroseconds: Int?
    }

    package static let stepMilliseconds = 5000
    package static let stepsMax = 180

    /// Oldest first.
    package private(set) var steps: [Step] = []
    private var before: (commands: Int, pools: PoolCounters)?

    package init() {}

    /// Adds a step. `counters` are the loops' totals since their start.
    package mutating func add(_ counters: LoopCounters) {
        let pools = counters.allPools
        defer { before = (counters.commands, pools) }
        guard let before else { return }
        var step = Step(commands: counters.commands - before.commands, errors: Self.errors(pools) - Self.errors(before.pools))
        let timed = pools.latencies.count - before.pools.latencies.count
        if timed > 0 { step.latencyMicroseconds = (pools.latencies.sumMicroseconds - before.pools.latencies.sumMicroseconds) / timed }
        if steps.count == Self.stepsMax { steps.removeFirst() }
        steps.append(step)
    }

    private static func errors(_ pools: PoolCounters) -> Int { pools.errorReplies + pools.refusedNoMaster + pools.unknownOutcomes }
}
