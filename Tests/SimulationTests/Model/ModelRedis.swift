import Bytes
import RESP
import Sentinel

/// A Redis server, as far as a failover goes: its life, its role, and a stream of writes that replicas copy with a delay.
/// ``RedisCommands`` answers its clients.
final class ModelRedis: ModelListener {
    /// The data, and their place in the history of replication.
    struct Dataset {
        var lists: [String: [String]] = [:]
        /// The markers of confirmed writes, which are keys with nothing but a time of expiry.
        var expiries: [String: Int64] = [:]
        var historyID = ""
        var offset = 0
        /// The history that this one continues, and its last offset.
        var former: (id: String, offset: Int)?
    }

    static let usualPort: UInt16 = 6379
    private static let replicationTimeoutMilliseconds = 60_000

    let host: ModelHost
    var port = ModelRedis.usualPort
    let network: ModelNetwork
    private(set) var process: ModelProcess
    private(set) var runID = ""
    private(set) var startedAt = 0
    var data = Dataset()
    /// The writes of clients since its start.
    var changeCount = 0
    /// The server that it is told to follow; nil for a master.
    private(set) var master: Endpoint?
    /// The server that it is in sync with.
    private(set) weak var source: ModelRedis?
    private(set) var linkDownSince: Int?
    var lagMilliseconds = 1
    var fullSyncMilliseconds = 300
    /// CLIENT PAUSE, which makes replicas wait too.
    var pausedUntil = 0
    /// What goes on after that pause, in the order of arrival. So no client starves between one pause and the next.
    var postponed: [() -> Void] = []
    var writesPausedUntil = 0
    /// The end of a script that has run past its time limit.
    var busyUntil = 0
    /// Keeps a client's state from being restored while shared links work.
    var isBusyForOptions = false
    /// Whether it has reached `maxclients`.
    var isFull = false
    /// How long a subscription to each channel takes, in milliseconds.
    var subscriptionDelays: [String: Int] = [:]
    /// Such a file keeps no offset.
    var hasAppendOnlyFile = false
    var priority = 100
    /// `min-replicas-to-write` and `replica-serve-stale-data`.
    var replicasMin = 0
    var servesStaleData = true
    /// Without a configuration file, it starts in the role of its first day.
    var hasConfigurationFile = true
    /// Some compatible servers keep no offset as a master.
    var tellsOffset = true
    var cluster: ModelCluster?
    private(set) var restartedAt: Int?
    /// Commands, and subcommands of CLIENT, that the ACL forbids.
    var forbidden: Set<String> = []
    /// Every other password is right, for every user.
    var formerPasswords: Set<String> = []
    /// Called for each write of a client.
    var wrote: (_ value: String, _ connection: ModelConnection) -> Void = { _, _ in }
    /// Called when a client reads an answer to ROLE, with the time at which it was given.
    var roleWasRead: (_ isMaster: Bool, _ answeredAt: Int, _ reader: ModelHost?) -> Void = { _, _, _ in }
    var helloWasRead: (_ claim: MasterClaim, _ reader: ModelHost?) -> Void = { _, _ in }
    /// How often it has got each command, with its first argument for CLUSTER, CLIENT and INFO.
    var commandCounts: [String: Int] = [:]
    private(set) var acceptedCount = 0
    private(set) var promotionCount = 0
    private(set) var isShuttingDown = false
    /// All claims that were published here.
    private(set) var hellos: Set<MasterClaim> = []
    private let firstMaster: Endpoint?
    /// The lists that a restart or a sync has replaced.
    private var formerLists: [[String]] = []
    private var loadsUntil = 0
    private var sourceRunID = ""
    private var syncBeganAt: Int?
    /// Its address at the last acknowledgement.
    private var linkedAs: Endpoint?
    private var connections: [ModelConnection] = []
    /// When it has last heard from each replica whose connection it has not seen end.
    private var acknowledgedAt: [Endpoint: Int] = [:]

