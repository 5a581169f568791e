import Bytes
import RESP
import Servers

/// A sentinel's answer about one master at one moment.
package struct SentinelReport: Sendable, Equatable {
    /// Most replicas and other sentinels read from an answer; a group has a few.
    private static let replicasMax = 256
    private static let peersMax = 64
    /// Longest host name (RFC 1035).
    private static let hostBytesMax = 255
    /// Sentinels promote no replica that has been without its master for this many times `down-after-milliseconds`.
    private static let linkDownFactor = 10
    /// How long a PING may stay unanswered before the sentinel's word that it reaches the server no longer counts.
    private static let pingMillisecondsMax = 500
    /// The same for a peer, whose slow answer must not cost the majority.
    private static let peerPingMillisecondsMax = 2000

    /// Nil if the sentinel knows no address for this master.
    package var claim: MasterClaim?
    /// The server that the flags are about. The leader of a failover keeps the former master here until the replicas follow the new one.
    package var monitored: Endpoint?
    package var isMonitoring = true

    /// The sentinel's own view of the master: `master`, plus `s_down`, `o_down` and `failover_in_progress` if they apply.
    package var flags: [String] = []
    /// Number of sentinels that must agree that the master is down. It does not affect which server is the master.
    package var quorum = 0
    /// After how long without an answer it takes the master for dead, in milliseconds; nil if it does not say.
    package var downAfterMilliseconds: Int?
    /// How many replicas may copy a new master at a time, and for how long a failover may go on.
    package var parallelSyncs = 1
    package var failoverTimeoutMilliseconds = 0
    /// How long ago the master last answered its PING, in milliseconds; nil if it does not say.
    package var reachedAgoMilliseconds: Int?
    /// For how long it has called the master down; nil if it does not say. Valkey begins that anew at each SENTINEL FAILOVER.
    package var downMilliseconds: Int?
    package var replicas: [ReplicaState] = []
    /// How many replicas it counts without listing them, as with `replica-announced no`.
    package var unlistedReplicaCount = 0
    /// The other sentinels that this one knows.
    package var peers: [SentinelPeer] = []
    /// How many peers it counts, if it refuses to list them.
    package var unlistedPeerCount = 0
    /// The peers that it does not reach. They count all the same when a leader is elected.
    package var lostPeers: Set<SentinelID> = []
    /// The peers that have never answered it, or not lately. A connection that is still being made has no flag.
    var unheardPeers: Set<SentinelID> = []
    /// The run ids of the servers to which it is connected.
    package var runIDs: [Endpoint: String] = [:]
    /// For how long the master or a replica has left its PING without a valid reply, in milliseconds. A refused login counts too.
    package var unansweredMilliseconds: [Endpoint: Int] = [:]

    package var callsMasterDown: Bool { flags.contains("s_down") }
    package var isFailingOver: Bool { flags.contains("failover_in_progress") }
    /// Whether it has lost its connection to the master.
    package var missesMaster: Bool { flags.contains("disconnected") }
    var seesTrouble: Bool { callsMasterDown || isFailingOver || flags.contains("o_down") }

    /// How many sentinels it knows, with itself.
    package var knownCount: Int { peers.count + unlistedPeerCount + 1 }

    func hears(_ peer: SentinelID) -> Bool { peers.contains { $0.id == peer } && !lostPeers.contains(peer) && !unheardPeers.contains(peer) }

    /// The votes that it needs to lead a failover, its own among them.
    package var votesNeeded: Int { max(SentinelQuorum(quorum).armed, knownCount / 2 + 1) }

    /// Why this sentinel could not be elected to lead a failover; nil if it could.
    var failoverObstacle: FailoverObstacle? {
        if SentinelQuorum(quorum).isDisarmed { return .disarmed }
        guard !lostPeers.isEmpty, knownCount - lostPeers.count < votesNeeded else { return nil }
        return .tooFewVotes(answering: knownCount - lostPeers.count, known: knownCount, needed: votesNeeded)
    }

    /// The replicas that it would consider in a failover now.
    ///
    /// Source: `sentinelSelectSlave` in Redis's sentinel.c.
    package var promotableReplicas: [ReplicaState] { replicas.filter { $0.isPromotable && !isTooOld($0) } }

    package func misses(_ replica: Endpoint) -> Bool { !replicas.contains { $0.endpoint == replica && $0.isAnswering } }

    /// Returns whether it misses `replica`, or will once its PING has stayed unanswered for long enough.
    ///
    /// After a change of master, a sentinel calls each replica connected as soon as it begins to connect. Only an answer shows more.
    func doubts(_ replica: Endpoint) -> Bool {
        let hasAnswered = replicas.contains { $0.endpoint == replica && $0.isAnswering && $0.isIdentified }
        return !hasAnswered || unansweredMilliseconds[replica] ?? 0 > Self.pingMillisecondsMax
    }

    func rank(of replica: ReplicaState) -> ReplicaRank {
        ReplicaRank(priority: replica.priority, offset: replica.offset ?? 0, runID: runIDs[replica.endpoint] ?? "")
    }

    /// Returns whether `replica` has been without its master for too long. The time for which the master is down does not count.
    func isTooOld(_ replica: ReplicaState) -> Bool {
        let downAfter = min(max(0, downAfterMilliseconds ?? .max), 1 << 40)
        let down = callsMasterDown ? max(0, min(downMilliseconds ?? (reachedAgoMilliseconds ?? 0) - downAfter, 1 << 40)) : 0
        return replica.linkDownMilliseconds > downAfter * Self.linkDownFactor + down
    }
}

