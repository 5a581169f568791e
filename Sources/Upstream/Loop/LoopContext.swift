import Cache
import Durability
import EventLoop
import Forwarding
import Logging
import Logs
import Observability
import Routing
import Settings

/// Events of a loop's links and clients, for the loop's worker.
package protocol LoopEvents: AnyObject {
    /// A client's socket has closed.
    func removed(_ connection: any FrontConnection)
    /// The server behaves unlike a usable master. It must be confirmed before anything else is sent to it.
    func doubted(_ pool: UpstreamPool)
    /// The master seems to have restarted. The watch must check its data before anything else is sent to it.
    func suspectedRestart(of pool: UpstreamPool)
    /// Passes `request` to the watch of the master, which answers to the pool's ``WriteConfirmation``.
    func ask(_ request: ConfirmationRequest, about pool: UpstreamPool)
    /// A link was lost, or could not be opened.
    func linkFailed(_ pool: UpstreamPool)
    /// Lets the watch of a cluster ask its masters now. It answers by ``ServerGroup/mapWasChecked()``.
    func checkMap(of pool: UpstreamPool)
    /// The master refuses the proxy's password on a link for clients, with this error text; nil once it accepts it again.
    func linksRefused(_ pool: UpstreamPool, _ words: String?)
    func clientGotCrossSlot(at pool: UpstreamPool)
}

/// Runs a closure on a loop, from any thread.
public typealias LoopPost = @Sendable (_ message: @escaping @Sendable (LoopContext) -> Void) -> Void

/// What everything on a worker loop shares: pools of links, clients, settings and counters. Each loop has one.
public final class LoopContext {
    public let loop: EventLoop
    /// The loop's index, and the number of worker loops.
    public let index: Int
    public let loopCount: Int
    public let files: OpenFiles
    public let log: Logger
    package weak var events: (any LoopEvents)?
    /// Runs a closure on this loop, from any thread.
    public let post: LoopPost
    /// Runs a closure on another loop, by its index.
    private let postToLoop: (_ loop: Int, _ message: @escaping @Sendable (LoopContext) -> Void) -> Void

    package var settings: Settings
    /// The services that clients connect to: those of ports, in the order of ``ListenerNames``, then those that clients have chosen by name.
    public var services: [LoopService] = []
    /// Whether nobody is let in, because the documents of Kubernetes are unknown.
    package var awaitsDocuments = false
    package var choosable = ChoosableServices()
    /// The links to each master.
    public var pools: [UpstreamPool] = []
    /// How many of them let writes wait for a replica.
    var poolsHoldingWrites = 0
    package var processes: ServerProcesses = ServerProcesses()
    /// The link ids that clients of any loop know, by pool.
    public var knownLinkIDs: [KnownLinkIDs] = []
    package private(set) lazy var replicationTargets = ReplicationTargets(self)
    /// The keys that any pool answers from memory; nil for none.
    public internal(set) var watchedKeys: WatchedKeys?
    public let clients = ConnectionTable()
    public internal(set) var routers = RouterTable()
    package private(set) lazy var logins = ClientLogins(self)
    /// Whether clients should leave, because another process accepts new ones, or the process is ending.
    public var isEnding = false
    /// Whether the process is ending. Nothing waits for a next master then.
    public var isDraining = false
    public var demand = LoopDemand.expected

    package let commands = LearnedCommands()
    public let kinds: CommandKinds
    package var counters = LoopCounters()
    package let traffic = TrafficMeter()
    // Every request touches these, so they are not behind the meter.
    package var accounts = ClientAccounts()
    package var accountedHTTPCommands = 0
    package var sampleClock = SampleClock(seed: Chance.number())
    /// The limits for new clients while the size of their replies is unknown.
    public let newcomers = NewcomerWindow()
    public var ownTraffic = OwnTraffic()
    /// Searches for clients that others have named by number, by the client that waits for the result.
    public var searches: [RequestLedger.Owner: ClientSearch] = [:]
    /// Those of the clients whose ``Departure/isChecked``.
    var departureChecks: [RequestLedger.Owner: DepartureCheck] = [:]
    var stallReviews: [RequestLedger.Owner: LoopTimer] = [:]

