import Bytes
import Diagnosis
import EventLoop
import Leadership
import Logging
import Routing
import Sentinel
import Servers

/// Follows the masters of a Redis Cluster and their slots.
///
/// Every node is asked, and believed only about itself (``SlotClaims``). ``ClusterPolling`` says when.
///
///     a slot has a new owner ──▶ former owners without slots get nothing more ──▶ every loop gets the new map ──▶ their links are cut
final class ClusterWatch: PublishingWatch, MasterFinder {
    /// How often the seeds' names are resolved.
    private static let resolveMilliseconds = 2000
    /// How long after a slot has left a master the next one is expected to follow.
    private static let reshardingMilliseconds = 2000
    /// How long a former owner that answers may still complete what it was sent. Usually it refuses it within a few milliseconds.
    private static let farewellMilliseconds = 300
    /// How long after its owners' last answers another cluster may take the place of this one, in milliseconds.
    private static let vacancyMilliseconds = 2000
    /// How long a node is kept that nobody names and that does not answer.
    private static let forgetMilliseconds = 60_000

    let context: WatchContext
    let seeds: [Endpoint]
    let failovers: FailoverRecorder
    private(set) var nodes: [Endpoint: Node] = [:]
    private(set) var claims = SlotClaims()
    /// What the names among the seeds lead to.
    private var seedAddresses: [Endpoint: [Endpoint]] = [:]
    /// Stands for the cluster in the route of its pool.
    private var ownAddress: SocketAddress?
    private var timer: LoopTimer?
    private var resolvedAt = 0
    private lazy var polling = ClusterPolling(self)
    /// The addresses of each node; nil after an id or an address has changed.
    private var nodesByID: [String?: [Node]]?
    private var holdTime = HoldTime()
    /// When an owner of slots answered last.
    private var ownerAnsweredAt = 0
    var topology: Topology
    /// The id of the master through which channels go. It stays as long as it answers, because clients have to follow.
    private var channelMaster: String?
    /// Whether the loops still use the map of the watch that a reload has ended. A part of the map in its place would end scans and move channels.
    private var isCatchingUp: Bool
    private var loggedOwners = ""
    private var mapChecks = MapChecks<Endpoint>()
    private(set) lazy var leaders = ShardLeaders(self)

    /// - Parameter former: the watch whose links stay open; nil for none.
    init(_ context: WatchContext, _ seeds: [Endpoint], name: String, succeeding former: ClusterWatch? = nil) {
        isCatchingUp = former != nil
        channelMaster = former?.channelMaster
        ownAddress = former?.ownAddress
        self.context = context
        self.seeds = seeds
        failovers = FailoverRecorder(context, masterName: name)
        topology = Topology(masterName: name)
        topology.availability = .unavailable("no node of the cluster has answered yet")
    }

    private var now: Int { context.loop.nowMilliseconds }

    var isAnswering: Bool { nodes.values.contains(where: \.isAnswering) }
    var recorder: FailoverRecorder? { failovers }

    func start() {
        context.publish(topology)
        for seed in seeds { add(seed) }
        resolveSeeds()
        timer = LoopTimer(context.loop, milliseconds: Pace.jittered(Pace.mapTurn, by: context.random()), repeating: true) { [unowned self] in
            closeFormerOwners()
            failovers.timePassed { id in isOwner(id) && node(id)?.state.isAnswering == false }
            leaders.review()
            if now - resolvedAt > Self.resolveMilliseconds { resolveSeeds() }
            polling.adapt()
            polling.takeTurn()
        }
    }

    func stop() {
        timer = nil
        leaders.stop()
        for node in nodes.values {
            node.cancelQuestions()
            node.standbyLinks?.routes.close()
            node.links?.replication.follow(nil)
            mapChecks.heard(node.endpoint, isLost: true)
        }
    }

    /// Adds all addresses of the seeds that are names: behind the name of a headless service in Kubernetes are all nodes. They may
    /// have changed together. While the first pod starts, such a name has only one address, so it is resolved until it is known to be shared.
    private func resolveSeeds() {
        resolvedAt = now
        for seed in seeds where seed.address == nil && (!isAnswering || nodes[seed]?.isShared != true) {
            context.resolve(seed, isUrgent: false) { [weak self] result in
                guard let self, timer != nil, case .success(let addresses) = result, addresses.count > 1 || !isAnswering else { return }
                seedAddresses[seed] = addresses.compactMap { Endpoint("\($0)", defaultPort: nil) }
                // Those that are known keep their rank among the addresses of their node.
                for address in seedAddresses[seed] ?? [] where nodes[address] == nil { add(address, named: seed.host) }
            }
        }
    }

