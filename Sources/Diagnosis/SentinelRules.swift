import Bytes
import Observability
import Sentinel
import Servers

/// Finds the sentinels that could not take part in a failover.
struct SentinelRules {
    /// A sentinel may take a second to connect to a server again.
    static let reconnectionMilliseconds = 1500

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

    static func stepsToMonitor(_ master: Endpoint, quorum: Int, as name: String, at place: String) -> [Fix.Step] {
        [
            .run("SENTINEL REMOVE \(name)", after: "At \(place), run"),
            .run("SENTINEL MONITOR \(name) \(master.host) \(master.port) \(quorum)", after: "On the same connection, run"),
            "Set the master's auth-pass and timers there again.",
        ]
    }

    private func noteUnknownMaster(among names: [String]) {
        let setting: String = pool.settings.isDescribed ? "\(pool.settings.settingsPrefix).sentinel.master_name" : "sentinel.master_names"
        let rename: [Fix.Step] = names.first.map { ["Name a master that the sentinels know, as in `\(setting): \($0)`."] } ?? []
        let lead: String = names.isEmpty ? "At each sentinel, run" : "If the name is right, go to each sentinel and run"
        list.add(
            .unknownMaster, pool.outage == nil ? .warning : .critical, ContactFault.unknownMaster(name, known: names, setting: setting),
            fix: Fix(rename + [.run("SENTINEL MONITOR \(name) HOST PORT QUORUM", after: lead)]))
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
                fix: Fix(
                    [
                        "If that lasts, restore the network between this sentinel and the others.",
                        .run(
                            "SENTINEL GET-MASTER-ADDR-BY-NAME \(name)",
                            after: "One address may lead to several sentinels. Go on only on a connection that does not name \(master) for"),
                    ] + Self.stepsToMonitor(master, quorum: quorum, as: name, at: "that sentinel")))
        }
    }

    /// ``LossRules`` counts the votes among the sentinels themselves.
    private func checkQuorum() {
        let areTooFew = !reports.isEmpty && reports.allSatisfy { $0.votesNeeded > $0.knownCount }
        if !pool.topology.hasQuorum, !areTooFew {
            // Sentinels that refuse Mastergate still replace a master.
            let runningCount: Int = pool.sentinels.count { $0.report != nil || $0.fault?.isRefusal == true }
            let severity: Finding.Severity = runningCount > reports.count && 2 * runningCount > pool.sentinels.count ? .notice : .warning
            list.add(
                .noQuorum, severity, "no majority of sentinels answers", lacking: [.sentinels],
                fix: ["Start the missing sentinels, or restore the network to them."])
        } else if pool.topology.failoverObstacle == .disarmed {
            list.add(
                .sentinelsDisarmed, .warning, FailoverObstacle.disarmed.description,
                fix: ["Finish the migration.", .run("mastergate migrate --abort", after: "If no migration runs, undo it with")])
        }
    }

    private func check(_ sentinel: PoolEvidence.Witness) {
        let address = sentinel.address
        if sentinel.report == nil, reports.count >= 3, reports.allSatisfy({ $0.knownCount == reports.count && $0.lostPeers.isEmpty }) {
            return list.add(
                .sentinelDown, .notice, at: address, "no sentinel answers at \(address), and the other sentinels do not know it",
                lacking: [.contactWith(address)], fix: ["Name the present sentinels in sentinel.addresses, so that a new instance finds them."])
        }
        guard let report = sentinel.report else {
            let steps: [Fix.Step] = ["Start each sentinel that is down.", "If a sentinel runs, check its address, and the network to it."]
            let isRefusing: Bool = sentinel.fault?.isRefusal == true
            return list.add(
                .sentinelDown, .warning, at: address,
                "the sentinel \(address) \(isRefusing ? "cannot be used" : "does not answer")"
                    + (sentinel.fault.flatMap { $0.kind == .timedOut ? nil : ": \($0.problem(of: "it"))" } ?? ""),
                lacking: [.contactWith(address)], fix: isRefusing ? sentinel.fault?.fix(doOthersAccept: false) ?? [] : Fix(steps))
        }
        if sentinel.isInTilt == true {
            list.add(
                .sentinelTilt, .warning, at: address, "the sentinel \(address) is in TILT mode, and takes no part in a failover",
                fix: ["Wait 30 s, after which TILT mode ends.", "If TILT mode returns, look for a jumping clock or an overloaded machine."])
        } else if sentinel.isInTilt == nil {
            list.add(.notChecked, .unchecked, "TILT mode is not checked: a sentinel refuses INFO", fix: ["Give sentinel.user the right +info."])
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
            .rightsMissing, missesEvents || pool.settings.redis.insistsOnReplacement ? .warning : .notice, at: sentinel.address,
            "the user \(user) at the sentinel \(sentinel.address) lacks rights for \(purposes.reversed().compactMap(\.self).joined(separator: " and "))",
            fix: [.runThere("ACL SETUSER \(PromptWord.text(user)) \(rules.joined(separator: " "))"), .keepUser])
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
                fix: [.runThere("SENTINEL SET \(name) auth-pass PASSWORD"), "If the finding stays, check the sentinel's auth-user, and its network."])
        }
        for replica in group.replicas where replica.follows && replica.vitals?.hasPriority != false && isUnseen(replica) {
            list.add(
                .sentinelBlind, .warning, at: sentinel, "\(failure) the replica \(replica.address), which is up, and will not promote it",
                fix: [
                    "Give \(replica.address) the user and the password that the sentinels have as auth-user and auth-pass.",
                    "If the finding stays, check the network from the sentinels to that replica.",
                ])
        }
    }
}
