import Bytes
import Diagnosis
import EventLoop
import Logging
import Sentinel
import Servers

/// Passes the answers and events of the sentinels to the watches of their masters, as far as each master's ``Electorate`` gives them a vote.
final class SentinelWatcher: SentinelConnectionDelegate {
    /// The shortest time between two rounds of queries that events trigger, in milliseconds.
    private static let eventPauseMilliseconds = 5

    private let context: WatchContext
    /// The watches of the masters that these sentinels monitor.
    var masters: [MasterWatch] = []
    private lazy var seeds: SentinelSeeds = SentinelSeeds(context) { [unowned self] in lookupEnded($0, $1) }
    private lazy var contacts: SentinelContacts = SentinelContacts(context, seeds, delegate: self)
    /// By the name of the master.
    private var electorates: [String: Electorate] = [:]
    private var startWait: LoopTimer?
    /// While this runs, events trigger no further queries. If any have arrived by its end, one more round follows.
    private var eventPause: LoopTimer?
    private var pendingNames: Set<String> = []
    private var troubles = SentinelTroubles()

    init(_ context: WatchContext) { self.context = context }

    var areMastersKnown: Bool { masters.allSatisfy { $0.topology.master != nil } }

    func start() {
        let wait = context.settings.sentinel.startWaitMilliseconds
        for master in masters {
            electorates[master.name] = Electorate(startWaitMilliseconds: wait, silenceMilliseconds: master.agreement.freshnessMilliseconds)
        }
        seeds.start()
    }

    func stop() {
        seeds.stop()
        contacts.stop()
        startWait = nil
        eventPause = nil
        masters = []
    }

    func askAll(about names: Set<String>) {
        for connection in contacts.all where !names.isEmpty { connection.ask(about: names) }
    }

    /// Requests an immediate failover of `master` from one sentinel, which then leads it.
    ///
    /// The leader must name the adopted server: a stray sentinel would move the master of another installation. Its events must be
    /// subscribed, if that is allowed: it announces the promotion in advance, so that commands can wait from then on.
    ///
    /// - Parameter mayLead: asked again just before the request, because another instance may have been quicker.
    func failOver(_ master: MasterWatch, where mayLead: @escaping (SentinelConnection) -> Bool, _ done: @escaping (ServerFailure?) -> Void) {
        let masterName = master.name
        let usable = monitors(of: masterName).filter { $0.isAnswering && ($0.isSubscribed || $0.isSubscriptionForbidden) }
        let ofGroup = usable.filter { master.isNamed(by: $0) || electorates[masterName]?.isKnownToOthers($0.id) == true }
        let newest = ofGroup.compactMap { $0.claims[masterName]?.epoch }.max()
        let informed = ofGroup.filter { master.isNamed(by: $0) && $0.claims[masterName]?.epoch == newest && mayLead($0) }
        guard !informed.isEmpty else {
            return done(ServerFailure(.other, "no sentinel of that master is connected, or one already names another master"))
        }
        LeaderChoice(among: informed) { leader in
            guard let leader else {
                return done(ServerFailure(.other, "every sentinel is in TILT mode or does not answer; TILT ends after 30 s, so try again then"))
            }
            guard mayLead(leader) else { return done(ServerFailure(.other, "the sentinels already name another master")) }
            leader.failOver(masterName, done)
        }.start(context.loop)
    }

    /// Returns one connection for each sentinel of `masterName`, and for each configured entry at which none answers.
    func monitors(of masterName: String) -> [SentinelConnection] {
        let voters = contacts.all.filter { $0.isAnswering && hasVote($0, on: masterName) }
        let missing = contacts.all.filter { !$0.isAnswering && isMissed($0, by: masterName) }
        var seen: Set<SentinelID> = []
        return (voters + missing).filter { seen.insert($0.id).inserted }
    }

    /// Returns the address under which a sentinel is shown. Several may be reached at one address, so those go by their announced ones.
    func address(of sentinel: SentinelConnection) -> Endpoint {
        guard sentinel.isSample else { return sentinel.address }
        return announcedAddress(of: sentinel) ?? sentinel.address
    }

    /// Returns where a sentinel runs. The address that it announces comes first: the one in use may be a load balancer's.
    func machine(of sentinel: SentinelConnection) -> Machine {
        let announced = announcedAddress(of: sentinel)
        let machine = context.machine(at: announced ?? sentinel.address)
        // Only the others may be able to resolve its name.
        return machine.name == nil && sentinel.peer == nil && !sentinel.isSample ? context.machine(at: sentinel.address) : machine
    }

