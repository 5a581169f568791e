/// What an event loop has counted since its start. Plain integers, added up over all loops only on demand.
package struct LoopCounters: Sendable, Equatable {
    package var connections = FrontCounts()
    package var connectionsTotal = FrontCounts()
    /// HTTP connections that use HTTP/2, and the requests in progress on them.
    package var http2Connections = 0
    package var http2ConnectionsTotal = 0
    package var http2Streams = 0
    /// Commands of all clients, and those of them that came over HTTP.
    package var commands = 0
    package private(set) var httpCommands = 0
    package var bytesFromClients = 0
    package var bytesToClients = 0
    /// Clients disconnected because they held the most memory.
    package var memoryEvictions = 0
    /// Large requests refused for lack of memory.
    package var memoryRefusals = 0
    package var authenticationFailures = 0
    package var protocolErrors = 0
    /// Replies of Redis that answered no request.
    package var surplusReplies = 0
    /// Clients disconnected because their unread output exceeded the limit.
    package var outputLimitDisconnects = 0
    /// Clients disconnected because their TLS handshake failed or timed out.
    package var handshakesFailed = FrontCounts()
    /// Connections that have ended, by the name of the reason.
    private var respCloses: [String: Int] = [:]
    private var httpCloses: [String: Int] = [:]
    /// Commands that were accepted and never sent to Redis, by the name of the reason for which their connection has ended.
    package var droppedCommands: [String: Int] = [:]
    package var clientBufferBytes = 0
    /// HTTP requests refused before they reached Redis, with status 403 and 421.
    package var httpForbidden = 0
    package var httpMisdirected = 0
    /// Durations of the loop's turns and of HTTP requests.
    package var turns = DurationCounts()
    package var httpLatencies = DurationCounts()

    /// The format of an HTTP response, or `own` for one that the gateway itself composed.
    package enum HTTPFormat: Int, CaseIterable, Sendable {
        case json, raw, msgpack, text, xml, own
    }

    /// HTTP responses by the first digit of their status and by format; see ``httpResponses(hundreds:_:)``.
    private var responses = [Int](repeating: 0, count: 6 * HTTPFormat.allCases.count)

    /// The counters of each pool, by the pool's index.
    package var pools: [PoolCounters] = []
    /// The counters of the nodes of clusters, by the index of their pool. In ``pools`` they belong to their cluster.
    package private(set) var nodes: [PoolCounters] = []
    package var allPools: PoolCounters { pools.reduce(into: PoolCounters()) { $0.add($1) } }

    package init() {}

    /// Returns the number of HTTP responses with a status from `hundreds` × 100 to `hundreds` × 100 + 99.
    package func httpResponses(hundreds: Int, _ format: HTTPFormat) -> Int { responses[hundreds * HTTPFormat.allCases.count + format.rawValue] }

    package mutating func add(_ other: LoopCounters) {
        connections.add(other.connections)
        connectionsTotal.add(other.connectionsTotal)
        http2Connections += other.http2Connections
        http2ConnectionsTotal += other.http2ConnectionsTotal
        http2Streams += other.http2Streams
        commands += other.commands
        httpCommands += other.httpCommands
        bytesFromClients += other.bytesFromClients
        bytesToClients += other.bytesToClients
        memoryEvictions += other.memoryEvictions
        memoryRefusals += other.memoryRefusals
        authenticationFailures += other.authenticationFailures
        protocolErrors += other.protocolErrors
        surplusReplies += other.surplusReplies
        outputLimitDisconnects += other.outputLimitDisconnects
        handshakesFailed.add(other.handshakesFailed)
        respCloses.merge(other.respCloses, uniquingKeysWith: +)
        httpCloses.merge(other.httpCloses, uniquingKeysWith: +)
        droppedCommands.merge(other.droppedCommands, uniquingKeysWith: +)
        clientBufferBytes += other.clientBufferBytes
        httpForbidden += other.httpForbidden
        httpMisdirected += other.httpMisdirected
        turns.add(other.turns)
        httpLatencies.add(other.httpLatencies)
        responses.addEach(other.responses)
        for (index, pool) in other.pools.enumerated() {
            if index == pools.count { pools.append(PoolCounters()) }
            pools[index].add(pool)
        }
    }

    /// Gives what was counted of nodes to their clusters.
    ///
    /// - Parameters:
    ///   - clusters: the index of each node's cluster, by the index of the node's pool.
    ///   - servers: which of these indexes are of servers with replicas instead. Their own links count as well.
    package mutating func assignNodes(to clusters: [Int: Int], servers: Set<Int> = []) {
        nodes = Array(repeating: PoolCounters(), count: pools.count)
        var sums: [Int: PoolCounters] = [:]
        for (node, cluster) in clusters where pools.indices.contains(node) {
            nodes[node] = pools[node]
            sums[cluster, default: PoolCounters()].add(pools[node])
            pools[node] = PoolCounters()
        }
        for (cluster, sum) in sums {
            if servers.contains(cluster) { pools[cluster].add(sum) } else { pools[cluster] = pools[cluster].withLinks(of: sum) }
        }
    }

    package func closes(_ front: Front, reason: String) -> Int { (front == .resp ? respCloses : httpCloses)[reason] ?? 0 }

    package mutating func countClose(_ front: Front, reason: String) {
        switch front {
        case .resp: respCloses[reason, default: 0] += 1
        case .http: httpCloses[reason, default: 0] += 1
        }
    }

    package mutating func countHTTPCommands(_ count: Int) { (commands, httpCommands) = (commands &+ count, httpCommands &+ count) }

    /// Counts an HTTP response. The gateway's own refusals with 403 and 421 are also counted separately.
    package mutating func countResponse(status: Int, _ format: HTTPFormat, times: Int = 1) {
        let index = status / 100 * HTTPFormat.allCases.count + format.rawValue
        if responses.indices.contains(index) { responses[index] &+= times }
        guard case .own = format else { return }
        if status == 403 { httpForbidden += 1 }
        if status == 421 { httpMisdirected += 1 }
    }
}
