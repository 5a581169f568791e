import Bytes
import RESP
import Sentinel

/// An arbiter that can be asked to replace a master.
protocol MasterReplacer: FailoverArbiter {
    /// Returns the servers that could take the place of `master`.
    func servers(beside master: Endpoint) -> Set<Endpoint>
    /// Asks for a failover to one of `successors`, the best first, if one could succeed now.
    ///
    /// - Parameter done: gets why no failover has begun; nil if one has.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void)
}

extension MasterWatch: MasterReplacer {
    func servers(beside master: Endpoint) -> Set<Endpoint> { prospects.servers(beside: master).filter(agreement.knows) }

    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void) {
        sentinels.askAll()
        let mayLead = { [weak self] (sentinel: SentinelConnection) in
            guard let self, let claim = topology.master, claim.endpoint == master else { return false }
            return prospects.leaders(replacing: claim, byOneOf: Set(successors)).contains(sentinel.id)
        }
        sentinels.failOver(name, where: mayLead) { [failovers] refusal in
            if refusal == nil { failovers.noteTrouble("the master may lack writes that another server has", master: master.description) }
            done(refusal)
        }
    }
}

extension ClusterWatch: MasterReplacer {
    func servers(beside master: Endpoint) -> Set<Endpoint> {
        guard let id = nodes[master]?.id, isOwner(id) else { return [] }
        let replicas = nodes.values.filter { $0.masterID == id && $0.report?.myself?.mayFailOver != false }
        // At the start, only the master may have answered.
        let unheard = nodes[master]?.report?.nodes.filter { $0.masterID == id && $0.mayFailOver && node($0.id) == nil } ?? []
        let addresses = unheard.map { Endpoint(host: $0.host, port: port(of: $0)) }.filter(nodes.keys.contains)
        return Set(replicas.compactMap { $0.id.flatMap(node)?.endpoint } + addresses)
    }

    /// FORCE does without the master's consent, but not without the votes of the other masters. So several instances promote only one replica.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], _ done: @escaping (ServerFailure?) -> Void) {
        let successor = successors.first(where: servers(beside: master).contains).flatMap { nodes[$0] }
        guard let successor, successor.isAnswering, let interest = successor.interest else {
            return done(ServerFailure(.other, "no replica of it answers"))
        }
        interest.commands = [ScriptedQuestions.line("CLUSTER", "FAILOVER", "FORCE") { done($0.failure) }]
        interest.askAfresh()
        askArbiters()
    }
}
