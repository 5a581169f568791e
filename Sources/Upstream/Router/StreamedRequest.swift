import Bytes
import Cache
import Fanout
import Forwarding
import RESP
import Routing

/// A request that is too large to hold. It passes in pieces to the master of its keys, over a link for itself.
///
///     connecting ──▶ locating, at a node of a Redis Cluster ──▶ sending ──▶ over: the rest of the request is skipped
///         ▲                  │ redirected
///         └──────────────────┘
///
/// It cannot be sent twice. So a node is first asked for the keys, and a refusal after that is final.
final class StreamedRequest: UpstreamLinkOwner {
    /// Bytes of a whole request that are sent at a time.
    private static let sliceBytes = 512 << 10

    private enum Outcome {
        case reply([UInt8])
        case failed(RequestFailure)
    }

    private enum Phase {
        case connecting, locating, sending
        case over(Outcome)
    }

    /// The place of its answer in the session.
    private let place: Int
    private unowned let router: Router
    private var beginning: RequestBeginning
    /// The bytes that tell its keys, to be planned again after a reload.
    private let opening: (bytes: [UInt8], request: Request)
    /// See ``RequestBeginning/head``; nil once it is sent.
    private var head: (bytes: [UInt8], replacedCount: Int)?
    private var phase = Phase.connecting
    private(set) var link: UpstreamLink?
    /// What is left of the request, if it is whole already.
    private var rest: ArraySlice<UInt8> = []
    /// The opening, and a whole request until its last slice is sent.
    private var held: HeldBytes = HeldBytes()
    private var framer = ReplyFramer(nestingDepthMax: 128)
    private var reply: [UInt8] = []
    /// The node that a redirection has named, and whether the slot is only on its way there.
    private var redirection: (node: ClusterMap.Node, isAsking: Bool)?
    private var skippedReplyCount = 0
    private var waitingSince: Int?
    private var isReadWhole = false

    /// Returns nil if the incomplete request that begins with `bytes` is to be read whole.
    init?(_ bytes: Span<UInt8>, _ request: Request, byteCount: Int, _ router: Router) {
        let (map, context, frame) = (router.group.map, router.context, request.frame)
        guard byteCount >= IncompleteRequests.routedInPiecesBytes, !map.hasFaults, let row = request.row,
            let beginning = RequestBeginning(bytes, request, map, database: router.links.state.database)
        else { return nil }
        let route = beginning.route
        // A mirror needs the whole request, unless that is more than it would take anyway.
        guard route?.mirrors.isEmpty != false || byteCount > context.settings.mirrorBufferBytes else { return nil }
        for mirror in route?.mirrors ?? [] where context.pools.indices.contains(mirror.pool) {
            context.pools[mirror.pool].counters.mirrorDropped += 1
        }
        router.group.routeTally.count(bytes, frame, at: row, map.commands)
        if request.kind == .eval { router.group.scripts.evaluates([UInt8](bytes.extracting(frame.second))) }
        if request.kind.callsScript { router.loadScripts(for: bytes, request) }
        (self.router, self.beginning, head) = (router, beginning, beginning.head)
        opening = ([UInt8](bytes.extracting(0..<min(bytes.count, Self.sliceBytes))), request)
        place = router.session.expect()
        held.change(toLarge: opening.bytes.count)
    }

    var heldBytes: Int { held.count + (link?.unsentBytes ?? 0) }

    /// Plans the request again. One that is half sent to where it no longer belongs fails without having run.
    func routesChanged() {
        let bytes = opening.bytes
        let next = RequestBeginning(bytes.span, opening.request, router.group.map, database: router.links.state.database)
        switch phase {
        case .over: break
        case .sending:
            guard next?.goesSameWay(as: beginning) != true, let link else { return }
            if isReadWhole { link.pool.recall.add(link, endsBlocking: false) } else { end(.failed(.cutShort)) }
        case .connecting, .locating:
            guard let next else { return end(.failed(.cutShort)) }
            beginning = next
            head = next.head
            link?.fence()
            redirection = nil
        }
    }

    /// Answers it if the whole request is read and its fate is known. Returns whether it has.
    func finish() -> Bool {
        guard isReadWhole, case .over(let outcome) = phase else { return false }
        switch outcome {
        case .reply(let reply): router.session.complete(place, reply)
        case .failed(let failure): router.session.fail(place, failure)
        }
        return true
    }

    /// Whether nothing tells when ``proceed()`` can go on.
    var needsRetry: Bool { if case .connecting = phase { link == nil } else { false } }

    var takesInput: Bool {
        switch phase {
        case .connecting, .locating: false
        case .sending: !isReadWhole && link.map { $0.unsentBytes <= $0.pool.settings.redis.linkBufferBytes } == true
        case .over: !isReadWhole
        }
    }

    /// Sends or skips the next bytes of the request. The first ones must reach beyond its keys.
    func take(_ bytes: UnsafeRawBufferPointer, isLast: Bool) {
        isReadWhole = isLast
        guard case .sending = phase, let link else { return }
        let head = head.take()
        if let head, !head.bytes.isEmpty { link.send(head.bytes) }
        link.sendSlice(UnsafeRawBufferPointer(rebasing: bytes[(head?.replacedCount ?? 0)...]))
    }

    /// Sends a request that is whole already, a slice at a time.
    func pass(whole bytes: [UInt8]) {
        rest = bytes[...]
        held.change(toLarge: opening.bytes.count + bytes.count)
        proceed()
    }

