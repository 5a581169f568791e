import Diagnosis
import EventLoop
import Forwarding
import Observability
import Sentinel
import Settings

/// Reads the state of pools from their watches and checkups, without asking a server.
package struct PoolInspector {
    /// How long a rescue stays a finding.
    private static let rescueMemoryMilliseconds = 3_600_000
    /// How long all sentinels may still name a former master.
    private static let laggingMilliseconds = 5000

    private let pools: WatchedPools
    private let moves: [MoveWatch]

    package init(_ pools: WatchedPools, moves: [MoveWatch]) {
        self.pools = pools
        self.moves = moves
    }

    /// - Parameter isFinal: whether a server that has not answered yet counts as silent.
    package func evidence(of pool: WatchedPool, isFinal: Bool = false) -> PoolEvidence {
        var evidence = PoolEvidence(
            pool.settings, pool.watch.topology, holdMilliseconds: pool.watch.holdMilliseconds ?? pool.context.settings.failover.holdMilliseconds)
        evidence.cluster = pool.watch.cluster
        evidence.outage = outage(of: pool)
        evidence.areLinksRefused = pools.areLinksRefused(of: pool)
        evidence.otherMasterNames = pool.sentinels?.names(inPlaceOf: pool.settings.masterName)
        evidence.moveProblem = moveProblem(of: pool)
        evidence.writes = pools.writeFacts(of: pool)
        if let rescue = pool.context.lastRescue, MonotonicClock.wallMilliseconds() - rescue.atMilliseconds < Self.rescueMemoryMilliseconds {
            evidence.rescue = rescue
        }
        evidence.answersUnknown = answersUnknown(pool)
        let listen = pool.context.settings.listen
        evidence.checksClientPasswords = listen.credentials != nil && !(listen.addresses + listen.tlsAddresses).isEmpty
        let routes = pool.context.settings.pools.flatMap(\.routes)
        evidence.isOnlyMirror = routes.contains { $0.mirrors.contains { $0.pool == pool.name } } && !routes.contains { $0.pool == pool.name }
        evidence.hasStandaloneRoute = pool.context.settings.hasStandaloneRoute(to: pool.settings)
        evidence.nowSeconds = MonotonicClock.wallMilliseconds() / 1000
        evidence.refusesWithoutMajority = pool.context.refusesWithoutMajority
        guard pool.checkup.hasBegun else { return evidence }
        evidence.machines = machines(of: pool)
        evidence.idleSentinels = pool.sentinels?.idlers(beside: pool.settings.masterName) ?? []
        if evidence.outage == nil { Self.noteStraySentinels(in: &evidence.topology) }
        let groups = pool.watch.shards.compactMap { pool.checkup.evidence(of: $0, pools.all[$0.pool].context, isFinal: isFinal) }
        evidence.groups = groups.sorted { $0.master.address < $1.master.address }
        evidence.leadPanel = (pool.watch as? MasterWatch)?.changes.leader?.lastPanel
        evidence.candidates = pool.checkup.evidenceOfCandidates
        evidence.sentinels = witnesses(of: pool).sorted { $0.address < $1.address }
        return evidence
    }

    /// Returns the name of each member's machine, by the member's address, as far as that can be told.
    package func machines(of pool: WatchedPool) -> [String: String] {
        let servers = pool.watch.shards.flatMap { ($0.master.map { [$0] } ?? []) + $0.replicas.map(\.endpoint) }
        var members = servers.map { (address: $0, machine: pool.context.machine(at: $0)) }
        if let watcher = pool.sentinels {
            members += watcher.monitors(of: pool.settings.masterName).map { (watcher.address(of: $0), watcher.machine(of: $0)) }
        }
        members.sort { $0.address.description < $1.address.description }
        var names: [String: String] = [:]
        for member in members { names["\(member.address)"] = members.first { $0.machine.isSame(as: member.machine) }?.machine.name }
        return names
    }

    /// Returns how many sentinels must vote for a failover; nil if none tells.
    package func votesNeeded(in pool: WatchedPool) -> Int? { witnesses(of: pool).compactMap(\.report?.votesNeeded).min() }

    /// Sentinels that have all forgotten the last failover contradict no majority, but they contradict the master that still answers.
    private static func noteStraySentinels(in topology: inout Topology) {
        guard let master = topology.master, MonotonicClock.wallMilliseconds() - topology.sinceMilliseconds > laggingMilliseconds else { return }
        for (index, sentinel) in topology.sentinels.enumerated() {
            guard let claim = sentinel.claim, claim.epoch < master.epoch, claim.endpoint != master.endpoint else { continue }
            topology.sentinels[index].isContradicting = true
        }
    }

    private func answersUnknown(_ pool: WatchedPool) -> Bool {
        let settings = pool.context.settings
        let routed = settings.pools.filter { target in pool.settings.routes.contains { $0.pool == target.name } }
        let areWritesConfirmed = (routed.isEmpty ? [pool.settings] : routed).allSatisfy(\.redis.writes.areConfirmed)
        return settings.failover.keepsConnections && !settings.failover.isDirect && !areWritesConfirmed
    }

    private func witnesses(of pool: WatchedPool) -> [PoolEvidence.Witness] {
        guard let sentinels = pool.sentinels else { return [] }
        let name = pool.settings.masterName
        let resolved = sentinels.monitors(of: name).map { sentinel in
            var witness = PoolEvidence.Witness(
                address: "\(sentinels.address(of: sentinel))", report: sentinel.isAnswering ? sentinel.reports[name] : nil,
                isInTilt: sentinel.isInTilt, trouble: sentinels.trouble(of: sentinel))
            witness.runID = sentinel.identity?.runID
            witness.certificate = pool.checkup[sentinel]?.certificate
            if sentinel.isSubscriptionForbidden { witness.missingRules = ["resetchannels", "&*", "+subscribe"] }
            if pool.checkup[sentinel]?.isFailoverForbidden == true { witness.missingRules.append("+sentinel|failover") }
            return witness
        }
        let unresolved = sentinels.unresolvedSeeds.map {
            PoolEvidence.Witness(address: "\($0)", report: nil, isInTilt: nil, trouble: "the name is not known here: see sentinel.addresses")
        }
        return resolved + unresolved
    }

    /// Returns why `pool` cannot be used; nil if it can.
    package func outage(of pool: WatchedPool) -> String? {
        let routes = pool.context.routes
        if routes.holds.contains(.move) { return moveProblem(of: pool) ?? Hold.move.reason }
        if case .unavailable(let reason) = pool.watch.topology.availability { return reason }
        let masterProblem = pool.watch.masterProblem.map { "the master \($0)" }
        if [.loading, .unreachable].contains(pool.watch.topology.masterState), pool.watch.cluster == nil { return masterProblem }
        if !routes.isOpen, routes.holds != [.pause] { return reasonForHold(of: pool) }
        if let cluster = pool.watch.cluster {
            // At the start, slots have no master only until it is heard.
            guard cluster.isComplete || cluster.unownedSlots.isEmpty else { return "not all nodes have answered yet" }
            guard cluster.shards.contains(where: \.isAnswering) else {
                return "no master of the cluster answers" + (cluster.problem.map { ": \($0)" } ?? "")
            }
        }
        if !pool.watch.isAnswering { return masterProblem }
        return pools.areLinksRefused(of: pool) ? "Redis refuses the login for clients' commands: see \(pool.context.linkCredentials)" : nil
    }

    /// Speaks of a change only while one is under way: a doubt lasts for ever where no failover can come.
    private func reasonForHold(of pool: WatchedPool) -> String {
        let holds: Set<Hold> = pool.context.routes.holds
        let isChanging: Bool = !holds.isDisjoint(with: [.promotion, .handover, .succession])
        guard !isChanging, let doubt: Hold = [.restart, .unconfirmed, .reload].first(where: holds.contains) else {
            return "the master is being changed"
        }
        guard doubt == .unconfirmed, pool.watch.topology.masterState.isServing, !pool.watch.isAnswering else { return doubt.reason }
        return "the master does not confirm that it is one, and no other has been named; see `mastergate doctor`"
    }

    private func moveProblem(of pool: WatchedPool) -> String? {
        guard let watch = moves.first(where: { $0.move.source.name == pool.settings.move?.origin }) else { return nil }
        if let problem = watch.problem { return problem }
        // A target that has never had a master is asked nothing, so the move's watch sees no error.
        let target = watch.move.target.name
        let lacksMaster = pools.current.contains { $0.name == target && $0.watch.topology.master == nil }
        return lacksMaster && pool.context.routes.holds.contains(.move) ? "\(Hold.move.reason), but the pool \(target) has no master" : nil
    }
}
