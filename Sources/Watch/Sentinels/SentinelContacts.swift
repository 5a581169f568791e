import Bytes
import EventLoop
import Logging
import Sentinel

/// Keeps one ``SentinelConnection`` for each sentinel, however many addresses lead to it, and tries the addresses of those that are missing.
final class SentinelContacts {
    /// Whom the electorates of all masters need.
    struct Demand {
        var voters: Set<SentinelID> = []
        var peers: Set<SentinelPeer> = []
        /// Whether no master is named by a majority.
        var lacksMajority = false
    }

    /// So that a liar's long list cannot exhaust the process.
    private static let countMax = 64
    /// How often in a row a configured address is tried for further sentinels without a pause.
    private static let quickSamplesMax = 4
    /// The pause before an address is tried again that has led to a known sentinel.
    private static let restMilliseconds = 2000
    /// The same while a group of one seems complete. Its address may be a load balancer's that has no others behind it yet.
    private static let lonelyRestMilliseconds = 10_000

    private let context: WatchContext
    private let seeds: SentinelSeeds
    private let steps = LoggedSteps()
    private unowned let delegate: any SentinelConnectionDelegate
    private(set) var all: [SentinelConnection] = []
    /// Until when each announced address is left alone.
    private var resting: [Endpoint: Int] = [:]
    private var quickSamplesLeft = SentinelContacts.quickSamplesMax
    /// While the group grows, more may be found.
    private var voterCountMax = 0
    private var sampledAt = 0

    init(_ context: WatchContext, _ seeds: SentinelSeeds, delegate: any SentinelConnectionDelegate) {
        self.context = context
        self.seeds = seeds
        self.delegate = delegate
    }

    private var now: Int { context.loop.nowMilliseconds }
    private var isSampleUnderWay: Bool { all.contains { $0.isSample && !$0.isAnswering } }

    /// Where the configuration leads now.
    var summary: Electorate.Seeds {
        var summary = seeds.summary(answering: Set(all.filter(\.isAnswering).map(\.id)))
        summary.isSampled = summary.count == 1 && (quickSamplesLeft > 0 || isSampleUnderWay)
        for connection in all where connection.isAnswering {
            if case .sample(let address, isSeed: true) = connection.origin, !seeds.seeds(at: address).isEmpty {
                summary.sentinels.insert(connection.id)
            }
        }
        return summary
    }

    func stop() { all.forEach(close) }

    func close(_ connection: SentinelConnection) {
        connection.stop()
        all.removeAll { $0 === connection }
    }

    /// Gives `connection` the id of its sentinel. Of two connections to one sentinel, one is closed.
    func identify(_ connection: SentinelConnection, as identity: SentinelQuerySession.Identity) {
        let others = all.filter { $0 !== connection && $0.isAnswering }
        let twin = others.first { $0.identity == identity && (identity.runID ?? identity.processID != nil || $0.address == connection.address) }
        let fallback = SentinelID(identity.processID ?? connection.address.description)
        let told = identity.runID.map(SentinelID.init) ?? connection.peer?.id ?? fallback
        // Sentinels from copies of one file have one id, and are several all the same.
        connection.id = twin?.id ?? (others.contains { $0.id == told } ? fallback : told)
        if case .seed(let address) = connection.origin { seeds.answered(connection.id, at: address) }
        guard let twin else { return connection.subscribe() }
        if let peer = connection.peer { resting[peer.endpoint] = now + Self.restMilliseconds }
        guard twin.isSplit, connection.peer != nil else { return close(connection) }
        close(twin)
        connection.subscribe()
    }

