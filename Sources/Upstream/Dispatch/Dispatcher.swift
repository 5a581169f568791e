import Bytes
import EventLoop
import Forwarding
import Routing

/// Chooses the link for one client's whole requests, lets the client wait for one, and takes back what a link has not answered. Every
/// frontend has one for each client.
///
///     one master, or a ``RunPlan`` with one server that takes the requests verbatim ──▶ that server's shared link
///     one master, and they may block or must be alone ──────────────────────────▶ a dedicated link
///     several servers, or anything to do on the way ────────────────────────────▶ the client's ``Router``
///
/// A client has requests in flight on one of these at a time, so they keep their order.
public struct Dispatcher {
    /// Who sends, and what a link must carry for it.
    public struct Client {
        let owner: RequestLedger.Owner
        public let identity: Int
        let database: Int
        let protocolVersion: Int
        /// Its unanswered requests.
        let inFlight: Int
        /// Whether its replies have proved to be of usual size.
        public let isProven: Bool

        public init(_ owner: RequestLedger.Owner, identity: Int, database: Int, protocolVersion: Int = 2, inFlight: Int, isProven: Bool) {
            (self.owner, self.identity, self.database, self.protocolVersion) = (owner, identity, database, protocolVersion)
            (self.inFlight, self.isProven) = (inFlight, isProven)
        }

        public var state: SessionState { SessionState(identity: identity, database: database, protocolVersion: protocolVersion) }
    }

    public enum Answer {
        case ready(SharedLink)
        case routed(Router)
        /// The link is right, but holds as much as it may.
        case full(SharedLink)
        /// The client's requests in flight must be answered first, because a reply on another link could overtake them.
        case awaitsReplies
        /// A link is being opened, or there is no master.
        case awaitsLink
        /// The transaction or script cannot share a link.
        case needsDedicatedLink
        /// Redis refused the link; with its error text.
        case refused(String)
        /// Redis now serves clients without a password that it refused, or the reverse.
        case accessChanged
        /// The loop has as many kinds of shared links as are allowed.
        case exhausted
    }

    /// What the pool must notify the client of.
    public enum Wait: UInt8 { case none, room, link }

    private enum Flag: UInt8 {
        /// The link has writes in flight that replicas must have before they answer the client.
        case awaitsWrite
        /// The router has a request that must be alone.
        case isAloneAtRouter
    }

    // Every idle client has these, so they are small.
    /// Nil if the client uses its router, or nothing.
    public private(set) var link: SharedLink?
    private var waitingSince = ShortStamp(0)
    public private(set) var wait = Wait.none
    /// For how many more calls no server's link is tried. A change of link costs a round trip, so it must be rare.
    private var detourCount: UInt8 = 0
    private var flags = Flags<Flag>()
    /// Its stage changes only by ``noteDeparture(of:in:_:)``.
    public var departure: Departure = Departure()

    public init() {}

    // MARK: Links

    /// Whether no other request may join those in flight.
    public var isDedicated: Bool { link?.isDedicated ?? flags[.isAloneAtRouter] }

    /// Returns the way for requests that may share a link. They must be submitted if there is one. Behind routes or a cluster, they are
    /// also in the loop's ``LoopContext/run``.
    ///
    /// - Parameters:
    ///   - reads: how many of them only read.
    ///   - hasMore: whether the client has sent further requests.
    @inlinable @inline(__always) public mutating func link(
        for requests: Span<UInt8>, _ unit: RunPlan.Unit, reads: Int, hasMore: Bool = false, at pool: UpstreamPool, for client: Client
    ) -> Answer {
        guard let group = pool.serverGroup else { return sharedLink(at: pool, for: client) }
        return link(for: requests, unit, reads: reads, hasMore: hasMore, at: pool, group, for: client)
    }

