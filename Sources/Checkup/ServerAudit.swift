import Access
import Diagnosis
import EventLoop
import RESP
import Servers
import Watch

/// Asks a server for what seldom changes: its configuration, and the rights of Mastergate's users.
///
/// Each kind of question is first tried once, since every refusal counts in the server's ACL LOG.
final class ServerAudit {
    struct Account: Equatable {
        let settings: LoginSettings
        let login: ChangingLogin.Login
        let rights: [RedisRight]

        var user: String { login.user.map { String(decoding: $0, as: UTF8.self) } ?? "default" }
    }

    private static let passwords = ["masterauth", "requirepass"]
    private static let parameters =
        ["masteruser", "min-replicas-to-write", "notify-keyspace-events", "repl-diskless-sync*", "tls-replication"] + passwords

    private(set) var configuration: [String: String] = [:]
    private(set) var missingRights: [String: [RedisRight]] = [:]
    private(set) var unknownCommands: [RedisRight] = []
    private(set) var hidesRights = false
    private var pending: ScriptedQuestions.Script = []

    /// - Parameter former: an audit whose refused questions are not repeated.
    init(_ accounts: [Account], after former: ServerAudit?) {
        if former?.configuration.isEmpty != true { ask(for: "save", then: Self.parameters) }
        hidesRights = former?.hidesRights ?? false
        guard !hidesRights, accounts.contains(where: { !$0.rights.isEmpty }) else { return }
        ask(["ACL", "DRYRUN", "default", "ping"]) { audit, reply in
            audit.hidesRights = reply.errorText != nil
            if !audit.hidesRights { accounts.forEach(audit.askForRights) }
        }
    }

    /// Returns the next questions; none once the audit is complete.
    func takeQuestions() -> ScriptedQuestions.Script { exchange(&pending, with: []) }

    private func ask(_ words: [String], _ answered: @escaping (ServerAudit, ReplyValue) -> Void) {
        pending.append(({ [weak self] reply in if let self { answered(self, reply) } }, words))
    }

    /// Before Redis 7, CONFIG GET takes one parameter.
    private func ask(for parameter: String, then others: [String] = []) {
        ask(["CONFIG", "GET", parameter]) { audit, reply in
            guard let fields = reply.fields else { return }
            for (name, value) in fields {
                audit.configuration[name] =
                    Self.passwords.contains(parameter) && !value.isEmpty ? UserLogin.trace(ofHash: "#" + Digests.sha256(value)) : value
            }
            for other in others { audit.ask(for: other) }
        }
    }

    private func askForRights(of account: Account) {
        for right in account.rights {
            ask(["ACL", "DRYRUN", account.user] + right.words) { audit, reply in
                if reply.errorText?.hasPrefix("ERR Command") == true { audit.unknownCommands.append(right) }
                guard reply.errorText == nil, let verdict = reply.text, verdict != "OK" else { return }
                audit.missingRights[account.user, default: []].append(right.narrowed(to: verdict))
            }
        }
    }
}