    /// Finds the seeds whose addresses belong to several nodes of the cluster. One node may have two addresses as well: IPv4 and IPv6.
    private func findSharedSeeds(_ report: ClusterReport) {
        for (seed, addresses) in seedAddresses {
            guard let node = nodes[seed], !node.isShared else { continue }
            let ids = Set(addresses.compactMap { nodes[$0]?.id } + [node.id].compactMap(\.self))
            if ids.count > 1, ids.allSatisfy({ report.hasWorking($0) }) { share(node) }
        }
    }

    /// Forgets all owners if none of them is there any longer, and a node with slots has never heard of them: the cluster was made anew.
    private func forgetVanishedOwners(_ report: ClusterReport, _ myself: ClusterReport.Node) {
        let ids = claims.owners.map(\.id)
        guard !myself.slots.isEmpty, now - ownerAnsweredAt >= Self.vacancyMilliseconds, !report.nodes.contains(where: { ids.contains($0.id) }) else {
            return
        }
        for id in ids { claims.forget(id) }
    }

    /// From now on the nodes behind a name are known by their addresses alone.
    private func share(_ node: Node) {
        guard !node.isShared else { return }
        node.isShared = true
        (node.id, node.masterID, node.successorID) = (nil, nil, nil)
        nodesByID = nil
        node.links?.routes.facts.verdict.doubts = [.succession]
        node.closesAt = now + Self.farewellMilliseconds
        if !claims.owners.isEmpty { ownersChanged() }
        context.log.notice("this name leads to several nodes of the cluster", metadata: ["name": "\(node.endpoint)"])
    }

    /// Asks often for a while, because `replica` is about to take over.
    func expectElection(of replica: Endpoint) {
        polling.expectChange(at: nodes[replica]?.id.map { [$0] } ?? [])
        nodes[replica]?.interest?.ask()
    }

    func readPolicyChanged() { if topology.master != nil { publishMap() } }
    func confirmAfterSleep() { askArbiters() }
    func masterDoubted(_ reason: String) { polling.takeTurn() }

    func linkFailed(at links: WatchContext) {
        if let node = nodeBehind(links) { polling.doubt(node) } else { polling.takeTurn() }
    }

    func checkMap(_ done: @escaping () -> Void) {
        let masters = timer == nil ? [] : masterIDs.compactMap(node).filter { $0.isAnswering && $0.state.isAnswering }
        mapChecks.add(masters.map(\.endpoint), isAsked: { nodes[$0]?.interest?.isAsked == true }, done)
        for master in masters { master.interest?.ask() }
    }

    func failOver(isForced: Bool, _ done: @escaping (FailoverOutcome) -> Void) {
        done(
            .failed(
                "a cluster has many masters: send CLUSTER FAILOVER to the replica that shall take over; for a dead master, see `mastergate status`"))
    }

    // MARK: Nodes

    /// - Parameter name: a host name of the node, which its certificate may carry in place of the address.
    private func add(_ endpoint: Endpoint, named name: String? = nil) {
        let node = nodes[endpoint] ?? Node(endpoint, now: now)
        node.namedAt = now
        let isNew = nodes.updateValue(node, forKey: endpoint) == nil
        if isNew { observe(node) }
        if let name { node.interest?.observer.addServerName(name) }
        if isNew { node.interest?.ask() }
    }

    private func observe(_ node: Node) {
        node.interest = context.observers.observe(node.endpoint, .clusterNodes) { [unowned self, unowned node] in observed($0, node) }
        node.pulse = context.observers.observe(node.endpoint, .role) { [unowned self, unowned node] event in
            if case .answered(let report, _) = event { polling.roleAnswered(report, by: node) }
        }
    }

