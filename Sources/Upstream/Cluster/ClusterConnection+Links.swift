import Bytes
import Cluster
import EventLoop
import Forwarding
import Observability
import RESP
import Routing

/// The link that a ``ClusterConnection`` uses to one node.
struct NodeLink {
    let node: ClusterMap.Node
    let link: SharedLink
    /// Whether nobody else uses it.
    let isOwn: Bool
    let number: Int
    /// Whether it has the client's CLIENT TRACKING.
    var isPrepared = false
    /// Whether it has CLIENT NO-TOUCH ON.
    var isNotTouching = false
    /// See ``ClusterConnection/stateNumber``.
    var stateNumber: Int
}

extension ClusterConnection: ClusterLinks {
    /// The state that links to `pool` must have; nil if it cannot be told there.
    func state(at pool: UpstreamPool) -> SessionState? {
        var state = SessionState(database: database, protocolVersion: session.protocolVersion)
        guard let credentials else { return state }
        guard let identity = pool.identity(user: credentials.user, password: credentials.password) else { return nil }
        state.identity = identity
        return state
    }

    func isServing(_ node: ClusterMap.Node) -> Bool { context.pools.indices.contains(node) && context.pools[node].isServing }

    private func place(of node: ClusterMap.Node) -> Int? { nodeLinks.indices.first { nodeLinks[$0].node == node } }

    func canSend(to node: ClusterMap.Node) -> Bool {
        // The usual case.
        if !usesOwnLinks, let place = place(of: node), !nodeLinks[place].isOwn, nodeLinks[place].stateNumber == stateNumber,
            nodeLinks[place].link.takesMore
        {
            return true
        }
        guard context.pools.indices.contains(node) else { return false }
        let pool = context.pools[node]
        if let place = place(of: node) {
            let known = nodeLinks[place]
            let isUsable = known.isOwn ? known.link.isReady || !known.link.isGone : known.link.isAccepting
            if isUsable, known.isOwn || !usesOwnLinks, known.stateNumber == stateNumber {
                guard known.link.isReady, known.link.hasRoom else {
                    pool.addWaiter(self)
                    return false
                }
                if known.isNotTouching != isNotTouching {
                    nodeLinks[place].isNotTouching = isNotTouching
                    session.prepare(node, by: OwnCommand.encode("CLIENT", ["NO-TOUCH", isNotTouching ? "ON" : "OFF"].map { Array($0.utf8) }))
                }
                if !tracking.isEmpty, !known.isPrepared {
                    guard let requests = trackingRequests(for: node) else { return false }
                    nodeLinks[place].isPrepared = true
                    for request in requests { session.prepare(node, by: request) }
                }
                return true
            }
            // A reply on another link could overtake the awaited ones.
            guard session.awaitedCount(of: node) == 0 else { return false }
            // It may watch keys.
            if known.isOwn { known.link.spend() }
            if !tracking.isEmpty { linkWasLost(hasTracked: known.isPrepared) }
            release(known)
            nodeLinks.remove(at: place)
        }
        guard let link = newLink(to: pool) else {
            pool.addWaiter(self)
            return false
        }
        pool.removeWaiter(self)
        lastLinkNumber += 1
        nodeLinks.append(NodeLink(node: node, link: link, isOwn: usesOwnLinks, number: lastLinkNumber, stateNumber: stateNumber))
        return link.isReady && canSend(to: node)
    }

    private func newLink(to pool: UpstreamPool) -> SharedLink? {
        guard let state = state(at: pool), pool.hasRoute else { return nil }
        if usesOwnLinks {
            let link = SharedLink(pool, context, state: state, mayCallScripts: true, isOwn: true, isNew: hasLostLink)
            if link != nil { hasLostLink = false }
            if !tracking.isEmpty || session.protocolVersion == 3 { link?.listener = owner }
            return link
        }
        guard case .ready(let link) = pool.sharedLinks.link(carrying: state, slot: Int(owner.slot)) else { return nil }
        return link
    }