    init(_ network: ModelNetwork, _ host: ModelHost, following master: Endpoint?) {
        self.network = network
        self.host = host
        self.master = master
        firstMaster = master
        process = ModelProcess(network.timeline)
        boot()
    }

    private var timeline: Timeline { network.timeline }
    var endpoint: Endpoint { Endpoint(host: host.firstAddress, port: port) }
    var isMaster: Bool { master == nil }
    var isPaused: Bool { timeline.now < pausedUntil }
    var isBusy: Bool { timeline.now < busyUntil }
    var isLoading: Bool { timeline.now < loadsUntil }
    /// A sentinel knows no offset of a former master.
    var offsetAsReplica: Int { isMaster ? 0 : data.offset }
    var linkDownMilliseconds: Int { source == nil && !isMaster ? linkDownSince.map { timeline.now - $0 } ?? 0 : 0 }
    var replicas: [ModelRedis] { network.servers.filter { $0.source === self && $0.sourceRunID == runID } }
    var openConnections: [ModelConnection] { connections.filter(\.isOpen) }

    /// The replicas as INFO lists them. One that is frozen or cut off stays until `repl-timeout`.
    var listedReplicas: [(endpoint: Endpoint, offset: Int, lagSeconds: Int)] {
        let attached = replicas
        let silences = acknowledgedAt.mapValues { timeline.now - $0 }
        let cutOff = silences.filter { endpoint, silence in
            silence < Self.replicationTimeoutMilliseconds && !attached.contains { $0.endpoint == endpoint }
        }
        return attached.map { ($0.endpoint, $0.data.offset, silences[$0.endpoint, default: 0] / 1000) }
            + cutOff.sorted { $0.key.description < $1.key.description }.map { ($0.key, 0, $0.value / 1000) }
    }

    func count(of value: String) -> Int { data.lists.values.joined().count { $0 == value } }

    func hasEverHad(_ value: String) -> Bool { (data.lists.values + formerLists).contains { $0.lastIndex(of: value) != nil } }

    func accept(_ end: WireEnd) {
        guard !isFull else {
            end.send(ReplyValue.error("ERR max number of clients reached").encoded)
            return end.close()
        }
        let connection = ModelConnection(end, in: process)
        connection.valueArrived = { [unowned self, unowned connection] in RedisCommands(server: self, connection: connection).answer($0.words) }
        connections = openConnections + [connection]
        acceptedCount += 1
        connection.id = acceptedCount
    }

    func crash() {
        timeline.note("\(host.label) crashes")
        process.end()
        closeLink()
        disconnectClients()
    }

    /// Reads nothing more from `connection` until the pause is over and `finish` has run.
    func postpone(_ connection: ModelConnection, _ finish: @escaping () -> Void) {
        connection.isBlocked = true
        postponed.append { if connection.isOpen { connection.unblock(after: finish) } }
        guard postponed.count == 1 else { return }
        process.after(pausedUntil - timeline.now) { [unowned self] in for resume in exchange(&postponed, with: []) { resume() } }
    }

    /// Pauses writes and says so, as after SIGTERM, and then ends.
    func shutDown(after milliseconds: Int) {
        isShuttingDown = true
        process.after(milliseconds) { [unowned self] in crash() }
    }

    /// Starts a new process with the former role, and with `snapshot` or no data.
    func restart(from snapshot: Dataset? = nil, loadingFor milliseconds: Int = 0) {
        if process.isAlive { crash() }
        timeline.note("\(host.label) restarts")
        process = ModelProcess(timeline)
        restartedAt = timeline.now
        if !hasConfigurationFile { master = firstMaster }
        formerLists += data.lists.values
        data = snapshot ?? Dataset()
        if hasAppendOnlyFile { data = Dataset(lists: data.lists, expiries: data.expiries) }
        loadsUntil = timeline.now + milliseconds
        isShuttingDown = false
        pausedUntil = 0
        postponed = []
        busyUntil = 0
        writesPausedUntil = 0
        boot()
    }