    private func observed(_ event: ServerInterest.Event, _ node: Node) {
        switch event {
        case .answered(let answer, let address): answered(answer, node, address)
        case .overdue: stalled(node, .silence)
        case .lost(let reason): failed(node, reason)
        case .interrupted: return
        }
        let isLoading = node.health == .loading
        if exchange(&node.isLoading, with: isLoading) != isLoading, node.id.map(isOwner) == true { publishMap() }
        let isNewStandby = followStandby(node)
        node.isTried = true
        if isCatchingUp, !claims.owners.isEmpty, claims.isComplete || nodes.values.allSatisfy(\.isTried) {
            isCatchingUp = false
            _ = chooseChannelMaster()
            publishMap()
        }
        if !isCatchingUp, chooseChannelMaster() || isNewStandby, topology.master != nil { publishMap() }
        mapChecks.heard(node.endpoint, isLost: !node.isAnswering || !node.state.isAnswering || node.id == nil)
        if mapChecks.awaits(node.endpoint) { node.interest?.ask() }
    }

    private func answered(_ answer: ServerReport, _ node: Node, _ address: SocketAddress) {
        node.mapAskedAt = answer.askedAt
        node.mapConnectionNumber = answer.connectionNumber
        guard answer.identity?.isSentinel != true else { return failed(node, .sentinelAsServer, isStranger: true) }
        guard let report = answer.cluster else {
            let reason = answer.clusterNodes?.failure ?? ServerFailure(.other, "unreadable answer to CLUSTER NODES")
            return answer.condition == .busy ? stalled(node, reason) : failed(node, reason, isStranger: reason.kind == .clusterDisabled)
        }
        node.isShutOut = false
        node.serverName = node.interest?.observer.serverName ?? node.endpoint.host
        if node.id == nil { node.interest?.observer.identified(asStranger: false) }
        if context.settings.redis.writes.areConfirmed { node.noteSightings(report, askedAt: answer.askedAt, now: now) }
        guard learn(report, node, address) else { return shutOut(node, "this node belongs to another cluster") }
        // A node that nobody has introduced to the others is alone in its cluster.
        guard report.nodes.count == 1, claims.owners.isEmpty else {
            node.trouble = nil
            node.toldTroubles = []
            return
        }
        noteTrouble(node, "this node serves no slots and knows no other nodes: is it part of the cluster?")
    }

    /// A slow node keeps its links and its channels. Only the commands that can do without one master stop waiting for it.
    private func stalled(_ node: Node, _ reason: ServerFailure) {
        if let id = node.id, nodes.values.contains(where: { $0.isAnswering && $0.suspects.contains(id) }) { node.interest?.observer.calledDown() }
        guard node.isAnswering, node.health == .slow else { return failed(node, reason) }
        recordSilence(of: node, reason)
        if exchange(&node.state.isAnswering, with: false), node.isEmptyMaster || node.id.map(isOwner) == true { ownersChanged() }
    }

    private func failed(_ node: Node, _ reason: ServerFailure, isStranger: Bool = false) {
        recordSilence(of: node, reason)
        let wasEmptyMaster = exchange(&node.isEmptyMaster, with: false)
        if exchange(&node.state.isAnswering, with: false), node.id.map(isOwner) == true { polling.adapt() }
        if !exchange(&node.state.isUnreachable, with: true) && node.id.map(isOwner) == true || wasEmptyMaster { ownersChanged() }
        var contact: ContactSettings = context.serverContact.unproven(node.address == nil, isAnnounced: !seeds.contains(node.endpoint))
        contact.isAddressTrusted = node.address != nil
        let words: String = ContactFault(reason, contact)?.description ?? reason.description
        if isStranger { return shutOut(node, words) }
        noteTrouble(node, words)
        forgetIfGone(node)
    }

    /// Keeps a route to `node` open while it is a replica that answers. Returns whether the map lacks it.
    private func followStandby(_ node: Node) -> Bool {
        guard node.isAnswering, node.masterID != nil, let address = node.address else {
            node.standbyLinks?.routes.close()
            return false
        }
        let isNew = node.standbyLinks == nil
        if isNew { node.standbyLinks = context.events.makeNode(ofPool: context.pool, named: "\(node.endpoint)", as: .standby) }
        node.standbyLinks?.routes.lead(to: address, serverName: node.serverName)
        return isNew
    }

    private func noteTrouble(_ node: Node, _ reason: String) {
        guard node.trouble != reason else { return }
        node.trouble = reason
        // A name may have addresses at which nobody listens. The name itself is reported if all of them fail.
        let isSpare = node.address == nil && seedAddresses.values.contains { $0.contains(node.endpoint) }
        if node.toldTroubles.insert(reason).inserted {
            context.log.log(
                level: isSpare ? .info : .warning, "a node of the cluster cannot be used",
                metadata: ["node": "\(context.tried(node.endpoint))", "error": "\(reason)"])
        }
        guard topology.master == nil else { return }
        topology.availability = .unavailable("\(context.tried(node.endpoint)): \(reason)")
        context.publish(topology)
    }