    func refusal(by node: ClusterMap.Node) -> [UInt8]? {
        guard context.pools.indices.contains(node), context.pools[node].hasRoute, let state = state(at: context.pools[node]) else { return nil }
        switch context.pools[node].sharedLinks.link(carrying: state, slot: Int(owner.slot)) {
        case .refused(let text): return Array("-\(text)\r\n".utf8)
        case .accessChanged: return Array("-\(UpstreamPool.wantsPassword)\r\n".utf8)
        case .ready, .waiting, .exhausted: return nil
        }
    }

    func linkNumber(of node: ClusterMap.Node) -> Int {
        nodeLinks.first { $0.node == node && !$0.link.isGone }?.number ?? 0
    }

    func send(_ requests: UnsafeRawBufferPointer, count: Int, to node: ClusterMap.Node) {
        guard let link = place(of: node).map({ nodeLinks[$0].link }), link.isReady else { return answerIsLost() }
        context.pools[node].tally.sentRun(count, reads: 0)
        if mayWrite, let client { context.writes.sent(requests, of: client, to: link.pool) }
        link.submit(requests, count: count, for: owner)
    }

    var wantsSealedVerdicts: Bool { client.flatMap { context.clients[$0] }.map { $0.front != .resp } ?? false }

    func hasWritten(to node: ClusterMap.Node) -> Bool {
        guard let client, context.pools.indices.contains(node) else { return false }
        let servers = context.pools[node].cluster?.map.masters ?? [node]
        return context.writes[client].pools.contains(where: servers.contains)
    }

    func isBetweenReplies(_ node: ClusterMap.Node) -> Bool { place(of: node).map { nodeLinks[$0].link.session.isBetweenReplies } ?? false }

    func sendWait(_ request: [UInt8], to node: ClusterMap.Node) {
        guard let link = place(of: node).map({ nodeLinks[$0].link }), link.isReady, let client else { return answerIsLost() }
        link.pool.tally.sentRun(1, reads: 0)
        request.withUnsafeBytes { link.submitWait($0, about: client, for: owner) }
    }

    var isMonitored: Bool { pool.census.isMonitored }

    func mirror(_ requests: [UInt8], count: Int, of sender: MirrorCopy.Sender, to pool: ClusterMap.Node, _ comparison: ReplyComparison?) {
        server.mirror(requests, count: count, of: sender, to: pool, comparison)
    }

    func comparison(of name: Span<UInt8>, at pool: ClusterMap.Node) -> ReplyComparison? {
        guard context.pools.indices.contains(pool), !session.commands.table.traits(of: name, second: Span()).flags.contains(.nondeterministic)
        else { return nil }
        return ReplyComparison(name) { [context] isSame, comparison in
            context.pools[pool].counters.mirrorCompared += 1
            guard !isSame else { return }
            context.pools[pool].counters.mirrorDiffering += 1
            context.notice("a mirror answers otherwise", ["mirror": "\(context.pools[pool].topology.masterName)", "command": "\(comparison.name)"])
        }
    }

    func count(_ verdict: ReturnedRequest) { pool.count(verdict) }

    var restartsScans: Bool { context.settings.failover.restartsScans }

    func mapIsDoubted() { server.mapIsDoubted() }

    /// A replica does not track keys for the client.
    var mayAskReplicas: Bool { tracking.isEmpty }

    func readServers(of master: ClusterMap.Node) -> ReadServers? { context.pools.indices.contains(master) ? context.pools[master].readChoices : nil }

    func nextTurn(at master: ClusterMap.Node) -> Int { context.pools[master].nextReadTurn() }

    func transactionRan(at node: ClusterMap.Node) {
        // A script can make up the result.
        guard context.pools.indices.contains(node), credentials == nil, !leavesTraces, !sentScripts.any else { return }
        context.pools[node].transactions.transactionRan(as: 0)
    }

    func release(_ place: NodeLink) {
        if place.isOwn {
            if leavesTraces || !tracking.isEmpty || session.isWatching { place.link.spend() }
            if sentScripts.any { place.link.noteScripts(inTransaction: sentScripts.inTransaction) }
            place.link.release()
        } else {
            place.link.clientLeft(owner, awaiting: session.awaitedCount(of: place.node))
        }
    }

