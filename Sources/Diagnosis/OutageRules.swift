import Sentinel

/// Finds why a pool has no usable master. These rules come last, because the cure depends on the other findings.
struct OutageRules {
    let pool: PoolEvidence
    let list: FindingList

    /// The servers that should be masters.
    private var servers: [ServerEvidence] { pool.groups.map(\.master) + pool.candidates }

    func checkServers() {
        servers.forEach(checkLogins)
        for server in pool.candidates where server.state == .loading {
            list.add(.loading, .critical, at: server.address, "\(server.address) is loading its data", cure: ServiceRules.loadingCure)
        }
    }

    func explain() {
        guard let outage = pool.outage, outage != pool.moveProblem, pool.topology.masterState != .loading else { return }
        list.add(.noMaster, .critical, outage, cure: cureOfSettings ?? cureOfSentinels ?? cureOfServers)
    }

    private func checkLogins(at server: ServerEvidence) {
        for login in server.refusedLogins {
            list.add(
                .passwordRefused, login.hasWorked ? .warning : .critical, at: server.address,
                "\(server.address) refuses \(login.settings)" + (login.hasWorked ? "; an earlier login is in use, which a restart forgets" : ""),
                cure: "correct those settings, or set that password at the server with ACL SETUSER")
        }
    }

    private var cureOfSettings: String? {
        if list.has(.unknownMaster) { return "correct the name of the master; see [unknown-master]" }
        if list.has(.passwordRefused) { return "correct the login; see [password-refused]" }
        if pool.areLinksRefused { return "correct redis.user, redis.password or the database, as the log says" }
        if pool.candidates.contains(where: \.demandsPassword) { return "set redis.password, or redis.watch_password if clients bring their own" }
        if let sentinel = servers.first(where: { $0.vitals?.isSentinel == true }) {
            return "move \(sentinel.address) to sentinel.addresses (--sentinel)"
        }
        if pool.cluster != nil, let single = servers.first(where: { $0.vitals?.isClusterNode == false }) {
            return "move \(single.address) from cluster to upstream (--upstream)"
        }
        return list.has(.rightsMissing) && pool.topology.master == nil ? "grant the rights; see [rights-missing]" : nil
    }

    private var cureOfSentinels: String? {
        guard pool.settings.source == .sentinels, !pool.topology.hasQuorum else { return nil }
        // One sentinel is enough to replace a master by hand.
        if !pool.reports.isEmpty, pool.groups.first?.master.state.isServing == false { return nil }
        return DeadMasterAdvice(pool: pool, list: list).cureWithoutMajority
    }

    private var cureOfServers: String {
        if list.has(.loading) { return ServiceRules.loadingCure }
        if let trouble = servers.compactMap(\.trouble).first { return trouble }
        let silent = servers.filter { !$0.state.isServing }
        guard !silent.isEmpty || servers.isEmpty && !pool.topology.masterState.isServing else { return cureOfAnsweringServers }
        // A master may die before its first checkup.
        if pool.settings.source == .sentinels, let master = silent.first ?? pool.topology.master.map({ ServerEvidence(address: "\($0.endpoint)") }) {
            return DeadMasterAdvice(pool: pool, list: list).cure(ofSilent: master)
        }
        let names = silent.isEmpty ? "the master" : silent.map(\.address).joined(separator: ", ")
        let reach = pool.topology.master == nil ? "correct the address or the TLS settings of \(names)" : "restore the network to \(names)"
        return "\(reach); \(Caution.unlessAlone)"
    }

    private var cureOfAnsweringServers: String {
        let isUnderWay = pool.reports.contains { $0.isFailingOver }
        if pool.settings.source == .sentinels, !isUnderWay, let named = servers.first, let master = named.vitals?.master {
            let name = pool.settings.masterName
            let monitor = "SENTINEL MONITOR \(name) \(master.host) \(master.port) \(pool.reports.first?.quorum ?? pool.topology.majority)"
            return "the sentinels name \(named.address), which is a replica of \(master); if that lasts and \(master) is the master, "
                + "run `SENTINEL REMOVE \(name)` and `\(monitor)` at each sentinel, and set its auth-pass and timers again"
        }
        guard pool.topology.master == nil, !isUnderWay else { return "wait until the change of the master has ended" }
        if pool.cluster != nil { return "assign the slots with `redis-cli --cluster create` or `redis-cli --cluster fix`" }
        if servers.contains(where: { $0.vitals == nil }) { return "give Mastergate's user the rights +role +info" }
        return pool.failsOver
            ? "correct the sentinels' line `sentinel monitor`"
            : "add the master to upstream or the pool's servers, or promote a replica with `REPLICAOF NO ONE`"
    }
}
