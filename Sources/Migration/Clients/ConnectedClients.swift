import RESP
import Servers

/// What the applications' connections to a server use, from CLIENT LIST.
package struct ConnectedClients {
    package private(set) var databasesByUser: [String: Set<Int>] = [:]
    package var users: Set<String> { Set(databasesByUser.keys) }
    package var databases: Set<Int> { Set(databasesByUser.values.joined()) }
    /// Those of replicas and sentinels, which do not move.
    package private(set) var serviceUsers: Set<String> = []

    /// - Parameter ownName: that of the connection that has asked.
    package init(_ reply: ReplyValue, ownName: String) {
        // A connection that has sent nothing has not chosen its user yet.
        for client in ClientListEntry.all(in: reply) ?? [] where client.name != ownName && client.hasSentCommand {
            if client.isSentinel || client.isReplica {
                serviceUsers.insert(client.user ?? "")
            } else {
                databasesByUser[client.user ?? "", default: []].insert(client.database)
            }
        }
    }
}
