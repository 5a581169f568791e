import Bytes
import Diagnosis
import EventLoop
import Forwarding
import Observability
import Sentinel
import Servers
import Settings

/// Reads the state of pools from their watches.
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

    package func picture(of pool: WatchedPool) -> PoolPicture {
        let evidence: PoolEvidence = evidence(of: pool)
        let isSilent: Bool = pool.sentinels != nil && evidence.outage != nil && !pool.isAnswering
        return PoolPicture(
            evidence: evidence, groups: pool.shards.map(group), candidates: pool.finder?.candidates ?? [], sentinels: monitors(of: pool),
            restoreKey: isSilent ? RestorePermit.key(tag: "") : nil)
    }

    /// Asks the sentinels what the watch does not ask by itself, for the next picture. `done` is called once.
    ///
    /// - Parameter repeatsRefused: whether to ask again what a sentinel has refused to tell.
    package func askSentinels(of pool: WatchedPool, repeatsRefused: Bool, _ done: @escaping () -> Void) {
        var awaitedCount: Int = 1
        let answered: () -> Void = {
            awaitedCount -= 1
            if awaitedCount == 0 { done() }
        }
        for sentinel in pool.sentinels?.monitors(of: pool.settings.masterName) ?? [] where sentinel.isAnswering {
            // The name tells the sentinel's machine once it is resolved.
            if let name = pool.sentinels?.announcedAddress(of: sentinel), name.address == nil {
                awaitedCount += 1
                pool.context.resolve(name, isUrgent: false) { _ in answered() }
            }
            guard sentinel.isInTilt != nil || repeatsRefused else { continue }
            awaitedCount += 1
            sentinel.checkFitness { _ in answered() }
        }
        pool.finder?.surveyLead(answered) ?? answered()
    }

    /// Returns the members of `pool` whose addresses lead to one of `listeners`, each with its fault.
    package func ownPorts(of pool: WatchedPool, among listeners: [SocketAddress]) -> [String: ContactFault] {
        let context: WatchContext = pool.context
        let servers: [Endpoint] = pool.shards.flatMap { ($0.master.map { [$0] } ?? []) + $0.followers } + (pool.finder?.candidates ?? [])
        let sentinels: [Endpoint] = pool.sentinels?.monitors(of: pool.settings.masterName).map(\.address) ?? []
        var faults: [String: ContactFault] = [:]
        for (members, contact) in [(servers, context.serverContact), (sentinels, context.sentinelContact)] {
            for member in members where context.knownAddresses(of: member).contains(where: { listeners.contains(where: $0.leads) }) {
                faults["\(member)"] = ContactFault(.ownPort, contact)
            }
        }
        return faults
    }

    private func group(_ shard: Shard) -> PoolPicture.Group {
        let links: WatchContext = pools.all[shard.pool].context
        let replicas: [PoolPicture.Follower] = shard.replicas.filter { !$0.isFormerMaster }.map { replica in
            PoolPicture.Follower(
                endpoint: replica.endpoint, isReportedOnline: replica.isOnline || replica.successorAddress != nil,
                isEligible: links.replication.arbiter?.mayPromote(replica.endpoint, at: links) ?? true)
        }
        return PoolPicture.Group(master: shard.master, replicas: replicas)
    }

    private func evidence(of pool: WatchedPool) -> PoolEvidence {
        var evidence = PoolEvidence(
            pool.settings, pool.watch.topology, holdMilliseconds: pool.finder?.holdMilliseconds ?? pool.context.settings.failover.holdMilliseconds)
        evidence.cluster = pool.finder?.cluster
        evidence.outage = outage(of: pool)
        evidence.areLinksRefused = pool.areLinksRefused
        evidence.otherMasterNames = pool.sentinels?.names(inPlaceOf: pool.settings.masterName)
        evidence.moveProblem = moveProblem(of: pool)
        evidence.writes = pools.writeFacts(of: pool)
        if let rescue = pool.context.lastRescue, MonotonicClock.wallMilliseconds() - rescue.atMilliseconds < Self.rescueMemoryMilliseconds {
            evidence.rescue = rescue
        }
        let failover = pool.context.settings.failover
        evidence.answersUnknown = failover.keepsConnections && !failover.isDirect && !pools.uses.confirmsWrites(pool.settings)
        let listen = pool.context.settings.listen
        evidence.checksClientPasswords = listen.credentials != nil && !(listen.addresses + listen.tlsAddresses).isEmpty
        evidence.isOnlyMirror = pools.uses.isOnlyMirror(pool.name)
        evidence.hasStandaloneRoute = pools.uses.hasStandaloneRoute(to: pool.name)
        evidence.nowSeconds = MonotonicClock.wallMilliseconds() / 1000
        evidence.machines = machines(of: pool)
        evidence.idleSentinels = pool.sentinels?.idlers(beside: pool.settings.masterName) ?? []
        if evidence.outage == nil { Self.noteStraySentinels(in: &evidence.topology) }
        evidence.leadPanel = pool.finder?.leadPanel
        evidence.commandFlags = commandFlags(for: pool)
        evidence.serverContact = pool.context.serverContact
        evidence.restorableMasters = Set(
            pool.shards.compactMap(\.master).filter { pool.context.allowedRestore?.covers($0, pool.context) == true }.map(\.description))
        return evidence
    }

    private func commandFlags(for pool: WatchedPool) -> [String] {
        let settings: Settings = pool.context.settings
        let name: [String] = settings.pools.count > 1 ? ["--master-name", pool.name] : []
        guard let admin = settings.admin.address?.endpoint else { return name }
        let isEverywhere: Bool = admin.host.isEmpty || admin.address?.isUnspecified == true
        let address: String = isEverywhere ? "127.0.0.1:\(admin.port)" : "\(admin)"
        return name + (address == SettingKey.adminAddress.defaultText ? [] : ["--admin", address])
    }

    /// Returns the name of each member's machine, by the member's address, as far as that can be told.
    package func machines(of pool: WatchedPool) -> [String: String] {
        let servers = pool.shards.flatMap { ($0.master.map { [$0] } ?? []) + $0.replicas.map(\.endpoint) }
        var members = servers.map { (address: $0, machine: pool.context.machine(at: $0)) }
        if let watcher = pool.sentinels {
            members += watcher.monitors(of: pool.settings.masterName).map { (watcher.address(of: $0), watcher.machine(of: $0)) }
        }
        // A server that has never answered is on no known machine, and the sentinels can list hundreds.
        let placed = members.filter { $0.machine.name != nil }.sorted { $0.address.description < $1.address.description }
        var names: [String: String] = [:]
        for member in placed { names["\(member.address)"] = placed.first { $0.machine.isSame(as: member.machine) }?.machine.name }
        return names
    }

    /// Returns how many sentinels must vote for a failover; nil if none tells.
    package func votesNeeded(in pool: WatchedPool) -> Int? { monitors(of: pool).compactMap(\.witness.report?.votesNeeded).min() }

    /// Sentinels that have all forgotten the last failover contradict no majority, but they contradict the master that still answers.
    private static func noteStraySentinels(in topology: inout Topology) {
        guard let master = topology.master, MonotonicClock.wallMilliseconds() - topology.sinceMilliseconds > laggingMilliseconds else { return }
        for (index, sentinel) in topology.sentinels.enumerated() {
            guard let claim = sentinel.claim, claim.epoch < master.epoch, claim.endpoint != master.endpoint else { continue }
            topology.sentinels[index].isContradicting = true
        }
    }

    private func monitors(of pool: WatchedPool) -> [PoolPicture.Monitor] {
        guard let sentinels = pool.sentinels else { return [] }
        let name: String = pool.settings.masterName
        let resolved: [PoolPicture.Monitor] = sentinels.monitors(of: name).map { sentinel in
            var witness: PoolEvidence.Witness = PoolEvidence.Witness(
                address: "\(sentinels.address(of: sentinel))", report: sentinel.isAnswering ? sentinel.reports[name] : nil,
                isInTilt: sentinel.isInTilt, fault: sentinels.fault(of: sentinel))
            witness.runID = sentinel.identity?.runID
            if sentinel.isSubscriptionForbidden { witness.missingRules = ["resetchannels", "&*", "+subscribe"] }
            // A configured name may lead to several sentinels.
            let place: (Endpoint, String) = (sentinel.peer?.endpoint ?? sentinel.address, sentinel.endpoint.host)
            return PoolPicture.Monitor(id: sentinel.id, witness: witness, place: sentinel.isAnswering ? place : nil)
        }
        let unknownName: ContactFault? = ContactFault(.unresolved, pool.context.sentinelContact.unproven(true))
        let unresolved: [PoolPicture.Monitor] = sentinels.unresolvedSeeds.map {
            PoolPicture.Monitor(id: nil, witness: PoolEvidence.Witness(address: "\($0)", report: nil, isInTilt: nil, fault: unknownName), place: nil)
        }
        return resolved + unresolved
    }

    /// Returns why `pool` cannot be used; nil if it can.
    package func outage(of pool: WatchedPool) -> String? { lackOfMaster(in: pool) ?? loginProblem(of: pool) }

    /// Returns why `pool` has no usable master; nil if it has one. Commands wait meanwhile, until the hold ends.
    package func lackOfMaster(in pool: WatchedPool) -> String? {
        let routes = pool.context.routes
        if routes.holds.contains(.move) { return moveProblem(of: pool) ?? Hold.move.reason }
        if case .unavailable(let reason) = pool.watch.topology.availability { return reason }
        let masterProblem = pool.finder?.masterProblem.map { "the master \($0)" }
        if [.loading, .unreachable, .refusing].contains(pool.watch.topology.masterState), pool.finder?.cluster == nil { return masterProblem }
        if !routes.isOpen, routes.holds != [.pause] { return reasonForHold(of: pool) }
        if let cluster = pool.finder?.cluster {
            // At the start, slots have no master only until it is heard.
            guard cluster.isComplete || cluster.unownedSlots.isEmpty else { return "not all nodes have answered yet" }
            guard cluster.shards.contains(where: \.isAnswering) else {
                return "no master of the cluster answers" + (cluster.problem.map { ": \($0)" } ?? "")
            }
        }
        return pool.isAnswering ? nil : masterProblem
    }

    private func loginProblem(of pool: WatchedPool) -> String? {
        guard pool.isAnswering else { return nil }
        let role: ServerRole? = pool.watch.topology.master.flatMap { pool.context.observers[$0.endpoint]?.record.role }
        if role == .undisclosed, pool.context.isPasswordMissing { return pool.context.passwordAdvice }
        return pool.areLinksRefused ? "Redis refuses the login for clients' commands: see \(pool.context.linkCredentials)" : nil
    }

    private func reasonForHold(of pool: WatchedPool) -> String {
        let holds: Set<Hold> = pool.context.routes.holds
        let doubt: Hold? = holds.first(where: \.isChange) ?? [.restart, .unconfirmed, .reload].first(where: holds.contains)
        guard doubt == .unconfirmed, pool.watch.topology.masterState.isServing, !pool.isAnswering else {
            return Hold.reason(forNoRouteAfter: doubt, isMasterSilent: false)
        }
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
