import Bytes
import Forwarding
import Logging
import Observability
import RESP
import Routing
import Settings
import Testing

@testable import EventLoop
@testable import Upstream

/// One loop with three pools of ``MemoryServer``s, and a fourth that routes the keys `b:…` to the second and all others to the first.
final class MemoryLoop {
    let context: LoopContext
    private(set) var servers: [MemoryServer] = []
    var routed: UpstreamPool { context.pools[3] }

    /// - Parameter hasReplica: whether the third server answers reads for the first.
    init(hasReplica: Bool = false) throws {
        let flags = [(flag: "upstream", value: "127.0.0.1:1"), (flag: "redis-warm-links", value: "0"), (flag: "redis-shared-links", value: "1")]
        let settings = try Settings.load(SettingsInput(flags: flags) { _ in [] }).settings
        let log = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        context = LoopContext(try EventLoop(), index: 0, of: 1, settings, log, post: { _ in }, postToLoop: { _, _ in })
        for index in 0...3 {
            var upstream = UpstreamSettings(settings)
            upstream.isReplica = hasReplica && index == 2
            context.pools.append(UpstreamPool(context, index: index, name: "pool\(index)", settings: upstream, tls: nil, ServerCensus()))
            context.knownLinkIDs.append(KnownLinkIDs())
        }
        servers = context.pools.prefix(3).map(MemoryServer.init)
        routed.leadToGroup()
        let routes = KeyRoutes([.init(prefix: Array("b:".utf8), pool: 1, removesPrefix: false), .init(prefix: [], pool: 0, removesPrefix: false)])
        routed.serverGroup?.rulesChanged(RoutingRules(routes, hasReplicas: hasReplica))
        if hasReplica {
            let replica = ReadServers.Replica(node: 2, isConnected: true, coveredUntil: 1)
            context.pools[0].readServersChanged(ReadServers(.preferReplica, isConsistent: true, replicas: [replica]))
        }
        for pool in context.pools {
            try open(pool)
            _ = pool.acceptance(of: SessionState(), slot: 0)
        }
        settle()
    }

    func open(_ pool: UpstreamPool, generation: UInt64 = 1) throws {
        let address = SocketAddress(try #require(IPAddress("127.0.0.1")), port: 1)
        pool.open(MasterRoute(generation: generation, address: address, serverName: "", serversID: 0))
    }

    /// Lets everything happen that needs no timer.
    func settle() { for _ in 0..<10 { context.loop.turn(waiting: false) } }

    func client(of pool: UpstreamPool) -> MemoryClient {
        let client = MemoryClient(pool, context.clients.reserve())
        context.clients.fill(client.owner, client)
        _ = pool.acceptance(of: SessionState(), slot: Int(client.owner.slot))
        settle()
        return client
    }
}

/// The least that a frontend does with a dispatcher.
final class MemoryClient: FrontConnection, RouterClient, MasterWaiter {
    let pool: UpstreamPool
    let owner: RequestLedger.Owner
    var dispatcher = Dispatcher()
    var database = 0
    private var inFlight = 0
    private(set) var replies = ""
    private(set) var returned: [ReturnedRequest] = []
    /// Why requests at the router have got no reply.
    private(set) var failures: [RequestFailure] = []
    private(set) var wakeCount = 0

    var waitingClient: RequestLedger.Owner? { owner }

    init(_ pool: UpstreamPool, _ owner: RequestLedger.Owner) { (self.pool, self.owner) = (pool, owner) }

    static func encoded(_ lines: String...) -> [UInt8] { encoded(lines) }

    static func encoded(_ lines: [String]) -> [UInt8] {
        var requests: [UInt8] = []
        for line in lines { CommandWriter.append(line.split(separator: " ").map { Array($0.utf8) }, to: &requests) }
        return requests
    }

    /// Returns the name of the pool whose link has taken the requests, `router`, or the dispatcher's answer.
    @discardableResult func send(_ lines: String..., as unit: RunPlan.Unit? = nil, dedicated use: DedicatedUse? = nil) -> String {
        let requests = Self.encoded(lines)
        let client = Dispatcher.Client(owner, identity: 0, database: database, inFlight: inFlight, isProven: true)
        let reads = lines.count { $0.hasPrefix("GET") }
        pool.context.run.read(requests.span, pool.context.kinds)
        let answer =
            if let use { dispatcher.dedicatedLink(use, at: pool, for: client) } else {
                dispatcher.link(for: requests.span, unit ?? .commands(lines.count), reads: reads, at: pool, for: client)
            }
        if case .routed(let router) = answer {
            var manner = Router.Manner()
            manner.isRerun = use?.isRerun == true
            router.submit(requests.span, pool.context.run, manner)
            inFlight += lines.count
            return "router"
        }
        guard case .ready(let link) = answer else { return "\(answer)".split(separator: ".").last.map(String.init) ?? "" }
        let isTransaction = unit == .transaction(lines.count)
        requests.withUnsafeBytes { link.submit($0, count: lines.count, isTransaction: isTransaction, for: owner) }
        inFlight += isTransaction ? 1 : lines.count
        return link.pool.topology.masterName
    }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard link === dispatcher.link else { return }
        dispatcher.repliesArrived(in: pool.context, for: owner)
        receivedRouted(bytes, completing: count)
    }

    func receivedRouted(_ bytes: UnsafeRawBufferPointer, completing count: Int) {
        replies += String(decoding: bytes, as: UTF8.self)
        inFlight -= count
    }

    func requestFailed(_ failure: RequestFailure) { (failures, inFlight) = (failures + [failure], inFlight - 1) }
    func receivedMessages(_ bytes: UnsafeRawBufferPointer) { receivedRouted(bytes, completing: 0) }
    func forgetsBegunReply() -> Bool { false }
    func routerDisconnects(_ reason: CloseReason) { replies += "(disconnected)" }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        dispatcher.linkWasLost(at: pool, for: owner)
        (returned, inFlight) = (requests, 0)
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        (returned, inFlight) = (dispatcher.recover(refused: request, inFlight: inFlight, at: pool, for: owner), 0)
    }

    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) { requestsReturned(reads, replyHasBegun: false, from: link) }
    func masterMayBeReachable() { wakeCount += 1 }

    var front: Front? { .resp }
    var service: Int { 0 }
    var replyTaking: ReplyTaking { .together }
    var hasEnded: Bool { false }
    var heldBytes: Int { 0 }
    func receivesLargeReply(from link: SharedLink) {}
    func linkGaveUpWaiting(_ link: SharedLink) {}
    func giveUpWaiting(now: Int) {}
    func sweep(now: Int) {}
    func evict() {}
}