    /// How many requests are still logged in this second; nil if none are.
    package internal(set) var accessLog: LinePace?
    /// Nil without limits on the rate of commands.
    public internal(set) var rates: ClientRates?
    public private(set) lazy var writes = ClientWrites(self)
    /// While a settled link hands over its replies and returns its requests: since when they have waited, in monotonic milliseconds.
    public internal(set) var settledLinkSince: Int?
    public private(set) lazy var markers = MarkerCollector(self)
    public var reads = ClientReads()
    /// The keys that clients of any loop have written; nil unless reads at replicas must find them.
    var recentWrites: RecentWrites?
    public var memory: MemoryBounds
    private(set) lazy var eviction: ClientEviction = ClientEviction(self)
    package private(set) lazy var trimmer: MemoryTrimmer = MemoryTrimmer(self)
    /// Unsent bytes that a client may have before its next replies are delayed.
    public internal(set) var comfortableOutputBytes = 0
    /// The requests that are being dispatched behind routes or a cluster.
    public let run = RequestRun()
    var postponed = PostponedWork()
    public var notices: LoopNotices
    var drops = DropLog()
    private var sideThread: LoopThread<SideThread>?

    package init(
        _ loop: EventLoop, index: Int, of loopCount: Int, _ settings: Settings, files: OpenFiles = OpenFiles(), _ log: Logger,
        post: @escaping LoopPost,
        postToLoop: @escaping (_ loop: Int, _ message: @escaping @Sendable (LoopContext) -> Void) -> Void
    ) {
        self.loop = loop
        self.index = index
        self.loopCount = loopCount
        self.settings = settings
        self.files = files
        self.log = log
        self.post = post
        self.postToLoop = postToLoop
        kinds = CommandKinds(commands.catalog)
        memory = MemoryBounds(settings)
        notices = LoopNotices(log, loopIndex: index)
        traffic.context = self
        // A weak reference would make every count of the context's references slow.
        loop.heldMemoryRose = { [unowned self] in heldMemoryRose() }
        checkMemory()
    }

    /// Returns the kinds of commands for the Redis clients of `pool`, whose master is asked about those that are unknown.
    package func kinds(forClientsOf pool: UpstreamPool) -> CommandKinds {
        CommandKinds(commands.catalog, presentsCluster: settings.listen.presentsCluster) { [commands, unowned pool] in commands.met($0, at: pool) }
    }

    /// Runs a closure on the loop `index`. Returns false if there is none.
    func tell(_ index: Int, _ message: @escaping @Sendable (LoopContext) -> Void) -> Bool {
        guard (0..<loopCount).contains(index) else { return false }
        postToLoop(index, message)
        return true
    }

    func tellOthers(_ message: @escaping @Sendable (LoopContext) -> Void) {
        for other in 0..<loopCount where other != index { postToLoop(other, message) }
    }

    /// Runs `message` on this loop at once, and on the others later.
    func tellAll(_ message: @escaping @Sendable (LoopContext) -> Void) {
        message(self)
        tellOthers(message)
    }

    // MARK: Work that would hold up the loop

    /// Returns the thread for such work; nil if the system grants none.
    public func sideMailbox() -> Mailbox<SideThread>? {
        if sideThread == nil { sideThread = SideThread.start(index) }
        return sideThread?.mailbox
    }

    /// Nil unless that thread has been needed.
    public var runningSideMailbox: Mailbox<SideThread>? { sideThread?.mailbox }

    /// Frees `value` on another thread, because freeing much memory takes a while.
    public func discard<Value>(_ value: consuming Value) {
        let last = Handoff(value)
        sideMailbox()?.post { _ in _ = last.take() }
    }

    public func stopSideThread() { sideThread?.mailbox.post { $0.stop() } }
}

/// The thread on which one loop renders long answers and plans large requests. Started on first use.
public final class SideThread {
    private let loop: EventLoop

    init(_ loop: EventLoop) { self.loop = loop }

    /// Starts the thread. Returns nil if the system grants none.
    static func start(_ index: Int) -> LoopThread<SideThread>? {
        try? LoopThread(name: "render-\(index)") { loop, _ in
            SideThread(loop)
        } failed: { _ in
        }
    }

    func stop() { loop.stop() }
}
