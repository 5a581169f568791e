import Bytes
import EventLoop
import Logging
import Sentinel

/// Keeps connections to all known sentinels, discovers further ones, and passes their answers and events to the masters' watches.
///
/// The name of a seed stands for all of its addresses, as with a headless Kubernetes service. It is resolved again whenever a connection
/// to one of them fails. Sentinels are identified by run ID, however they were discovered.
final class SentinelWatcher: SentinelConnectionDelegate {
    /// How long a discovered sentinel is kept although it does not answer and no other one mentions it, in milliseconds.
    private static let forgetAfterMilliseconds = 10_000
    /// The pause before a seed's name is resolved again after a failure, in milliseconds.
    private static let resolveRetryMilliseconds = 500
    /// Most sentinels, connected or being resolved, so that a liar's long list cannot exhaust the process.
    private static let sentinelsMax = 64
    /// How long a discovered name that did not resolve is ignored, in milliseconds.
    private static let unresolvedRestMilliseconds = 5000
    /// The shortest time between two rounds of queries that events trigger, in milliseconds.
    private static let eventPauseMilliseconds = 5

    private let context: WatchContext
    /// The watches of the masters that these sentinels monitor.
    var masters: [MasterWatch] = []
    private var connections: [SocketAddress: SentinelConnection] = [:]
    private var resolving: Set<Endpoint> = []
    private var retries: [Endpoint: LoopTimer] = [:]
    /// Names that did not resolve, and when.
    private var unresolved: [Endpoint: Int] = [:]
    /// Seeds whose names are being resolved for the first time. They have a vote already, so that no decision is made without them.
    private var pendingSeeds: Set<Endpoint> = []
    /// The sentinels that have a vote on each master.
    private var electorates: [String: Electorate] = [:]
    private struct Electorate: Equatable {
        var sentinels: Set<SentinelID> = []
        /// Number of sentinels that may get a vote once they answer.
        var expectedCount = 0
    }
    private var endorsements: [String: PeerEndorsements] = [:]
    /// While this runs, events trigger no further queries. If any have arrived by its end, one more round follows.
    private var eventPause: LoopTimer?
    private var areEventsPending = false
    private var troubles = SentinelTroubles()

    init(_ context: WatchContext) { self.context = context }

    /// Whether every master has been found.
    var areMastersKnown: Bool { masters.allSatisfy { $0.topology.master != nil } }

    func start() {
        pendingSeeds = Set(context.settings.sentinel.addresses)
        for seed in context.settings.sentinel.addresses { resolve(seed, isSeed: true, runID: nil) }
    }

    func stop() {
        for connection in connections.values { connection.stop() }
        connections = [:]
        retries = [:]
        eventPause = nil
        masters = []
    }

    /// Queries all sentinels now.
    func askAll() {
        for connection in connections.values { connection.ask() }
    }

    /// Requests an immediate failover of `masterName` from one sentinel, which then leads it.
    ///
    /// Its events must be subscribed: it announces the promotion in advance, so that commands can wait from then on.
    ///
    /// - Parameter mayLead: asked again just before the request, because another instance may have been quicker.
    func failOver(
        _ masterName: String, where mayLead: @escaping (SentinelConnection) -> Bool = { _ in true }, _ done: @escaping (ServerFailure?) -> Void
    ) {
        let usable = connections.values.filter { $0.isConnected && $0.isSubscribed && $0.claims[masterName] != nil }
        let newest = usable.compactMap { $0.claims[masterName]?.epoch }.max()
        let informed = usable.filter { $0.claims[masterName]?.epoch == newest && mayLead($0) }
        guard !informed.isEmpty else { return done(ServerFailure(.other, "no sentinel of that master is connected")) }
        LeaderChoice(among: informed) { leader in
            guard let leader else {
                return done(ServerFailure(.other, "every sentinel is in TILT mode or does not answer; TILT ends after 30 s, so try again then"))
            }
            guard mayLead(leader) else { return done(ServerFailure(.other, "the sentinels already name another master")) }
            leader.failOver(masterName, done)
        }.start(context.loop)
    }

    func monitors(of masterName: String) -> [SentinelConnection] {
        connections.values.filter { !$0.isDuplicate && !$0.unmonitored.contains(masterName) }
    }

    /// Returns the state of each sentinel that monitors `masterName`.
    func states(masterName: String) -> [Topology.SentinelState] {
        monitors(of: masterName)
            .map { connection in
                var state = Topology.SentinelState(
                    id: connection.id, endpoint: connection.address.endpoint,
                    isAnswering: connection.isAnswering, isSubscribed: connection.isSubscribed,
                    claim: connection.claims[masterName], lastEvent: connection.lastEvent)
                state.lastEventAtMilliseconds = connection.lastEventAt
                return state
            }
            .sorted { $0.endpoint.description < $1.endpoint.description }
    }

    // MARK: Discovery

