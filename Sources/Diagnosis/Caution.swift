/// Warnings that go with a cure. Replicas copy whatever data their master has when it comes back.
enum Caution {
    static let deadMaster =
        "do not start a dead master before one of its replicas has taken over: the replicas would copy its older or empty data"
    /// For an outage that no failover may end.
    static let unlessAlone = "\(deadMaster); only a master without any replica is safe to start"
    static let fewerCopies = "at the price that a write may then reach fewer replicas"

    /// Returns what to add to a cure that restarts `server`.
    static func beforeRestart(of server: String, in pool: PoolEvidence) -> String {
        guard !pool.groups.flatMap(\.replicas).contains(where: { $0.address == server }) else { return "" }
        return "; first let a replica take over, since a master that restarts can lose data, also at its replicas"
    }
}
