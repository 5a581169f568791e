import Observability
import Sentinel
import Settings

/// Finds what a server would refuse the sentinels, the replicas or the applications in and after a failover.
struct AccessRules {
    private static let auditCure = "grant the rights that `mastergate doctor --acl` prints, on Redis 7 or later"

    let pool: PoolEvidence
    let group: PoolEvidence.Group
    let list: FindingList

    private var servers: [ServerEvidence] { [group.master] + group.replicas }

    func apply() {
        guard !group.replicas.isEmpty else { return }
        for server in servers where server.state.isServing {
            guard let access = server.access else { continue }
            if pool.settings.source == .sentinels {
                checkSentinelCommands(at: server.address, access)
                checkSentinelRights(at: server.address, access)
            }
            checkReplicationUser(at: server, access)
            checkClientRules(at: server.address, access)
        }
    }

    private func checkSentinelCommands(at server: String, _ access: AccessEvidence) {
        for command in AccessEvidence.sentinelRights.map({ $0.words[0] }) {
            let name = command.uppercased()
            if access.commands?.contains(command) == false {
                list.add(
                    .promotionRefused, .warning, at: server, "\(server) has \(name) disabled, so the sentinels cannot change its role",
                    cure: "restart that server without the rename-command for \(name); an ACL can keep clients from it"
                        + Caution.beforeRestart(of: server, in: pool))
            } else if access.unknownCommands.contains(command) {
                list.add(
                    .notChecked, .unchecked, "a failover needs \(name), which is renamed; whether the sentinels know the new name is not checked",
                    cure: "run `SENTINEL SET \(pool.settings.masterName) rename-command \(name) NEWNAME` at each sentinel")
            }
        }
    }

    private func checkSentinelRights(at server: String, _ access: AccessEvidence) {
        if access.rightsMissingForSentinels.isEmpty {
            list.add(
                .notChecked, .unchecked, "the rights of the sentinels at the servers are not checked",
                cure: "\(Self.auditCure), and +client|setname to the sentinels' auth-user")
        }
        for (user, rights) in access.rightsMissingForSentinels.sorted(by: { $0.key < $1.key }) where !rights.isEmpty {
            list.add(
                .promotionRefused, .warning, at: server, "the sentinels' user \(user) lacks the rights to change the role of \(server)",
                cure: "run `ACL SETUSER \(user) \(RedisRight.rules(of: rights).joined(separator: " "))` at that server")
        }
    }

    private func checkReplicationUser(at server: ServerEvidence, _ access: AccessEvidence) {
        let users = Set(servers.filter { $0.address != server.address }.compactMap { $0.configuration["masteruser"] }).subtracting([""])
        for user in users.sorted() {
            guard user == server.configuration["masteruser"], let missing = access.rightsMissingForReplicas else {
                list.add(.notChecked, .unchecked, "masteruser is not checked", cure: "give all servers the same masteruser, and \(Self.auditCure)")
                continue
            }
            guard !missing.isEmpty else { continue }
            list.add(
                .masterauth, .warning, at: server.address,
                "\(server.address) lacks the masteruser \(user) or its rights, so no replica can follow it",
                cure: "run `ACL SETUSER \(user) on >PASSWORD +psync +replconf +ping` at that server")
        }
    }

    private func checkClientRules(at server: String, _ access: AccessEvidence) {
        guard let rules = access.clientRules, let mastersRules = group.master.access?.clientRules else {
            guard !list.has(.userMissing), !list.has(.passwordRefused) else { return }
            return list.add(.notChecked, .unchecked, "whether clients have the same rights at the replicas is not checked", cure: Self.auditCure)
        }
        let patterns: [String] = mastersRules.filter { rule in
            !rule.hasPrefix("+") && !rule.hasPrefix("-") && !rules.contains(rule) && !rules.contains(rule.hasPrefix("&") ? "&*" : "~*")
        }
        let user = pool.settings.redis.credentials?.user ?? "default"
        if !patterns.isEmpty {
            list.add(
                .userMissing, .warning, at: server, "the user \(user) lacks key or channel patterns at \(server) that it has at the master",
                cure: "run `ACL SETUSER \(user) \(patterns.joined(separator: " "))` at that replica")
        }
        // Different rules can allow the same commands, and each version of Redis words them in its own way.
        if Set(rules).symmetricDifference(mastersRules).contains(where: { $0.hasPrefix("+") || $0.hasPrefix("-") }) {
            list.add(
                .notChecked, .unchecked, at: server, "the user \(user) has other rules for commands at \(server) than at the master",
                cure: "compare `ACL GETUSER \(user)` at both servers")
        }
    }
}
