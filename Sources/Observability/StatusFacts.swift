/// The content of the status page at one moment.
package struct StatusFacts: Sendable {
    package enum State: String, Sendable { case serving, degraded, unavailable }

    package struct Master: Sendable {
        package var name = ""
        /// Nil if there is none.
        package var address: String?
        package var epoch = 0
        /// How long it has been the master, as text.
        package var held = ""
        /// Its problem; nil if there is none.
        package var problem: String?
        package var isPaused = false
        var isDown: Bool { problem != nil || cluster?.problem != nil }
        /// When a failover is due for a master that does not answer.
        package var outlook: String?
        package var sentinels: [Sentinel] = []
        package var replicas: [Replica] = []
        /// What its servers say of themselves.
        package var nodes: [NodeFacts] = []
        /// The name of each member's machine, by the member's address, where that can be told.
        package var machines: [String: String] = [:]
        /// How many sentinels must vote for a failover; nil if none has told.
        package var votesNeeded: Int?
        /// Oldest first.
        package var failovers: [FailoverRecord] = []
        /// How many of the last ones are still in progress.
        package var failoversUnderWay = 0
        package var writes: [WriteFacts] = []
        package var losses: [WriteLoss] = []
        /// What its rules have done, if it stands for other pools.
        package var rules: RuleFigures?
        package var replicaReads: [(address: String, count: Int)] = []
        /// The masters, if this is a whole cluster.
        package var cluster: ClusterState?
        /// What clients do there; nil where that is what the whole page shows.
        package var load: PoolCounters?

        package init() {}
    }

    package struct Sentinel: Sendable {
        package var address: String
        package var isAnswering: Bool
        package var isSubscribed: Bool
        package var claim: String?
        package var epoch: Int?
        package var agrees: Bool
        /// Why it cannot be used; nil if that is not known.
        package var problem: String?

        package init(address: String, isAnswering: Bool, isSubscribed: Bool, claim: String?, epoch: Int?, agrees: Bool, problem: String? = nil) {
            self.problem = problem
            self.address = address
            self.isAnswering = isAnswering
            self.isSubscribed = isSubscribed
            self.claim = claim
            self.epoch = epoch
            self.agrees = agrees
        }
    }

    package var version = ""
    /// The machine's name, to tell several instances apart.
    package var machine = ""
    /// Where clients connect, as text.
    package var listeners: [String] = []
    package var uptime = ""
    /// Whom the processes from before an upgrade still serve, as text; nil if none runs.
    package var formerProcesses: String?
    package var state = State.serving
    package var stateText = ""
    /// The worst come first.
    package var findings: [Finding] = []
    /// Since when there has been a critical finding, in milliseconds since 1970.
    package var criticalSince: Int?
    package var masters: [Master] = []
    /// Whether any service has faults to inject.
    package var hasFaults = false
    package var counters = LoopCounters()
    package var history = TrafficHistory()
    /// The clients that hold the most memory come first.
    package var clients: [ClientFacts] = []
    package var report = OperatorReport()
    /// The last warnings and errors from the log, oldest first.
    package var problems: [Problem] = []
    /// Milliseconds since 1970.
    package var now = 0
    /// The effective configuration with secrets masked.
    package var configuration = ""

    package init() {}
}
