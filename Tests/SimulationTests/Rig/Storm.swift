import Bytes
import RESP
import Sentinel
import TestSupport

@testable import Proxy
@testable import Watch

/// Draws faults and an operator's commands while clients write, then heals the world and sees whether the proxy recovers.
final class Storm {
    enum Fault: CaseIterable {
        case masterCrashes, serverRestarts, serverFreezes, masterIsDemoted, replicaLags, linksAreReset, partition, slowNetwork
        case sentinelCrashes, sentinelFreezes, forcedFailover, proxyStalls, loopStalls, plannedFailover, pause, reload, clientLeaves
        case twoForcedFailovers, sentinelLies, hellosAreForged, sentinelForgets, masterIsMonitoredAnew, replicaMoves
        case sentinelIsReplaced, sentinelsNameTheProxy, scriptRuns, offsetsAreHidden

        /// As how many faults it counts.
        var weight: Int {
            switch self {
            case .linksAreReset, .slowNetwork, .pause, .reload, .clientLeaves, .hellosAreForged: 0
            case .twoForcedFailovers: 2
            default: 1
            }
        }
    }

    private static let stormMilliseconds = 6000
    /// A connection that was begun before the end of a partition takes `redis.connect_timeout` to fail.
    private static let healingMilliseconds = 1200
    /// A process that wakes has yet to notice its stall, and to send what it had queued. Until then, it only seems to have recovered.
    private static let wakingMilliseconds = 100
    /// The sentinels may need a second election.
    private static let settlingMilliseconds = 12_000
    /// The longest groundless hold: `failover.early_hold`, and a reconnection.
    private static let recoveryMilliseconds = 6000
    /// An operator's repair may make a stale server the master. Its rescue waits this long for a server that is silent.
    private static let rescueMilliseconds = 20_000
    /// The longest poll of a client, and the check that a held one is still there.
    private static let catchingUpMilliseconds = 2500
    /// A busy client fills this within a few commands.
    static let clientMemoryBytes = 64 << 10

    private(set) var faults: [Fault] = []
    let seeding: Seeding
    private let world: World
    private let proxy: VirtualProxy
    private let watchJudge: WatchJudge
    private let departureJudge: DepartureJudge
    private let patienceJudge: PatienceJudge
    private let connectionJudge: ConnectionJudge
    private var holdJudge: HoldJudge
    /// Nil without confirmed writes.
    private var survivalJudge: SurvivalJudge?
    /// Whether only its first fault may endanger the data.
    private let hasSingleFault: Bool
    private let crowd: Crowd
    private let page: ModelPage
    private var pageViolations: [String] = []
    private var isOver = false
    private var wasRepaired = false
    private var faultsEndAt = 0
    /// A source of its own leaves the faults of each seed as they are.
    private var features: SeededGenerator

