import Bytes
import EventLoop
import Forwarding
import HTTP1
import HTTP2
import Observability
import Upstream

/// One HTTP/2 client: a session that handles frames, and for each stream an ``HTTPConnection`` that serves its request.
///
///     socket ──bytes──▶ session ──head, body──▶ stream ──▶ HTTPConnection
///     socket ◀──frames── session ◀──fields, body── stream ◀────────┘
///
/// It counts as one client for all limits of clients. Its streams count for memory, and are in the loop's table like clients.
final class HTTP2Connection: StreamSocketDelegate {
    /// The most bytes of frames that wait in the socket. More are created once these are sent.
    private static let outputBytesMax = 256 << 10
    /// How long other streams wait for the response of one, in milliseconds.
    private static let awaitedMilliseconds = 100

    let http: HTTPLoopState
    let service: Int
    private(set) var pool: UpstreamPool
    let owner: RequestLedger.Owner
    private let socket: StreamSocket
    private let session: HTTP2Session
    private let peer: SocketAddress?
    private var streams: [Int32: HTTP2Stream] = [:]
    /// Streams that wait for their turn. Some may have closed since.
    private var waiting = FirstInFirstOut<Int32>()
    private var isTurnDue = false
    /// Number of served streams that await the first byte of their response.
    private var awaitedCount = 0
    /// Responses of usual size since the last large one, as far as they are counted.
    private var usualReplies: UInt8 = 0
    private var isOutputDue = false
    public private(set) var hasEnded = false
    private var hasLeft = false
    private var lastActivity: Int
    /// The incomplete head, or the connection's beginning (``HTTP2Session/headUnderWay``), and since when it is awaited.
    private var headUnderWay: (stream: Int32, since: Int)?
    private var isDraining = false
    private var ending = Ending.none

    /// How the client is told to open no more streams: first without a number, because some may be in flight.
    private enum Ending { case none, announced, refusing }

    /// Returns nil if there is no memory for it.
    init?(_ http: HTTPLoopState, _ service: Int, _ socket: StreamSocket, _ owner: RequestLedger.Owner, isDraining: Bool) {
        let context = http.context
        var limits = HTTP2Limits()
        (limits.streamsMax, limits.head) = (context.settings.http.maxStreams, http.rules[service].limits)
        guard let session = HTTP2Session(limits) else { return nil }
        self.http = http
        self.service = service
        pool = context.services[service].pool
        self.socket = socket
        self.owner = owner
        self.session = session
        peer = socket.peer
        lastActivity = context.loop.nowMilliseconds
        headUnderWay = (0, lastActivity)
        context.counters.http2Connections += 1
        context.counters.http2ConnectionsTotal += 1
        socket.watermarkBytes = Self.outputBytesMax / 4
        if isDraining { drain() }
        scheduleOutput()
    }

    var context: LoopContext { http.context }

