import Observability
import Servers

/// Finds where a replica differs from its master, so that something would fail once it has taken over.
struct SuccessionRules {
    private static let startFix: Fix = [
        "Start each replica that is down, with replicaof in its configuration.", "If a replica runs, read its log, and check the network to it.",
        ContactFault.announcedAddressStep,
    ]

    let pool: PoolEvidence
    let group: PoolEvidence.Group
    let list: FindingList

    private var master: String { group.master.address }

    func apply() {
        guard group.master.state.isServing else { return }
        guard pool.failsOver || !group.replicas.isEmpty else { return }
        let proxies: [String] = pool.listedProxies
        group.replicas.filter { !proxies.contains($0.address) }.forEach(check)
        group.replicas.filter(pool.mayTakeOver).forEach(checkKeyEvents)
        // A dead replica has shown no configuration, and there can be hundreds.
        let configured: [ServerEvidence] = ([group.master] + group.replicas).filter { !$0.configuration.isEmpty }
        for server in configured {
            checkReplicationPassword(of: server, among: configured)
        }
        checkReplicationTLS(of: configured)
        checkFiles()
    }

    /// A cluster keeps the roles in a file of its own.
    private func checkFiles() {
        guard pool.settings.source == .sentinels, !group.replicas.isEmpty else { return }
        let forgetful = ([group.master] + group.replicas).filter { $0.vitals?.hasConfigurationFile == false }.map(\.address)
        guard !forgetful.isEmpty else { return }
        let limit: String = "Mastergate cannot see such a script, so failover.leader has no effect then."
        list.add(
            .rolesForgotten, .notice,
            "no configuration file keeps the role of \(forgetful.joined(separator: ", ")), so a restart after a failover brings the old role back",
            fix: Fix(
                Fix.Step.beforeRestart(of: master, in: pool) + [
                    "Start each server from a configuration file that it may write, with replicaof in that file.",
                    "If that is not possible, let the servers' start script ask the sentinels for the master, as Bitnami's chart does. \(limit)",
                ]))
        LeadRules(pool: pool, list: list).noteForgottenRoles(of: forgetful)
    }

    private func check(_ replica: ServerEvidence) {
        let address = replica.address
        let severity: Finding.Severity = pool.mayTakeOver(replica) ? .warning : .notice
        var refused = replica.refusedLogins.filter { !group.master.refusedLogins.map(\.settings).contains($0.settings) }.map(\.names)
        if replica.demandsPassword, !group.master.demandsPassword { refused.append("connections without a password") }
        for login in refused {
            list.add(
                .userMissing, severity, at: address, "the replica \(address) refuses \(login), so commands will fail once it is the master",
                fix: ["Give the replica the users and passwords of its master, with ACL SETUSER. Redis does not replicate users.", .keepUser])
        }
        guard replica.refusedLogins.isEmpty else { return }
        if replica.isReportedOnline, !replica.hasEverAnswered {
            list.add(
                .addressUnreachable, severity, at: address, "the replica \(address) can be promoted, but Mastergate cannot reach it",
                lacking: [.contactWith(address)], fix: replica.fault?.fix(doOthersAccept: true) ?? [ContactFault.announcedAddressStep])
        } else if let stray = formerMaster(of: replica), let endpoint = pool.topology.master?.endpoint {
            list.add(
                .replicaDown, .notice, at: address, "the replica \(address) was left behind in a failover: it still follows \(stray), not \(master)",
                fix: [
                    "The sentinels attach it after their failover-timeout.",
                    .run(
                        "REPLICAOF \(endpoint.host) \(endpoint.port)",
                        after: "To attach it now, which drops any write that only it has, go to \(address) and run"),
                ])
        } else if !replica.follows {
            explainAbsence(of: replica)
        }
    }

    /// Returns the other member of the group that `replica` is told to follow, if that member passes on none of the master's writes.
    private func formerMaster(of replica: ServerEvidence) -> String? {
        guard pool.settings.source == .sentinels, replica.state.isServing, let followed = replica.vitals?.master?.description else { return nil }
        return group.replicas.first { $0.address == followed && !$0.follows }?.address
    }

