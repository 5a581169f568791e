import Observability
import Sentinel

/// Finds why a pool has no usable master. These rules come last, because the fix depends on the other findings.
struct OutageRules {
    let pool: PoolEvidence
    let list: FindingList

    func apply() {
        for server in pool.candidates where server.state == .loading {
            list.add(.loading, .critical, at: server.address, "\(server.address) is loading its data", fix: ServiceRules.loadingFix)
        }
        guard let outage = pool.outage, outage != pool.moveProblem, pool.topology.masterState != .loading else { return }
        if let fix = fixOfSettings {
            list.add(.noMaster, .critical, outage, lacking: [.contact], fix: fix)
        } else if lacksSentinels {
            list.add(.noMaster, .critical, outage, lacking: [.contact, .sentinels], fix: DeadMasterAdvice(pool: pool, list: list).fixWithoutMajority)
        } else {
            list.add(.noMaster, .critical, outage, lacking: [.contact], fix: fixOfServers)
        }
    }

    private var fixOfSettings: Fix? {
        if pool.areLinksRefused {
            let prefix: String = pool.settings.settingsPrefix
            return ["Correct \(prefix).user, \(prefix).password or the database. The log has the error of Redis."]
        }
        if let sentinel = pool.masters.first(where: { $0.vitals?.isSentinel == true }) {
            return ["Move \(sentinel.address) to sentinel.addresses (--sentinel)."]
        }
        guard pool.cluster != nil, let single = pool.masters.first(where: { $0.vitals?.isClusterNode == false }) else { return nil }
        return ["Move \(single.address) from the setting cluster to upstream (--upstream)."]
    }

    private var lacksSentinels: Bool {
        guard pool.settings.source == .sentinels, !pool.topology.hasQuorum else { return false }
        // One sentinel is enough to replace a master by hand.
        return pool.reports.isEmpty || pool.groups.first?.master.state.isServing != false
    }

    private var fixOfServers: Fix {
        if list.has(.loading) { return ServiceRules.loadingFix }
        let silent = pool.masters.filter { !$0.state.isServing }
        guard !silent.isEmpty || pool.masters.isEmpty && !pool.topology.masterState.isServing else { return fixOfAnsweringServers }
        // A master may die before its first checkup.
        if pool.settings.source == .sentinels, let master = silent.first ?? pool.topology.master.map({ ServerEvidence(address: "\($0.endpoint)") }) {
            return DeadMasterAdvice(pool: pool, list: list).fix(ofSilent: master)
        }
        let names = silent.isEmpty ? "the master" : CountText.list(silent.map(\.address))
        let reach: Fix.Step =
            pool.topology.master == nil
            ? "Check the address and the TLS settings for \(names)." : "If it still runs, restore the network to \(names)."
        return [reach, .deadMasterUnlessAlone]
    }

    private var fixOfAnsweringServers: Fix {
        let isUnderWay = pool.reports.contains { $0.isFailingOver }
        if pool.settings.source == .sentinels, !isUnderWay, let named = pool.masters.first, let master = named.vitals?.master {
            let quorum: Int = pool.reports.first?.quorum ?? pool.topology.majority
            let check: Fix.Step =
                "The sentinels name \(named.address), which is a replica of \(master). Go on only if that lasts, and \(master) is the master."
            return Fix([check] + SentinelRules.stepsToMonitor(master, quorum: quorum, as: pool.settings.masterName, at: "each sentinel"))
        }
        guard pool.topology.master == nil, !isUnderWay else { return ["Wait until the change of the master has ended."] }
        let unread: [ServerEvidence] = pool.masters.filter { $0.vitals == nil }
        guard unread.isEmpty else { return unread.allSatisfy(\.awaitsCheckup) ? ["Check again later."] : .grantRights }
        if pool.cluster != nil {
            return [
                "Assign the slots. For a new cluster, use `redis-cli --cluster create`.",
                "For a cluster that has lost slots, use `redis-cli --cluster fix`.",
            ]
        }
        return pool.failsOver
            ? ["Correct the line `sentinel monitor` in the sentinels' files."]
            : [
                "Add the master to upstream, or to the pool's servers.",
                .run("REPLICAOF NO ONE", after: "If the master is dead for good, go to the replica with the highest offset, and run"),
            ]
    }
}
