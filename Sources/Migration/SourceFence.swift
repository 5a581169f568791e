import RESP

/// Ends the service of a master for all its clients, and keeps its data: it becomes a replica of port 0, where no server can listen.
package enum SourceFence {
    private static let host = "127.0.0.1"

    package static let commands = [["REPLICAOF", host, "0"], ["CONFIG", "SET", "replica-serve-stale-data", "no"], ["CONFIG", "REWRITE"]]

    package static func isShown(byRole reply: ReplyValue) -> Bool {
        let parts = reply.items
        return parts.count > 2 && parts[1].text == host && parts[2] == .integer(0)
    }
}
