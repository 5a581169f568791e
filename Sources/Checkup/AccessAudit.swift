import Access
import Bytes
import Diagnosis
import RESP
import Servers
import Watch

/// Gathers the ``AccessEvidence`` of one server, on connections of its own: a list of clients can be too long for the observer's.
final class AccessAudit {
    private let context: ServerContext
    private let server: Endpoint
    /// Whether ACL DRYRUN is known to be refused.
    private let hidesRights: Bool
    private var trials: [LoginTrial] = []
    private(set) var evidence = AccessEvidence()
    /// The users of the sentinels' connections; nil if CLIENT LIST is refused, or has not been asked.
    private var sentinelUsers: Set<String>?

    private var answeredCount = 0

    var isOver: Bool { trials.allSatisfy(\.isOver) }
    /// Whether no connection has failed, so that what is unknown was refused.
    var isComplete: Bool { answeredCount == trials.count }

    /// - Parameters:
    ///   - replicationUser: the server's `masteruser`.
    ///   - former: an audit of the same process. What was refused then is not asked again, nor are the long lists.
    ///   - listsClients: whether to look for the sentinels' users. That blocks the server for longer the more clients it has.
    init(_ context: ServerContext, _ server: Endpoint, replicationUser: String, hidesRights: Bool, listsClients: Bool, after former: AccessAudit?) {
        self.context = context
        self.server = server
        self.hidesRights = hidesRights
        askForUsers(after: former?.evidence)
        if !replicationUser.isEmpty {
            check(AccessEvidence.replicaRights, of: replicationUser) { [unowned self] in evidence.rightsMissingForReplicas = $0 }
        }
        guard context.hasSentinels else { return }
        evidence.commands = former?.evidence.commands
        if former == nil { ask([["COMMAND", "LIST"]]) { [unowned self] in evidence.commands = $0[0].elements.map { Set($0.compactMap(\.text)) } } }
        // Renamed commands show for any user.
        check(AccessEvidence.sentinelRights, of: "default") { _ in }
        evidence.hasListedClients = listsClients || former?.evidence.hasListedClients == true
        if listsClients { askForSentinels() } else { checkSentinels(former?.sentinelUsers) }
    }

    func stop() { for trial in trials { trial.close() } }

    private func ask(_ commands: [[String]], _ answered: @escaping ([ReplyValue]) -> Void) {
        let trial = LoginTrial(context, server, context.redisLogin.shown, commands: commands) { [unowned self] outcome in
            answeredCount += 1
            if case .accepted(let replies) = outcome { answered(replies) }
        }
        trials.append(trial)
    }

    private func askForUsers(after former: AccessEvidence?) {
        if former == nil || former?.clientRules != nil { askForClientRules() }
        guard former == nil || former?.users != nil else { return }
        ask([["ACL", "LIST"]]) { [unowned self] replies in
            guard let lines = replies[0].elements?.compactMap(\.text) else { return }
            let entries = lines.map { $0.split(separator: " ").map(String.init) }.filter { $0.count > 1 }
            evidence.users = Dictionary(entries.map { ($0[1], RedisUser(rules: Array($0.dropFirst(2)))) }) { first, _ in first }
        }
    }

    private func askForClientRules() {
        ask([["ACL", "GETUSER", context.settings.redis.credentials?.user ?? "default"]]) { [unowned self] replies in
            // Before Redis 7, the patterns come in another form.
            guard replies[0]["keys"].text != nil else { return }
            let texts: [String] = ["keys", "channels", "commands"].compactMap { replies[0][$0].text }
            evidence.clientRules = texts.flatMap { $0.split(separator: " ") }.map(String.init)
        }
    }

    /// A sentinel does not tell its auth-user, but it names its connections.
    private func askForSentinels() {
        ask([["CLIENT", "LIST"]]) { [unowned self] replies in
            checkSentinels(ClientListEntry.all(in: replies[0]).map { Set($0.filter(\.carriesSentinelCommands).compactMap(\.user)) })
        }
    }

    private func checkSentinels(_ users: Set<String>?) {
        sentinelUsers = users
        for user in users ?? [] {
            check(AccessEvidence.sentinelRights, of: user) { [unowned self] in evidence.rightsMissingForSentinels[user] = $0 }
        }
    }

    /// Passes on the rights that `user` lacks, unless the server does not tell.
    private func check(_ rights: [RedisRight], of user: String, _ done: @escaping ([RedisRight]) -> Void) {
        guard !hidesRights else { return }
        ask(rights.map { ["ACL", "DRYRUN", user] + $0.words }) { [unowned self] replies in
            var missing: [RedisRight] = []
            for (right, reply) in zip(rights, replies) {
                switch reply.errorText {
                case nil: if reply.text != "OK" { missing.append(right) }
                case let error? where error.hasPrefix("ERR User"): missing.append(right)
                case let error? where error.hasPrefix("ERR Command"): evidence.unknownCommands.insert(right.words[0])
                default: return
                }
            }
            done(missing)
        }
    }
}