    // MARK: Input

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        guard !hasLeft else { return }
        session.receive(bytes, now: context.loop.nowMilliseconds)
        handleEvents()
        let stream = session.headUnderWay
        if stream != headUnderWay?.stream { headUnderWay = stream.map { ($0, context.loop.nowMilliseconds) } }
        scheduleOutput()
    }

    private func handleEvents() {
        let (events, bodies) = session.takeEvents()
        for event in events {
            switch event {
            case .opened(let number, let head): open(number, head)
            case .body(let number, let range): bodies[range].withUnsafeBytes { streams[number]?.take($0) ?? session.consumed($0.count, of: number) }
            case .bodyEnded(let number): streams[number]?.bodyEnded()
            case .hasRoom(let number): streams[number]?.hasRoom()
            case .closed(let number):
                guard let stream = streams.removeValue(forKey: number) else { continue }
                context.counters.http2Streams -= 1
                noteNotAwaited(stream)
                stream.close()
            }
        }
    }

    private func open(_ number: Int32, _ head: AssembledHead) {
        guard !hasLeft, !isDraining else { return session.reset(number, .refused) }
        streams[number] = HTTP2Stream(number, head, self)
        context.counters.http2Streams += 1
        waiting.append(number)
        serveWaiting()
    }

    /// Serves waiting streams, but not all at once while the size of the client's replies is unknown.
    private func serveWaiting() {
        let countMax = usualReplies >= NewcomerWindow.usualMax ? Int.max : context.newcomers.size
        while awaitedCount < countMax, !waiting.isEmpty {
            guard let stream = streams[waiting.removeFirst()] else { continue }
            awaitedCount += 1
            stream.open(http, service, of: owner, peer: peer, usualReplies: usualReplies)
            if hasEnded { stream.reachedEnd() }
        }
        if waiting.isEmpty { waiting.releaseMemory() }
    }

    /// Notes that other streams no longer wait for the first byte of this one's response.
    func noteNotAwaited(_ stream: HTTP2Stream) {
        guard stream.endWait() else { return }
        awaitedCount -= 1
        guard !waiting.isEmpty, !isTurnDue else { return }
        isTurnDue = true
        context.loop.atTurnEnd { [self] in
            isTurnDue = false
            if !hasLeft { serveWaiting() }
        }
    }

    /// As with HTTP/1.1, a client that has closed its side may still read its responses. Only subscriptions end.
    func streamReachedEnd(_ socket: StreamSocket) {
        hasEnded = true
        for stream in streams.values { stream.reachedEnd() }
        scheduleOutput()
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        close(CloseReason(reason))
        context.counters.http2Connections -= 1
        context.accounts.close(self, owner)
        context.remove(self, owner)
    }

    var origin: ClientOrigin? { ClientOrigin(front: "HTTP/2", peer: peer) }

    func facts(now: Int) -> ClientFacts? { origin?.facts(idleMilliseconds: 0, heldBytes: heldBytes) }

    private func closeStreams() {
        let all = exchange(&streams, with: [:])
        context.counters.http2Streams -= all.count
        for stream in all.values { stream.close() }
    }

    // MARK: Output

    /// Accepts as many bytes of a response as there is room for, and returns their number.
    func respond(_ bytes: UnsafeRawBufferPointer, on stream: HTTP2Stream) -> Int {
        let count = session.respond(bytes, isLast: stream.isResponseComplete, on: stream.number)
        switch stream.size(with: count, isWhole: stream.isResponseComplete && count == bytes.count) {
        case .unknown: break
        case .usual: usualReplies = min(UInt8(NewcomerWindow.usualMax), usualReplies + 1)
        case .large: usualReplies = 0
        }
        noteNotAwaited(stream)
        scheduleOutput()
        return count
    }

    func receivesLargeReply() { usualReplies = 0 }

    func responseEnded(on stream: HTTP2Stream, isWhole: Bool) {
        noteNotAwaited(stream)
        session.responseEnded(on: stream.number, isWhole: isWhole)
        scheduleOutput()
    }

    /// Notes that bytes of the stream's request were processed.
    func consumed(_ count: Int, of stream: HTTP2Stream) {
        guard count > 0, !hasLeft else { return }
        session.consumed(count, of: stream.number)
        scheduleOutput()
    }

    /// Sends the frames of the whole turn together, at its end.
    private func scheduleOutput() {
        guard !exchange(&isOutputDue, with: true) else { return }
        context.loop.atTurnEnd { [self] in sendOutput() }
    }

    private func sendOutput() {
        isOutputDue = false
        guard !hasLeft else { return }
        var hasMore = true
        while hasMore {
            hasMore = false
            while socket.unsentBytes < Self.outputBytesMax, let bytes = session.nextOutput() {
                socket.send(bytes)
                hasMore = true
            }
            // Sent frames make room for more.
            handleEvents()
        }
        // If the client does not read, it is not read from either, so that its requests do not pile up.
        if socket.unsentBytes < Self.outputBytesMax { socket.resumeReading() } else { socket.pauseReading() }
        if hasEnded, streams.isEmpty { return close(.clientClosed) }
        guard session.isOver else { return }
        if session.isCondemned { noteCondemned() }
        close(ownReason ?? (session.isCondemned ? .protocolError : ending == .none ? .requested : .shutdown), .lingering)
    }

    func streamDrained(_ socket: StreamSocket) { sendOutput() }

    private func noteCondemned() {
        guard ownReason == nil else { return }
        context.counters.protocolErrors += 1
        context.notice(
            "client disconnected: what it sends is no HTTP/2, or makes work for nothing",
            ["front": "http", "peer": "\(peer.map { "\($0)" } ?? "unknown")"])
    }

    /// Nil unless the proxy has decided to end the connection.
    private var ownReason: CloseReason?

    /// Notifies the client, and ends the connection with all its streams.
    private func end(_ reason: CloseReason) {
        ownReason = reason
        session.end()
        scheduleOutput()
    }

    private func close(_ reason: CloseReason, _ manner: ClientClosing.Manner? = nil) {
        guard !exchange(&hasLeft, with: true) else { return }
        ClientClosing(reason, manner).close(self, socket, release: closeStreams)
    }
}