    private func forgetIfGone(_ node: Node) {
        guard now - node.namedAt > Self.forgetMilliseconds, !(seeds + seedAddresses.values.joined()).contains(node.endpoint) else { return }
        node.cancelQuestions()
        for links in [node.links, node.standbyLinks].compactMap(\.self) { context.events.dropNode(links) }
        nodes[node.endpoint] = nil
        nodesByID = nil
        if node.links != nil || node.standbyLinks != nil, topology.master != nil { publishMap() }
    }

    func port(of node: ClusterReport.Node) -> UInt16 { context.settings.redis.tls == nil ? node.port : node.tlsPort ?? node.port }

    /// Returns false, and learns nothing, if the node belongs to another cluster.
    private func learn(_ report: ClusterReport, _ node: Node, _ address: SocketAddress) -> Bool {
        guard let myself = report.myself else { return true }
        if isOwner(myself.id) { ownerAnsweredAt = now }
        guard !isForeign(report, myself) else { return false }
        // A shared name never has an id, and stands for no node that could have changed.
        let wasAnotherNode = !node.isShared && node.id != myself.id
        if let id = node.id, id != myself.id, node.endpoint.address == nil, report.hasWorking(id) { share(node) }
        if node.isShared {
            // The address that it was reached by may be shared as well. A node that knows none of its own is found through the others.
            if !myself.host.isEmpty { add(Endpoint(host: myself.host, port: port(of: myself)), named: myself.hostname) }
        } else {
            if wasAnotherNode { nodesByID = nil }
            (node.id, node.masterID, node.hostname) = (myself.id, myself.masterID, myself.hostname)
        }
        for other in report.nodes where !other.isMyself && other.isReachable && !other.hasFailed {
            let port = port(of: other)
            let host = other.host.isEmpty ? node.endpoint.host : other.host
            if !addresses(of: other.id).contains(where: { $0.endpoint.port == port && $0.address?.ip?.description == host }) {
                add(Endpoint(host: host, port: port), named: other.hostname)
            }
        }
        findSharedSeeds(report)
        forgetVanishedOwners(report, myself)
        // A node that has moved is named by its new address alone.
        for other in report.nodes {
            for known in addresses(of: other.id) where known.endpoint.port == port(of: other) {
                if known.endpoint.host == other.host || known.endpoint.host == other.hostname { known.namedAt = now }
            }
        }
        let hasMoved = node.address != address
        node.address = address
        let wasOwner = isOwner(myself.id)
        let losers = claims.heard(myself) ?? claims.heardAgreement(on: myself, in: nodes.values.compactMap(\.report))
        if let losers, !losers.isEmpty { polling.expectChange(at: [myself.id] + losers) }
        let former = exchange(&node.ownEntry, with: myself)
        polling.compare(report, isNews: former.map { $0.slots != myself.slots || $0.masterID != myself.masterID } == true)
        if losers?.isEmpty == false, wasOwner || node.isEmptyMaster { node.gainedAt = MonotonicClock.nowMilliseconds() + 1 }
        if let losers, !wasOwner { recordPromotion(of: myself, at: node.endpoint, over: losers) }
        let named = Set(report.nodes.filter { !$0.slots.isEmpty }.map(\.id))
        let namesOthers = exchange(&node.namedOwners, with: named) != named && !claims.isComplete
        let isOtherwise = noteState(of: node, myself, isAlone: report.nodes.count == 1) || hasMoved || wasAnotherNode || namesOthers
        if losers != nil || isOtherwise && !claims.owners.isEmpty && (isOwner(myself.id) || node.isEmptyMaster || node.links != nil) {
            ownersChanged()
        }
        return true
    }

