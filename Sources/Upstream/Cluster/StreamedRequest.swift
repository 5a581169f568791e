import Bytes
import Cluster
import Forwarding
import RESP
import Routing

/// A request with one key that is too large to hold. It passes in pieces to the master of its key, over a link for itself.
///
///     connecting ──▶ locating, at a node of a Redis Cluster ──▶ sending ──▶ over: the rest of the request is skipped
///         ▲                  │ redirected
///         └──────────────────┘
///
/// It cannot be sent twice. So a node is first asked for the key, and a refusal after that is final.
final class StreamedRequest: UpstreamLinkOwner {
    /// Size from which on a request is not read whole, in bytes.
    static let bytesMin = 8 << 20

    enum Outcome {
        case reply([UInt8])
        case failed(SealedVerdict)
    }

    private enum Phase {
        case connecting, locating, sending
        case over(Outcome)
    }

    /// The place of its answer in the session.
    let place: Int
    private unowned let connection: ClusterConnection
    /// As the client knows it, and as the server does.
    private let key: (full: [UInt8], short: [UInt8])
    /// The request up to the end of its key as the server gets it, and how many of the client's bytes that replaces.
    private var head: (bytes: [UInt8], replacedCount: Int)?
    private var phase = Phase.connecting
    private var link: UpstreamLink?
    private var scanner = RequestScanner()
    private var framer = ReplyFramer(nestingDepthMax: 128)
    private var reply: [UInt8] = []
    /// The node that a redirection has named, and whether the slot is only on its way there.
    private var redirection: (node: ClusterMap.Node, isAsking: Bool)?
    private var skippedReplyCount = 0
    private var waitingSince: Int?
    private(set) var isReadWhole = false

