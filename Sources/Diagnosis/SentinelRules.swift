import Sentinel

/// Finds why the sentinels could not replace a master.
struct SentinelRules {
    let pool: PoolEvidence
    let list: FindingList

    private var name: String { pool.settings.masterName }

    func apply() {
        guard pool.topology.master != nil else { return }
        checkQuorum()
        pool.sentinels.forEach(check)
        for sentinel in pool.topology.sentinels where sentinel.isAnswering && sentinel.isContradicting {
            list.add(
                .sentinelDisagrees, .warning, at: "\(sentinel.endpoint)", "the sentinel \(sentinel.endpoint) names another master than the majority",
                cure: "restore its network, or correct its line `sentinel monitor`")
        }
        let reports = pool.sentinels.compactMap(\.report)
        if reports.contains(where: { $0.lostPeerCount > 0 }) {
            list.add(
                .deadSentinels, .warning, "the sentinels still count peers that do not answer, so a majority is harder to reach",
                cure: "start those peers, or run `SENTINEL RESET \(name)` at each sentinel, 30 s apart")
        }
        if !reports.isEmpty, reports.allSatisfy({ $0.peers.count < 2 }) {
            list.add(.fewVoters, .notice, "with fewer than three sentinels, the loss of one prevents a failover", cure: "run three sentinels")
        }
    }

    private func checkQuorum() {
        let cure = "start the missing sentinels, or lower the quorum with SENTINEL SET \(name) quorum"
        if !pool.topology.hasQuorum {
            list.add(.noQuorum, .warning, "no majority of sentinels answers", cure: "start the missing sentinels, or restore the network to them")
        } else if pool.topology.failoverObstacle == SentinelReport.disarmed {
            list.add(.sentinelsDisarmed, .warning, SentinelReport.disarmed, cure: "finish the migration, or run `mastergate migrate --abort`")
        } else if let obstacle = pool.topology.failoverObstacle {
            list.add(.noQuorum, .warning, obstacle, cure: cure)
        } else {
            let reports = pool.sentinels.compactMap(\.report)
            guard let first = reports.first, reports.allSatisfy({ $0.quorum > $0.peers.count + 1 }) else { return }
            list.add(.noQuorum, .warning, "the quorum is \(first.quorum), but the sentinels number only \(first.peers.count + 1)", cure: cure)
        }
    }

    private func check(_ sentinel: PoolEvidence.Witness) {
        let address = sentinel.address
        guard let report = sentinel.report else {
            return list.add(
                .sentinelDown, .warning, at: address, "the sentinel \(address) does not answer",
                cure: "start or restart it, and check sentinel.password; \(TroubleCause.announcedAddressCure)")
        }
        if sentinel.isInTilt == true {
            list.add(
                .sentinelTilt, .warning, at: address, "the sentinel \(address) is in TILT mode, and takes no part in a failover",
                cure: "TILT ends after 30 s; if it returns, look for a jumping clock or a starved machine")
        } else if sentinel.isInTilt == nil {
            list.add(.notChecked, .unchecked, "TILT mode is not checked: a sentinel refuses INFO", cure: "give sentinel.user +info")
        }
        guard let master = pool.groups.first?.master, master.state == .healthy, report.monitored?.description == master.address else { return }
        if report.flags.contains("s_down") || !report.hasIdentifiedMaster {
            list.add(
                .sentinelBlind, .warning, at: address, "the sentinel \(address) cannot reach or log in to the master \(master.address), which is up",
                cure: "run `SENTINEL SET \(name) auth-pass PASSWORD` there, and check its auth-user and its network")
        }
    }
}