// MARK: FrontConnection

extension HTTP2Connection: FrontConnection {
    var front: Front? { .http }
    func follow(_ move: ServiceMove) { pool = move.pool }
    var bufferedBytes: Int { socket.unsentBytes }
    var heldBytes: Int { socket.unsentBytes + session.waitingBytes + streams.values.reduce(0) { $0 + $1.heldBytes } }

    func evict() {
        close(.memoryLimit)
        // A connection that was closed before may still hold its output.
        socket.abortDroppingOutput()
    }

    /// The streams are drained separately, because they are in the loop's table as well.
    func drain() {
        isDraining = true
        announceEnd()
    }

    private func announceEnd() {
        guard ending == .none else { return }
        ending = .announced
        session.announceEnd()
        scheduleOutput()
    }

    func sweep(now: Int) {
        guard !hasLeft else { return }
        if !hasEnded, socket.hasPeerLeftUnread { streamReachedEnd(socket) }
        if ending == .announced {
            ending = .refusing
            session.refuseNewStreams()
            scheduleOutput()
        } else if context.isEnding {
            announceEnd()
        }
        let settings = context.settings.http
        // The rest of a head cannot arrive while nothing is read.
        if !socket.isReadingWanted { headUnderWay?.since = now }
        if let headUnderWay, now - headUnderWay.since > settings.headerTimeoutMilliseconds { return end(.headerTimeout) }
        for stream in streams.values {
            // Its command may block, and other streams do not wait for that.
            if let since = stream.awaitedSince, now - since > Self.awaitedMilliseconds { noteNotAwaited(stream) }
        }
        reviewProgress(now: now)
    }

    /// A response may only await its turn, so the progress of the whole connection counts.
    private func reviewProgress(now: Int) {
        let unread = streams.values.filter { !$0.isListening && session.waitingBytes(on: $0.number) > 0 }
        let hasOutput = !unread.isEmpty || socket.unsentBytes > 0
        let limit = hasOutput ? context.stallMilliseconds(on: .http) : context.settings.http.idleTimeoutMilliseconds
        var isOverdue: Bool { limit > 0 && now - lastActivity > limit }
        let awaitsRedis = unread.isEmpty && !streams.isEmpty
        if session.takeProgress() || awaitsRedis || (hasOutput || isOverdue) && socket.takeProgress() { lastActivity = now }
        if isOverdue, streams.isEmpty || socket.unsentBytes > 0 {
            return hasOutput ? close(.idleTimeout) : end(.idleTimeout)
        }
        // A client that has closed its side cannot open a window either.
        let opensNoWindow = hasEnded && socket.unsentBytes == 0 && !isOutputDue
        guard isOverdue || opensNoWindow, !unread.isEmpty else { return }
        if isOverdue {
            context.notice(
                "HTTP/2 responses are cancelled: their client has read nothing for http.idle_timeout", ["peer": "\(peer?.description ?? "unknown")"])
        }
        for stream in unread {
            session.reset(stream.number, .cancelled)
        }
        lastActivity = now
        scheduleOutput()
    }

    // The connection itself has no link to Redis.
    var replyTaking: ReplyTaking { .singly }
    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {}
    func receivesLargeReply(from link: SharedLink) {}
    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {}
    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) {}
    func linkGaveUpWaiting(_ link: SharedLink) {}
}
