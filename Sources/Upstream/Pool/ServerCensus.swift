import Forwarding
import Synchronization

/// Counts the clients of one master, the links to it, and the clients that run MONITOR there. All loops share it.
public final class ServerCensus: Sendable {
    private let clients = Atomic<Int>(0)
    private let links = Atomic<Int>(0)
    private let extraLinks = Atomic<Int>(0)
    private let spreadGroups = Atomic<Int>(0)
    private let fullAt = Atomic<Int>(.min)
    private let monitors = Atomic<Int>(0)
    private let answeredAt = Atomic<Int>(.min)
    private let restartCount = Atomic<UInt32>(0)
    private let offset = Atomic<UInt64>(0)
    private let restoringLoops = Atomic<Int>(0)
    private let masterChangesSeen = Atomic<Int>(0)
    private let scans = Mutex<OpenScans>(OpenScans())
    /// The watch has one connection to ask the master for its role.
    fileprivate static let watchLinks = 1

    public init() {}

    public func addClients(_ difference: Int) { clients.wrappingAdd(difference, ordering: .relaxed) }
    public var linkCount: Int { links.load(ordering: .relaxed) }
    func addLinks(_ difference: Int) { links.wrappingAdd(difference, ordering: .relaxed) }

    /// The ``ExtraLinks`` of all loops, and the groups that have any.
    var extraLinkCount: Int { extraLinks.load(ordering: .relaxed) }
    var spreadGroupCount: Int { spreadGroups.load(ordering: .relaxed) }

    func extraLinksChanged(from former: Int, to count: Int) {
        extraLinks.wrappingAdd(count - former, ordering: .relaxed)
        spreadGroups.wrappingAdd(count.signum() - former.signum(), ordering: .relaxed)
    }

    /// Returns whether the server has had no room for a link of any loop since `time`, in monotonic milliseconds.
    func wasFull(since time: Int) -> Bool { fullAt.load(ordering: .relaxed) >= time }
    func serverWasFull(now: Int) { fullAt.store(now, ordering: .relaxed) }

    /// When a link of any loop has last settled there, or has got replies after a silence, in monotonic milliseconds.
    var lastAnsweredAt: Int { answeredAt.load(ordering: .acquiring) }
    func linkWasAnswered(now: Int) { answeredAt.max(now, ordering: .releasing) }

    /// How often the server seems to have started again.
    var restarts: UInt32 { restartCount.load(ordering: .relaxed) }
    /// Counts the restart that followed `count` others, once for all loops that notice it.
    func noteRestart(after count: UInt32) { _ = restartCount.compareExchange(expected: count, desired: count &+ 1, ordering: .relaxed) }

    /// A replication offset that the watch has seen at the master; 0 if no restarted master would be replaced.
    var knownOffset: UInt64 { offset.load(ordering: .relaxed) }
    public func masterReached(_ next: UInt64) { offset.store(next, ordering: .relaxed) }

    /// Lends the unfinished scans of this pool's clients. A scan may go on at any loop.
    func withScans<Result: Sendable>(_ body: (inout OpenScans) -> Result) -> Result { scans.withLock { body(&$0) } }

    /// Whether any loop has ``AwaitedSubscribers`` at this master.
    var isAnyLoopRestoring: Bool { restoringLoops.load(ordering: .acquiring) > 0 }
    func loopBeganToRestore() { restoringLoops.wrappingAdd(1, ordering: .acquiringAndReleasing) }
    /// Notes that a loop has none any longer. Returns whether it was the last.
    func lastLoopEndedRestoring() -> Bool { restoringLoops.wrappingSubtract(1, ordering: .acquiringAndReleasing).newValue == 0 }

    /// How often a loop has taken over other masters of this cluster, summed over all loops.
    var masterChangeSightings: Int { masterChangesSeen.load(ordering: .acquiring) }
    func loopSawMasterChange() { masterChangesSeen.wrappingAdd(1, ordering: .acquiringAndReleasing) }

    fileprivate func addMonitors(_ difference: Int) { monitors.wrappingAdd(difference, ordering: .relaxed) }

    /// Whether a client runs MONITOR.
    var isMonitored: Bool { monitors.load(ordering: .relaxed) > 0 }

    fileprivate var clientCount: Int { clients.load(ordering: .relaxed) }
}

extension UpstreamPool {
    /// Counts clients that come to this pool, or leave it.
    package func countClients(_ difference: Int) {
        census.addClients(difference)
        counters.clients += difference
    }

    /// The difference between the number of clients and the number of the proxy's connections that INFO counts.
    var clientsLessLinks: Int { census.clientCount &- linksInInformation }

    private var linksInInformation: Int {
        guard let map = serverGroup?.map else { return census.linkCount &+ ServerCensus.watchLinks &+ (confirmation.protection.isWatched ? 1 : 0) }
        // Only the first of several pools answers.
        let asked = (map.pools.first?.masters ?? []).filter(context.pools.indices.contains)
        return asked.reduce(0) { $0 &+ context.pools[$1].linksInInformation }
    }
}

/// Counts a client that runs MONITOR, for as long as the object exists.
public final class Monitor {
    private let census: ServerCensus

    public init(_ census: ServerCensus) {
        self.census = census
        census.addMonitors(1)
    }

    deinit { census.addMonitors(-1) }
}
