import Observability

/// Finds the commands that Mastergate needs, and that a server forbids or lacks.
struct RightsRules {
    let pool: PoolEvidence
    let list: FindingList

    func apply() {
        let servers: [ServerEvidence] = pool.servers + pool.candidates
        for server in servers where server.state.isServing && server.vitals?.isSentinel != true {
            checkRights(at: server)
            checkCommands(at: server)
            checkVersion(of: server)
        }
    }

    private func checkRights(at server: ServerEvidence) {
        for (user, rights) in server.missingRights.sorted(by: { $0.key < $1.key }) {
            list.add(
                .rightsMissing, severity(without: rights, at: server), at: server.address,
                "the user \(user)\(setting(of: user)) at \(server.address) lacks rights for \(Self.listed(rights.map(\.purpose)))",
                fix: [.runThere("ACL SETUSER \(PromptWord.text(user)) \(RedisRight.rules(of: rights).joined(separator: " "))"), .keepUser])
        }
    }

    private func setting(of user: String) -> String {
        let name: String? = user == pool.settings.redis.credentials?.user ? "\(pool.settings.settingsPrefix).user" : pool.serverContact?.login.user
        return name.map { user == "default" ? "" : " (\($0))" } ?? ""
    }

    private func checkCommands(at server: ServerEvidence) {
        // An older server has a finding about its version instead.
        let isOld = (server.vitals?.majorVersion ?? 0) < 7
        let needed: [RedisRight] = server.unknownCommands.filter { !$0.isOptional && !(isOld && ["pexpiretime", "eval_ro"].contains($0.command)) }
        guard !needed.isEmpty else { return }
        let names = Self.listed(needed.map { $0.words[0].uppercased() })
        list.add(
            .commandMissing, severity(without: needed, at: server), at: server.address,
            "\(server.address) does not know \(names), needed for \(Self.listed(needed.map(\.purpose)))",
            fix: Fix(
                Fix.Step.beforeRestart(of: server.address, in: pool) + [
                    "Restart the server without a rename-command for \(names), on Redis 7 or later."
                ]))
    }

    /// The scripts of a standalone route use EVAL_RO and `redis.acl_check_cmd`. Plain commands work without both.
    private func checkVersion(of server: ServerEvidence) {
        guard pool.hasStandaloneRoute, let version = server.vitals?.majorVersion, (1..<7).contains(version) else { return }
        list.add(
            .commandMissing, .warning, at: server.address,
            "\(server.address) is Redis \(version), where KEYS, SCAN, DBSIZE, FLUSHDB and some scripts fail on a standalone route",
            fix: Fix(Fix.Step.beforeRestart(of: server.address, in: pool) + ["Upgrade the server to Redis 7 or later, or to Valkey."]))
    }

    private func severity(without rights: [RedisRight], at server: ServerEvidence) -> Finding.Severity {
        let needed: [String] = rights.filter { !$0.isOptional }.map(\.command)
        let writes = pool.settings.redis.writes
        let isMaster = pool.groups.contains { $0.master.address == server.address }
        // A server that cannot show that it is a master, or tell the slots, is not used.
        let isUnused: Bool = pool.outage != nil && pool.candidates.contains { $0.address == server.address }
        if isUnused, rights.contains(where: { ["role", "cluster|nodes"].contains($0.command) }) { return .critical }
        // Only ROLE tells how far the replicas are.
        if isMaster, writes.areConfirmed, writes.refusesWithoutReplica, needed.contains("role") { return .critical }
        return needed.isEmpty ? .notice : .warning
    }

    private static func listed(_ names: [String]) -> String { Set(names).sorted().joined(separator: ", ") }
}