    /// Returns the sentinels that answer, but do not monitor `masterName`.
    func idlers(beside masterName: String) -> Set<SentinelID> {
        Set(contacts.all.filter { $0.isAnswering && $0.unmonitored.contains(masterName) }.map(\.id))
    }

    func announcedAddress(of sentinel: SentinelConnection) -> Endpoint? {
        electorates.values.flatMap(\.peers).first { $0.id == sentinel.id }?.endpoint
    }

    /// Returns the state of each sentinel that monitors `masterName`.
    func states(masterName: String) -> [Topology.SentinelState] {
        let states = monitors(of: masterName).map { connection in
            var state = Topology.SentinelState(
                id: connection.id, endpoint: address(of: connection), isAnswering: connection.isAnswering, isSubscribed: connection.isSubscribed,
                claim: connection.claims[masterName], lastEvent: connection.lastEvent)
            state.isRefusing = fault(of: connection)?.isRefusal == true
            return state
        }
        // The metrics have the address as their label.
        var seen: Set<Endpoint> = []
        return states.filter { seen.insert($0.endpoint).inserted }.sorted { $0.endpoint.description < $1.endpoint.description }
    }

    private func hasVote(_ sentinel: SentinelConnection, on masterName: String) -> Bool {
        electorates[masterName]?.voters.contains(sentinel.id) == true
    }

    private func isMissed(_ connection: SentinelConnection, by masterName: String) -> Bool {
        guard !connection.isSample, !connection.unmonitored.contains(masterName) else { return false }
        if hasVote(connection, on: masterName) { return true }
        let peers = electorates[masterName]?.peers ?? []
        guard case .seed(let address) = connection.origin else { return connection.peer.map(peers.contains) == true }
        return !seeds.seeds(at: address).allSatisfy(seeds.isSpare) || peers.contains { $0.endpoint == connection.address }
    }

    // MARK: The group

    private func lookupEnded(_ entry: Endpoint, _ newError: IOError?) {
        if let newError {
            troubles.unresolved(entry, "\(newError)", context)
            for master in masters { master.troubleChanged() }
        }
        review()
    }

    private func review() {
        masters.forEach(reviewElectorate)
        reviewContacts()
    }

    private func reviewElectorate(of master: MasterWatch) {
        guard var electorate = electorates[master.name] else { return }
        electorate.review(contacts.summary, isMasterServing: master.isAnswering, now: context.loop.nowMilliseconds)
        electorates[master.name] = electorate
        if startWait == nil, electorate.isStarting(now: context.loop.nowMilliseconds) {
            startWait = LoopTimer(context.loop, milliseconds: context.settings.sentinel.startWaitMilliseconds + 1) { [weak self] in
                self?.startWait = nil
                self?.review()
            }
        }
        guard electorate.voters != master.agreement.known || electorate.majority != master.agreement.majority else { return }
        master.sentinelsBecameKnown(electorate.voters, majority: electorate.majority)
        // The agreement counts the votes when a report comes.
        askAll(about: [master.name])
    }

    private func reviewContacts() {
        guard !masters.isEmpty else { return }
        var demand = SentinelContacts.Demand()
        for (name, electorate) in electorates where !electorate.voters.isEmpty {
            demand.voters.formUnion(electorate.voters)
            demand.peers.formUnion(electorate.peers)
            let claims = contacts.all.filter { $0.isAnswering && hasVote($0, on: name) }.compactMap { $0.claims[name]?.endpoint }
            if !claims.contains(where: { claim in claims.count { $0 == claim } >= electorate.majority }) { demand.lacksMajority = true }
        }
        contacts.meet(demand)
        troubles.keep(contacts.all.map(\.address))
    }

    private func attemptEnded(_ connection: SentinelConnection) {
        guard case .seed(let address) = connection.origin else { return }
        for seed in seeds.seeds(at: address) { seed.isAwaited = false }
    }

    // MARK: SentinelConnectionDelegate