    /// Returns whether the node says something else of itself than before.
    private func noteState(of node: Node, _ myself: ClusterReport.Node, isAlone: Bool) -> Bool {
        guard !node.isShared else { return false }
        var state = ClusterMap.MasterState()
        state.identity = myself.id + (node.record?.id ?? "")
        (state.epoch, state.migrating, state.importing) = (myself.epoch, myself.migrating, myself.importing)
        // Most slots move between two questions, so only their number shows it.
        let slotCount = myself.slots.reduce(0) { $0 + $1.count }
        let hasLostSlots = slotCount < exchange(&node.slotCount, with: slotCount) && myself.isMaster
        if hasLostSlots || !myself.migrating.isEmpty { node.givesSlotsUntil = now + Self.reshardingMilliseconds }
        state.givesSlots = now < node.givesSlotsUntil
        // The next slot is about to move.
        if hasLostSlots || state.migrating != node.state.migrating || state.importing != node.state.importing {
            polling.expectChange(at: [myself.id] + myself.partners)
        }
        let isEmptyMaster = myself.isMaster && myself.slots.isEmpty && !isAlone
        defer { (node.state, node.isEmptyMaster) = (state, isEmptyMaster) }
        return state != node.state || isEmptyMaster != node.isEmptyMaster
    }

    /// Returns whether the node belongs to another cluster: it may have got the address of a former node. While this cluster has an owner of
    /// slots, each of its nodes knows one.
    private func isForeign(_ report: ClusterReport, _ myself: ClusterReport.Node) -> Bool {
        let ids = claims.ownerIDs
        return !ids.isEmpty && !ids.contains(myself.id) && now - ownerAnsweredAt < Self.vacancyMilliseconds
            && !report.nodes.contains { ids.contains($0.id) }
    }

    /// Sends nothing more to a server that is no node of this cluster, and believes nothing that it says.
    private func shutOut(_ node: Node, _ reason: String) {
        node.interest?.observer.identified(asStranger: true)
        node.isShutOut = true
        node.displacedID = node.id ?? node.displacedID
        (node.id, node.masterID, node.hostname) = (nil, nil, nil)
        nodesByID = nil
        node.links?.routes.close()
        if exchange(&node.isEmptyMaster, with: false) { ownersChanged() }
        noteTrouble(node, reason)
        forgetIfGone(node)
    }

    /// Chooses another master for channels if that is necessary. Returns whether it is another one.
    private func chooseChannelMaster() -> Bool {
        if let channelMaster, isOwner(channelMaster), node(channelMaster)?.isPrompt == true { return false }
        let answering = claims.owners.map(\.id).filter { node($0)?.isAnswering == true }
        // Any master can carry the channels, so a stalled one does only if all are.
        let prompt = answering.filter { node($0)?.state.isAnswering == true }
        let candidates = prompt.isEmpty ? answering : prompt
        if let channelMaster, candidates.contains(channelMaster) { return false }
        guard let next = candidates.first else { return false }
        channelMaster = next
        return true
    }

    // MARK: The map

    func isOwner(_ id: String) -> Bool { claims.ownerIDs.contains(id) }

    func node(_ id: String) -> Node? { addresses(of: id).lazy.filter { $0.address != nil }.max(by: Node.isWorse) }

    func nodeBehind(_ links: WatchContext) -> Node? { nodes.values.first { $0.links === links } }

    private func addresses(of id: String) -> [Node] {
        if nodesByID == nil { nodesByID = Dictionary(grouping: nodes.values, by: \.id) }
        return nodesByID?[id] ?? []
    }

    /// The ids of the owners, and of the masters without slots.
    private var masterIDs: Set<String> { Set(claims.owners.map(\.id) + nodes.values.filter(\.isEmptyMaster).compactMap(\.id)) }

    private func ownersChanged() {
        let ids = masterIDs
        let holdMilliseconds = holdMilliseconds
        for id in claims.owners.map(\.id) + ids.filter({ !isOwner($0) }).sorted() {
            guard let node = node(id), let address = node.address else { continue }
            if node.links == nil {
                node.links = context.events.makeNode(ofPool: context.pool, named: "\(node.endpoint)", as: .master)
                node.links?.replication.master = node.endpoint
                node.links?.replication.follow(self)
            }
            if let replication = node.links?.replication {
                // It is back before its links were cut. As a replica, it may have dropped what they wrote.
                if replication.hasEnded, isOwner(id) { node.links?.routes.close() }
                if let former = node.predecessor.take(), former !== node.links { replication.succeed(former.replication) }
                for other in addresses(of: id) where other !== node {
                    if let former = other.links?.replication { replication.nodeMoved(from: former) }
                }
                (replication.markerTag, replication.holdMilliseconds) = (markerTag(of: node, former: replication.markerTag), holdMilliseconds)
            }
            node.closesAt = nil
            node.links?.routes.lead(to: address, serverName: node.serverName)
        }
        failovers.keep(shards: Set(claims.owners.map(\.id)))
        for node in nodes.values where node.closesAt == nil {
            guard let links = node.links, let id = node.id, !ids.contains(id) else { continue }
            links.routes.facts.verdict.doubts = [.succession]
            node.closesAt = now + (node.state.isAnswering ? Self.farewellMilliseconds : 0)
        }
        publishMap()
        closeFormerOwners()
    }

