import Observability
import Settings

/// Finds what is wrong with the servers' roles, memory and disks.
struct ServerRules {
    /// A full server hovers just below its limit, as its clients' buffers come and go.
    private static let nearlyFullShare = 0.95

    let pool: PoolEvidence
    let group: PoolEvidence.Group
    let list: FindingList

    private var master: String { group.master.address }

    func apply() {
        if group.master.state.isServing, let vitals = group.master.vitals {
            checkRole(vitals)
            checkMemory(vitals)
            checkDurability(vitals)
            checkClusterMode(vitals)
        }
        checkPassword()
        // A full master explains full replicas.
        if !list.has(.maxmemory, at: master) {
            group.replicas.forEach(checkMemory(ofReplica:))
        }
        for server in [group.master] + group.replicas where server.state.isServing {
            checkDisk(of: server)
            noteGaps(at: server)
        }
    }

    /// A single configured server is used whatever its role.
    private func checkRole(_ vitals: ServerEvidence.Vitals) {
        guard !pool.failsOver, group.replicas.isEmpty, vitals.isReplica, pool.outage == nil else { return }
        list.add(
            .noMaster, .critical, at: master, "\(master) is a replica, and refuses writes (READONLY)",
            fix: ["Add the master of \(master) to upstream, or to the pool's servers."])
    }

    private func checkClusterMode(_ vitals: ServerEvidence.Vitals) {
        guard vitals.isClusterNode, pool.cluster == nil else { return }
        list.add(
            .slotsUnserved, .warning, at: master, "\(master) is a node of a Redis Cluster, so clients get MOVED for the keys of any other node",
            fix: ["Move \(master) to the setting cluster (--cluster)."])
    }

    private func checkPassword() {
        guard group.master.demandsPassword, pool.settings.redis.credentials == nil, pool.checksClientPasswords else { return }
        list.add(
            .passwordRefused, .critical, at: master, "\(master) requires a password, and with client.password the clients' AUTH does not reach it",
            fix: ["Set \(pool.settings.settingsPrefix).password to the server's password."])
    }

    /// A replica ignores its maxmemory until it is promoted.
    private func checkMemory(ofReplica replica: ServerEvidence) {
        guard let vitals = replica.vitals, vitals.hasPriority, vitals.memoryBytesMax > 0, vitals.memoryBytes > vitals.memoryBytesMax else { return }
        // The replica of a full cache is as full as its master.
        guard vitals.cannotEvict || group.master.vitals?.memoryBytesMax != vitals.memoryBytesMax else { return }
        let consequence = vitals.cannotEvict ? "refuse writes" : "evict keys"
        list.add(
            .maxmemory, .warning, at: replica.address, "the replica \(replica.address) is above its maxmemory, and will \(consequence) as a master",
            fix: ["Raise the replica's maxmemory to that of its master.", .keepSetting])
    }

    private func checkMemory(_ vitals: ServerEvidence.Vitals) {
        guard vitals.memoryBytesMax > 0, Double(vitals.memoryBytes) >= Double(vitals.memoryBytesMax) * Self.nearlyFullShare else { return }
        let neverEvicts = vitals.cannotEvict
        // A server that evicts exceeds its limit a little between two commands.
        let isOver = Double(vitals.memoryBytes) * (neverEvicts ? 1 : Self.nearlyFullShare) > Double(vitals.memoryBytesMax)
        let fix: Fix = [
            "If the machine has room, raise maxmemory.", "Only for a cache, choose an allkeys maxmemory-policy instead, which deletes keys.",
            .keepSetting,
        ]
        if isOver || vitals.hasRefusedForMemory {
            list.add(.maxmemory, .critical, at: master, "\(master) has reached maxmemory and refuses writes (OOM)", fix: fix)
        } else if neverEvicts {
            list.add(.maxmemory, .warning, at: master, "\(master) is close to maxmemory, where it will refuse writes", fix: fix)
        }
    }