    @usableFromInline mutating func link(
        for requests: Span<UInt8>, _ unit: RunPlan.Unit, reads: Int, hasMore: Bool, at pool: UpstreamPool, _ group: ServerGroup, for client: Client
    ) -> Answer {
        if let link = serverLink(for: requests, unit, reads: reads, hasMore: hasMore, pool, group, client) { return .ready(link) }
        if case .transaction = unit, !pool.binding(of: client.owner).fansOut { return .needsDedicatedLink }
        return router(of: group, for: client)
    }

    public mutating func router(of group: ServerGroup, for client: Client) -> Answer {
        let (pool, known) = (group.pool, group.context.routers[client.owner])
        let isAdopted = known?.links.state.agrees(with: client.state) == true
        guard client.inFlight == 0 || link == nil && isAdopted && !flags[.isAloneAtRouter] else { return .awaitsReplies }
        if client.identity == SessionState.unauthenticated {
            return pool.access.verdictOnNewcomers() == .served ? .accessChanged : .refused(RedisUsers.wantsPassword)
        }
        // What belongs to a transaction waits in the router, so that none of it is refused alone.
        guard pool.hasRoute || known?.state.isEmpty == false else { return client.inFlight > 0 ? .awaitsReplies : .awaitsLink }
        if !isAdopted, client.identity != 0 || client.database != 0 {
            switch pool.acceptance(of: client.state, slot: Int(client.owner.slot)) {
            case .refused(let text): return .refused(text)
            case .waiting where group.spokesman?.isAnswering == true: return .awaitsLink
            default: break
            }
        }
        guard let router = known ?? group.router(for: client.owner), client.inFlight == 0 || router.hasRoom else { return .awaitsReplies }
        change(to: nil, client.owner)
        flags[.isAloneAtRouter] = false
        if !isAdopted { router.adopt(client.state) }
        return .routed(router)
    }

    /// Lets the next requests go to the router. Returns whether those in flight are there already.
    public mutating func takesRouterNext() -> Bool {
        detourCount = .max
        return link == nil
    }

    /// Returns the shared link of `pool` itself.
    public mutating func sharedLink(at pool: UpstreamPool, for client: Client) -> Answer {
        let isNewcomer = pool.context.isNewcomer(client)
        if let link, link.pool === pool, link.isForNewcomers == isNewcomer, link.keeps(client) {
            return hasRoom(on: link) ? .ready(link) : .full(link)
        }
        return anotherSharedLink(at: pool, client, isNewcomer: isNewcomer)
    }

    @inline(__always) private func hasRoom(on link: SharedLink) -> Bool { link.hasRoom || departure.sendsTail && link.canKeepMore }

    /// Returns whether a plain read could be sent now, which shows that Redis serves the client and that the master is not in doubt.
    public mutating func mayRead(at pool: UpstreamPool, for client: Client) -> Bool {
        guard pool.context.routers[client.owner]?.state.isEmpty != false else { return false }
        if pool.serverGroup != nil { return pool.hasRoute && client.identity >= 0 }
        if let link, link.pool === pool, link.serves(client), pool.hasRoute { return true }
        return switch sharedLink(at: pool, for: client) {
        case .ready, .full: true
        default: false
        }
    }

    @inline(never) private mutating func anotherSharedLink(at pool: UpstreamPool, _ client: Client, isNewcomer: Bool) -> Answer {
        let answer = pool.sharedLinks.link(carrying: client.state, slot: Int(client.owner.slot), isNewcomer: isNewcomer)
        guard case .ready(let regular) = answer, client.inFlight == 0 || regular === link else {
            guard client.inFlight == 0 else { return .awaitsReplies }
            if case .exhausted = answer { return .exhausted }
            return Answer(refusal: answer) ?? .awaitsLink
        }
        let next = client.inFlight == 0 ? regular.choice(for: client.owner) : regular
        change(to: next, client.owner)
        return hasRoom(on: next) ? .ready(next) : .full(next)
    }

