import Bytes
import EventLoop
import Forwarding
import HTTP1
import Routing
import Upstream

/// One stream of an HTTP/2 connection. It gives an ``HTTPConnection`` the head of its request, and carries the body and the response.
///
///     body ──▶ delivered, or held while it is not wanted: then the client's window stays closed
///     response ──▶ accepted by the session as far as there is room
final class HTTP2Stream: StreamCarrier {
    let number: Int32
    private unowned let connection: HTTP2Connection
    var connectionOwner: RequestLedger.Owner { connection.owner }
    /// Nil once it is being served.
    private var head: AssembledHead?
    /// What serves it, and the socket of that; nil once that is closed.
    private var served: (connection: HTTPConnection, socket: StreamSocket)?
    private var socket: StreamSocket? { served?.socket }
    /// Bytes of the body that are not wanted yet.
    private var held = ByteBuffer()
    /// Whether the body ends with them.
    private var holdsEnd = false
    /// Whether the socket has the last bytes of the response.
    private(set) var isResponseComplete = false
    private var isDeliveryDue = false
    /// Since when it has been served without a byte of a response; nil if there is one, or if no other stream waits for it.
    private(set) var awaitedSince: Int?
    private var responseBytes = 0
    /// Whether Redis's reply was large, whatever the response.
    private var isReplyLarge = false

    init(_ number: Int32, _ head: AssembledHead, _ connection: HTTP2Connection) {
        (self.number, self.head, self.connection) = (number, head, connection)
    }

    /// Begins to serve the stream.
    ///
    /// - Parameter usualReplies: replies of usual size that the client has received.
    func open(_ http: HTTPLoopState, _ service: Int, of connection: RequestLedger.Owner, peer: SocketAddress?, usualReplies: UInt8) {
        let owner = http.context.clients.reserve()
        let client = HTTPConnection(http, service, .carried(self, peer: peer), owner)
        client.usualReplies = usualReplies
        if client.pool.serverGroup?.map.hasReplicas == true { http.context.reads[owner] = http.context.reads[connection] }
        http.context.clients.fill(owner, client)
        served = client.socket.map { (client, $0) }
        awaitedSince = http.context.loop.nowMilliseconds
        head.take().map(client.take)
        wantsInput()
    }

    private var isServed: Bool { head != nil || served != nil }
    /// Whether its response has no end. Such a client is bounded by its unread bytes, as over HTTP/1.
    var isListening: Bool { served?.connection.stream != nil }
    /// Memory held for received bytes.
    var heldBytes: Int { held.capacity + (head?.bytes.count ?? 0) }

    // MARK: The request

    /// Delivers bytes of the body, or holds them.
    func take(_ bytes: UnsafeRawBufferPointer) {
        guard isServed, !held.isEmpty || socket?.receive(carried: bytes) != true else { return connection.consumed(bytes.count, of: self) }
        held.append(bytes)
    }

    func bodyEnded() { if held.isEmpty, let served { served.connection.bodyEnded() } else { holdsEnd = true } }

    func wantsInput() {
        guard !held.isEmpty || holdsEnd, !exchange(&isDeliveryDue, with: true) else { return }
        connection.context.loop.atTurnEnd { [self] in
            isDeliveryDue = false
            guard socket?.takesInput == true else { return }
            let waiting = held.takeAll()
            if !waiting.isEmpty { waiting.withUnsafeBytes(take) }
            if exchange(&holdsEnd, with: false) { bodyEnded() }
        }
    }

    func reachedEnd() { socket?.carrierReachedEnd() }

    // MARK: The response

    func responseIsComplete() { isResponseComplete = true }

    func carry(_ bytes: UnsafeRawBufferPointer) -> Int {
        let count = connection.respond(bytes, on: self)
        responseBytes &+= count
        return count
    }

    /// Notes that no other stream waits for its response any longer. Returns whether one did.
    func endWait() -> Bool { awaitedSince.take() != nil }

    /// Returns what is known of the response's size after `count` more bytes.
    func size(with count: Int, isWhole: Bool) -> ReplySize {
        let bytes = responseBytes + count
        if isReplyLarge || bytes > Self.largeBytes { return .large }
        return isWhole && bytes <= Self.usualBytes ? .usual : .unknown
    }

    /// Notes that its command runs on a link of its own, where it holds up no other stream.
    func holdsUpNobody() { connection.noteNotAwaited(self) }

    func receivesLargeReply() {
        isReplyLarge = true
        connection.receivesLargeReply()
    }

    enum ReplySize { case unknown, usual, large }
    private static let usualBytes = 8 << 10
    private static let largeBytes = 64 << 10

    func hasRoom() { socket?.carrierHasRoom() }

    func carriedClosed() {
        let isWhole = isResponseComplete && socket?.unsentBytes == 0
        forget()
        connection.responseEnded(on: self, isWhole: isWhole)
    }

    /// Ends the service. Accepted bytes of the response are still sent.
    func close() {
        let last = socket
        forget()
        last?.closeCarried()
    }

    private func forget() {
        (head, served) = (nil, nil)
        connection.consumed(held.count, of: self)
        held.removeAll()
    }
}
