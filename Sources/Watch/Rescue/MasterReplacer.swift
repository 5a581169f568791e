import Bytes
import Leadership
import Observability
import RESP
import Servers

/// An arbiter that can be asked to replace a master.
protocol MasterReplacer: FailoverArbiter {
    var canBeAsked: Bool { get }
    /// When the arbiter last stood behind the master before the present one, in monotonic milliseconds.
    var predecessorBackedAt: Int { get }
    /// Returns a hash tag of the master at `context` that every instance chooses alike; nil if it has no slot.
    func commonTag(at context: WatchContext) -> String?
    /// Asks for a failover to one of `successors`, the best first, if one could succeed now.
    ///
    /// - Parameter done: gets why no failover has begun; nil if one has.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void)
    func rescueEnded(_ outcome: RescueOutcome)
}

extension MasterReplacer {
    var replacer: (any MasterReplacer)? { self }
}

extension MasterWatch: MasterReplacer {
    var canBeAsked: Bool { sentinels.monitors(of: name).contains(where: \.isAnswering) }

    func commonTag(at context: WatchContext) -> String? { "" }

    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void) {
        askArbiters()
        changes.rescue(master, byOneOf: successors, done)
    }

    func rescueEnded(_ outcome: RescueOutcome) { context.lastRescue = outcome }
}

extension ClusterWatch: MasterReplacer {
    var canBeAsked: Bool { true }
    /// No rescue follows an election, so only the master's own start counts.
    var predecessorBackedAt: Int { .min }

    func commonTag(at links: WatchContext) -> String? { nodes.values.first { $0.links === links }.flatMap { markerTag(of: $0, former: nil) } }

    /// FORCE does without the master's consent, but not without the votes of the other masters. So several instances promote only one replica.
    /// The former master follows the winner as soon as it hears of the election.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void) {
        let candidates = nodes[master]?.links.flatMap(shard(at:))?.replicas.filter(\.isCandidate).map(\.endpoint) ?? []
        let successor = successors.first(where: candidates.contains).flatMap { nodes[$0] }
        guard let successor, successor.isAnswering, let interest = successor.interest else {
            return done(ServerFailure(.other, "no replica of it answers"))
        }
        interest.commands = [ScriptedQuestions.line("CLUSTER", "FAILOVER", "FORCE") { done($0.failure) }]
        interest.askAfresh()
        expectElection(of: successor.endpoint)
    }

    func rescueEnded(_ outcome: RescueOutcome) { context.lastRescue = outcome }
}
