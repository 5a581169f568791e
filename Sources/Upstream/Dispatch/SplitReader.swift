import Bytes
import Cluster
import Forwarding
import Observability

/// A client whose MGET a ``SplitReader`` runs.
public protocol SplitReadClient: AnyObject {
    /// Receives the whole reply, which is valid during the call only.
    func splitReadAnswered(_ reply: UnsafeRawBufferPointer)
    /// The request must be sent again, as any other.
    func splitReadFailed(_ request: ReturnedRequest)
}

/// Runs one ``SplitRead`` at a time on the nodes' shared links.
///
///     spare ──▶ reading ──all values have come──▶ spare
///                  └──anything else──▶ removed from the loop, so that the remaining replies go to nobody
final class SplitReader: FrontConnection {
    /// More are not kept for the next commands.
    private static let sparesMax = 64

    let pool: UpstreamPool
    private let server: ClusterServer
    private let owner: RequestLedger.Owner
    private var read = SplitRead()
    private var request: [UInt8] = []
    private var links: [SharedLink] = []
    private var client: (connection: any SplitReadClient, owner: RequestLedger.Owner)?
    private var sentAt = 0

    fileprivate init(_ server: ClusterServer) {
        (self.server, pool) = (server, server.pool)
        owner = pool.context.clients.reserve(countsAsClient: false)
        pool.context.clients.fill(owner, self)
    }

    /// Returns false, and sends nothing, unless every node can take its part now.
    fileprivate func send(_ request: Span<UInt8>, _ state: SessionState, for connection: any SplitReadClient, _ client: RequestLedger.Owner) -> Bool {
        guard read.divide(request, server.map) else { return false }
        defer { links.removeAll(keepingCapacity: true) }
        for part in 0..<read.partCount {
            let node = read.node(of: part)
            guard pool.context.pools.indices.contains(node), let link = pool.context.pools[node].sharedLinks.readyLink(carrying: state, for: client)
            else {
                return false
            }
            links.append(link)
        }
        for (part, link) in links.enumerated() {
            read.takeRequests(of: part) { requests, count in
                link.pool.tally.sentRun(count, reads: count)
                link.submit(requests, count: count, for: owner)
            }
        }
        self.request.removeAll(keepingCapacity: true)
        self.request.append(request)
        (self.client, sentAt) = ((connection, client), pool.loop.turnStamp)
        return true
    }

    fileprivate func becomeSpare() {
        if server.spareReaders.count < Self.sparesMax { server.spareReaders.append(self) } else { _ = pool.context.clients.remove(owner) }
    }

    private func fail(_ verdict: ([UInt8]) -> ReturnedRequest) {
        guard let client = client.take() else { return }
        _ = pool.context.clients.remove(owner)
        client.connection.splitReadFailed(verdict(request))
    }

    // MARK: FrontConnection

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard read.received(bytes, completing: count, from: link.pool.index) else { return fail(ReturnedRequest.resend) }
        guard read.missingCount == 0 else { return }
        var reply = server.splitReply.takeAll()
        guard read.appendReply(to: &reply), let client = client.take() else { return fail(ReturnedRequest.resend) }
        let microseconds = pool.loop.turnStamp &- sentAt
        pool.latencies.record(microseconds)
        pool.context.noteSample(request, byteCount: request.count, microseconds, of: client.owner)
        becomeSpare()
        client.connection.splitReadAnswered(reply.readable)
        reply.consume(reply.count, retainedBytesMax: ByteBufferReserve.blockBytesMax)
        server.splitReply = reply
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) { fail(ReturnedRequest.resend) }
    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) { fail(ReturnedRequest.resend) }
    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        server.mapIsDoubted()
        fail(requests.allSatisfy { if case .resend = $0 { true } else { false } } ? ReturnedRequest.resend : ReturnedRequest.rerun)
    }

    var replyTaking: ReplyTaking { .together }
    var hasRepliesOfUsualSize: Bool { true }
    var hasEnded: Bool { client == nil }
    var front: Front? { nil }
    var service: Int { .max }
    var inFlightWhileHeld: Int { 0 }
    var bufferedBytes: Int { 0 }
    var heldBytes: Int { read.replyBytes }
    func receivesLargeReply(from link: SharedLink) {}
    func linkGaveUpWaiting(_ link: SharedLink) {}
    func drain() {}

    func sweep(now: Int) { if let client, pool.context.clients[client.owner] == nil { fail(ReturnedRequest.resend) } }

    func evict() {
        client.flatMap { pool.context.clients[$0.owner] }?.evict()
        fail(ReturnedRequest.resend)
    }
}

extension ClusterServer {
    /// Sends `request`, exactly one whole request of a client that awaits nothing, as a ``SplitRead``. Returns false if it is no such request.
    func split(_ request: Span<UInt8>, _ state: SessionState, for connection: any SplitReadClient, _ client: RequestLedger.Owner) -> Bool {
        guard SplitRead.mayTake(request, map) else { return false }
        let reader = spareReaders.popLast() ?? SplitReader(self)
        let isSent = reader.send(request, state, for: connection, client)
        if !isSent { reader.becomeSpare() }
        return isSent
    }
}