    private func resolve(_ endpoint: Endpoint, isSeed: Bool, runID: String?, endorsedFor master: String? = nil) {
        guard resolving.insert(endpoint).inserted else { return }
        context.resolve(endpoint, isUrgent: isSeed) { [weak self] result in
            guard let self else { return }
            resolving.remove(endpoint)
            pendingSeeds.remove(endpoint)
            defer { updateElectorates() }
            switch result {
            case .success(let addresses):
                unresolved[endpoint] = nil
                for address in addresses { add(address, endpoint, isSeed: isSeed, runID: runID, endorsedFor: master) }
                if isSeed { forgetSeeds(of: endpoint, except: addresses) }
            case .failure(let error):
                if unresolved.count >= Self.sentinelsMax { unresolved = [:] }
                if unresolved.updateValue(context.loop.nowMilliseconds, forKey: endpoint) == nil {
                    troubles.unresolved(endpoint, "\(error)", isSeed: isSeed, context)
                    for master in masters { master.troubleChanged() }
                }
                guard isSeed else { return }
                retries[endpoint] = LoopTimer(context.loop, milliseconds: Self.resolveRetryMilliseconds) { [unowned self] in
                    retries[endpoint] = nil
                    resolve(endpoint, isSeed: true, runID: nil)
                }
            }
        }
    }

    private func add(_ address: SocketAddress, _ endpoint: Endpoint, isSeed: Bool, runID: String?, endorsedFor master: String? = nil) {
        if let known = connections[address] {
            known.lastKnownAt = context.loop.nowMilliseconds
            if let master { known.endorsedFor.insert(master) }
            return
        }
        guard connections.count < Self.sentinelsMax else { return }
        let connection = SentinelConnection(context, address, endpoint, isSeed: isSeed, runID: runID, delegate: self)
        connections[address] = connection
        if let master { connection.endorsedFor.insert(master) }
        context.log.info(
            "sentinel known", metadata: ["sentinel": "\(address)", "source": isSeed ? "configuration" : "another sentinel"])
        connection.start()
        updateElectorates()
    }

    /// Returns whether `endpoint` did not resolve a moment ago.
    private func isResting(_ endpoint: Endpoint) -> Bool {
        unresolved[endpoint].map { context.loop.nowMilliseconds - $0 < Self.unresolvedRestMilliseconds } ?? false
    }

    /// Resolves the name of a lost sentinel again, and those of the seeds that are not reached by their own names any longer: all sentinels may
    /// have got new addresses at once.
    private func lookUpAgain(_ lost: SentinelConnection) {
        if lost.endpoint.address == nil, lost.isSeed || !isResting(lost.endpoint) {
            resolve(lost.endpoint, isSeed: lost.isSeed, runID: lost.isSeed ? nil : lost.runID, endorsedFor: lost.endorsedFor.first)
        }
        for seed in context.settings.sentinel.addresses where seed.address == nil {
            if !connections.values.contains(where: { $0.endpoint == seed && $0.isConnected }) { resolve(seed, isSeed: true, runID: nil) }
        }
    }

    /// Forgets the seeds that `endpoint` no longer resolves to and that don't answer.
    private func forgetSeeds(of endpoint: Endpoint, except addresses: [SocketAddress]) {
        for connection in connections.values
        where connection.isSeed && connection.endpoint == endpoint && !addresses.contains(connection.address)
            && !connection.isConnected
        { forget(connection) }
    }

    private func forget(_ connection: SentinelConnection) {
        connection.stop()
        connections[connection.address] = nil
        troubles.forget(connection.address)
        context.log.info("sentinel forgotten", metadata: ["sentinel": "\(connection.address)"])
        updateElectorates()
    }

    /// Tells the watches if the sentinels that have a vote have changed.
    private func updateElectorates() {
        let expected = connections.values.count { !$0.isDuplicate && !$0.isSeed && !$0.hasAnswered }
        for master in masters {
            let counting = connections.values.filter { $0.counts(for: master.name) }.map(\.id)
            let electorate = Electorate(
                sentinels: Set(counting + pendingSeeds.map { SentinelID($0.description) }), expectedCount: expected)
            guard electorates.updateValue(electorate, forKey: master.name) != electorate else { continue }
            endorsements[master.name]?.forgetOthers(than: electorate.sentinels)
            master.sentinelsBecameKnown(electorate.sentinels, expected: expected)
        }
    }

    /// Connects to the sentinels that a majority mentions, and forgets those that nobody does.
    private func discover(_ peers: [SentinelPeer], of masterName: String, from sentinel: SentinelID) {
        let now = context.loop.nowMilliseconds
        guard let electorate = electorates[masterName]?.sentinels, electorate.contains(sentinel) else { return }
        endorsements[masterName, default: PeerEndorsements()].record(peers, by: sentinel)
        for peer in peers where endorsements[masterName]?.isEndorsed(peer, by: electorate) == true {
            let sameID = connections.values.filter { $0.runID == peer.runID && !$0.isDuplicate }
            for connection in sameID {
                connection.lastKnownAt = now
                connection.endorsedFor.insert(masterName)
            }
            if sameID.contains(where: \.isConnected) { continue }
            guard !isResting(peer.endpoint), connections.count + resolving.count < Self.sentinelsMax else { continue }
            resolve(peer.endpoint, isSeed: false, runID: peer.runID.isEmpty ? nil : peer.runID, endorsedFor: masterName)
            // The sentinel has moved to a new address.
            for old in sameID where !old.isSeed && old.endpoint != peer.endpoint { forget(old) }
        }
        for connection in connections.values
        where !connection.isSeed && !connection.isConnected && now - connection.lastKnownAt > Self.forgetAfterMilliseconds {
            forget(connection)
        }
    }