    /// Closes and opens connections.
    func meet(_ demand: Demand) {
        if demand.voters.count > voterCountMax {
            voterCountMax = demand.voters.count
            quickSamplesLeft = Self.quickSamplesMax
        }
        let heard = Set(all.filter { $0.isAnswering && !$0.isSplit }.map(\.id))
        for connection in all where !isNeeded(connection, demand, heard: heard) {
            if !connection.isSample { context.log.info("sentinel forgotten", metadata: ["sentinel": "\(connection.address)"]) }
            close(connection)
        }
        for seed in seeds.all where !isTried(seed) && !all.contains(where: { $0.isAnswering && $0.id == seed.occupant }) {
            if seed.occupant == nil { context.log.info("sentinel known", metadata: ["sentinel": "\(seed.address)", "source": "configuration"]) }
            open(.seed(seed.address), seed.entry)
        }
        resting = resting.filter { $0.value > now }
        let missing = demand.peers.filter { !heard.contains($0.id) }.sorted { $0.runID < $1.runID }
        for peer in missing where resting[peer.endpoint] == nil && all.count < Self.countMax && !all.contains(where: { $0.leads(to: peer) }) {
            context.log.info("sentinel known", metadata: ["sentinel": "\(peer.endpoint)", "source": "another sentinel"])
            open(.peer(peer), peer.endpoint)
        }
        if !demand.voters.isEmpty, demand.lacksMajority || !missing.isEmpty {
            sample(demand, restMilliseconds: Self.restMilliseconds)
        } else if demand.voters.count == 1 {
            sample(demand, restMilliseconds: Self.lonelyRestMilliseconds)
        }
    }

    /// Corrects the ids that could not be known when the sentinels first answered.
    func settleIDs() {
        for connection in all where connection.isAnswering {
            guard let id = settledID(of: connection), id != connection.id else { continue }
            connection.id = id
            if case .seed(let address) = connection.origin { seeds.answered(id, at: address) }
        }
    }

    private func settledID(of connection: SentinelConnection) -> SentinelID? {
        if let told = connection.identity?.runID.map(SentinelID.init) {
            // A sentinel that has restarted elsewhere looks like a copy of itself until its former connection has ended.
            return all.contains { $0.isAnswering && $0.id == told } ? nil : told
        }
        let own = Set(connection.reports.values.flatMap(\.peers).map(\.id))
        guard connection.peer == nil, !own.isEmpty else { return nil }
        // A sentinel that tells no id is the one that the others list, and it does not.
        let unlisted = Set(all.flatMap(\.reports.values).flatMap(\.peers).map(\.id)).subtracting(own)
        if unlisted.count == 1 { return unlisted.first }
        return connection.identity?.processID == nil ? SentinelID("beside " + own.map(\.text).sorted().joined(separator: ",")) : nil
    }

    private func isTried(_ seed: SentinelSeeds.Seed) -> Bool { all.contains { $0.origin == .seed(seed.address) } }

    private func isNeeded(_ connection: SentinelConnection, _ demand: Demand, heard: Set<SentinelID>) -> Bool {
        let isOnlyWay = connection.isAnswering || !heard.contains(connection.id)
        if isOnlyWay, demand.voters.contains(connection.id) { return true }
        return switch connection.origin {
        case .seed(let address): !seeds.seeds(at: address).isEmpty
        case .peer(let peer): isOnlyWay && demand.peers.contains(peer)
        case .sample: !connection.hasReportedAll
        }
    }

    /// Connects to configured addresses once more, because a load balancer may pass the next connection to another sentinel.
    private func sample(_ demand: Demand, restMilliseconds: Int) {
        guard !isSampleUnderWay, summary.awaitedCount == 0, quickSamplesLeft > 0 || now - sampledAt >= restMilliseconds else { return }
        quickSamplesLeft = max(0, quickSamplesLeft - 1)
        sampledAt = now
        let isOnlySeed = summary.count == 1
        // An address that the sentinels announce is that of a single one.
        for seed in seeds.all
        where seed.occupant != nil && !demand.peers.contains(where: { [seed.entry, seed.address.endpoint].contains($0.endpoint) }) {
            // Beside other seeds, or beside a majority of several, a liar must not get a vote for each id that it makes up.
            let origin = SentinelConnection.Origin.sample(seed.address, isSeed: isOnlySeed && (demand.lacksMajority || demand.voters.count == 1))
            open(isOnlySeed || isTried(seed) ? origin : .seed(seed.address), seed.entry)
        }
    }

    private func open(_ origin: SentinelConnection.Origin, _ endpoint: Endpoint) {
        // The seeds have room of their own, whatever the sentinels mention.
        guard all.count < 2 * Self.countMax else { return }
        let connection = SentinelConnection(context, origin, endpoint, steps, delegate: delegate)
        all.append(connection)
        // Most samples are closed again, and a second connection could keep a round robin from ever reaching some sentinels.
        // A peer may not exist at all.
        if case .seed = origin { connection.subscribe() }
        connection.start()
    }
}
