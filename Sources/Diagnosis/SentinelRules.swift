import Sentinel
import Servers

/// Finds the sentinels that could not take part in a failover.
struct SentinelRules {
    /// A sentinel may take a second to connect to a server again.
    static let reconnectionMilliseconds = 1500
    static let peerLoginCure = "if they run, check sentinel-user, sentinel-pass and the network between the sentinels"

    let pool: PoolEvidence
    let list: FindingList

    private var name: String { pool.settings.masterName }
    private var reports: [SentinelReport] { pool.reports }

    func apply() {
        // Until the first checkup, the sentinels may just not have answered yet.
        guard pool.topology.master != nil || !pool.sentinels.isEmpty || pool.otherMasterNames != nil else { return }
        if let names = pool.otherMasterNames { noteUnknownMaster(among: names) } else { checkQuorum() }
        pool.sentinels.forEach(check)
        checkAgreement()
    }

    private func noteUnknownMaster(among names: [String]) {
        let monitor = "run `SENTINEL MONITOR \(name) HOST PORT QUORUM` at each sentinel"
        list.add(
            .unknownMaster, pool.outage == nil ? .warning : .critical, TroubleCause.unknownMaster(name, known: names),
            cure: names.first.map { "name a master that exists, as in `sentinel.master_names: \($0)`, or \(monitor)" } ?? monitor)
    }

    private func checkAgreement() {
        guard let master = pool.topology.master?.endpoint else { return }
        let quorum = reports.first { $0.monitored == master }?.quorum ?? pool.topology.majority
        for sentinel in pool.topology.sentinels where sentinel.isAnswering && sentinel.isContradicting {
            // A load balancer at that address may pass the operator's connection to a healthy sentinel.
            let isMinority = pool.topology.sentinels.contains(where: pool.topology.isAgreed)
            let claim =
                isMinority ? "another master than the majority" : "\(sentinel.claim?.endpoint.description ?? "none"), not the master \(master)"
            list.add(
                .sentinelDisagrees, .warning, at: "\(sentinel.endpoint)", "the sentinel \(sentinel.endpoint) names \(claim)",
                cure:
                    "if that lasts, restore its network, or run `SENTINEL REMOVE \(name)` and `SENTINEL MONITOR \(name) \(master.host) \(master.port) \(quorum)` "
                    + "there, and set its auth-pass and timers again; first see on the same connection that `SENTINEL GET-MASTER-ADDR-BY-NAME \(name)` "
                    + "does not name \(master), since one address may lead to several sentinels")
        }
    }

    /// ``LossRules`` counts the votes among the sentinels themselves.
    private func checkQuorum() {
        let areTooFew = !reports.isEmpty && reports.allSatisfy { $0.votesNeeded > $0.knownCount }
        if !pool.topology.hasQuorum, !areTooFew {
            list.add(.noQuorum, .warning, "no majority of sentinels answers", cure: "start the missing sentinels, or restore the network to them")
        } else if pool.topology.failoverObstacle == .disarmed {
            list.add(
                .sentinelsDisarmed, .warning, FailoverObstacle.disarmed.description, cure: "finish the migration, or run `mastergate migrate --abort`"
            )
        }
    }

    private func check(_ sentinel: PoolEvidence.Witness) {
        let address = sentinel.address
        if sentinel.report == nil, reports.count >= 3, reports.allSatisfy({ $0.knownCount == reports.count && $0.lostPeers.isEmpty }) {
            return list.add(
                .sentinelDown, .notice, at: address, "no sentinel answers at \(address), and the others miss none",
                cure: "name the present sentinels in sentinel.addresses, so that a new instance finds them")
        }
        guard let report = sentinel.report else {
            return list.add(
                .sentinelDown, .warning, at: address, "the sentinel \(address) does not answer" + (sentinel.trouble.map { ": \($0)" } ?? ""),
                cure: "start or restart that sentinel; if it runs, check its address, sentinel.password and sentinel.tls")
        }
        if sentinel.isInTilt == true {
            list.add(
                .sentinelTilt, .warning, at: address, "the sentinel \(address) is in TILT mode, and takes no part in a failover",
                cure: "TILT ends after 30 s; if it returns, look for a jumping clock or a starved machine")
        } else if sentinel.isInTilt == nil {
            list.add(.notChecked, .unchecked, "TILT mode is not checked: a sentinel refuses INFO", cure: "give sentinel.user +info")
        }
        checkRights(at: sentinel)
        guard let group = pool.groups.first, report.monitored?.description == group.master.address else { return }
        checkSight(of: sentinel.address, report, group)
    }

    private func checkRights(at sentinel: PoolEvidence.Witness) {
        let rules = sentinel.missingRules
        guard !rules.isEmpty else { return }
        let missesEvents = rules.contains("+subscribe")
        let purposes = [
            missesEvents ? "SUBSCRIBE, so failovers are noticed late" : nil, rules.contains("+sentinel|failover") ? "SENTINEL FAILOVER" : nil,
        ]
        let user = pool.settings.sentinel.credentials?.user ?? "default"
        list.add(
            .rightsMissing, missesEvents || pool.settings.redis.writes.replacesEmptyMaster ? .warning : .notice, at: sentinel.address,
            "the user \(user) at the sentinel \(sentinel.address) lacks rights for \(purposes.reversed().compactMap(\.self).joined(separator: " and "))",
            cure: "run `ACL SETUSER \(user) \(rules.joined(separator: " "))` there")
    }

    /// Finds the servers that have answered Mastergate while the sentinel waited in vain.
    private func checkSight(of sentinel: String, _ report: SentinelReport, _ group: PoolEvidence.Group) {
        func isUnseen(_ server: ServerEvidence) -> Bool {
            let waited: Int = report.unansweredMilliseconds.first { $0.key.description == server.address }?.value ?? 0
            return server.state == .healthy && waited > server.silentMilliseconds + Self.reconnectionMilliseconds
        }
        let failure = "the sentinel \(sentinel) cannot reach or log in to"
        guard !isUnseen(group.master) else {
            return list.add(
                .sentinelBlind, .warning, at: sentinel, "\(failure) the master \(group.master.address), which is up",
                cure: "run `SENTINEL SET \(name) auth-pass PASSWORD` at that sentinel, and check its auth-user and its network")
        }
        for replica in group.replicas where replica.follows && replica.vitals?.hasPriority != false && isUnseen(replica) {
            list.add(
                .sentinelBlind, .warning, at: sentinel, "\(failure) the replica \(replica.address), which is up, and will not promote it",
                cure: "give that replica the user and password of the sentinel's auth-user and auth-pass, and check the network between the two")
        }
    }
}