    init(_ world: World) throws {
        self.world = world
        world.judge.holdMilliseconds = world.timeline.random.chance(50) ? 1000 : 15_000
        // A hold that is set counts for every library.
        let isHoldDefault = world.judge.holdMilliseconds == 15_000 && world.seed.isMultiple(of: 2)
        world.flags["failover-hold"] = isHoldDefault ? nil : "\(world.judge.holdMilliseconds)ms"
        world.flags["failover-early-hold"] = world.timeline.random.chance(50) ? "4s" : "\(world.timeline.random.number(300...1000))ms"
        world.flags["sentinel-on-quorum-loss"] = world.timeline.random.chance(30) ? "refuse" : "protect"
        world.flags["failover-client-memory"] = "\(Self.clientMemoryBytes)"
        world.flags["redis-link-buffer"] = "\(Self.clientMemoryBytes)"
        world.flags["redis-warm-links"] = "\(ConnectionJudge.warmLinkCount)"
        world.flags["redis-idle-link-timeout"] = "\(ConnectionJudge.idleLinkMilliseconds)ms"
        features = SeededGenerator(seed: world.seed)
        world.flags.merge(Self.actions(drawnBy: &features)) { $1 }
        hasSingleFault = features.chance(40) && world.flags["writes-confirm"] == "replicas"
        if hasSingleFault {
            world.flags["failover-empty-master"] = "replace"
        }
        seeding = Seeding.allCases[world.timeline.random.number(0...Seeding.allCases.count - 1)]
        world.timeline.note("seeds: \(seeding), flags: \(world.flags.sorted(by: <).map { "\($0)=\($1)" })")
        seeding.apply(to: world)
        let proxy = try world.startProxy()
        self.proxy = proxy
        watchJudge = WatchJudge(world, proxy)
        page = ModelPage(of: proxy, in: world)
        let crowd = Crowd(world, proxy, hasImpatientClient: isHoldDefault)
        self.crowd = crowd
        connectionJudge = ConnectionJudge(world, proxy) { crowd.users }
        departureJudge = DepartureJudge(world, proxy)
        patienceJudge = PatienceJudge(world, proxy)
        holdJudge = HoldJudge(holdMilliseconds: world.judge.holdMilliseconds, world.judge.exceptions, now: world.timeline.now)
        if world.flags["writes-confirm"] == "replicas" {
            survivalJudge = SurvivalJudge(world, proxy)
            world.judge.term = { [unowned proxy] in proxy.pool.context.routes.term }
            // After a reload, commands still go to the same master while the new watch has adopted none.
            var adopted: Endpoint?
            world.judge.confirmingMaster = { [unowned world, unowned proxy] in
                adopted = proxy.master ?? adopted
                return world.servers.first { $0.endpoint == adopted }
            }
        }
        world.judge.replyArrived = { [weak self] reply, command in
            if !command.hasOvertaken {
                self?.judgeHold(by: reply, to: command)
            }
            if let self, holdJudge.isHoldOver(at: command.answeredAt) {
                self.world.judge.timesAfterHold.insert(command.answeredAt)
            }
            self?.survivalJudge?.replyArrived(reply, to: command)
        }
        world.judge.replyOvertook = { [weak self] in self?.judgeHold(by: $0, to: $1) }
        world.judge.isMasterSilent = { [weak self] in
            guard let self else { return false }
            return departureJudge.isMasterSlow && timeline.now - holdJudge.servedAt >= 2000
        }
        world.judge.runID = { [unowned world] address in
            world.servers.first { $0.host.addresses.contains(address) && $0.process.isAlive }?.runID
        }
        world.judge.isHoldOver = { [weak self] in self.map { $0.holdJudge.mayRefuse(at: $0.timeline.now) } ?? false }
        page.wasCutOff = { [weak self] in
            guard let self, !self.world.judge.mayEndWebSubscription() else { return }
            pageViolations.append("at \(timeline.now) the page's subscription is ended within the hold")
        }
    }

    private func judgeHold(by reply: ReplyValue, to command: ModelClient.Command) {
        let client = world.clients[command.clientNumber]
        // A WebSocket reads on after its close frame, and so sees the refusal by which its waiting write is dropped.
        guard client.isOpen || reply.errorCode != "NOREPLICAS" else { return }
        if patienceJudge.isEarlyRefusal(reply.errorText, of: client, after: command.answeredAt - command.sentAt) {
            // That client's hold is over, so a read in front of the refused write gets no second try.
            world.judge.timesAfterHold.insert(command.answeredAt)
            return
        }
        let isDropped: Bool = command.isAnsweredAfterLeaving && reply.errorText?.contains("so it was dropped") ?? false
        guard !world.judge.exceptions.grant(.errorAfterLeaving, if: isDropped) else { return }
        holdJudge.replyArrived(reply, to: command, isBeyondClientMemory: Self.isBeyondClientMemory(reply, to: command, of: client))
    }