    /// Returns the way for a scan, whose cursor must be checked against the server that the link leads to.
    public mutating func linkForScan(at pool: UpstreamPool, for client: Client) -> Answer {
        if let group = pool.serverGroup { return router(of: group, for: client) }
        switch sharedLink(at: pool, for: client) {
        case .ready(let link), .full(let link):
            guard link.knowsIssuer(slot: Int(client.owner.slot)) else { return client.inFlight > 0 ? .awaitsReplies : .awaitsLink }
            return .ready(link)
        case .exhausted: return dedicatedLink(DedicatedUse(translation: .cursor), at: pool, for: client)
        case let answer: return answer
        }
    }

    /// Returns the way for one request or transaction alone.
    public mutating func dedicatedLink(_ use: DedicatedUse, at pool: UpstreamPool, for client: Client) -> Answer {
        guard client.inFlight == 0 else { return .awaitsReplies }
        if let group = pool.serverGroup {
            let answer = router(of: group, for: client)
            if case .routed = answer { flags[.isAloneAtRouter] = true }
            return answer
        }
        // Otherwise a link that the server refuses would be opened again at once, without end.
        if use.isRerun, pool.access.hasChanged(for: client.identity) { return .accessChanged }
        // If Redis refuses a shared link of this kind, it will refuse this one as well.
        if let refusal = Answer(refusal: pool.sharedLinks.link(carrying: client.state, slot: Int(client.owner.slot))) { return refusal }
        if link.map({ $0.pool === pool && $0.role.use == use && !$0.isGone && $0.carries(client) }) != true {
            change(to: nil, client.owner)
            link = pool.dedicatedLinks.link(use, carrying: client.state)
        }
        guard let link, link.isReady else { return .awaitsLink }
        if use.translation == .cursor, !link.knowsIssuer(slot: Int(client.owner.slot)) { return .awaitsLink }
        return .ready(link)
    }

    /// Returns the shared link of the one server that takes the requests verbatim; nil if there is none now.
    private mutating func serverLink(
        for requests: Span<UInt8>, _ unit: RunPlan.Unit, reads: Int, hasMore: Bool, _ pool: UpstreamPool, _ group: ServerGroup, _ client: Client
    ) -> SharedLink? {
        guard detourCount == 0 else {
            detourCount -= 1
            return nil
        }
        // A router finds out which servers accept a user, and with `failover.connections: close` a lost link of a replica would disconnect the client.
        guard client.identity == 0, pool.hasRoute, pool.settings.keepsClients else { return nil }
        guard client.inFlight > 0 ? link != nil : group.context.routers[client.owner]?.state.isEmpty != false else { return nil }
        let (map, run) = (group.map, pool.context.run)
        // A node of a Redis Cluster may refuse one request and run the next, which would then overtake it.
        let keepsOrder = map.isRouted || unit.isOneRequest && client.inFlight == 0 && !hasMore
        let awaitsWrite = client.inFlight > 0 && flags[.awaitsWrite]
        guard keepsOrder, let plan = RunPlan(requests, run, unit, map), plan.isVerbatim,
            let server = group.server(for: requests, plan, unit, onlyReads: reads == unit.count, awaitsWrite: awaitsWrite, client),
            client.inFlight == 0 || server == link?.pool.index
        else {
            if client.inFlight > 0 { detourCount = .max }
            return nil
        }
        guard let next = readyLink(of: server, pool.context, client) else { return nil }
        change(to: next, client.owner)
        flags[.isAloneAtRouter] = false
        flags[.awaitsWrite] = awaitsWrite || map.hasReplicas && (plan.replicaReads != .all || unit != .commands(unit.count))
        group.routeTally.count(requests, run, unit, plan)
        next.pool.tally.sentRun(unit.count, reads: reads)
        return next
    }

    @inline(__always) private func readyLink(of node: ClusterMap.Node, _ context: LoopContext, _ client: Client) -> SharedLink? {
        let isNewcomer = context.isNewcomer(client)
        if let link, link.pool.index == node, link.isForNewcomers == isNewcomer, link.keeps(client), hasRoom(on: link) { return link }
        guard client.inFlight == 0,
            let next = context.pools[node].sharedLinks.readyLink(carrying: client.state, for: client.owner, isNewcomer: isNewcomer)
        else {
            return nil
        }
        next.servesOtherPools = true
        return next
    }