    /// Returns links that nobody else may use, once nothing ties the client to them.
    private func releaseOwnLinks() {
        // What is queued for a transaction may leave traces when it runs.
        guard usesOwnLinks, session.isIdle, !session.isInTransaction, tracking.isEmpty, !isNotTouching else { return }
        for place in nodeLinks where place.isOwn { release(place) }
        nodeLinks.removeAll(where: \.isOwn)
        (usesOwnLinks, leavesTraces, sentScripts) = (false, false, (false, false))
    }

    /// Notes that the client has changed its state by `request`. Links of its own stay, because they may watch or track keys.
    func stateChanged(by request: [UInt8]) {
        stateNumber += 1
        for index in nodeLinks.indices where nodeLinks[index].isOwn && nodeLinks[index].link.isReady {
            session.prepare(nodeLinks[index].node, by: request)
            nodeLinks[index].stateNumber = stateNumber
            nodeLinks[index].link.listener = owner
            leavesTraces = true
        }
    }

    // MARK: SharedLinkUser

    var replyTaking: ReplyTaking { .marked(replyEnds) }
    var hasRepliesOfUsualSize: Bool { true }
    func receivesLargeReply(from link: SharedLink) {}
    func linkGaveUpWaiting(_ link: SharedLink) { socket?.carrierReachedEnd() }

    func node(of link: SharedLink) -> ClusterMap.Node? { nodeLinks.indices.first { nodeLinks[$0].link === link }.map { nodeLinks[$0].node } }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard let node = node(of: link) else { return }
        let session = session
        session.received(bytes, ends: replyEnds.offsets, from: node)
        // The time of the turn may be from before the master ran what it has answered.
        if server.map.hasReplicas { session.answered(by: node, at: MonotonicClock.nowMilliseconds()) }
        guard count > 0 else { return }
        guard socket != nil else { return endUnlessMirrorsWait() }
        if session.isWaiting { proceed() }
        releaseOwnLinks()
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard let node = node(of: link) else { return }
        // Nothing runs again for a client that has left.
        guard socket != nil else { return end() }
        session.refused(request, by: error.span, from: node, now: context.loop.nowMilliseconds)
        sent()
    }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        let settings = server.map.isAcrossPools ? link.pool.settings : pool.settings
        let wasBlocked = link.endedBlocked && requests.first == .unknown
        let isOfMaster = !requests.isEmpty && !link.pool.settings.isReplica
        takeBack(
            requests, replyHasBegun: replyHasBegun, from: link,
            endsClient: isOfMaster && !settings.keepsClients || wasBlocked && settings.closesBlocked)
    }

    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) { takeBack(reads, replyHasBegun: false, from: link, endsClient: false) }

    /// - Parameter endsClient: whether the settings want a RESP client disconnected. Its frontend does that, as if its own link were lost.
    private func takeBack(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink, endsClient: Bool) {
        guard let node = node(of: link) else { return }
        let hasTracked = nodeLinks.contains { $0.link === link && $0.isPrepared }
        nodeLinks.removeAll { $0.link === link }
        hasLostLink = true
        guard socket != nil else { return end() }
        if endsClient, !wantsSealedVerdicts {
            server.mapIsDoubted()
            return answerIsLost()
        }
        // A write may have run although its reply is lost.
        if server.map.hasReplicas { session.answered(by: node, at: MonotonicClock.nowMilliseconds()) }
        if !tracking.isEmpty { linkWasLost(hasTracked: hasTracked) }
        session.returned(requests, replyHasBegun: replyHasBegun, from: node, now: context.loop.nowMilliseconds)
        server.mapIsDoubted()
        sent()
    }
}

extension ClusterConnection: FrontConnection {
    var front: Front? { nil }
    var hasEnded: Bool { socket == nil }
    var service: Int { .max }
    func sweep(now: Int) {
        if socket != nil { subscriptions.follow() } else if now - busySince > pool.holdMilliseconds { end() }
    }
    func drain() {}
    var inFlightWhileHeld: Int { 0 }
    var inFlightAtHeldPools: [(pool: Int, count: Int)] {
        nodeLinks.filter { !$0.link.pool.hasRoute && !($0.isOwn && $0.link.session.mayBeBlocked) }.map {
            ($0.node, session.awaitedCount(of: $0.node))
        }
    }
    var bufferedBytes: Int { 0 }
    func evict() { socket?.carrierReachedEnd() }
}
