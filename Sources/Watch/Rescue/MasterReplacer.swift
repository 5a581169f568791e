import Bytes
import RESP
import Sentinel

/// An arbiter that can be asked to replace a master.
protocol MasterReplacer: FailoverArbiter {
    /// Asks for a failover to one of `successors`, the best first, if one could succeed now.
    ///
    /// - Parameter done: gets why no failover has begun; nil if one has.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void)
}

extension MasterReplacer {
    var replacer: (any MasterReplacer)? { self }
}

extension MasterWatch: MasterReplacer {
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void) {
        sentinels.askAll()
        let mayLead = { [weak self] (sentinel: SentinelConnection) in
            guard let self, let claim = topology.master, claim.endpoint == master else { return false }
            return prospects.leaders(replacing: claim, byOneOf: Set(successors)).contains(sentinel.id)
        }
        sentinels.failOver(self, where: mayLead) { [failovers] refusal in
            if refusal == nil { failovers.noteTrouble("the master may lack writes that another server has", master: master.description) }
            done(refusal)
        }
    }
}

extension ClusterWatch: MasterReplacer {
    /// FORCE does without the master's consent, but not without the votes of the other masters. So several instances promote only one replica.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void) {
        let candidates = nodes[master]?.links.flatMap(shard(at:))?.replicas.filter(\.isCandidate).map(\.endpoint) ?? []
        let successor = successors.first(where: candidates.contains).flatMap { nodes[$0] }
        guard let successor, successor.isAnswering, let interest = successor.interest else {
            return done(ServerFailure(.other, "no replica of it answers"))
        }
        interest.commands = [ScriptedQuestions.line("CLUSTER", "FAILOVER", "FORCE") { done($0.failure) }]
        interest.askAfresh()
        askArbiters()
    }
}