    private mutating func change(to next: SharedLink?, _ owner: RequestLedger.Owner) {
        guard next !== link else { return }
        detach()?.clientLeft(owner)
        link = next
    }

    /// Gives up the link. The caller tells it ``SharedLink/clientLeft(_:)``, which may call back into the client.
    public mutating func detach() -> SharedLink? {
        flags = Flags()
        return link.take()
    }

    /// Returns the memory that the client's requests take behind its frontend: on a link of its own, and in its router.
    public func heldBytes(for owner: RequestLedger.Owner, in context: LoopContext) -> Int {
        let onLink: Int = isDedicated ? link?.heldBytes ?? 0 : 0
        return onLink + (context.routers[owner]?.heldBytes ?? 0)
    }

    /// Returns what must be freed there once the client has been evicted.
    ///
    /// - Parameter ownLink: a link that the frontend keeps for the client.
    public func eviction(of owner: RequestLedger.Owner, ownLink: UpstreamLink? = nil, in context: LoopContext) -> EvictedRequests {
        EvictedRequests(links: [ownLink, isDedicated ? link?.link : nil].compactMap { $0 }, context.routers[owner])
    }

    /// Returns the verdicts on the client's `count` requests in flight, if it gives up its link and its router now.
    public func verdictsIfLeft(count: Int, of owner: RequestLedger.Owner, in context: LoopContext) -> [ReturnedRequest] {
        let last: [ReturnedRequest] = link == nil && count > 0 ? context.routers[owner]?.verdictsIfClosed.suffix(count) ?? [] : []
        return Array(repeating: .unknown, count: count - last.count) + last
    }

    /// Returns false if the client has got a part of its next reply from its link or its router, or if a fault withholds that reply.
    public func mayReplaceNextReply(of owner: RequestLedger.Owner, in context: LoopContext) -> Bool {
        if let router = context.routers[owner], router.hasBegunReply || router.withholdsNextReply { return false }
        return link?.session.ownerOfBegunReply != owner
    }

    /// Follows a reload that has given the client's service another pool or other routes. What is in flight is answered where it is.
    public mutating func follow(_ move: ServiceMove, _ waiter: any MasterWaiter) {
        link?.recall(from: move.formerMap, to: move.pool.group.map)
        guard wait != .none else { return }
        move.formerPool.waiters.remove(waiter)
        move.pool.waiters.add(waiter)
        restartWait(now: move.pool.loop.nowMilliseconds)
    }

    /// Carries out `Departure.Action.sendTail` for what is at the client's router, or goes there next.
    public func sendTail(of owner: RequestLedger.Owner, in context: LoopContext) { context.routers[owner]?.sendTail() }

    /// Makes the servers wait for a client that does not read.
    public func clientIsSlow(_ owner: RequestLedger.Owner, at pool: UpstreamPool, isOverLimit: Bool) {
        link?.waitForClient(owner, isOverLimit: isOverLimit)
        pool.context.routers[owner]?.clientIsSlow(isOverLimit: isOverLimit)
    }

    public func clientDrained(_ owner: RequestLedger.Owner, at pool: UpstreamPool) {
        link?.clientDrained(owner)
        pool.context.routers[owner]?.clientDrained()
    }

    /// Returns the requests in flight at a server of `pool` that gets no more at the moment.
    public func inFlightAtHeldServers(_ count: Int, of pool: UpstreamPool) -> [(pool: Int, count: Int)] {
        guard let link, link.pool !== pool, !link.pool.hasRoute else { return [] }
        return [(link.pool.index, count)]
    }

    // MARK: Waiting

    /// Lets the pool notify `waiter`. Only the wait for a link has a time limit.
    public mutating func wait(for awaited: Wait, at pool: UpstreamPool, _ waiter: any MasterWaiter) {
        if awaited == .link, wait != .link {
            waitingSince = ShortStamp(pool.loop.nowMilliseconds)
            pool.awaited.countAsHeld(waiter.waitingClient)
        }
        if wait != .link { wait = awaited }
        pool.waiters.add(waiter)
        if pool.server !== pool { pool.serverGroup?.follow(pool.server) }
    }

