import Observability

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
        if !list.all.contains(where: { $0.id == FindingKind.maxmemory.rawValue && $0.server == master }) {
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
            cure: "name its master too in upstream or the pool's servers")
    }

    private func checkClusterMode(_ vitals: ServerEvidence.Vitals) {
        guard vitals.isClusterNode, pool.cluster == nil else { return }
        list.add(
            .slotsUnserved, .warning, at: master, "\(master) is a node of a Redis Cluster, so clients get MOVED for the keys of any other node",
            cure: "move \(master) to the setting cluster (--cluster)")
    }

    private func checkPassword() {
        guard group.master.demandsPassword, pool.settings.redis.credentials == nil, pool.checksClientPasswords else { return }
        list.add(
            .passwordRefused, .critical, at: master, "\(master) requires a password, and with client.password the clients' AUTH does not reach it",
            cure: "set \(pool.settings.settingsPrefix).password")
    }

    /// A replica ignores its maxmemory until it is promoted.
    private func checkMemory(ofReplica replica: ServerEvidence) {
        guard let vitals = replica.vitals, vitals.hasPriority, vitals.memoryBytesMax > 0, vitals.memoryBytes > vitals.memoryBytesMax else { return }
        // The replica of a full cache is as full as its master.
        guard vitals.cannotEvict || group.master.vitals?.memoryBytesMax != vitals.memoryBytesMax else { return }
        let consequence = vitals.cannotEvict ? "refuse writes" : "evict keys"
        list.add(
            .maxmemory, .warning, at: replica.address, "the replica \(replica.address) is above its maxmemory, and will \(consequence) as a master",
            cure: "raise the maxmemory of that replica")
    }

    private func checkMemory(_ vitals: ServerEvidence.Vitals) {
        guard vitals.memoryBytesMax > 0, Double(vitals.memoryBytes) >= Double(vitals.memoryBytesMax) * Self.nearlyFullShare else { return }
        let neverEvicts = vitals.cannotEvict
        // A server that evicts exceeds its limit a little between two commands.
        let isOver = Double(vitals.memoryBytes) * (neverEvicts ? 1 : Self.nearlyFullShare) > Double(vitals.memoryBytesMax)
        let cure = "raise maxmemory if the machine has room; only for a cache, choose an allkeys maxmemory-policy, which deletes keys"
        if isOver || vitals.hasRefusedForMemory {
            list.add(.maxmemory, .critical, at: master, "\(master) has reached maxmemory and refuses writes (OOM)", cure: cure)
        } else if neverEvicts {
            list.add(.maxmemory, .warning, at: master, "\(master) is close to maxmemory, where it will refuse writes", cure: cure)
        }
    }

    private func checkDurability(_ vitals: ServerEvidence.Vitals) {
        let configuration = group.master.configuration
        if let good = vitals.goodReplicaCount, good < group.master.replicaCountMin {
            list.add(
                .minReplicas, .critical, at: master, "\(master) refuses writes (NOREPLICAS): it has fewer replicas than min-replicas-to-write",
                cure: "start the replicas, or run `CONFIG SET min-replicas-to-write \(good)` there, \(Caution.fewerCopies)")
        }
        if !vitals.hasAppendOnlyFile, configuration["save"] == "" {
            list.add(
                .noPersistence, .notice, at: master, "\(master) has no persistence, so a restart empties it and any replica that follows it",
                cure: "unless it is a cache, run `CONFIG SET appendonly yes` there")
        }
    }

    private func checkDisk(of server: ServerEvidence) {
        let isKnownToFail = server.address == master && server.state == .refusingWrites
        guard server.vitals?.hasFailedToSave == true, !isKnownToFail else { return }
        list.add(.saveFailed, .warning, at: server.address, "\(server.address) has failed to save to its disk", cure: ServiceRules.saveCure)
    }

    private func noteGaps(at server: ServerEvidence) {
        guard server.state != .slow || server.vitals != nil else {
            return list.add(.notChecked, .unchecked, at: server.address, "\(server.address) is too busy to be checked", cure: "check again later")
        }
        let lacksLogin = server.demandsPassword && pool.settings.redis.credentials == nil && pool.settings.redis.watchCredentials == nil
        let cure =
            lacksLogin
            ? "Redis wants a password: set redis.password, or redis.watch_password if clients bring their own"
            : "grant the rights that `mastergate doctor --acl` prints, unless the command is renamed"
        if server.vitals == nil { list.add(.notChecked, .unchecked, "memory and saves are not checked: a server refuses INFO", cure: cure) }
        if server.configuration.isEmpty {
            list.add(.notChecked, .unchecked, "persistence and masterauth are not checked: a server refuses CONFIG GET", cure: cure)
        }
        if server.hidesRights {
            let isOld = server.vitals.map { $0.majorVersion < 7 } ?? false
            list.add(
                .notChecked, .unchecked, "not all rights are checked: a server refuses ACL DRYRUN",
                cure: isOld ? "upgrade to Redis 7 or later" : cure)
        }
    }
}