    /// Opens the link once everything before the request is answered and there is a master, or sends more of a whole request.
    func proceed() {
        if needsRetry, router.session.unansweredCount <= 1 { connect() }
        while !rest.isEmpty, takesInput {
            let slice = rest.prefix((head?.replacedCount ?? 0) + Self.sliceBytes)
            rest = slice.count < rest.count ? rest.dropFirst(slice.count) : []
            if rest.isEmpty { held.change(toLarge: opening.bytes.count) }
            slice.withUnsafeBytes { take($0, isLast: rest.isEmpty) }
        }
    }

    private var slot: Int { beginning.slot ?? -1 }

    private func connect() {
        let context = router.context
        let map = router.group.map
        guard slot != ShardMap.noSlot else { return end(.reply(ClusterReply.noRoute)) }
        let pool = map.pool(ofSlot: slot)
        let since = waitingSince ?? context.loop.nowMilliseconds
        waitingSince = since
        let isGivenUp = router.session.masters.master(ofSlot: slot).map(router.links.isGivenUp) ?? router.links.hasGivenUpShard(inPool: pool)
        guard !isGivenUp, !router.group.recovery(ofPool: pool).isOverdue(afterMilliseconds: context.loop.nowMilliseconds - since) else {
            return end(.failed(router.pool.isOutOfFiles ? .outOfFiles : router.session.map.noMaster(for: slot)))
        }
        router.links.awaitedServer = router.session.masters.master(ofSlot: slot).map { context.pools[$0] }
        if let named = redirection?.node, !map.masters.contains(named) { redirection = nil }
        guard router.pool.hasRoute, context.pools[pool].hasRoute, let node = redirection?.node ?? router.session.masters.master(ofSlot: slot) else {
            return
        }
        let server = context.pools[node]
        link = server.links.link(
            carrying: router.group.linkState(for: router.links.state, at: server), mayCallScripts: beginning.callsScript, for: self)
        // Redis keeps the memory for a large request as long as the connection.
        link?.spend()
        if let link, link.isReady { begin(on: link) }
    }

    /// Ends the link of a client that has left. A whole request still runs.
    func stop() { if isReadWhole { link.take()?.release() } else { link.take()?.discard() } }

    private func begin(on link: UpstreamLink) {
        guard link.pool.settings.isClusterNode, !beginning.keys.isEmpty else { return beginSending(on: link) }
        phase = .locating
        sendAsking(on: link)
        link.send(OwnCommand.encode("EXISTS", beginning.keys))
    }

    private func beginSending(on link: UpstreamLink) {
        phase = .sending
        sendAsking(on: link)
        link.pool.tally.sentRun(1, reads: 0)
        if let client = router.client { router.context.writes[client].wrote(to: link.pool.master) }
        outdateCache()
    }

    private func outdateCache() { if router.context.watchedKeys != nil { KeyVersions.shared.changed(.any) } }

    private func sendAsking(on link: UpstreamLink) {
        guard redirection?.isAsking == true else { return }
        link.send(OwnCommand.encode("ASKING"))
        skippedReplyCount += 1
    }

    private func answered(_ reply: [UInt8], on link: UpstreamLink) {
        let isRefusal = link.pool.settings.isClusterNode ? NotMasterReply.isOfClusterNode(reply.span) : NotMasterReply.matches(reply.span)
        if isRefusal { router.group.mapIsDoubted(by: link.pool.index) }
        guard case .locating = phase else {
            // A script may have run, and returned these words itself.
            if beginning.callsScript {
                let isInDoubt = link.pool.settings.isClusterNode && NotMasterReply.isOfClusterNode(toScript: reply.span, isReplica: false)
                return end(isInDoubt ? .failed(.unknown) : .reply(reply))
            }
            if isRefusal, !link.pool.settings.isClusterNode {
                router.context.masterDenied(link.pool, isReadOnly: NotMasterReply.isReadOnly(reply.span))
            }
            return end(isRefusal ? .failed(router.session.map.noMaster(for: slot)) : .reply(reply))
        }
        guard isRefusal else { return beginSending(on: link) }
        redirection = Redirection(reply.span)?.next(after: link.pool.index, in: router.group.map.cluster(ofSlot: slot))
        self.link.take()?.release()
        phase = .connecting
    }

    private func end(_ outcome: Outcome) {
        phase = .over(outcome)
        if case .reply = outcome { link?.repliesArrived() }
        link.take()?.discard()
        outdateCache()
    }

    // MARK: UpstreamLinkOwner

    func linkBecameReady(_ link: UpstreamLink) {
        begin(on: link)
        router.proceed()
    }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        // A node that redirects is not asked again at once.
        defer { if needsRetry { router.proceedLater() } else { router.proceed() } }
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

    var awaitedReplyCount: Int? { if case .sending = phase { 1 } else { 0 } }

    func owedReplyCount(on link: UpstreamLink) -> Int {
        if case .sending = phase, isReadWhole, link.heldBackBytes == 0 { 1 } else { 0 }
    }

    func linkDrained(_ link: UpstreamLink) { router.proceed() }

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        (self.link, redirection, skippedReplyCount, reply, framer) = (nil, nil, 0, [], ReplyFramer(nestingDepthMax: 128))
        switch (phase, reason) {
        case (.sending, _): end(.failed(isReadWhole && link.unsentBytes == 0 ? .unknown : .cutShort))
        case (_, .handshake(.refused(let words))), (_, .handshake(.authentication(let words))): end(.reply(Array("-\(words)\r\n".utf8)))
        default: phase = .connecting
        }
        router.proceedLater()
    }
}
