import EventLoop
import Forwarding
import RESP

/// Which of a loop's clients are on a ``Visit``, and who its guests are.
package struct Visits {
    /// Most clients that leave between two sweeps. It bounds the time spent on moving, whatever clients do.
    fileprivate static let departuresMax = 64
    /// Most clients that are away. It bounds the time that their return takes.
    fileprivate static let awayMax = 1024
    /// A client that came back by itself stays for up to this long.
    fileprivate static let restMilliseconds = 10_000
    /// Well below the shortest `timeout` of Redis, a second.
    fileprivate static let keepAliveMilliseconds = 300
    /// A guest that is idle for this long goes home, where it takes less memory.
    package static let idleMilliseconds = 5000

    fileprivate struct Home: Equatable {
        let loop: Int
        let owner: RequestLedger.Owner
    }

    package fileprivate(set) var departuresLeft = 0
    fileprivate var groupSize = 1
    /// The host of each client that is away, and the link that it has used here.
    fileprivate var away: [RequestLedger.Owner: (host: Int, link: SharedLink?)] = [:]
    fileprivate var guests: [RequestLedger.Owner: Home] = [:]
    fileprivate var resting: Set<RequestLedger.Owner> = []
    fileprivate var restEnd = 0
}

extension LoopContext {
    private func host(of loop: Int) -> Int { isEnding ? loop : LoopGroups.host(of: loop, size: visits.groupSize) }

    /// Applies the size of ``LoopGroups``. Guests that have another host now go home.
    package func regroup(size: Int) {
        visits.groupSize = size
        for (guest, home) in visits.guests where host(of: home.loop) != index { visitor(guest)?.goHome() }
        sweepVisits(now: loop.nowMilliseconds)
    }

    /// Lets further clients leave, and keeps the links of those that have left.
    package func sweepVisits(now: Int) {
        visits.departuresLeft = host(of: index) == index ? 0 : min(Visits.departuresMax, Visits.awayMax - visits.away.count)
        if now >= visits.restEnd { (visits.resting, visits.restEnd) = ([], now + Visits.restMilliseconds) }
        for case (let owner, (_, let link?)) in visits.away where link.isUnused(since: now - Visits.keepAliveMilliseconds) && link.isAccepting {
            // MONITOR must show nothing that no client has sent.
            if link.pool.census.isMonitored { recall(owner) } else { keepAlive(link) }
        }
    }

    /// Keeps Redis from closing a link as idle: the password for a new one may no longer be valid. Unlike PING, every user may send HELLO.
    private func keepAlive(_ link: SharedLink) {
        CommandWriter.encode("HELLO", "\(link.state.protocolVersion)").withUnsafeBytes { link.submit($0, count: 1, for: .nobody) }
    }

    private func visitor(_ owner: RequestLedger.Owner) -> (any Visitor)? { clients[owner] as? any Visitor }

    // MARK: At home

    /// Returns whether a client may leave, and counts it. Clients of a cluster or of routes have state in their links, and a service
    /// that is chosen by name has another index on each loop.
    package func grantsDeparture(to owner: RequestLedger.Owner, of pool: UpstreamPool, service: Int) -> Bool {
        guard pool.cluster == nil, pool.isServing, services[service].chosenName == nil, rates == nil, !memory.isShort, !visits.resting.contains(owner)
        else { return false }
        visits.departuresLeft -= 1
        return true
    }

    /// Sends the socket of a client to this loop's host.
    package func depart(_ visit: Visit, of client: some Visitor, _ owner: RequestLedger.Owner, leaving link: SharedLink?) {
        let (home, host) = (Visits.Home(loop: index, owner: owner), host(of: index))
        visits.away[owner] = (host, link)
        visit.writes = writes[owner]
        _ = tell(host) { [visit = Handoff(visit), service = client.service, pool = client.pool.index] context in
            if let visit = visit.take() { context.receive(visit, from: home, service: service, pool: pool) }
        }
    }

    /// Calls a client back if it is away. Its host starts nothing that arrives after this call.
    package func recall(_ owner: RequestLedger.Owner) {
        guard let host = visits.away[owner]?.host else { return }
        _ = tell(host) { [home = Visits.Home(loop: index, owner: owner)] context in
            if let guest = context.visits.guests.first(where: { $0.value == home })?.key { context.visitor(guest)?.goHome() }
        }
    }

    private func cameBack(_ owner: RequestLedger.Owner, _ visit: Visit?) {
        let former = visits.away.removeValue(forKey: owner)
        guard let client = visitor(owner) else { return }
        guard let visit else { return client.closedElsewhere() }
        if former?.host == host(of: index) { visits.resting.insert(owner) }
        if !visit.writes.isEmpty { writes[owner] = visit.writes }
        client.take(visit)
    }

    // MARK: At the host

    private func receive(_ visit: Visit, from home: Visits.Home, service: Int, pool: Int) {
        // The groups or the configuration may have changed on the way.
        guard home.loop != index, host(of: home.loop) == index, services[service].pool.index == pool, let events else {
            return send(visit, to: home)
        }
        let owner = clients.reserve(countsAsClient: false)
        let guest = events.guest(for: visit.client, service: service, owner)
        clients.fill(owner, guest)
        visits.guests[owner] = home
        counters.guests += 1
        counters.visits += 1
        if !visit.writes.isEmpty { writes[owner] = visit.writes }
        guest.take(visit)
    }

    /// Removes a guest, and sends its socket home; nil if that is closed. Returns false if `owner` is no guest.
    @discardableResult
    package func removeGuest(_ owner: RequestLedger.Owner, returning visit: Visit?) -> Bool {
        guard let home = visits.guests.removeValue(forKey: owner) else { return false }
        rates?.forget(owner)
        _ = clients.remove(owner)
        counters.guests -= 1
        visit?.writes = writes[owner]
        send(visit, to: home)
        return true
    }

    private func send(_ visit: Visit?, to home: Visits.Home) {
        _ = tell(home.loop) { [visit = visit.map { Handoff($0) }] in $0.cameBack(home.owner, visit?.take()) }
    }
}