    func sentinel(_ connection: SentinelConnection, answered answer: SentinelQuerySession.Answer) {
        switch answer {
        case .identified(let identity):
            if troubles.ended(connection.address, context) {
                context.log.info("sentinel answers again", metadata: ["sentinel": "\(connection.address)"])
            }
            contacts.identify(connection, as: identity)
            guard !contacts.all.contains(where: { $0 === connection }) else { return }
            attemptEnded(connection)
            review()
        case .refused(let text): sentinelFailed(connection, ServerFailure(reply: text))
        case .failoverAnswered, .tiltAnswered, .replied: break
        case .monitors(let names):
            // A master may have been added since the last question about it.
            for name in connection.unmonitored where !names.contains(name) { troubles.unknownMaster(name, known: names, context) }
            for master in masters { master.troubleChanged() }
        case .reported(let masterName, let report): reported(report, on: masterName, by: connection)
        }
    }

    private func reported(_ report: SentinelReport, on masterName: String, by connection: SentinelConnection) {
        contacts.settleIDs()
        let isRoundOver = masterName == context.settings.sentinel.masterNames.last
        if isRoundOver { attemptEnded(connection) }
        electorates[masterName]?.reported(report, by: connection.id, now: context.loop.nowMilliseconds)
        for master in masters where master.name == masterName {
            reviewElectorate(of: master)
            if let electorate = electorates[masterName], electorate.voters.contains(connection.id) {
                master.sentinelReported(connection.id, report, askedAt: connection.askedAt, isOutsider: !electorate.isKnownToOthers(connection.id))
            }
            master.troubleChanged()
        }
        if isRoundOver { reviewContacts() }
    }

    func sentinel(_ connection: SentinelConnection, announced event: SentinelEvent) {
        for master in masters where hasVote(connection, on: master.name) {
            master.eventReceived(event, from: connection.id, at: address(of: connection))
        }
        // An event of any sentinel triggers queries to all of them, because the others may know more. A new epoch or a vote names no master,
        // and comes with an event that does.
        guard let name = event.masterName else { return }
        pendingNames.insert(name)
        guard eventPause == nil else { return }
        askAll(about: exchange(&pendingNames, with: []))
        eventPause = LoopTimer(context.loop, milliseconds: Self.eventPauseMilliseconds) { [unowned self] in
            eventPause = nil
            askAll(about: exchange(&pendingNames, with: []))
        }
    }

    func sentinelChanged(_ connection: SentinelConnection) {
        guard !connection.isHearsay else { return }
        if connection.isSplit { reviewContacts() }
        for master in masters { master.publishIfChanged() }
    }

    func sentinelFailed(_ connection: SentinelConnection, _ failure: ServerFailure) {
        // A sentinel without a password answers although it has refused ours.
        if failure.kind != .needlessPassword {
            attemptEnded(connection)
            if connection.isSample, !connection.isAnswering { contacts.close(connection) }
        }
        if masters.contains(where: { isMissed(connection, by: $0.name) }) {
            if troubles.note(connection, failure, context) { for master in masters { master.troubleChanged() } }
            if !connection.isHearsay { seeds.refresh() }
        }
        if !connection.isHearsay { review() }
    }

    /// The configured sentinels whose names lead to no address.
    var unresolvedSeeds: Set<Endpoint> { seeds.unresolved }

    /// Returns the masters that the sentinels monitor; nil unless all sentinels that answer lack `masterName`.
    func names(inPlaceOf masterName: String) -> [String]? {
        let answering: [SentinelConnection] = contacts.all.filter(\.isAnswering)
        guard !answering.isEmpty, answering.allSatisfy({ $0.unmonitored.contains(masterName) }) else { return nil }
        return Set(answering.flatMap(\.monitoredNames)).sorted()
    }

    func fault(of sentinel: SentinelConnection) -> ContactFault? { troubles.fault(of: sentinel.address) }

    /// Returns the most likely reason why `masterName` was not found; nil if no problem is known.
    func trouble(masterName: String) -> String? {
        let sentinels: [SentinelConnection] = monitors(of: masterName)
        let count = sentinels.count(where: \.isAnswering)
        guard let majority = electorates[masterName]?.majority, count > 0, count < majority else { return troubles.words(masterName: masterName) }
        let missing = sentinels.compactMap { sentinel in troubles.words(of: sentinel.address).map { "\(sentinel.address): \($0)" } }.min()
        let cause = missing ?? troubles.words(masterName: masterName) ?? "start the others, or name them in sentinel.addresses"
        return "only \(count) of the \(majority) sentinels that a majority needs can be asked: \(cause)"
    }
}
