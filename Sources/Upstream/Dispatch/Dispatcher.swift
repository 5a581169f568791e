import Bytes
import EventLoop
import Forwarding
import Routing

/// Chooses the link for one client's whole requests, lets the client wait for one, and takes back what a link has not answered. Every
/// frontend has one for each client.
///
///     no routes ─────────────────────────────────────────▶ shared link of the pool
///     a ``Plan`` with one server that takes them verbatim ──▶ shared link of that server ──refused or lost──┐
///     any other requests behind routes or a cluster ────────▶ the pool's link to a `ClusterConnection` ◀────┘
///     may block, or must be alone ──────────────────────────▶ dedicated link
///
/// A client has requests in flight on one link at a time, so they keep their order.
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
        let isProven: Bool

        public init(_ owner: RequestLedger.Owner, identity: Int, database: Int, protocolVersion: Int = 2, inFlight: Int, isProven: Bool) {
            (self.owner, self.identity, self.database, self.protocolVersion) = (owner, identity, database, protocolVersion)
            (self.inFlight, self.isProven) = (inFlight, isProven)
        }

        var state: SessionState { SessionState(identity: identity, database: database, protocolVersion: protocolVersion) }
    }

    public enum Answer {
        case ready(SharedLink)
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
        /// See ``RepeatedRequests/wereLost``.
        case repeatsWereLost
    }

    // Every idle client has these, so they are small.
    public private(set) var link: SharedLink?
    private var waitingSince = ShortStamp(0)
    public private(set) var wait = Wait.none
    /// For how many more calls no server's link is tried. A change of link costs a round trip, so it must be rare.
    private var detourCount: UInt8 = 0
    /// See ``RepeatedRequests/count``.
    private var repeatCount: UInt8 = 0
    private var flags = Flags<Flag>()

    public init() {}

    // MARK: Links

    /// Returns the link for requests that may share one. They must be submitted if it is ready.
    ///
    /// - Parameters:
    ///   - reads: how many of them only read.
    ///   - hasMore: whether the client has sent further requests.
    ///   - command: the only one, if it has been read.
    public mutating func link(
        for requests: Span<UInt8>, _ unit: Plan.Unit, reads: Int, hasMore: Bool = false, known command: Plan.Command? = nil, at pool: UpstreamPool,
        for client: Client
    ) -> Answer {
        guard let cluster = pool.cluster else { return sharedLink(at: pool, for: client) }
        if let link = serverLink(for: requests, unit, reads: reads, hasMore: hasMore, command, cluster, client) { return .ready(link) }
        guard case .commands = unit else { return .needsDedicatedLink }
        return sharedLink(at: pool, for: client)
    }

    /// Returns the shared link of `pool` itself.
    public mutating func sharedLink(at pool: UpstreamPool, for client: Client) -> Answer {
        let isNewcomer = pool.context.isNewcomer(client)
        if let link, link.pool === pool, link.isForNewcomers == isNewcomer, link.serves(client) { return link.hasRoom ? .ready(link) : .full(link) }
        return anotherSharedLink(at: pool, client, isNewcomer: isNewcomer)
    }

    /// Returns any shared link that would take a request, which shows that Redis serves the client and that the master is not in doubt.
    public mutating func acceptingLink(at pool: UpstreamPool, for client: Client) -> SharedLink? {
        if let link, link.serves(client), pool.hasRoute { return link }
        return switch sharedLink(at: pool, for: client) {
        case .ready(let link), .full(let link): link
        default: nil
        }
    }

    @inline(never) private mutating func anotherSharedLink(at pool: UpstreamPool, _ client: Client, isNewcomer: Bool) -> Answer {
        let answer = pool.sharedLinks.link(carrying: client.state, slot: Int(client.owner.slot), isNewcomer: isNewcomer)
        guard case .ready(let next) = answer, client.inFlight == 0 || next === link else {
            return client.inFlight > 0 ? .awaitsReplies : Answer(refusal: answer) ?? (answer.isExhausted ? .exhausted : .awaitsLink)
        }
        change(to: next, client.owner)
        if repeatCount > 0 { next.repeats = RepeatedRequests(count: Int(exchange(&repeatCount, with: 0)), wereLost: flags[.repeatsWereLost]) }
        return next.hasRoom ? .ready(next) : .full(next)
    }

    /// Returns a link for one request or transaction alone.
    public mutating func dedicatedLink(_ use: DedicatedUse, at pool: UpstreamPool, for client: Client) -> Answer {
        guard client.inFlight == 0 else { return .awaitsReplies }
        // Otherwise a link that the server refuses would be opened again at once, without end.
        if use.isRerun, pool.access.hasChanged(for: client.identity) { return .accessChanged }
        // If Redis refuses a shared link of this kind, it will refuse this one as well.
        if let refusal = Answer(refusal: pool.sharedLinks.link(carrying: client.state, slot: Int(client.owner.slot))) { return refusal }
        if link.map({ $0.use == use && !$0.isGone && $0.carries(client) }) != true {
            change(to: nil, client.owner)
            link = pool.dedicatedLinks.link(use, carrying: client.state)
        }
        guard let link, link.isReady else { return .awaitsLink }
        return .ready(link)
    }

    /// Returns the shared link of the one server that takes the requests verbatim; nil if there is none now.
    private mutating func serverLink(
        for requests: Span<UInt8>, _ unit: Plan.Unit, reads: Int, hasMore: Bool, _ command: Plan.Command?, _ cluster: ClusterServer, _ client: Client
    ) -> SharedLink? {
        guard detourCount == 0 else {
            detourCount -= 1
            return nil
        }
        guard cluster.lendsServerLinks(to: client), client.inFlight == 0 || isAtServer(of: cluster.pool) else { return nil }
        let map = cluster.map
        // A node of a Redis Cluster may refuse one request and run the next, which would then overtake it.
        let keepsOrder = map.isAcrossPools || unit == .commands(1) && client.inFlight == 0 && !hasMore
        let awaitsWrite = client.inFlight > 0 && flags[.awaitsWrite]
        guard keepsOrder, let plan = Plan(requests, unit, map, known: command), plan.isVerbatim,
            let server = cluster.server(for: plan, unit, onlyReads: reads == unit.count, awaitsWrite: awaitsWrite, client.owner),
            client.inFlight == 0 || server === link?.pool
        else {
            if client.inFlight > 0 { detourCount = .max }
            return nil
        }
        guard let next = readyLink(of: server, client) else { return nil }
        change(to: next, client.owner)
        flags[.awaitsWrite] = awaitsWrite || map.hasReplicas && (plan.replicaReads != .all || unit != .commands(unit.count))
        cluster.routeTally.count(requests, unit, plan)
        server.tally.sentRun(unit.count, reads: reads)
        return next
    }

    private func readyLink(of server: UpstreamPool, _ client: Client) -> SharedLink? {
        let isNewcomer = server.context.isNewcomer(client)
        if let link, link.pool === server, link.isForNewcomers == isNewcomer, link.serves(client), link.hasRoom { return link }
        guard client.inFlight == 0, let next = server.sharedLinks.readyLink(carrying: client.state, for: client.owner, isNewcomer: isNewcomer) else {
            return nil
        }
        next.servesOtherPools = true
        return next
    }

    /// Sends an MGET in parts to the nodes of a Redis Cluster. Returns false if it is to be sent like any other request.
    public mutating func split(_ request: Span<UInt8>, at pool: UpstreamPool, for client: Client, _ connection: any SplitReadClient) -> Bool {
        guard let cluster = pool.cluster, detourCount == 0, client.inFlight == 0, client.isProven, cluster.lendsServerLinks(to: client),
            cluster.split(request, client.state, for: connection, client.owner)
        else { return false }
        change(to: nil, client.owner)
        return true
    }

    private func isAtServer(of pool: UpstreamPool) -> Bool { link.map { $0.pool !== pool } ?? false }

    private mutating func change(to next: SharedLink?, _ owner: RequestLedger.Owner) {
        guard next !== link else { return }
        detach()?.clientLeft(owner, awaiting: 0)
        link = next
    }

    /// Gives up the link. The caller tells it ``SharedLink/clientLeft(_:awaiting:)``, which may call back into the client.
    public mutating func detach() -> SharedLink? {
        flags[.awaitsWrite] = false
        return link.take()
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
            if !pool.hasRoute { pool.counters.clientsHeld += 1 }
        }
        if wait != .link { wait = awaited }
        pool.addWaiter(waiter)
    }

    public mutating func stopWaiting(at pool: UpstreamPool, _ waiter: any MasterWaiter) {
        wait = .none
        pool.removeWaiter(waiter)
    }

    /// Returns whether the client has waited so long for a link that its requests are refused.
    public func isOverdue(at pool: UpstreamPool, now: Int) -> Bool { wait == .link && waitingSince.milliseconds(until: now) >= pool.holdMilliseconds }

    // MARK: Replies, and requests without one

    /// Notes that replies have arrived. Call it before the client gets them.
    public func repliesArrived(at pool: UpstreamPool, for owner: RequestLedger.Owner) {
        // The time of the turn may be from before the master ran what it has answered.
        if flags[.awaitsWrite] { pool.cluster?.reads(of: owner).wrote(at: MonotonicClock.nowMilliseconds()) }
    }

    /// Whether requests have returned from a server's link, so that the pool's own link, which needs no waiting for, takes them.
    public var hasRepeats: Bool { repeatCount > 0 }

    /// Gives up the link from which all requests in flight have returned. Returns what becomes of each.
    public mutating func recover(_ requests: [ReturnedRequest], at pool: UpstreamPool, for owner: RequestLedger.Owner) -> [ReturnedRequest] {
        // A write may have run although its reply is lost.
        repliesArrived(at: pool, for: owner)
        let isOfPool = link?.pool === pool
        change(to: nil, owner)
        guard !isOfPool else { return requests }
        // From here on a `ClusterSession` decides where they run, and how often.
        (detourCount, repeatCount, flags[.repeatsWereLost]) = (.max, UInt8(clamping: requests.count(where: \.isToRun)), false)
        return requests.map {
            guard case .rerun(let request) = $0 else { return $0 }
            flags[.repeatsWereLost] = true
            return .resend(request)
        }
    }

    /// Does the same for a request that its server has refused, and for the reads behind it.
    ///
    /// - Parameter inFlight: the number of all of these.
    public mutating func recover(refused request: [UInt8], inFlight: Int, at pool: UpstreamPool, for owner: RequestLedger.Owner) -> [ReturnedRequest]
    {
        recover([.resend(request)] + (inFlight > 1 ? link?.takeBackReads(of: owner, count: inFlight - 1) ?? [] : []), at: pool, for: owner)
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

extension SharedLinkAnswer {
    fileprivate var isExhausted: Bool { if case .exhausted = self { true } else { false } }
}

extension SharedLink {
    fileprivate func carries(_ client: Dispatcher.Client) -> Bool {
        state.identity == client.identity && state.database == client.database && state.protocolVersion == client.protocolVersion
    }

    /// Returns whether `client` may add requests to those of others.
    @inline(__always) fileprivate func serves(_ client: Dispatcher.Client) -> Bool { !isDedicated && isAccepting && carries(client) }
}

extension LoopContext {
    /// Returns whether `client` is kept apart from those whose replies are known to be of usual size.
    @inline(__always) fileprivate func isNewcomer(_ client: Dispatcher.Client) -> Bool { !client.isProven && newcomers.isCautious }
}