extension [SentinelReport] {
    /// Returns whether so many of these sentinels cannot reach `replica` that they would replace it as their master.
    ///
    /// - Parameters:
    ///   - majority: so many are enough, whatever their quorum is.
    ///   - silentCount: how many further sentinels may not reach `replica`.
    package func wouldDepose(_ replica: Endpoint, majority: Int = .max, silentCount: Int = 0) -> Bool {
        silentCount + count { $0.doubts(replica) } >= reduce(majority) { Swift.min($0, Swift.max(1, $1.quorum)) }
    }
}

/// A replica as a sentinel sees it.
package struct ReplicaState: Sendable, Equatable {
    package var endpoint: Endpoint
    /// `slave`, plus `s_down`, `disconnected` and so on if they apply.
    package var flags: [String]
    /// Whether its replication link to the master is up.
    package var isLinkUp: Bool
    /// Offset in the replication stream that it has reached; nil if the sentinel does not tell.
    package var offset: UInt64?
    /// False if its `replica-priority` is 0.
    package var mayBePromoted = true
    package var priority = 100
    /// Whether it has answered the sentinel's INFO, which a migration tool never does.
    package var isIdentified = true
    /// For how long it has been without its master, in milliseconds; 0 if it is connected, or never was.
    package var linkDownMilliseconds = 0
    /// Bytes that it is behind the master, according to the master; nil if the master does not list it.
    package var lagBytes: UInt64?
    /// The master that it is told to follow, as it spells that.
    var source: Endpoint?

    package var isDown: Bool { flags.contains("s_down") }
    package var isAnswering: Bool { !isDown && !flags.contains("disconnected") }
    package var isPromotable: Bool { isAnswering && mayBePromoted }
    /// Whether it follows the master properly.
    package var isOnline: Bool { isLinkUp && isAnswering }
}

/// A sentinel as described by another one.
package struct SentinelPeer: Sendable, Hashable {
    package var endpoint: Endpoint
    package var runID: String
    package var id: SentinelID { SentinelID(runID) }
}

