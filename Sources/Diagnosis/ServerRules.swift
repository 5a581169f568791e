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

    private func checkMemory(_ vitals: ServerEvidence.Vitals) {
        guard vitals.memoryBytesMax > 0, Double(vitals.memoryBytes) >= Double(vitals.memoryBytesMax) * Self.nearlyFullShare else { return }
        let neverEvicts = vitals.evictionPolicy == "noeviction"
        // A server that evicts exceeds its limit a little between two commands.
        let isOver = Double(vitals.memoryBytes) * (neverEvicts ? 1 : Self.nearlyFullShare) > Double(vitals.memoryBytesMax)
        let cure = "raise maxmemory, delete keys, or choose a maxmemory-policy that evicts"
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
                cure: "start the replicas, or run `CONFIG SET min-replicas-to-write \(good)` there")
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
        let lacksLogin = server.demandsPassword && pool.settings.redis.credentials == nil && pool.settings.redis.watchCredentials == nil
        let cure =
            lacksLogin
            ? "Redis wants a password: set redis.password, or redis.watch_password if clients bring their own"
            : "grant the rights that `mastergate doctor --acl` prints"
        if server.vitals == nil { list.add(.notChecked, .unchecked, "memory and saves are not checked: a server does not answer INFO", cure: cure) }
        if server.configuration.isEmpty {
            list.add(.notChecked, .unchecked, "persistence and masterauth are not checked: a server does not answer CONFIG GET", cure: cure)
        }
        if server.hidesRights {
            let isOld = server.vitals.map { $0.majorVersion < 7 } ?? false
            list.add(
                .notChecked, .unchecked, "not all rights are checked: a server does not answer ACL DRYRUN",
                cure: isOld ? "upgrade to Redis 7 or later" : cure)
        }
    }
}