    private func explainAbsence(of replica: ServerEvidence) {
        let address = replica.address
        if let problem = replica.state.problem {
            let refusal: ContactFault? = replica.fault.flatMap { $0.isRefusal ? $0 : nil }
            list.add(
                .replicaDown, .notice, at: address, "the replica \(address) \(refusal.map { "cannot be used: \($0.problem(of: "it"))" } ?? problem)",
                fix: refusal?.fix(doOthersAccept: true) ?? (replica.state == .loading ? ServiceRules.loadingFix : Self.startFix))
        } else if replica.vitals?.isReplica == false, !pool.failsOver {
            list.add(
                .replicaDown, .warning, at: address, "\(address) is a second master beside \(master), with data of its own",
                fix: [
                    "Decide which of the two has the right data.",
                    "Make the other one its replica with REPLICAOF, which drops that server's data, or remove it from the settings.",
                ])
        } else if replica.vitals?.isSyncing == true {
            list.add(.replicaDown, .notice, at: address, "the replica \(address) is copying its master", fix: ["Wait for its sync."])
        } else {
            list.add(
                .replicaDown, .notice, at: address, "the replica \(address) is not connected to its master",
                lacking: [.replication(at: address)],
                fix: ["If that lasts, read the replica's log.", "Check its masteruser, masterauth and tls-replication."])
        }
    }

    /// Programs switch key events on by CONFIG SET, which Redis does not replicate.
    private func checkKeyEvents(of replica: ServerEvidence) {
        let setting = "notify-keyspace-events"
        guard let wanted = group.master.configuration[setting], let present = replica.configuration[setting], Set(wanted) != Set(present) else {
            return
        }
        let losesEvents = !KeyEventClasses(wanted).areCovered(by: KeyEventClasses(present))
        let consequence = losesEvents ? "key events will end without a word when it takes over" : "key events differ after a failover"
        let both = String(Set(wanted + present).sorted())
        list.add(
            .keyEvents, losesEvents ? .warning : .notice, at: replica.address,
            "\(setting) is '\(wanted)' at the master \(master) and '\(present)' at \(replica.address), so \(consequence)",
            fix: [.run("CONFIG SET \(setting) \(both)", after: "At every server, run"), .keepSetting])
    }

    private func checkReplicationTLS(of servers: [ServerEvidence]) {
        let following: [ServerEvidence] = group.replicas.filter(\.follows)
        guard !following.isEmpty, following.allSatisfy({ $0.configuration["tls-replication"] == "yes" }) else { return }
        for server in servers where server.configuration["tls-replication"] == "no" {
            list.add(
                .tlsReplication, .warning, at: server.address, "\(server.address) would replicate without TLS, so it cannot follow a new master",
                fix: [.runThere("CONFIG SET tls-replication yes"), .keepSetting])
        }
    }

    private func checkReplicationPassword(of server: ServerEvidence, among servers: [ServerEvidence]) {
        guard let shown = server.configuration["masterauth"] else { return }
        let others: [ServerEvidence] = servers.filter { $0.address != server.address }
        guard Self.isRefused(shown, of: server, by: others) else { return }
        let sentinels: Fix.Step = .run(
            "SENTINEL SET \(pool.settings.masterName) auth-pass PASSWORD",
            after: "If the password was changed, the sentinels need it too, which cannot be checked. At each sentinel, run")
        let mayAffectSentinels: Bool = !shown.isEmpty && pool.settings.source == .sentinels
        list.add(
            .masterauth, .warning, at: server.address,
            "\(server.address) has \(shown.isEmpty ? "no" : "a wrong") masterauth, so it cannot follow a new master",
            fix: Fix([.runThere("CONFIG SET masterauth PASSWORD"), .keepSetting] + (mayAffectSentinels ? [sentinels] : [])))
    }

    /// A replica that follows its master proves nothing: its connection outlasts a change of the password.
    private static func isRefused(_ password: String, of server: ServerEvidence, by others: [ServerEvidence]) -> Bool {
        let user: String = server.configuration["masteruser"].flatMap { $0.isEmpty ? nil : $0 } ?? "default"
        let logins: [UserLogin] = others.compactMap { $0.access?.users?[user]?.login }
        if !password.isEmpty, !logins.isEmpty { return logins.contains { $0.isEnabled && !$0.accepts(trace: password) } }
        let required: [String] = others.compactMap { $0.configuration["requirepass"] }.filter { !$0.isEmpty }
        let working: [String] = others.filter(\.follows).compactMap { $0.configuration["masterauth"] }.filter { !$0.isEmpty }
        guard !password.isEmpty else { return !(required + working).isEmpty }
        // A user can have passwords besides requirepass, so without ACL LIST one that is seen to work counts as right.
        return server.configuration["masteruser"] == "" && !required.isEmpty && !(required + working).contains(password) && !server.follows
    }
}