    /// Returns whether `reply` refuses a command that the proxy had no room to keep.
    private static func isBeyondClientMemory(_ reply: ReplyValue, to command: ModelClient.Command, of client: ModelClient) -> Bool {
        let hasOwnLink = [.option, .subscription].contains(client.habits.state)
        guard hasOwnLink, case .error(let words) = reply, words.contains("while the command was being sent") else { return false }
        return client.bytesInFlight(with: command) > clientMemoryBytes
    }

    /// Draws the settings by which an instance acts.
    private static func actions(drawnBy random: inout SeededGenerator) -> [String: String] {
        [
            "failover-leader": random.chance(35) ? "mastergate" : "redis", "failover-empty-master": random.chance(25) ? "serve" : "replace",
            "writes-confirm": random.chance(25) ? "replicas" : "none",
        ]
    }

    private var timeline: Timeline { world.timeline }

    /// The kinds of decisions and holds that have occurred.
    var occurrences: Set<String> {
        watchJudge.occurrences.union(departureJudge.occurrences).union(patienceJudge.occurrences).union(world.judge.counts.keys)
    }

    /// Returns all that has gone wrong.
    func play() -> [String] {
        crowd.start()
        for _ in 0..<timeline.random.number(2...7) { timeline.after(timeline.random.number(200...Self.stormMilliseconds - 1)) { [self] in strike() } }
        for _ in 0..<[0, 0, 0, 1, 2][features.number(0...4)] { addInstance() }
        // Few faults cause a hold that the links outlast.
        if features.chance(30) {
            timeline.after(features.number(200...Self.stormMilliseconds - 1)) { [self] in inflict(.pause, for: 800) }
        }
        let haveAppendOnlyFiles = features.chance(50)
        for server in world.servers { server.hasAppendOnlyFile = haveAppendOnlyFiles }
        if survivalJudge != nil, features.chance(50) { planQuickReturn() }
        timeline.run(for: Self.stormMilliseconds)
        heal()
        let failure = awaitRecovery()
        world.judge.suspectsLeft = VirtualProxy.workerCount * (proxy.pool.context.routes.term - 1)
        var violations = watchJudge.violations + world.judge.verdict(on: world.clients)
        violations += holdJudge.violations + pageViolations
        violations += departureJudge.violations + patienceJudge.violations
        violations += survivalJudge?.verdict() ?? []
        if failure == nil {
            for client in crowd.clients {
                crowd.leave(client)
            }
            page.leave()
            connectionJudge.awaitEmptiness()
        }
        return (failure.map { [$0] } ?? []) + violations + connectionJudge.violations
    }

    /// Has the sentinels go back to a master that they have just replaced, and not yet made a replica. It may have restarted in between.
    private func planQuickReturn() {
        let (stayMilliseconds, restarts) = (features.number(400...3000), features.chance(30))
        timeline.after(features.number(200...Self.stormMilliseconds - stayMilliseconds - 1)) { [self] in
            guard let former = world.rightMaster else { return }
            timeline.note("fault: a quick return to \(former.host.label)")
            faults.append(.forcedFailover)
            world.sentinels[0].forceFailover()
            if restarts { timeline.after(stayMilliseconds - 100) { former.restart(from: former.data) } }
            timeline.after(stayMilliseconds) { [world] in world.sentinels[1].forceFailover(preferring: former.endpoint) }
        }
    }

    /// Starts another instance without clients at some moment. That instance acts by settings of its own, and dies at some moment.
    private func addInstance() {
        let flags = Self.actions(drawnBy: &features)
        let startsAt = features.number(0...Self.stormMilliseconds / 2)
        let lifetime = features.number(1...Self.stormMilliseconds - startsAt)
        timeline.after(startsAt) { [self] in
            timeline.note("another instance starts")
            guard let other = try? world.startProxy(flags) else { preconditionFailure("Cannot start an instance with \(flags)") }
            timeline.after(lifetime) { [self] in
                timeline.note("another instance dies")
                for thread in other.threads { thread.process.end() }
            }
        }
    }

