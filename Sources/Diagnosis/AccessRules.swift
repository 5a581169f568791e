import Observability
import Settings

/// Finds what a server would refuse the sentinels, the replicas or the applications in and after a failover.
struct AccessRules {
    let pool: PoolEvidence
    let group: PoolEvidence.Group
    let list: FindingList

    private var servers: [ServerEvidence] { [group.master] + group.replicas }

    func apply() {
        guard !group.replicas.isEmpty, !servers.allSatisfy(pool.lacksLogin) else { return }
        for server in servers where server.state.isServing {
            guard let access = server.access else { continue }
            if pool.settings.source == .sentinels {
                checkSentinelCommands(at: server, access)
                checkSentinelRights(at: server.address, access)
            }
            checkReplicationUser(at: server, access)
            guard server.address != group.master.address, group.master.state.isServing, group.master.access != nil else { continue }
            checkClientRules(at: server.address, access)
            if pool.mayTakeOver(server) { checkUsers(at: server.address, access) }
        }
    }

    private func checkSentinelCommands(at evidence: ServerEvidence, _ access: AccessEvidence) {
        let server = evidence.address
        for command in AccessEvidence.sentinelRights.map({ $0.words[0] }) {
            let name = command.uppercased()
            if access.commands?.contains(command) == false {
                list.add(
                    .promotionRefused, .warning, at: server, "\(server) has \(name) disabled, so the sentinels cannot change its role",
                    fix: Fix(
                        Fix.Step.beforeRestart(of: server, in: pool) + [
                            "Restart the server without the rename-command for \(name). An ACL can keep clients from that command."
                        ]))
            } else if access.unknownCommands.contains(command) {
                noteRenamed(name, at: evidence)
            }
        }
    }

    /// No sentinel tells which names it knows. But it promotes by a transaction, and a replica seldom gets others.
    private func noteRenamed(_ name: String, at server: ServerEvidence) {
        let tell: Fix.Step = .run("SENTINEL SET \(pool.settings.masterName) rename-command \(name) NEWNAME", after: "At each sentinel, run")
        guard server.vitals?.isReplica == true, server.vitals?.hasAbortedTransactions == true else {
            return list.add(
                .notChecked, .unchecked, "a failover needs \(name), which is renamed; whether the sentinels know the new name is not checked",
                fix: [tell])
        }
        list.add(
            .promotionRefused, .warning, at: server.address,
            "\(server.address) has \(name) renamed and has aborted a transaction (EXECABORT), as it does when a sentinel uses the old name",
            fix: [tell, "Only then reset the replica's statistics with CONFIG RESETSTAT, so that the aborted transaction no longer counts."])
    }

    /// Mastergate does not know as whom applications log in, so every user of the master counts.
    private func checkUsers(at server: String, _ access: AccessEvidence) {
        guard !list.has(.userMissing, at: server) else { return }
        guard let users = access.users, let wanted = group.master.access?.users?.filter(\.value.login.isEnabled) else {
            return list.add(
                .notChecked, .unchecked, "whether the replicas have the master's users is not checked", lacking: [.rights], fix: .grantRights)
        }
        let lacking = wanted.filter { $1.login.mismatch(with: users[$0]?.login) != nil || users[$0]?.missingPatterns(of: $1).isEmpty != true }.keys
            .sorted()
        if !lacking.isEmpty {
            list.add(
                .usersDiffer, .warning, at: server,
                "the replica \(server) lacks these users of its master, or their passwords or keys: \(CountText.list(lacking))",
                fix: ["Give the replica those users' lines from the master's ACL LIST, with ACL SETUSER. Redis does not replicate users.", .keepUser])
        }
        let reworded = wanted.filter { !lacking.contains($0) && users[$0]?.commands != $1.commands }.keys.sorted()
        guard !reworded.isEmpty else { return }
        list.add(
            .notChecked, .unchecked, at: server,
            "these users have other rules for commands at \(server) than at the master: \(CountText.list(reworded))",
            fix: [.run("ACL LIST", after: "At the master and at the replica, compare")])
    }

    private func checkSentinelRights(at server: String, _ access: AccessEvidence) {
        if access.hasListedClients, access.rightsMissingForSentinels.isEmpty {
            list.add(
                .notChecked, .unchecked, "the rights of the sentinels at the servers are not checked",
                lacking: [.rights], fix: Fix(Fix.grantRights.steps + ["Give the sentinels' auth-user the right +client|setname."]))
        }
        for (user, rights) in access.rightsMissingForSentinels.sorted(by: { $0.key < $1.key }) where !rights.isEmpty {
            list.add(
                .promotionRefused, .warning, at: server, "the sentinels' user \(user) lacks the rights to change the role of \(server)",
                fix: [.runThere("ACL SETUSER \(PromptWord.text(user)) \(RedisRight.rules(of: rights).joined(separator: " "))"), .keepUser])
        }
    }

    private func checkReplicationUser(at server: ServerEvidence, _ access: AccessEvidence) {
        let users = Set(servers.filter { $0.address != server.address }.compactMap { $0.configuration["masteruser"] }).subtracting([""])
        for user in users.sorted() {
            guard user == server.configuration["masteruser"], let missing = access.rightsMissingForReplicas else {
                list.add(
                    .notChecked, .unchecked, "masteruser is not checked", fix: Fix(["Give all servers the same masteruser."] + Fix.grantRights.steps))
                continue
            }
            guard !missing.isEmpty else { continue }
            list.add(
                .masterauth, .warning, at: server.address,
                "\(server.address) lacks the masteruser \(user) or its rights, so no replica can follow it",
                fix: [.runThere("ACL SETUSER \(PromptWord.text(user)) on >PASSWORD +psync +replconf +ping"), .keepUser])
        }
    }

    private func checkClientRules(at server: String, _ access: AccessEvidence) {
        guard let rules = access.clientRules, let mastersRules = group.master.access?.clientRules else {
            guard !list.has(.userMissing), !list.has(.passwordRefused) else { return }
            return list.add(
                .notChecked, .unchecked, "whether clients have the same rights at the replicas is not checked", lacking: [.rights], fix: .grantRights)
        }
        let patterns: [String] = mastersRules.filter { rule in
            !rule.hasPrefix("+") && !rule.hasPrefix("-") && !rules.contains(rule) && !rules.contains(rule.hasPrefix("&") ? "&*" : "~*")
        }
        let user = pool.settings.redis.credentials?.user ?? "default"
        if !patterns.isEmpty {
            list.add(
                .userMissing, .warning, at: server, "the user \(user) lacks key or channel patterns at \(server) that it has at the master",
                fix: [.runThere("ACL SETUSER \(PromptWord.text(user)) \(patterns.joined(separator: " "))"), .keepUser])
        }
        // Different rules can allow the same commands, and each version of Redis words them in its own way.
        if access.users == nil, Set(rules).symmetricDifference(mastersRules).contains(where: { $0.hasPrefix("+") || $0.hasPrefix("-") }) {
            list.add(
                .notChecked, .unchecked, at: server, "the user \(user) has other rules for commands at \(server) than at the master",
                fix: [.run("ACL GETUSER \(user)", after: "At the master and at the replica, compare")])
        }
    }
}
