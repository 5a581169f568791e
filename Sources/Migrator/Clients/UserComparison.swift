import Migration
import RESP
import Settings

/// Compares the source's users with their namesakes at the target, to which the clients' logins go after the cutover.
struct UserComparison {
    private static let usersMax = 1000
    private static let cure = "change that by ACL SETUSER at every server of the target"

    let source: Source
    let target: Target
    /// Those that clients have run at the source.
    let commands: [DataCommand]

    /// - Parameter passesLogins: whether the AUTH of clients goes to Redis.
    func concerns(about clients: ConnectedClients, passesLogins: Bool) throws -> [ClientConcern] {
        let pool = source.connector.pool
        // Mastergate logs in at the target as the target's own users.
        let own = Set([pool.redis.credentials?.user ?? "default"] + [pool.redis.watchCredentials].compactMap { $0.map { $0.user ?? "default" } })
        let connected = clients.users.subtracting(own)
        let idle = Set(try source.link.attempt(["ACL", "USERS"]).items.compactMap(\.text)).subtracting(
            own.union(connected).union(clients.serviceUsers))
        var concerns = try connected.sorted().prefix(Self.usersMax).compactMap { name in
            try problem(of: name, in: clients.databasesByUser[name] ?? [0]).map {
                ClientConcern(.users, "clients log in as the user \(name), which \($0); \(Self.cure)")
            }
        }
        concerns += try idle.sorted().prefix(Self.usersMax).compactMap { name in
            try problem(of: name).map { ClientConcern(.users, "the user \(name) \($0); no connected client uses it", stopsCutover: false) }
        }
        // A client that sends the pool's own password cannot be told from Mastergate.
        if passesLogins, own.contains("default"), let problem = try problem(of: "default", isLoginOnly: true) {
            concerns.append(ClientConcern(.users, "clients may send the password of the user default, which \(problem); \(Self.cure)"))
        }
        return concerns
    }

    private func problem(of name: String, in databases: Set<Int> = [0], isLoginOnly: Bool = false) throws -> String? {
        let reply = try source.link.attempt(["ACL", "GETUSER", name])
        if let text = reply.errorText { return isLoginOnly ? nil : "cannot be looked up at \(source.title) (\(text))" }
        guard let user = UserRules(reply), user.login.isEnabled, !isLoginOnly || !user.login.takesAnyPassword else { return nil }
        let trials = isLoginOnly ? [] : user.trials(of: commands, in: databases, target.placement)
        let allowed = zip(trials, try dryRun(trials.map(\.original), as: name, at: source.link)).filter(\.1).map(\.0.moved)
        for master in target.masters {
            let namesake = try master.attempt(["ACL", "GETUSER", name])
            if let text = namesake.errorText { return "cannot be looked up at \(master.title) (\(text))" }
            if let mismatch = user.login.mismatch(with: UserRules(namesake)?.login) { return "\(mismatch.rawValue) at \(master.title)" }
            if let denied = zip(allowed, try dryRun(allowed, as: name, at: master)).first(where: { !$0.1 })?.0 {
                return "lacks the command or the pattern for `\(denied.joined(separator: " "))` at \(master.title)"
            }
        }
        return nil
    }

    /// Returns for each call whether the user may run it. An error counts as yes: it means an unknown command, which has its own concern.
    private func dryRun(_ calls: [[String]], as name: String, at link: ServerLink) throws -> [Bool] {
        try link.attempt(all: calls.map { ["ACL", "DRYRUN", name] + $0 }).map { $0 == .simpleString("OK") || $0.errorText != nil }
    }
}
