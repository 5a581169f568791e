import Bytes

/// What a server tells about its place in the replication of a master's data.
///
/// Source: https://redis.io/docs/latest/commands/info/, section "replication".
package struct ReplicationReport: Sendable, Equatable {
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
    package var replicas: [Endpoint]
    /// Those of them that have missed the acknowledgement which is due each second.
    package var silentReplicas: Set<Endpoint> = []

    /// Returns nil if the server tells no role.
    init?(_ section: ServerInformation) {
        guard let role = section["role:"] else { return nil }
        isMaster = role == "master"
        let online = section.attachedReplicas.filter(\.isOnline)
        replicas = online.compactMap(\.endpoint)
        silentReplicas = Set(online.filter(\.isSilent).compactMap(\.endpoint))
        if let host = section["master_host:"], let port = section["master_port:"].flatMap({ UInt16($0) }) {
            master = Endpoint(host: host, port: port)
        }
        historyID = section["master_replid:"] ?? ""
        formerHistoryID = section["master_replid2:"].flatMap { $0.allSatisfy { $0 == "0" } ? nil : $0 }
        isConnected = isMaster || section["master_link_status:"] == "up" && !section.isSyncing
        hasFollowed = isConnected || section["master_link_down_since_seconds:"] != "-1"
        let own = isMaster ? nil : section["slave_repl_offset:"] ?? section["replica_repl_offset:"]
        offset = (own ?? section["master_repl_offset:"]).flatMap { UInt64($0) }
    }
}