    /// Returns a hash tag of a slot that stays with `node`; nil if it has none.
    func markerTag(of node: Node, former: String?) -> String? {
        func fits(_ tag: String) -> Bool {
            let bytes = Array(tag.utf8)
            let slot = HashSlot.of(bytes.span)
            return !tag.isEmpty && claims[slot] == node.id && !node.state.migrating.contains(slot)
        }
        if let former, fits(former) { return former }
        return node.id.map(isOwner) == true ? (0..<(8 * HashSlot.count)).lazy.map { String($0) }.first(where: fits) : nil
    }

    /// Cuts the links to former owners. What they have not answered is unknown, or runs elsewhere.
    private func closeFormerOwners() {
        for node in nodes.values {
            guard let closesAt = node.closesAt, now >= closesAt || !node.isAnswering else { continue }
            node.links?.routes.close()
            if claims.isComplete { node.links?.replication.retire() }
        }
    }

    var nodeTimeoutMilliseconds: Int? { nodes.values.compactMap { $0.record?.report(on: .clusterNodes)?.nodeTimeoutMilliseconds }.max() }

    /// How long a failover may take: a master is suspected, declared failed and replaced after each other.
    var failoverMilliseconds: Int? { nodeTimeoutMilliseconds.map { 2 * min(max(0, $0), 1 << 40) + 5000 } }

    /// How long commands wait for the next master of some slots; nil if the configured time applies.
    var holdMilliseconds: Int? {
        holdTime.adapted(to: failoverMilliseconds, context, nodeTimeoutMilliseconds.map { ["cluster_node_timeout_ms": $0] } ?? [:])
    }

    private func publishMap() {
        guard !isCatchingUp else { return }
        var links: [String: Int] = [:]
        for (id, _) in claims.owners { links[id] = node(id)?.links?.pool }
        let slotOwners = claims.ranges.flatMap { Array(repeating: $0.owner.flatMap { links[$0] }, count: $0.slots.count) }
        let named = claims.owners.compactMap { node($0.id) }.flatMap(\.namedOwners)
        var states: [Int: ClusterMap.MasterState] = [:]
        for node in masterIDs.compactMap(node) {
            guard let pool = node.links?.pool else { continue }
            states[pool] = node.state
            states[pool]?.gainedAt = node.gainedAt
            states[pool]?.isLoading = node.isLoading
        }
        var addresses: [String: Int] = [:]
        for node in nodes.values where !node.isShared {
            guard let pool = node.links?.pool else { continue }
            let hosts = [node.endpoint.host, node.address?.ip?.description, node.hostname]
            for case let host? in hosts { addresses["\(host):\(node.endpoint.port)"] = pool }
        }
        let map = ClusterMap(
            owners: slotOwners, states: states, replicas: nodes.values.compactMap { $0.standbyLinks?.pool }, addresses: addresses,
            channelMaster: channelMaster.flatMap { links[$0] }, holdMilliseconds: holdMilliseconds,
            hasReplicas: context.settings.redis.reading.policy != .master, lacksMaster: slotOwners.contains(nil) && named.contains { node($0) == nil }
        )
        context.events.clusterChanged(map, ofPool: context.pool)
        guard let first = claims.owners.first.flatMap({ node($0.id) }), let address = first.address else { return }
        topology.master = MasterClaim(first.endpoint, epoch: 0)
        topology.availability = .serving
        // The pool's own links lead to the cluster, not to this address, so they stay whatever happens to its nodes.
        let route = ownAddress ?? address
        ownAddress = route
        context.routes.lead(to: route, serverName: "")
        topology.generation = context.routes.generation
        let owners = claims.owners.map { "\(node($0.id)?.endpoint.description ?? $0.id)=\($0.slotCount)" }.joined(separator: " ")
        let isNew = exchange(&loggedOwners, with: owners) != owners
        if isNew { topology.sinceMilliseconds = MonotonicClock.wallMilliseconds() }
        context.publish(topology)
        if isNew { context.log.notice("cluster", metadata: ["masters": "\(owners)"]) }
    }
}
