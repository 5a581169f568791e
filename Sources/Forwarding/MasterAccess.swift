/// Whether clients may send to the master of one shard: open at a place, held and why, or closed. Nothing else decides that.
///
///     what the watch says + pause, reload, rescue, move ──▶ place and holds
///
/// A hold is never set or released. It lasts for as long as the facts give it.
package struct MasterAccess<Place: Equatable>: Equatable {
    /// What the watch of a shard says. Each verdict replaces the last one, also that of a former watch.
    package struct Verdict: Equatable {
        /// Nil if there is no master.
        package var master: Place?
        /// Why that server may be the master no longer.
        package var doubts: Set<Hold>

        package init(master: Place?, doubts: Set<Hold> = []) {
            self.master = master
            self.doubts = doubts
        }
    }

    /// The result of a check that a master must pass before it gets commands.
    package enum Clearance: Equatable {
        case unneeded
        case pending
        /// Valid for one ``MasterAccess/term``, so the next master is held before anybody has heard of it.
        case granted(term: Int)

        fileprivate func covers(_ term: Int) -> Bool { self == .unneeded || self == .granted(term: term) }
    }

    package struct Facts: Equatable {
        package var verdict = Verdict(master: nil)
        package var isPaused = false
        /// Whether a reload is about to cut the links.
        package var isReloading = false
        /// Whether the target of `moves_to` has denied the move.
        package var move = Clearance.unneeded

        package init() {}
    }

    /// Nil while access is closed.
    package private(set) var place: Place?
    package private(set) var holds: Set<Hold> = []
    /// Rises whenever links may be opened to a place that has had none just before.
    package private(set) var term = 0

    package init() {}

    /// Returns the access that follows this one.
    ///
    /// - Parameter admission: whether the master has shown its data.
    package func next(given facts: Facts, admission: Clearance) -> MasterAccess {
        var next = self
        next.place = facts.verdict.master
        if next.place != nil, next.place != place { next.term += 1 }
        next.holds = facts.verdict.doubts
        if facts.isPaused { next.holds.insert(.pause) }
        if facts.isReloading { next.holds.insert(.reload) }
        if !admission.covers(next.term) { next.holds.insert(.restart) }
        if !facts.move.covers(next.term) { next.holds.insert(.move) }
        return next
    }
}
