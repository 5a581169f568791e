import Bytes
import Cluster
import EventLoop
import Forwarding
import Routing

/// A Redis Cluster as one server, on one loop. The links of the cluster's pool connect to it, not to a socket, so that clients
/// meet what they know from a single master: each link leads to a ``ClusterConnection``, which finds the node for each command. What one
/// server takes verbatim does not come here: see ``Dispatcher``.
///
///     client ──▶ pool of the cluster ──▶ ClusterConnection ──▶ pools of the nodes ──▶ nodes
public final class ClusterServer {
    // Not counted, for the sake of speed: both outlive it.
    unowned(unsafe) let pool: UpstreamPool
    unowned(unsafe) let context: LoopContext
    /// The masters and their slots. The nodes' numbers are those of their pools.
    public private(set) var map = ClusterMap.empty
    /// Whether faults are injected into the answers.
    public var hasFaults: Bool { map.faults != nil }
    private var connections: [Int: ClusterConnection] = [:]
    public var routeTally = RouteTally()
    private var lastNumber = 0
    var spareReaders: [SplitReader] = []
    /// Where they put their replies together; empty between two uses.
    var splitReply = ByteBuffer()
    /// Links to the pools that get a copy of the clients' commands, by their numbers and the identities of the users there.
    private var mirrors: [ClusterMap.Node: [Int: MirrorLink]] = [:]
    /// What each client has read and written, by its slot in the loop's table.
    private var reads: [(generation: UInt32, history: ReadHistory)?] = []
    /// The scripts that this loop has seen in an EVAL.
    private var seenScripts = ScriptCache(bytesMax: 8 << 20)
    /// Those of all loops that the other masters may not have.
    var evaluatedScripts = EvaluatedScripts()

    init(_ pool: UpstreamPool, _ context: LoopContext) {
        self.pool = pool
        self.context = context
    }

    /// Connects a link. It is told that the connection is open at the end of the turn.
    func connect(_ link: UpstreamLink) -> StreamSocket {
        lastNumber += 1
        let connection = ClusterConnection(self, pool, context, number: lastNumber * context.loopCount + context.index + 1)
        connections[connection.number] = connection
        let socket = StreamSocket(context.loop, carrier: connection, peer: nil, delegate: link)
        connection.socket = socket
        connection.link = link
        context.loop.atTurnEnd { if !socket.isClosed { link.streamOpened(socket) } }
        return socket
    }

    func reads(of client: RequestLedger.Owner) -> ReadHistory {
        let slot = Int(client.slot)
        while reads.count <= slot { reads.append(nil) }
        if let known = reads[slot], known.generation == client.generation { return known.history }
        let history = ReadHistory()
        reads[slot] = (client.generation, history)
        return history
    }

    /// Notes on all loops that a script is sent by EVAL.
    func evaluates(_ script: [UInt8]) {
        guard map.masters.count > 1, seenScripts.insert(script) else { return }
        let (sha1, index) = (Digests.sha1(script.span), pool.index)
        evaluatedScripts.insert(script, sha1: sha1)
        context.tellOthers { if $0.pools.indices.contains(index) { $0.pools[index].cluster?.evaluatedScripts.insert(script, sha1: sha1) } }
    }

    /// Notes a change to the scripts, for this loop and for masters to come.
    func noteScriptEvent(_ event: ScriptEvent) {
        if case .flushed = event {
            seenScripts.removeAll()
            evaluatedScripts = EvaluatedScripts()
        }
        for node in map.masters where context.pools.indices.contains(node) { _ = context.pools[node].scripts.note(event) }
    }

    /// Sends `count` requests to the mirror `node`.
    func mirror(_ requests: [UInt8], count: Int, of sender: MirrorCopy.Sender, to node: ClusterMap.Node, _ comparison: ReplyComparison?) {
        guard context.pools.indices.contains(node) else { return }
        let mirror = context.pools[node]
        guard let identity = sender.credentials.map({ mirror.identity(user: $0.user, password: $0.password) }) ?? 0 else {
            mirror.counters.mirrorDropped += count
            return
        }
        if mirrors[node]?[identity] == nil {
            // The pool bounds its users, and so the links.
            for (former, link) in mirrors[node] ?? [:] where !mirror.identities.isKnown(former) {
                link.stop()
                mirrors[node]?[former] = nil
            }
            let sources = (map.masters + [pool.index]).filter(context.pools.indices.contains)
            let known = sources.flatMap { context.pools[$0].scripts.known }
            mirrors[node, default: [:]][identity] = MirrorLink(mirror, context, identity: identity, scripts: known)
        }
        mirrors[node]?[identity]?.send(requests, count: count, database: sender.database, comparison)
    }

    /// Where the masters are, or were last, in their order.
    var masterAddresses: [String] {
        map.masters.filter(context.pools.indices.contains).flatMap { context.pools[$0].masterAddresses }
    }

    func connection(_ number: Int) -> ClusterConnection? { connections[number] }

    func closed(_ connection: ClusterConnection) { connections[connection.number] = nil }

    /// Takes over a new map.
    public func mapChanged(_ map: ClusterMap) {
        let former = Set(self.map.masters)
        let mirrored = map.routes?.mirrors ?? []
        for node in former.subtracting(map.masters) where context.pools.indices.contains(node) { context.pools[node].term.masterChanged() }
        for (node, links) in mirrors where !mirrored.contains(node) {
            for link in links.values { link.stop() }
            mirrors[node] = nil
        }
        self.map = map
        routeTally.routesChanged(map.routes)
        for cache in pool.caches { cache.mastersChanged() }
        for node in map.masters where !former.contains(node) && context.pools.indices.contains(node) {
            context.pools[node].scripts.adopt(pool.scripts)
        }
        for connection in Array(connections.values) { connection.mapChanged(map) }
    }

    /// Asks for a new map, because a node has refused what the current one gives it.
    public func mapIsDoubted() { context.events?.linkFailed(pool) }
}