    private func identified(_ connection: SentinelConnection, _ runID: String) {
        connection.hasAnswered = true
        if let twin = connections.values.first(where: { $0 !== connection && $0.runID == runID && $0.isConnected && !$0.isDuplicate }) {
            context.log.info(
                "two addresses of one sentinel", metadata: ["sentinel": "\(twin.address)", "also": "\(connection.address)"])
            connection.markDuplicate()
        } else {
            connection.runID = runID
            // It has moved.
            for old in connections.values where old !== connection && old.runID == runID && !old.isSeed && !old.isConnected { forget(old) }
        }
        updateElectorates()
    }

    // MARK: SentinelConnectionDelegate

    func sentinel(_ connection: SentinelConnection, answered answer: SentinelQuerySession.Answer) {
        connection.lastKnownAt = context.loop.nowMilliseconds
        switch answer {
        case .identified(let runID):
            if troubles.ended(connection.address, context) {
                context.log.info("sentinel answers again", metadata: ["sentinel": "\(connection.address)"])
            }
            identified(connection, runID)
        case .refused(let text):
            noteFailure(connection, ServerFailure(reply: text))
        case .failoverAnswered, .tiltAnswered: break
        case .monitors(let names):
            for name in connection.unmonitored { troubles.unknownMaster(name, known: names, context) }
            for master in masters { master.troubleChanged() }
        case .reported(let masterName, let report):
            guard !connection.isDuplicate else { return }
            connection.claims[masterName] = report.claim
            setMonitoring(connection, masterName, report.isMonitoring)
            discover(report.peers, of: masterName, from: connection.id)
            for master in masters where master.name == masterName {
                master.sentinelReported(connection.id, report, askedAt: connection.askedAt)
            }
        }
    }

    func sentinel(_ connection: SentinelConnection, announced event: SentinelEvent) {
        for master in masters { master.eventReceived(event, from: connection.address) }
        // An event of any sentinel triggers queries to all of them, because the others may know more.
        guard eventPause == nil else {
            areEventsPending = true
            return
        }
        askAll()
        eventPause = LoopTimer(context.loop, milliseconds: Self.eventPauseMilliseconds) { [unowned self] in
            eventPause = nil
            if areEventsPending { askAll() }
            areEventsPending = false
        }
    }

    private func setMonitoring(_ connection: SentinelConnection, _ masterName: String, _ isMonitoring: Bool) {
        if isMonitoring {
            guard connection.unmonitored.remove(masterName) != nil else { return }
        } else {
            guard connection.unmonitored.insert(masterName).inserted else { return }
        }
        updateElectorates()
    }

    func sentinelChanged(_ connection: SentinelConnection) {
        for master in masters { master.publishIfChanged() }
    }

    func sentinelFailed(_ connection: SentinelConnection, _ failure: ServerFailure) {
        noteFailure(connection, failure)
        lookUpAgain(connection)
        // A duplicate may be a second address of the lost sentinel and still reach it.
        for twin in connections.values where twin.isDuplicate {
            connections[twin.address] = nil
            add(twin.address, twin.endpoint, isSeed: twin.isSeed, runID: nil)
        }
    }

    private func noteFailure(_ connection: SentinelConnection, _ failure: ServerFailure) {
        if troubles.note(connection, failure, context) { for master in masters { master.troubleChanged() } }
    }

    /// The configured sentinels whose names lead to no address.
    var unresolvedSeeds: [Endpoint] {
        context.settings.sentinel.addresses.filter { seed in unresolved[seed] != nil && !connections.values.contains { $0.endpoint == seed } }
    }

    /// Returns the masters that the sentinels monitor; nil unless all sentinels that answer lack `masterName`.
    func names(inPlaceOf masterName: String) -> [String]? {
        let answering: [SentinelConnection] = connections.values.filter(\.isAnswering)
        guard !answering.isEmpty, answering.allSatisfy({ $0.unmonitored.contains(masterName) }) else { return nil }
        return Set(answering.flatMap(\.monitoredNames)).sorted()
    }

    func trouble(of sentinel: SentinelConnection) -> String? { troubles.words(of: sentinel.address) }

    /// Returns the most likely reason why `masterName` was not found; nil if no problem is known.
    func trouble(masterName: String) -> String? { troubles.words(masterName: masterName) }
}
