import EventLoop
import Forwarding
import Logging

/// Tells all worker loops how the ``MasterAccess`` of one pool has changed, in the order that ``FenceRound`` decides.
package final class RoutePublisher {
    package struct Place: Equatable {
        let address: SocketAddress
        let serverName: String
    }

    package typealias Access = MasterAccess<Place>

    package var facts = Access.Facts() { didSet { if facts != oldValue { update() } } }
    private var access = Access()
    private var isUpdating = false
    private let pool: Int
    private unowned let sink: any RouteSink
    private let log: Logger
    private var round: FenceRound<Place>
    private var closedAtMicroseconds = 0
    /// See ``RouteSink/open(pool:generation:to:serverName:serversID:doubts:)``.
    private var serversID = 0
    /// Whether the next route leads to other servers. Until it opens, the present one is used, and has a history.
    private var awaitsOtherServers = false
    private var lastAddress: SocketAddress?
    weak var replication: ReplicationWatch?
    /// Called when the route leads to another master, before the loops hear of it.
    var masterChanged: (() -> Void)?

    init(pool: Int, to sink: any RouteSink, _ log: Logger) {
        self.pool = pool
        self.sink = sink
        self.log = log
        round = FenceRound(loopCount: sink.loopCount)
    }

    /// Whether every loop uses the current route.
    package var isOpen: Bool { round.isOpen }
    /// Whether there is a route, if only a held one.
    var hasPlace: Bool { access.place != nil }
    /// The reasons why nothing is sent although there is a route.
    package var holds: Set<Hold> { round.holds }
    var generation: UInt64 { round.generation }
    /// See ``MasterAccess/term``.
    var term: Int { access.term }

    /// Takes the verdict that the master is at `address`.
    func lead(to address: SocketAddress, serverName: String, doubts: Set<Hold> = []) {
        // A reload may name the present master anew, which then keeps its history.
        defer { awaitsOtherServers = false }
        facts.verdict = Access.Verdict(master: Place(address: address, serverName: serverName), doubts: doubts)
    }

    /// Takes the verdict that there is no master. Every loop cuts its links.
    func close() { facts.verdict = Access.Verdict(master: nil) }

    /// Makes every loop cut its links to a master that stays the same.
    func reopen() {
        let master = facts.verdict.master
        facts.verdict.master = nil
        facts.verdict.master = master
    }

    /// Lets a loop that has stopped by itself go on, as soon as nothing holds the route.
    package func resume(after hold: Hold) {
        perform(round.held(hold))
        update()
    }

    /// Publishes the access that the facts give now. Those who are told of a change may change the facts in turn.
    func update() {
        guard !exchange(&isUpdating, with: true) else { return }
        defer { isUpdating = false }
        while case let next = nextAccess, next != access {
            let hasMoved = exchange(&access, with: next).place != next.place
            // Holds begin before the place changes and end after it, so that the former master is not used once more.
            for hold in next.holds.sorted(by: { $0.rawValue < $1.rawValue }) { perform(round.held(hold)) }
            if hasMoved { publish(next.place) }
        }
        for hold in round.holds.subtracting(access.holds) { perform(round.released(hold)) }
    }

    private var nextAccess: Access { access.next(given: facts, admission: replication?.clearance ?? .unneeded) }

    private func publish(_ place: Place?) {
        guard let place else {
            perform(round.closed())
            replication?.routeClosed()
            return
        }
        if exchange(&awaitsOtherServers, with: false), place.address != lastAddress { replication?.forgetHistory() }
        lastAddress = place.address
        let actions = round.routed(to: place)
        let isFence = { (action: FenceRound<Place>.Action) in if case .fence = action { true } else { false } }
        perform(actions.filter(isFence))
        replication?.routeOpens(to: place.address, serverName: place.serverName, generation: round.generation)
        masterChanged?()
        perform(actions.filter { !isFence($0) })
    }

    /// Lets every loop connect to the replica at `address`, which may be the next master.
    func prepare(for address: SocketAddress, serverName: String) { sink.prepare(pool: pool, for: address, serverName: serverName) }

    /// Notes that the next route leads to servers that have nothing to do with the current one.
    func otherServersFollow() {
        serversID += 1
        awaitsOtherServers = true
    }

    // MARK: Reports from the loops

    package func loopFenced(_ loop: Int, generation: UInt64) {
        let actions = round.loopFenced(loop, generation: generation)
        if case .open(let place, let generation, _)? = actions.first {
            let microseconds = MonotonicClock.nowMicroseconds() - closedAtMicroseconds
            log.info("commands go to the master", metadata: ["to": "\(place.address)", "generation": "\(generation)", "fence_us": "\(microseconds)"])
        }
        perform(actions)
    }

    package func loopServes(_ loop: Int, _ generation: UInt64?) { round.loopServes(loop, generation) }
    package func loopDoubted(_ loop: Int, count: Int) { round.loopDoubted(loop, count: count) }

    private func perform(_ actions: [FenceRound<Place>.Action]) {
        for action in actions {
            switch action {
            case .fence(let generation):
                closedAtMicroseconds = MonotonicClock.nowMicroseconds()
                sink.fence(pool: pool, generation: generation)
            case .open(let place, let generation, let doubts):
                sink.open(pool: pool, generation: generation, to: place.address, serverName: place.serverName, serversID: serversID, doubts: doubts)
            case .suspend(let reason): sink.suspend(pool: pool, reason)
            }
        }
    }
}