    /// Returns whether the wait for a link is one for a master, or has lasted longer than a handshake does.
    public func isHeld(at pool: UpstreamPool, now: Int) -> Bool {
        let server: UpstreamPool = pool.awaited
        let lacksMaster: Bool = server.lacksMaster || server.links.isLost || server.subscribers.holdBackCommands()
        return lacksMaster || waitingSince.milliseconds(until: now) > server.pace.graceMilliseconds
    }

    /// Lets the client's own wait count from now. An outage counts on.
    public mutating func restartWait(now: Int) { waitingSince = ShortStamp(now) }

    public mutating func stopWaiting(at pool: UpstreamPool, _ waiter: any MasterWaiter) {
        wait = .none
        pool.waiters.remove(waiter)
    }

    /// Returns whether the client, or the outage, has waited so long for a link that the client's requests are refused.
    ///
    /// - Parameter needsMaster: whether replicas cannot serve the client.
    public func isOverdue(at pool: UpstreamPool, needsMaster: Bool = false, now: Int) -> Bool {
        guard wait == .link else { return false }
        return (needsMaster ? pool.awaited : pool).isGivenUp
            || pool.awaited.recovery.isOverdue(afterMilliseconds: waitingSince.milliseconds(until: now))
    }

    // MARK: Replies, and requests without one

    /// Notes that replies have arrived. Call it before the client gets them. Without `mutating`, the call would copy the dispatcher.
    public mutating func repliesArrived(in context: LoopContext, for owner: RequestLedger.Owner) {
        // The time of the turn may be from before the master ran what it has answered.
        if flags[.awaitsWrite] { context.reads[owner].wrote(at: MonotonicClock.nowMilliseconds()) }
    }

    /// Gives up the link from which all requests in flight have returned. Behind routes or a cluster, the router gets them next.
    public mutating func linkWasLost(at pool: UpstreamPool, for owner: RequestLedger.Owner) {
        // A write may have run although its reply is lost.
        repliesArrived(in: pool.context, for: owner)
        change(to: nil, owner)
        if pool.serverGroup != nil { detourCount = .max }
    }

    /// Does the same because the server has refused a request. Returns the verdicts on that one and on the reads behind it.
    ///
    /// - Parameter inFlight: the number of all of these.
    public mutating func recover(refused request: [UInt8], inFlight: Int, at pool: UpstreamPool, for owner: RequestLedger.Owner) -> [ReturnedRequest]
    {
        defer { linkWasLost(at: pool, for: owner) }
        return [.resend(request)] + (inFlight > 1 ? link?.takeBackReads(of: owner, count: inFlight - 1) ?? [] : [])
    }
}

extension Dispatcher.Answer {
    /// Returns nil unless Redis would not serve the client.
    fileprivate init?(refusal answer: SharedLinkAnswer) {
        switch answer {
        case .refused(let text): self = .refused(text)
        case .accessChanged: self = .accessChanged
        case .ready, .waiting, .exhausted: return nil
        }
    }
}

extension SharedLink {
    fileprivate func carries(_ client: Dispatcher.Client) -> Bool {
        state.identity == client.identity && state.database == client.database && state.protocolVersion == client.protocolVersion
    }

    /// Returns whether `client` sends its next requests here without a look at other links.
    @inline(__always) fileprivate func keeps(_ client: Dispatcher.Client) -> Bool { (client.inFlight > 0 || isFirstChoice) && serves(client) }

    /// Returns whether `client` may add requests to those of others.
    @inline(__always) fileprivate func serves(_ client: Dispatcher.Client) -> Bool { !isDedicated && isAccepting && carries(client) }
}

extension LoopContext {
    /// Returns whether `client` is kept apart from those whose replies are known to be of usual size.
    @inline(__always) fileprivate func isNewcomer(_ client: Dispatcher.Client) -> Bool { !client.isProven && newcomers.isCautious }
}
