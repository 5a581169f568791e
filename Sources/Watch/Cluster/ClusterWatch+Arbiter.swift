import Bytes
import Durability
import Observability
import Routing
import Servers

extension ClusterWatch: FailoverArbiter {
    func backing(ofMasterAt links: WatchContext, since: Int, against replica: Endpoint) -> ReplicasInStep.Backing {
        guard let id = nodeBehind(links)?.id else { return .lacking }
        let others = claims.owners.filter { $0.id != id }.compactMap { node($0.id) }
        let sightings = others.compactMap { $0.sightings[id] }
        guard !sightings.contains(where: \.isSuspected) else { return .lacking }
        // Masters hear from each other only every few seconds. A replica whose process is gone is not being promoted.
        if node(announcedAs: replica, at: links)?.interest?.observer.failure?.kind == .refused { return .reached }
        let othersNeeded = claims.owners.count / 2
        if sightings.count(where: { $0.reachedAt > since }) >= othersNeeded { return .reached }
        return others.count { $0.askedAt > since && $0.sightings[id] != nil } >= othersNeeded ? .untroubled : .lacking
    }

    func mayPromote(_ follower: Endpoint, at links: WatchContext) -> Bool? {
        nodeBehind(links)?.report?.nodes.first { !$0.isMyself && $0.host == follower.host && $0.port == follower.port }?.mayFailOver
    }

    func isStranger(_ replica: Endpoint) -> Bool { nodes[replica].map { $0.id == nil && $0.displacedID != nil } ?? false }
    func askArbiters() { for id in claims.ownerIDs where node(id)?.state.isAnswering == true { node(id)?.interest?.ask() } }
    var concerns: [WriteConcern] { WriteConcern.riskOfEmptyRestart(with: context.settings.redis).map { [$0] } ?? [] }

    func writesWereLost(_ loss: WriteLoss, at links: WatchContext) {
        context.losses.add(loss)
        failovers.lost(loss, shard: nodeBehind(links)?.id ?? "")
    }

    /// The watch may know that node by a name, or by another of its addresses.
    private func node(announcedAs replica: Endpoint, at links: WatchContext) -> Node? {
        nodeBehind(links)?.report?.nodes.first { $0.host == replica.host && $0.port == replica.port }.flatMap { node($0.id) } ?? nodes[replica]
    }
}

extension ClusterWatch: MasterReplacer {
    var canBeAsked: Bool { true }
    var isFinishingFailover: Bool { false }
    /// No rescue follows an election, so only the master's own start counts.
    var predecessorBackedAt: Int { .min }

    func commonTag(at links: WatchContext) -> String? { nodeBehind(links).flatMap { markerTag(of: $0, former: nil) } }

    /// FORCE does without the master's consent, but not without the votes of the other masters. So several instances promote only one replica.
    /// The former master follows the winner as soon as it hears of the election.
    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], isLate: Bool, _ done: @escaping (ServerFailure?) -> Void) {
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