    /// Returns nil if the incomplete request that begins with `bytes` is to be read whole.
    init?(_ bytes: Span<UInt8>, _ scanner: RequestScanner, _ connection: ClusterConnection) {
        let (map, context) = (connection.server.map, connection.context)
        guard scanner.announcedBytes >= Self.bytesMin, !map.hasFaults, let frame = scanner.incompleteHead, !frame.second.isEmpty else { return nil }
        let (name, key) = (bytes.extracting(frame.name), bytes.extracting(frame.second))
        guard let row = map.commands.table.place(of: name, second: key), context.kinds.kind(at: row, name, second: key) == .plain,
            map.commands.hasOneKey(at: row, argumentCount: frame.argumentCount)
        else { return nil }
        let route = Plan(key: key, row: row, map)?.route(in: map)
        // A mirror needs the whole request, unless that is more than it would take anyway.
        guard route?.mirrors.isEmpty != false || scanner.announcedBytes > context.settings.mirrorBufferBytes else { return nil }
        for mirror in route?.mirrors ?? [] where context.pools.indices.contains(mirror.pool) {
            context.pools[mirror.pool].counters.mirrorDropped += 1
        }
        connection.server.routeTally.count(bytes, frame, at: row, map.commands)

        let full = [UInt8](key)
        self.key = (full, Array(full.dropFirst(route?.removesPrefix == true ? route?.prefix.count ?? 0 : 0)))
        var rewritten = [UInt8](bytes.extracting(0..<(frame.name.upperBound + 2)))
        self.key.short.withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &rewritten) }
        head = (rewritten, frame.second.upperBound + 2)
        self.connection = connection
        place = connection.session.expect()
    }

    /// Nil until the whole request is read and its fate is known.
    var outcome: Outcome? { if isReadWhole, case .over(let outcome) = phase { outcome } else { nil } }

    /// Whether nothing tells when ``proceed()`` can go on.
    var needsRetry: Bool { if case .connecting = phase { link == nil } else { false } }

    var takesInput: Bool {
        switch phase {
        case .connecting, .locating: false
        case .sending: !isReadWhole && link.map { $0.unsentBytes <= $0.pool.bufferBytes } == true
        case .over: !isReadWhole
        }
    }

    /// Sends or skips the next bytes of the request. Returns how many of `bytes` it has used.
    func take(_ bytes: UnsafeRawBufferPointer) -> Int {
        let count: Int
        if case .complete(let frame) = scanner.scan(bytes.bindMemory(to: UInt8.self).span, limits: .checkedBefore) {
            (count, isReadWhole) = (frame.byteCount, true)
        } else {
            count = scanner.passableBytes(of: bytes.count)
            scanner.passed(count)
        }
        guard case .sending = phase, let link else { return count }
        let head = head.take()
        if let head { link.send(head.bytes) }
        link.send(UnsafeRawBufferPointer(rebasing: bytes[(head?.replacedCount ?? 0)..<count]))
        return count
    }

    /// Opens the link once everything before the request is answered, and there is a master.
    func proceed() {
        guard needsRetry, connection.session.unansweredCount <= 1 else { return }
        let (map, context) = (connection.server.map, connection.context)
        let since = waitingSince ?? context.loop.nowMilliseconds
        waitingSince = since
        guard context.loop.nowMilliseconds - since <= map.holdMilliseconds ?? connection.pool.holdMilliseconds else {
            return end(.failed(.notExecuted))
        }
        let full = key.full
        let master = map.master(of: full.span)
        guard let node = redirection?.node ?? master else { return }
        guard context.pools.indices.contains(node) else { return end(.reply(ClusterReply.noRoute)) }
        guard let state = connection.state(at: context.pools[node]) else { return }
        link = context.pools[node].link(carrying: state, mayCallScripts: false, for: self)
        // Redis keeps the memory for a large request as long as the connection.
        link?.isSpent = true
        if let link, link.isReady { begin(on: link) }
    }

    /// Ends the link of a client that has left. A whole request still runs.
    func stop() { if isReadWhole { link.take()?.release() } else { link.take()?.discard() } }

    private func begin(on link: UpstreamLink) {
        guard link.pool.settings.isClusterNode else { return beginSending(on: link) }
        phase = .locating
        sendAsking(on: link)
        link.send(OwnCommand.encode("EXISTS", [key.short]))
    }

    private func beginSending(on link: UpstreamLink) {
        phase = .sending
        sendAsking(on: link)
        link.pool.tally.sentRun(1, reads: 0)
        if link.pool.cluster == nil, let client = connection.client { connection.context.writes[client].wrote(to: link.pool.master) }
    }

    private func sendAsking(on link: UpstreamLink) {
        guard redirection?.isAsking == true else { return }
        link.send(OwnCommand.encode("ASKING"))
        skippedReplyCount += 1
    }

    private func answered(_ reply: [UInt8], on link: UpstreamLink) {
        let isRefusal = link.pool.settings.isClusterNode ? NotMasterReply.isOfClusterNode(reply.span) : NotMasterReply.matches(reply.span)
        if isRefusal { connection.mapIsDoubted() }
        guard case .locating = phase else {
            if isRefusal, !link.pool.settings.isClusterNode {
                connection.context.masterDenied(link.pool, isReadOnly: NotMasterReply.isReadOnly(reply.span))
            }
            return end(isRefusal ? .failed(.notExecuted) : .reply(reply))
        }
        guard isRefusal else { return beginSending(on: link) }
        switch Redirection(reply.span) {
        case .moved(_, let host, let port):
            redirection = connection.server.map.node(host: host, port: port, asked: link.pool.index).map { ($0, false) }
        case .ask(_, let host, let port): redirection = connection.server.map.node(host: host, port: port, asked: link.pool.index).map { ($0, true) }
        case .tryAgain, .unavailable, nil: redirection = nil
        }
        self.link.take()?.release()
        phase = .connecting
    }

    private func end(_ outcome: Outcome) {
        link.take()?.discard()
        phase = .over(outcome)
    }

    // MARK: UpstreamLinkOwner

    var client: RequestLedger.Owner? { connection.owner }

    func linkBecameReady(_ link: UpstreamLink) {
        begin(on: link)
        connection.proceed()
    }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        // A node that redirects is not asked again at once.
        defer { if needsRetry { connection.proceedLater() } else { connection.proceed() } }
        var start = 0
        while start < bytes.count, link === self.link {
            switch framer.advance(bytes.bindMemory(to: UInt8.self).span, from: start) {
            case .incomplete: return reply.append(contentsOf: bytes[start...])
            case .malformed: return end(.failed(.unknown))
            case .reply(_, let next):
                let whole = exchange(&reply, with: []) + bytes[start..<next]
                start = next
                if skippedReplyCount > 0 { skippedReplyCount -= 1 } else { answered(whole, on: link) }
            }
        }
    }

    func linkDrained(_ link: UpstreamLink) { connection.proceed() }

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        (self.link, redirection, skippedReplyCount, reply, framer) = (nil, nil, 0, [], ReplyFramer(nestingDepthMax: 128))
        switch (phase, reason) {
        case (.sending, _): end(.failed(isReadWhole && link.unsentBytes == 0 ? .unknown : .notExecuted))
        case (_, .handshake(.refused(let words))), (_, .handshake(.authentication(let words))): end(.reply(Array("-\(words)\r\n".utf8)))
        default: phase = .connecting
        }
        connection.proceedLater()
    }
}
