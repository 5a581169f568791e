/// Makes servers tell the map of a Redis Cluster, in which the first master has nearly all slots. It has no elections and no redirections.
enum ModelCluster {
    /// Nodes hear from each other at least once in half of the default `cluster-node-timeout`.
    private static let gossipMilliseconds = 7500

    static func form(of servers: [ModelRedis], _ timeline: Timeline) {
        let nodes = servers.map { (id: timeline.newID(), endpoint: $0.endpoint, master: $0.master) }
        let masters = nodes.filter { $0.master == nil }.map(\.id)
        for server in servers {
            server.clusterNodes = { [own = server.endpoint] in
                let heardAt = timeline.nowMicroseconds / 1000 / gossipMilliseconds * gossipMilliseconds
                let lines = nodes.map { node in
                    let flags = (node.endpoint == own ? "myself," : "") + (node.master == nil ? "master" : "slave")
                    let master = nodes.first { $0.endpoint == node.master }?.id ?? "-"
                    let rank = masters.firstIndex(of: node.id)
                    let slots = rank.map { $0 == 0 ? " \(masters.count - 1)-16383" : " \($0 - 1)" } ?? ""
                    return "\(node.id) \(node.endpoint)@16379 \(flags) \(master) 0 \(heardAt) \((rank ?? 0) + 1) connected\(slots)\n"
                }
                return lines.joined()
            }
        }
    }
}
