import Bytes

/// What a server tells about its place in the replication of a master's data.
///
/// Source: https://redis.io/docs/latest/commands/info/, section "replication".
package struct ReplicationReport: Sendable, Equatable {
    /// Most replicas that are read; a master has a few.
    private static let replicasMax = 256

    package var isMaster: Bool
    /// The history of writes that ``offset`` belongs to.
    package var historyID: String
    /// The history that it continues; nil for none.
    package var formerHistoryID: String?
    /// How much of the history the server has run; nil if it does not tell.
    package var offset: UInt64?
    /// Whether a replica follows its master.
    package var isConnected: Bool
    /// The master that a replica is told to follow, as it spells that; nil for a master.
    package var master: Endpoint?
    /// Whether a replica has ever followed its present master, since it started.
    package var hasFollowed: Bool
    /// The replicas of a master.
    package var replicas: [Endpoint]
    /// Those of them that have missed the acknowledgement which is due each second.
    package var silentReplicas: Set<Endpoint> = []

    /// Parses the reply to `INFO replication`. Nil if it tells no role.
    package init?(_ text: String) {
        var fields: [Substring: Substring] = [:]
        replicas = []
        for line in text.split(whereSeparator: \.isNewline) {
            guard let colon = line.firstIndex(of: ":") else { continue }
            let (name, value) = (line[..<colon], line[line.index(after: colon)...])
            if name.hasPrefix("slave") || name.hasPrefix("replica"), name.last?.isNumber == true {
                guard replicas.count < Self.replicasMax, let replica = Self.replica(value) else { continue }
                replicas.append(replica)
                let lagSeconds = value.split(separator: ",").first { $0.hasPrefix("lag=") }.flatMap { Int($0.dropFirst(4)) }
                if lagSeconds ?? 0 >= 2 { silentReplicas.insert(replica) }
            } else {
                fields[name] = value
            }
        }
        guard let role = fields["role"] else { return nil }
        isMaster = role == "master"
        if let host = fields["master_host"], let port = fields["master_port"].flatMap({ UInt16($0) }) {
            master = Endpoint(host: String(host), port: port)
        }
        historyID = String(fields["master_replid"] ?? "")
        formerHistoryID = fields["master_replid2"].flatMap { $0.allSatisfy { $0 == "0" } ? nil : String($0) }
        isConnected = isMaster || (fields["master_link_status"] == "up" && fields["master_sync_in_progress"] != "1")
        hasFollowed = isConnected || fields["master_link_down_since_seconds"].map { $0 != "-1" } ?? true
        let own = isMaster ? nil : fields["slave_repl_offset"] ?? fields["replica_repl_offset"]
        offset = (own ?? fields["master_repl_offset"]).flatMap { UInt64($0) }
    }

    /// Parses `ip=10.0.0.2,port=6379,state=online,…`.
    private static func replica(_ text: Substring) -> Endpoint? {
        var (host, port, isOnline) = ("", UInt16(0), true)
        for part in text.split(separator: ",") {
            if part.hasPrefix("ip=") { host = String(part.dropFirst(3)) }
            if part.hasPrefix("port=") { port = UInt16(part.dropFirst(5)) ?? 0 }
            if part.hasPrefix("state=") { isOnline = part == "state=online" }
        }
        return isOnline && !host.isEmpty && port > 0 ? Endpoint(host: host, port: port) : nil
    }
}
