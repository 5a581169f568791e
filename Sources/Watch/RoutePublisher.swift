import EventLoop
import Forwarding
import Logging

/// Publishes the route of one pool to all worker loops, in the order that ``FenceRound`` decides.
package final class RoutePublisher {
    private struct Place: Equatable {
        let address: SocketAddress
        let serverName: String
    }

    private let pool: Int
    private unowned let sink: any RouteSink
    private let log: Logger
    private var round: FenceRound<Place>
    private var closedAtMicroseconds = 0
    /// See ``RouteSink/open(pool:generation:to:serverName:serversID:doubts:)``.
    private var serversID = 0
    private var place: Place?
    /// Whether the next route leads to other servers. Until it opens, the present one is used, and has a history.
    private var awaitsOtherServers = false
    weak var replication: ReplicationWatch?
    /// Called before the route leads to another master, in time for a hold.
    var willOpen: (() -> Void)?

    init(pool: Int, to sink: any RouteSink, _ log: Logger) {
        self.pool = pool
        self.sink = sink
        self.log = log
        round = FenceRound(loopCount: sink.loopCount)
    }

    /// Whether every loop uses the current route.
    package var isOpen: Bool { round.isOpen }
    /// Whether there is a route, if only a held one.
    var hasPlace: Bool { place != nil }
    /// The reasons why nothing is sent although there is a route.
    package var holds: Set<Hold> { round.holds }

    /// Opens the route to `address`, unless it is open already. Returns the current generation.
    func open(_ address: SocketAddress, serverName: String) -> UInt64 {
        let next = Place(address: address, serverName: serverName)
        let isOfOtherServers = exchange(&awaitsOtherServers, with: false)
        guard exchange(&place, with: next) != next else { return round.generation }
        if isOfOtherServers { replication?.forgetHistory() }
        willOpen?()
        replication?.routeWillOpen()
        let actions = round.routed(to: next)
        // The fence comes first: nothing that ends now may let the former route be used once more.
        let isFence = { (action: FenceRound<Place>.Action) in if case .fence = action { true } else { false } }
        perform(actions.filter(isFence))
        replication?.routeOpens(to: address, serverName: serverName, generation: round.generation)
        perform(actions.filter { !isFence($0) })
        return round.generation
    }

    /// Makes every loop cut its links. Nothing is sent until the next ``open(_:serverName:)``.
    func close() {
        perform(round.closed())
        if place.take() != nil { replication?.routeClosed() }
    }

    /// Makes every loop cut its links to a master that stays the same.
    func reopen() {
        guard let place else { return }
        close()
        _ = open(place.address, serverName: place.serverName)
    }

    /// Lets every loop connect to the replica at `address`, which may be the next master.
    func prepare(for address: SocketAddress, serverName: String) { sink.prepare(pool: pool, for: address, serverName: serverName) }

    /// Makes every loop keep its links but send nothing until ``release(_:)``.
    package func hold(_ reason: Hold) { perform(round.held(reason)) }

    /// Lets every loop continue, unless there is another reason to hold commands back.
    package func release(_ reason: Hold) { perform(round.released(reason)) }

    /// Ends every hold but the operator's. Some may remain from a time when other servers or sentinels were watched.
    func releaseAll() { for hold in [Hold.unconfirmed, .promotion, .succession, .handover] { release(hold) } }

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
                sink.open(
                    pool: pool, generation: generation, to: place.address, serverName: place.serverName, serversID: serversID, doubts: doubts)
            case .suspend(let reason): sink.suspend(pool: pool, reason)
            }
        }
    }
}
