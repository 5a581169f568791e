/// Moves the links of all loops from one master to the next in two steps: every loop cuts its links and confirms it, and only
/// then does any loop get the new route. So no byte reaches the old master after the first one to the new master.
///
///     closed ──routed──▶ cutting ──every loop has cut──▶ open ◀──────┐
///        ▲                                                │ held      │ the last hold is released
///        └──────────────── closed, or another place ──────┴──▶ held ──┘   (links stay, nothing is sent)
///
/// `Place` identifies a master. Links stay as long as it is equal.
public struct FenceRound<Place: Equatable> {
    /// What to tell the loops, in this order.
    public enum Action {
        /// Every loop cuts its links and confirms it with ``loopFenced(_:generation:)``.
        case fence(generation: UInt64)
        /// Every loop may open links to the place. A loop that has doubted the master more often than `doubts` says ignores this,
        /// because the route is older than its last doubt. A newer one follows.
        case open(Place, generation: UInt64, doubts: [Int])
        /// Every loop keeps its links and sends nothing.
        case suspend(Hold)
    }

    private struct Loop {
        var hasCut = true
        /// The generation that it last reported to serve.
        var served: UInt64?
        /// How often it has doubted the master.
        var doubts = 0
    }

    private var loops: [Loop] { didSet { assertInvariants() } }
    /// The place that is open or about to be; nil while closed.
    private var place: Place?
    /// The number of the current round. Links of an older generation are cut.
    public private(set) var generation: UInt64 = 0
    /// Why nothing is sent although there is a master.
    public private(set) var holds: Set<Hold> = []

    public init(loopCount: Int) { loops = Array(repeating: Loop(), count: loopCount) }

    private func assertInvariants() {
        assert(loops.allSatisfy { $0.served ?? 0 <= generation }, "A loop serves a round that has not begun")
        assert(
            haveAllCut || !loops.contains { $0.served == generation }, "A loop serves the new master before all have cut their links to the old one")
    }

    private var haveAllCut: Bool { loops.allSatisfy { $0.hasCut } }

    /// Whether every loop serves clients on the current route.
    public var isOpen: Bool { place != nil && haveAllCut && holds.isEmpty && loops.allSatisfy { $0.served == generation } }

    /// Notes that the master is at `place`. Holds stay: it may be the same master at another address, whose successor is being promoted.
    public mutating func routed(to place: Place) -> [Action] {
        if self.place == place { return [] }
        let actions = closed()
        self.place = place
        return actions + openedWhenCut()
    }

    /// Notes that there is no master.
    public mutating func closed() -> [Action] {
        guard generation == 0 || place != nil else { return [] }
        place = nil
        generation += 1
        for index in loops.indices { loops[index].hasCut = false }
        return [.fence(generation: generation)]
    }

    /// Stops sending for now.
    public mutating func held(_ reason: Hold) -> [Action] {
        guard holds.insert(reason).inserted, place != nil else { return [] }
        return [.suspend(reason)]
    }

    /// Ends the hold `reason`. Others may remain.
    public mutating func released(_ reason: Hold) -> [Action] { holds.remove(reason) == nil ? [] : openedWhenCut() }

    /// Notes that a loop has cut its links in the round `generation`.
    ///
    /// - Returns: what to tell the loops if it was the last one.
    public mutating func loopFenced(_ loop: Int, generation: UInt64) -> [Action] {
        guard generation == self.generation, loops.indices.contains(loop) else { return [] }
        loops[loop].hasCut = true
        return openedWhenCut()
    }

    /// Notes which generation a loop serves; nil for none.
    public mutating func loopServes(_ loop: Int, _ generation: UInt64?) {
        if loops.indices.contains(loop) { loops[loop].served = generation }
    }

    /// Notes that a loop has stopped sending on its own, `count` times so far.
    public mutating func loopDoubted(_ loop: Int, count: Int) {
        if loops.indices.contains(loop) { loops[loop].doubts = count }
    }

    private func openedWhenCut() -> [Action] {
        guard let place, haveAllCut, holds.isEmpty else { return [] }
        return [.open(place, generation: generation, doubts: loops.map(\.doubts))]
    }
}