    /// Returns what is still wrong when the world has been healthy for long enough.
    private func awaitRecovery() -> String? {
        guard awaitSentinels() else { return "the group never settled on one master after \(faults.map { "\($0)" })" }
        let hasRecovered = { [self] in
            proxy.isServing && proxy.pool.isAnswering && proxy.pool.context.replication.facts?.replicasInStep.isEmpty != true
                && proxy.master == settledMaster?.endpoint
        }
        guard timeline.run(atMost: Self.recoveryMilliseconds + (wasRepaired ? Self.rescueMilliseconds : 0), until: hasRecovered) else {
            return "all is healthy, but the proxy has the master \(proxy.master as Any), the holds \(proxy.holds), and serves: \(proxy.isServing)"
        }
        let servedAt = timeline.now
        guard timeline.run(atMost: Self.catchingUpMilliseconds, until: { crowd.stragglers(since: servedAt).isEmpty }) else {
            return "a master serves since \(servedAt), but these clients do not catch up: \(crowd.stragglers(since: servedAt).map(\.number))"
        }
        crowd.stopSending()
        guard timeline.run(atMost: Self.recoveryMilliseconds, until: { hasRecovered() && crowd.isAllAnswered }) else {
            return "all is healthy, but clients lack their last replies"
        }
        // The loops hear of the recovery by their mailboxes.
        timeline.run(for: VirtualSystem.mailboxMicrosecondsMax / 1000)
        // One for each loop.
        let last = [world.client(of: proxy), world.client(of: proxy)]
        let values = last.map { $0.write() }
        _ = timeline.run(atMost: Self.recoveryMilliseconds) { last.allSatisfy { $0.unansweredCount == 0 } }
        for client in last {
            client.leave(by: .fin)
        }
        let isStored = values.allSatisfy { world.rightMaster?.data.lists["list"]?.contains($0) == true }
        guard isStored else { return "all is healthy, but a write has not reached the right master" }
        return isPageHearing() ? nil : "all is healthy, but the page does not get a message exactly once"
    }

    private func isPageHearing() -> Bool {
        guard timeline.run(atMost: Self.recoveryMilliseconds, until: { page.isListening }) else { return false }
        let publisher = PlainClient(of: proxy, in: world)
        publisher.call("PUBLISH", ModelPage.channel, "healed")
        publisher.close()
        timeline.run(for: 50)
        return page.count(of: "healed") == 1
    }

    /// Returns whether the storm's own faults explain a group that needs an operator. Mastergate must never leave one behind.
    private func grantsRepair() -> Bool {
        let exceptions = world.judge.exceptions
        let areDivided = Set(world.sentinels.map(\.master)).count > 1
        // The operator uses --force, which skips the vote. After a crash or in a partition, the other sentinels may have a failover of their own.
        let haveOneEpoch = Set(world.sentinels.map(\.configEpoch)).count == 1
        let hadRival = faults.contains(.masterCrashes) || faults.contains(.partition) && haveOneEpoch
        let wasOvertaken = faults.contains(.plannedFailover) && hadRival
        let wasForced = wasOvertaken || !Set(faults).isDisjoint(with: [.forcedFailover, .twoForcedFailovers])
        let wasReset = !Set(faults).isDisjoint(with: [.sentinelForgets, .masterIsMonitoredAnew, .sentinelsNameTheProxy, .sentinelIsReplaced])
        let listed = world.sentinels.flatMap { [$0.master] + $0.replicas }
        let hasUnlistedServer = !world.servers.map(\.endpoint).allSatisfy(listed.contains)
        let isMisled = wasReset && (areDivided || world.rightMaster == nil)
        return exceptions.grant(.forcedFailover, if: areDivided && wasForced) || exceptions.grant(.resetSentinel, if: isMisled)
            || exceptions.grant(.unlistedServer, if: !areDivided && hasUnlistedServer)
    }