    /// Does what a sentinel does: REPLICAOF, and then CLIENT KILL unless `keepingClients`.
    func follow(_ endpoint: Endpoint?, keepingClients: Bool = false) {
        guard endpoint != master else { return }
        timeline.note("\(host.label) follows \(endpoint.map { "\($0)" } ?? "no one")")
        master = endpoint
        acknowledgedAt = [:]
        busyUntil = 0
        for connection in openConnections where endpoint != nil {
            connection.endWait?(.error("UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"))
        }
        dropLink()
        syncBeganAt = nil
        if endpoint == nil {
            promotionCount += 1
            linkDownSince = nil
            beginHistory()
            // Redis disconnects its replicas, so that they learn of the new history.
            for replica in replicas { replica.dropLink() }
        }
        if !keepingClients { disconnectClients() }
    }

    /// Adds `byteCount` to the stream that the replicas copy.
    func propagate(_ byteCount: Int) {
        guard isMaster else { return }
        data.offset += byteCount
        for replica in replicas { replica.copy(from: self) }
    }

    func publishHello(from sentinel: ModelSentinel, _ claim: MasterClaim) {
        let sender = "\(sentinel.endpoint.host),\(sentinel.port),\(sentinel.runID),\(sentinel.currentEpoch)"
        let hello = "\(sender),\(ModelSentinel.masterName),\(claim.endpoint.host),\(claim.endpoint.port),\(claim.epoch)"
        hellos.insert(claim)
        for connection in openConnections {
            connection.publish(hello, on: "__sentinel__:hello") { [helloWasRead, reader = connection.end.peer?.host] in helloWasRead(claim, reader) }
        }
        propagate(hello.utf8.count)
    }

    func dropLink() {
        if source != nil { linkDownSince = timeline.now }
        closeLink()
    }

    private func closeLink() {
        guard let source = source.take(), source.host.side == host.side else { return }
        source.acknowledgedAt[linkedAs ?? endpoint] = nil
    }

    private func boot() {
        runID = timeline.newID()
        startedAt = timeline.now
        acknowledgedAt = [:]
        changeCount = 0
        linkDownSince = nil
        syncBeganAt = nil
        if isMaster || data.historyID.isEmpty { beginHistory() }
        process.every(50) { [unowned self] in keepLink() }
    }

    private func beginHistory() {
        data.former = data.historyID.isEmpty ? nil : (data.historyID, data.offset)
        data.historyID = timeline.newID()
    }

    private func disconnectClients() {
        for connection in openConnections { connection.end.close() }
    }

    private func keepLink() {
        guard let master, !isLoading else { return }
        // The search is slow among hundreds of servers.
        let known = source.flatMap { $0.process.isRunning && $0.host.side == host.side && $0.endpoint == master ? $0 : nil }
        guard let found = known ?? network.server(at: master, from: host), found.isMaster, !found.isLoading, !found.isPaused else {
            // A master that only stands still keeps its connections.
            let isLinked = source.map { $0.runID == sourceRunID && $0.process.isAlive && $0.isMaster && $0.host.side == host.side } ?? false
            if !isLinked { dropLink() }
            syncBeganAt = nil
            return
        }
        if found !== source || found.runID != sourceRunID {
            dropLink()
            let shared = found.data.former.flatMap { $0.id == data.historyID ? $0.offset : nil }
            let continues = data.historyID == found.data.historyID || data.offset <= shared ?? -1
            let beganAt = syncBeganAt ?? timeline.now
            syncBeganAt = beganAt
            guard continues || timeline.now - beganAt >= fullSyncMilliseconds else { return }
            source = found
            sourceRunID = found.runID
            syncBeganAt = nil
            formerLists += data.lists.values
            data = found.data
        }
        linkedAs = endpoint
        found.acknowledgedAt[endpoint] = timeline.now
        if data.offset < found.data.offset { copy(from: found) }
    }

    private func copy(from master: ModelRedis) {
        guard master.host.side == host.side else { return }
        process.after(lagMilliseconds) { [unowned self, copied = master.data] in
            if source === master, copied.historyID == data.historyID, copied.offset > data.offset { data = copied }
        }
    }
}
