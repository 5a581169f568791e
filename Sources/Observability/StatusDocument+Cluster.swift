/// The masters of a Redis Cluster.
extension StatusDocument {
    static func shards(_ cluster: ClusterState) -> String {
        var rows = cluster.shards.map { shard in
            [
                code(shard.address), "\(shard.slotCount) <span class=\"event\">\(ClusterState.text(shard.slots))</span>",
                "\(shard.epoch)", "\(shard.linkCount)",
                state(shard.isAnswering), shard.replicas.map { "\(code($0.address)) \(state($0.isAnswering))" }.joined(separator: "<br>"),
            ]
        }
        if !cluster.unownedSlots.isEmpty { rows.append([mark(false, "no master"), ClusterState.text(cluster.unownedSlots), "", "", "", ""]) }
        return "<div class=\"card\"><h2>Masters</h2>" + table(["address", "slots", "epoch", "links", "state", "replicas"], rows) + "</div>"
    }

    private static func state(_ isAnswering: Bool) -> String { mark(isAnswering, isAnswering ? "answers" : "does not answer") }
}