    /// Returns whether the group settles on one master, if need be with an operator's help.
    private func awaitSentinels() -> Bool {
        // If the sentinel that was asked dies, only the limit of 30 s ends an operator's failover.
        _ = timeline.run(atMost: 30_000) { proxy.control.plannedFailovers.isEmpty }
        if timeline.run(atMost: Self.settlingMilliseconds, until: { settledMaster != nil }) { return true }
        guard grantsRepair() else { return false }
        wasRepaired = true
        let master = world.servers[0]
        for server in world.servers { server.follow(server === master ? nil : master.endpoint) }
        for sentinel in world.sentinels { sentinel.monitorAnew(master.endpoint) }
        return timeline.run(atMost: Self.settlingMilliseconds) { settledMaster != nil }
    }

    /// The master on which all sentinels agree, if it works.
    private var settledMaster: ModelRedis? {
        guard let master = world.rightMaster, master.isMaster, master.process.isRunning, !master.isLoading else { return nil }
        let agree = world.sentinels.allSatisfy { $0.process.isRunning && $0.master == master.endpoint && $0.failover == nil && !$0.isDown($0.master) }
        // Confirmed writes need a replica, and wait while a former one calls itself a master.
        guard world.judge.confirmingMaster == nil || !master.replicas.isEmpty && world.servers.count(where: \.isMaster) == 1 else { return nil }
        return agree && proxy.control.plannedFailovers.isEmpty ? master : nil
    }

    private func pick<Element>(_ elements: [Element]) -> Element { elements[timeline.random.number(0...elements.count - 1)] }

    private func strike() {
        let fault = pick(hasSingleFault ? Fault.allCases.filter { $0.weight == (faults.isEmpty ? 1 : 0) } : Fault.allCases)
        faults.append(fault)
        timeline.note("fault: \(fault)")
        // Faults are worst while commands are on their way.
        crowd.sendAtOnce()
        timeline.after(microseconds: timeline.random.number(0...999)) { [self] in inflict(fault, for: timeline.random.number(100...3000)) }
    }

    private func inflict(_ fault: Fault, for milliseconds: Int) {
        faultsEndAt = max(faultsEndAt, timeline.now + milliseconds)
        let master = world.rightMaster ?? world.servers[0]
        let server = timeline.random.chance(50) ? master : pick(world.servers)
        let sentinel = pick(world.sentinels)
        switch fault {
        case .masterCrashes: master.crash()
        case .serverRestarts: server.restart(from: timeline.random.chance(50) ? server.data : nil, loadingFor: milliseconds)
        case .serverFreezes: server.process.freeze(for: milliseconds)
        case .masterIsDemoted:
            master.follow(pick(world.servers.filter { $0 !== master }).endpoint, keepingClients: true)
            timeline.after(milliseconds) { [self] in if master === world.rightMaster { master.follow(nil, keepingClients: true) } }
        case .replicaLags: server.lagMilliseconds = milliseconds
        case .linksAreReset: for connection in master.openConnections where timeline.random.chance(70) { connection.end.sever() }
        case .partition: for host in world.network.hosts { host.side = timeline.random.chance(30) ? 1 : 0 }
        case .slowNetwork: pick(world.network.hosts).delayMicroseconds = milliseconds * 10
        case .sentinelCrashes: sentinel.crash()
        case .sentinelFreezes: sentinel.process.freeze(for: milliseconds)
        case .forcedFailover: sentinel.forceFailover()
        case .twoForcedFailovers: for leader in world.sentinels where leader !== sentinel { leader.forceFailover() }
        case .sentinelLies: keepLying()
        case .hellosAreForged: keepForging()
        case .sentinelForgets: sentinel.monitorAnew(world.servers[0].endpoint)
        case .masterIsMonitoredAnew:
            server.follow(nil)
            for each in world.sentinels { each.monitorAnew(server.endpoint) }
        case .replicaMoves:
            let replica = pick(world.servers.filter { $0 !== master })
            replica.host.addresses = IPAddress("10.0.4.\(faults.count)").map { [$0] } ?? []
            replica.restart()
        case .proxyStalls: stall(proxy.threads, for: milliseconds)
        case .loopStalls: stall([pick(proxy.threads)], for: milliseconds)
        case .plannedFailover: proxy.operate { $0.planFailover($0.pools.all[0], isForced: true) { _ in } }
        case .pause:
            proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            timeline.after(milliseconds) { [proxy] in proxy.operate { $0.resume(nil) { _ in } } }
        case .reload:
            // Other seeds of the same group make a new watch take over from the present one.
            let others = world.sentinels.shuffled(using: &timeline.random).prefix(2).map { $0.host.names[0] }.joined(separator: ",")
            if timeline.random.chance(50) {
                world.flags["sentinel"] = others
            } else {
                world.flags["failover-leader"] = pick(["redis", "mastergate"])
            }
            proxy.operate { $0.reloads.demand() }
        // Nothing tells a new watch that a configured address is a stranger's by now, so only names have their former addresses reused.
        case .sentinelIsReplaced: world.replaceSentinel(timeline.random.number(0...1), isAddressReused: seeding != .addresses)
        case .sentinelsNameTheProxy: for each in world.sentinels { each.monitorAnew(Endpoint(host: proxy.host.label, port: proxy.port)) }
        case .scriptRuns:
            if master.isMaster { master.busyUntil = timeline.now + milliseconds }
            stall(proxy.threads, for: milliseconds / 2)
        case .offsetsAreHidden: for each in world.servers { each.tellsOffset = false }
        case .clientLeaves: crowd.leave(pick(crowd.clients))
        }
    }