extension SentinelReport {
    /// Parses the replies to the four queries of ``SentinelQuerySession``.
    ///
    /// The epoch comes from `SENTINEL MASTER` and the address from `GET-MASTER-ADDR-BY-NAME`: for a second after a promotion, the
    /// failover's leader reports the old address with the new epoch in the former.
    package init(master: ReplyValue, address: ReplyValue, replicas: ReplyValue, sentinels: ReplyValue) {
        if case .error = master { isMonitoring = false }
        if let fields = master.fields, let pair = address.elements, pair.count == 2, let host = pair[0].text,
            Self.isHost(host), let port = pair[1].text.flatMap(UInt16.init), port > 0, let epoch = fields["config-epoch"].flatMap(UInt64.init)
        {
            claim = MasterClaim(Endpoint(host: host, port: port), epoch: epoch)
            monitored = Self.endpoint(fields)
            flags = Self.flags(fields)
            noteServer(fields)
            quorum = fields["quorum"].flatMap(Int.init) ?? 0
            if sentinels.elements == nil { unlistedPeerCount = fields["num-other-sentinels"].flatMap(UInt8.init).map(Int.init) ?? 0 }
            unlistedReplicaCount = max(0, (fields["num-slaves"].flatMap(UInt16.init).map(Int.init) ?? 0) - (replicas.elements?.count ?? 0))
            downAfterMilliseconds = fields["down-after-milliseconds"].flatMap(Int.init)
            parallelSyncs = max(1, fields["parallel-syncs"].flatMap(Int.init) ?? 1)
            failoverTimeoutMilliseconds = fields["failover-timeout"].flatMap(Int.init) ?? 0
            downMilliseconds = fields["s-down-time"].flatMap(Int.init)
            reachedAgoMilliseconds = fields["last-ok-ping-reply"].flatMap(Int.init).map { max(0, $0) }
        }
        for fields in (replicas.elements ?? []).prefix(Self.replicasMax).compactMap(\.fields) {
            guard let endpoint = Self.endpoint(fields) else { continue }
            noteServer(fields)
            self.replicas.append(
                ReplicaState(
                    endpoint: endpoint, flags: Self.flags(fields), isLinkUp: fields["master-link-status"] == "ok",
                    offset: fields["slave-repl-offset"].flatMap(UInt64.init), mayBePromoted: fields["slave-priority"] != "0",
                    priority: fields["slave-priority"].flatMap(Int.init) ?? 100, isIdentified: fields["runid"] != "",
                    linkDownMilliseconds: fields["master-link-down-time"].flatMap(Int.init).map { max(0, $0) } ?? 0,
                    source: Self.endpoint(fields, host: "master-host", port: "master-port")))
        }
        for fields in (sentinels.elements ?? []).prefix(Self.peersMax).compactMap(\.fields) {
            guard let endpoint = Self.endpoint(fields) else { continue }
            let peer = SentinelPeer(endpoint: endpoint, runID: fields["runid"] ?? "")
            peers.append(peer)
            if Self.isLost(fields) { lostPeers.insert(peer.id) }
            if Self.isUnheard(fields) { unheardPeers.insert(peer.id) }
        }
    }

    private mutating func noteServer(_ fields: [String: String]) {
        guard let server = Self.endpoint(fields) else { return }
        if let runID = fields["runid"], !runID.isEmpty, !Self.isLost(fields) { runIDs[server] = runID }
        if let milliseconds = fields["last-ping-sent"].flatMap(Int.init), milliseconds > 0 { unansweredMilliseconds[server] = milliseconds }
    }

    /// Both clocks start when the sentinel learns of the peer, and differ once the peer has answered. They are read a moment apart.
    ///
    /// Source: `createInstanceLink` in Redis's sentinel.c.
    private static func isUnheard(_ fields: [String: String]) -> Bool {
        guard let waiting = fields["last-ping-sent"].flatMap(Int.init), waiting > 0 else { return false }
        return waiting > peerPingMillisecondsMax || fields["last-ok-ping-reply"].flatMap(Int.init) ?? 0 < waiting + 20
    }

    private static func isLost(_ fields: [String: String]) -> Bool { flags(fields).contains { $0 == "s_down" || $0 == "disconnected" } }

    private static func endpoint(_ fields: [String: String], host: String = "ip", port: String = "port") -> Endpoint? {
        guard let host = fields[host], isHost(host), let port = fields[port].flatMap(UInt16.init), port > 0 else { return nil }
        return Endpoint(host: host, port: port)
    }

    private static func isHost(_ text: String) -> Bool { !text.isEmpty && text.utf8.count <= hostBytesMax }

    private static func flags(_ fields: [String: String]) -> [String] {
        (fields["flags"] ?? "").split(separator: ",").map(String.init)
    }
}