    private func checkDurability(_ vitals: ServerEvidence.Vitals) {
        let configuration = group.master.configuration
        if let good = vitals.goodReplicaCount, good < group.master.replicaCountMin {
            list.add(
                .minReplicas, .critical, at: master, "\(master) refuses writes (NOREPLICAS): it has fewer replicas than min-replicas-to-write",
                lacking: [.replicas(of: master)], fix: Fix(["Start the replicas."], fallback: Fix.Step.lowerReplicasMin(to: good)))
        }
        if !vitals.hasAppendOnlyFile, configuration["save"] == "" {
            let rescue: String = pool.failsOver && pool.settings.redis.replacesEmptyMaster ? ", unless a replica can take over" : ""
            list.add(
                .noPersistence, .notice, at: master, "\(master) has no persistence, so a restart empties it and any replica that follows it\(rescue)",
                fix: ["If the server is only a cache, do nothing.", .runThere("CONFIG SET appendonly yes"), .keepSetting])
        }
    }

    private func checkDisk(of server: ServerEvidence) {
        let isKnownToFail = server.address == master && server.state == .refusingWrites
        guard server.vitals?.hasFailedToSave == true, !isKnownToFail else { return }
        list.add(.saveFailed, .warning, at: server.address, "\(server.address) has failed to save to its disk", fix: ServiceRules.saveFix)
    }

    /// The settings that are on, and that rely on what the servers tell Mastergate.
    private var protections: [String] {
        let redis: Settings.Redis = pool.settings.redis
        let isOn: KeyValuePairs<String, Bool> = [
            "failover.empty_master": pool.failsOver && redis.replacesEmptyMaster,
            "sentinel.on_quorum_loss": pool.settings.source == .sentinels && pool.settings.sentinel.onQuorumLoss == .protect,
            "redis.read_max_lag": redis.reading.policy != .master && redis.reading.lagMax != .any,
        ]
        return isOn.filter(\.value).map(\.key)
    }

    private func noteMissingLogin() {
        let prefix: String = pool.settings.settingsPrefix
        let cause: String = "Redis wants a password, and \(prefix).password is not set"
        let fix: Fix = ["Set \(prefix).password. If clients bring their own passwords, set \(prefix).watch_password instead."]
        let risk: String = protections.isEmpty ? "" : "; without a login, \(CountText.list(protections)) cannot protect your data"
        list.add(.notChecked, .unchecked, "the servers are not checked: \(cause)\(risk)", fix: fix)
        if pool.settings.redis.leadsFailovers, pool.failsOver {
            list.add(.cannotLead, .warning, "Mastergate cannot lead a failover: \(cause)", fix: fix)
        }
        if pool.settings.redis.writes.areConfirmed {
            list.add(.writesStalled, .critical, "no write can be confirmed: \(cause)", fix: fix)
        }
    }

    private func noteGaps(at server: ServerEvidence) {
        guard server.state != .slow || server.vitals != nil else {
            return list.add(.notChecked, .unchecked, at: server.address, "\(server.address) is too busy to be checked", fix: ["Check again later."])
        }
        guard !pool.lacksLogin(at: server) else {
            return noteMissingLogin()
        }
        guard !server.awaitsCheckup else {
            return list.add(.notChecked, .unchecked, at: server.address, "\(server.address) has not been checked yet", fix: ["Check again later."])
        }
        // Without ACL DRYRUN, no other finding has all the rights that are missing.
        func note(_ problem: String) { list.add(.notChecked, .unchecked, problem, lacking: server.hidesRights ? [] : [.rights], fix: .grantRights) }
        if server.vitals == nil { note("memory and saves are not checked: a server refuses INFO") }
        if server.configuration.isEmpty { note("persistence and masterauth are not checked: a server refuses CONFIG GET") }
        guard server.hidesRights else { return }
        let problem: String = "not all rights are checked: a server refuses ACL DRYRUN"
        guard let version = server.vitals?.majorVersion, version < 7 else { return note(problem) }
        list.add(.notChecked, .unchecked, problem, fix: ["Upgrade to Redis 7 or later."])
    }
}