    private func stall(_ threads: [VirtualSystem.Thread], for milliseconds: Int) {
        watchJudge.stall(threads, for: milliseconds)
        holdJudge.threadStalls(during: timeline.now..<timeline.now + milliseconds)
    }

    /// Makes one sentinel name other masters in high epochs, and announce promotions as often as it can.
    private func keepLying() {
        let liar = world.sentinels[2]
        guard !isOver else {
            liar.lie = nil
            return
        }
        let epoch = timeline.random.chance(30) ? UInt64.max : UInt64(timeline.random.number(0...20))
        // Together with the lone sentinel, the liar could make a majority for the stranger.
        let strangers = seeding == .serviceWithLoneSentinel ? [] : [world.stranger]
        liar.lie = MasterClaim(pick(world.servers + strangers).endpoint, epoch: epoch)
        let event = timeline.random.chance(5) ? "-failover-abort-no-good-slave" : "+selected-slave"
        if event.hasPrefix("-") { watchJudge.hasAbort = true }
        liar.process.perform { if let replica = liar.replicas.first { liar.announce(event, about: replica) } }
        timeline.after(timeline.random.number(20...400)) { [self] in keepLying() }
    }

    private func keepForging() {
        guard !isOver else { return }
        let claim = MasterClaim(pick(world.servers + [world.stranger]).endpoint, epoch: UInt64(timeline.random.number(1...20)))
        pick(world.servers).publishHello(from: world.sentinels[0], claim)
        timeline.after(timeline.random.number(20...400)) { [self] in keepForging() }
    }

    private func heal() {
        isOver = true
        timeline.note("the world heals")
        for host in world.network.hosts {
            host.side = 0
            host.delayMicroseconds = 400
        }
        for server in world.servers {
            server.lagMilliseconds = 1
            // No write can be confirmed without an offset.
            if world.judge.confirmingMaster != nil { server.tellsOffset = true }
            if !server.process.isAlive { server.restart(from: server.data) }
        }
        for sentinel in world.sentinels where !sentinel.process.isAlive { sentinel.restart() }
        // Freezes and pauses end by themselves.
        timeline.run(for: max(faultsEndAt + Self.wakingMilliseconds - timeline.now, Self.healingMilliseconds))
    }
}
