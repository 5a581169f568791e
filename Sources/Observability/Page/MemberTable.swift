import Bytes

/// The servers and sentinels of one pool in one table, grouped by machine.
struct MemberTable {
    private struct Member {
        let role: String
        let address: String
        let state: String
        var lag = ""
        /// The master that a sentinel names, or that a replica of a cluster follows; the slots of a master.
        var subject = ""
    }

    let pool: StatusFacts.Master

    var html: String {
        let members = pool.cluster.map(nodes) ?? master + Self.sorted(pool.replicas.map { replica($0) }) + Self.sorted(pool.sentinels.map(sentinel))
        guard !members.isEmpty, pool.rules == nil else { return "" }
        let machines = Dictionary(grouping: members) { pool.machines[$0.address] }
        // The master's machine comes first, and the members of no known machine last.
        let order: [String?] = members.compactMap { pool.machines[$0.address] }.distinct + [nil]
        let rows = order.flatMap { machine in
            (machines[machine] ?? []).enumerated().map { index, member in
                let name = index > 0 ? "" : "<strong>\(HTMLText.escaped(machine ?? "unknown"))</strong>"
                return [
                    name, member.role, Self.whole(member.address), member.state,
                    member.lag.isEmpty ? "" : "<span class=\"whole\">\(member.lag)</span>", load(of: member.address), member.subject,
                ]
            }
        }
        let subject = pool.cluster != nil ? "slots or master" : pool.sentinels.isEmpty ? nil : "names"
        let table = Markup.titled("Members", ["machine", "role", "address", "state", "lag", "load"] + (subject.map { [$0] } ?? []), rows)
        return "<div class=\"card members\">\(table)\(remarks.map { "<p>\($0)</p>" }.joined())</div>"
    }

    /// Each sentinel lists the members in an order of its own.
    private static func sorted(_ members: [Member]) -> [Member] { members.sorted { $0.address < $1.address } }

    private static func whole(_ address: String) -> String { "<code class=\"whole\">\(HTMLText.escaped(address))</code>" }

    private func node(at address: String) -> NodeFacts? { pool.nodes.first { $0.address == address } }

    private func load(of address: String) -> String {
        guard let node = node(at: address) else { return "" }
        let limit = node.memoryBytesMax.flatMap { $0 > 0 ? " of \(DurationText.bytes($0))" : nil } ?? ""
        let parts = [
            node.commandsPerSecond.map { "\(CountText.text($0, "command"))/s" }, node.clients.map { CountText.text($0, "connection") },
            node.memoryBytes.map { DurationText.bytes($0) + limit },
        ].compactMap(\.self)
        return parts.isEmpty ? "" : Markup.note(parts.joined(separator: ", "))
    }

    private var remarks: [String] {
        var remarks: [String] = []
        if let cluster = pool.cluster {
            remarks.append(quorum(cluster.shards.count / 2 + 1, of: cluster.shards.map(\.isAnswering), "master"))
            if !cluster.unownedSlots.isEmpty {
                remarks.append(Markup.mark(.bad, "no master for the slots \(ClusterState.text(cluster.unownedSlots))"))
            }
        } else if !pool.sentinels.isEmpty {
            if let needed = pool.votesNeeded { remarks.append(quorum(needed, of: pool.sentinels.map(\.isAnswering), "sentinel")) }
            if pool.replicas.isEmpty { remarks.append(Markup.mark(.warn, "no replica")) }
        }
        return remarks + pool.writes.filter(\.replicasInStep.isEmpty).map { Markup.mark(.warn, "no replica confirms the writes of \($0.master)") }
    }

    private func quorum(_ needed: Int, of areAnswering: [Bool], _ voter: String) -> String {
        let count = areAnswering.count { $0 }
        let text =
            "Quorum: a failover needs \(needed) of \(CountText.text(areAnswering.count, voter)), and \(count) \(count == 1 ? "answers" : "answer")."
        return Markup.mark(count >= needed ? .good : .bad, text)
    }

    private var master: [Member] {
        guard let address = pool.address else { return [] }
        let state =
            (pool.problem ?? node(at: address)?.problem).map { Markup.mark(pool.isPaused ? .warn : .bad, $0) } ?? Markup.mark(.good, "answers")
        return [Member(role: "master", address: address, state: state)]
    }

    private func nodes(_ cluster: ClusterState) -> [Member] {
        let masters = cluster.shards.map { shard in
            let state = shard.problem.map { Markup.mark(shard.isAnswering ? .warn : .bad, $0) } ?? Markup.mark(.good, "answers")
            let details = "epoch \(shard.epoch), \(CountText.text(shard.linkCount, "connection"))"
            let slots = "\(CountText.text(shard.slotCount, "slot")) \(Markup.note(ClusterState.text(shard.slots)))"
            return Member(role: "master", address: shard.address, state: "\(state) \(Markup.note(details))", subject: slots)
        }
        return masters + cluster.shards.flatMap { shard in Self.sorted(shard.replicas.map { replica($0, subject: Markup.code(shard.address)) }) }
    }

    private func replica(_ replica: Replica, subject: String = "") -> Member {
        // The replica's own word is newer than that of the sentinels.
        let node = node(at: replica.address)
        let problem = node?.problem ?? (replica.isOnline ? nil : replica.awaitsMaster ? "not connected to a master" : replica.state)
        let state = problem.map { Markup.mark(.warn, $0) } ?? Markup.mark(.good, replica.state)
        let confirms = pool.writes.contains { $0.replicasInStep.contains(replica.address) } ? ["confirms writes"] : []
        let duties = confirms + pool.replicaReads.filter { $0.address == replica.address }.map { CountText.text($0.count, "read") }
        return Member(
            role: "replica", address: replica.address, state: duties.isEmpty ? state : "\(state) \(Markup.note(duties.joined(separator: ", ")))",
            lag: (node?.lagBytes ?? replica.lagBytes).map(DurationText.bytes) ?? "", subject: subject)
    }

    private func sentinel(_ sentinel: StatusFacts.Sentinel) -> Member {
        let claim = sentinel.claim.map { "\(Self.whole($0)) \(Markup.note("epoch \(sentinel.epoch ?? 0)"))" }
        return Member(role: "sentinel", address: sentinel.address, state: Self.state(of: sentinel), subject: claim ?? "")
    }

    private static func state(of sentinel: StatusFacts.Sentinel) -> String {
        guard sentinel.isAnswering else { return Markup.mark(.warn, sentinel.problem ?? "does not answer") }
        guard sentinel.agrees else { return Markup.mark(.warn, sentinel.claim == nil ? "names no master" : "names another master") }
        return sentinel.isSubscribed ? Markup.mark(.good, "agrees") : Markup.mark(.warn, "Pub/Sub connection down")
    }
}
