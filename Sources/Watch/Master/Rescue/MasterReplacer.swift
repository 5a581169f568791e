import Bytes
import Observability
import Servers

/// An arbiter that can be asked to replace a master.
protocol MasterReplacer: FailoverArbiter {
    var canBeAsked: Bool { get }
    /// Whether it is still at work on the failover to the present master, which must end before that is undone.
    var isFinishingFailover: Bool { get }
    /// When the arbiter last stood behind the master before the present one, in monotonic milliseconds.
    var predecessorBackedAt: Int { get }
    /// Returns a hash tag of the master at `context` that every instance chooses alike; nil if it has no slot.
    func commonTag(at context: WatchContext) -> String?
    /// Asks for a failover to one of `successors`, the best first, if one could succeed now.
    ///
    /// - Parameters:
    ///   - isLate: see ``MasterRescue/isLate``.
    ///   - done: gets why no failover has begun; nil if one has.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], isLate: Bool, _ done: @escaping (ServerFailure?) -> Void)
    func rescueEnded(_ outcome: RescueOutcome)
}

extension MasterReplacer {
    var replacer: (any MasterReplacer)? { self }
}
