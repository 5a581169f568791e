import Access
import Bytes
import Diagnosis
import EventLoop
import Forwarding
import RESP

/// Gathers the ``AccessEvidence`` of one server, on connections of its own: a list of clients can be too long for the observer's.
final class AccessAudit {
    private let context: WatchContext
    private let server: Endpoint
    private var trials: [LoginTrial] = []
    private(set) var evidence = AccessEvidence()

    var isOver: Bool { trials.allSatisfy(\.isOver) }

    /// - Parameter replicationUser: the server's `masteruser`.
    init(_ context: WatchContext, _ server: Endpoint, replicationUser: String) {
        self.context = context
        self.server = server
        askForClientRules()
        if !replicationUser.isEmpty {
            check(AccessEvidence.replicaRights, of: replicationUser) { [unowned self] in evidence.rightsMissingForReplicas = $0 }
        }
        if context.hasSentinels { askForSentinels() }
    }

    func stop() { for trial in trials { trial.close() } }

    private func ask(_ commands: [[String]], _ answered: @escaping ([ReplyValue]) -> Void) {
        let trial = LoginTrial(context, server, context.redisLogin.shown, commands: commands) { outcome in
            if case .accepted(let replies) = outcome { answered(replies) }
        }
        trials.append(trial)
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
        ask([["COMMAND", "LIST"], ["CLIENT", "LIST"]]) { [unowned self] replies in
            evidence.commands = replies[0].elements.map { Set($0.compactMap(\.text)) }
            let clients = (replies[1].text ?? "").split(separator: "\n").map { $0.split(separator: " ") }
            let fields = clients.filter { $0.contains { $0.hasPrefix("name=sentinel-") && $0.hasSuffix("-cmd") } }.joined()
            let users = Set(fields.filter { $0.hasPrefix("user=") }.map { String($0.dropFirst("user=".count)) })
            for user in users {
                check(AccessEvidence.sentinelRights, of: user) { [unowned self] in evidence.rightsMissingForSentinels[user] = $0 }
            }
        }
    }

    /// Passes on the rights that `user` lacks, unless the server does not tell.
    private func check(_ rights: [RedisRight], of user: String, _ done: @escaping ([RedisRight]) -> Void) {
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
