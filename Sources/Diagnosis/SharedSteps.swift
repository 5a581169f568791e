import Observability

extension Fix.Step {
    /// Replicas copy whatever data their master has when it comes back.
    static let deadMaster: Fix.Step = .precaution(
        "Do not start a dead master before one of its replicas has taken over. The replicas would copy its older or empty data.")
    /// For an outage that no failover may end.
    static let deadMasterUnlessAlone: Fix.Step = .precaution("\(deadMaster.text) Only a master without any replica is safe to start.")
    /// A change at run time alone would end the finding only until the next restart.
    package static let keepSetting: Fix.Step = "Put the same setting into the server's configuration, so that a restart keeps it."
    static let keepUser: Fix.Step = "Put the same rules into the ACL file or the configuration, so that a restart keeps them."
    static let acceptWithoutReplica: Fix.Step =
        "If no replica can be added, set `writes.without_replica: accept`. The price is that a failover can lose the writes of that time."
    static let checkPeerLogin: Fix.Step = "If the sentinels all run, check their sentinel-user and sentinel-pass, and the network between them."

    static func beforeRestart(of server: String, in pool: PoolEvidence) -> [Fix.Step] {
        guard !pool.groups.flatMap(\.replicas).contains(where: { $0.address == server }) else { return [] }
        return ["First let a replica take over from \(server). A master that restarts can lose data, also at its replicas."]
    }

    static func lowerReplicasMin(to count: Int) -> [Fix.Step] {
        [
            "Go on only if no replica can be added. The price is that a write may reach fewer replicas.",
            .runThere("CONFIG SET min-replicas-to-write \(count)"), .keepSetting,
        ]
    }

    static func resetSentinels(of pool: PoolEvidence, if condition: String) -> [Fix.Step] {
        // A reset also forgets the replicas, and only a master that answers names them again.
        pool.outage == nil
            ? [
                .run(
                    "SENTINEL RESET \(pool.settings.masterName)",
                    after: "\(condition) at each sentinel, once the one before knows its peers and replicas again, run")
            ] : []
    }
}

extension Fix {
    package static let grantRights: Fix = [
        .run("mastergate doctor --acl", after: "To see the rights that Mastergate needs, add your settings to"),
        "Run the ACL SETUSER lines that it prints at each server. The check needs Redis 7 or later, without renamed commands.",
    ]
}
