import Bytes
import RESP
import Sentinel

/// A sentinel of the master `mymaster`: it pings, gossips by hellos, votes, and corrects the roles of servers. ``ModelFailover`` is its
/// part as a leader, and ``SentinelCommands`` answers its clients.
final class ModelSentinel: ModelListener {
    static let masterName = "mymaster"
    private static let tiltMilliseconds = 30_000
    private static let helloMilliseconds = 2000
    /// How long a server may have a wrong role before it is corrected: four hellos.
    private static let correctionMilliseconds = 8000

    let host: ModelHost
    var port: UInt16 = 26379
    let network: ModelNetwork
    var runID: String
    private(set) var processID = ""
    /// INFO, and the subcommands of SENTINEL, that the ACL forbids.
    var forbidden: Set<String> = []
    /// Only sentinels with the same number know each other.
    var installation = 0
    /// Whether it gives its clients the names of servers, as with `announce-hostnames`.
    var announcesNames = false
    let quorum: Int
    var downAfterMilliseconds: Int
    var failoverTimeoutMilliseconds = 3000
    /// The servers from which a firewall keeps it.
    var unreachable: Set<Endpoint> = []
    private(set) var process: ModelProcess
    private(set) var master: Endpoint
    private(set) var replicas: [Endpoint] = []
    var configEpoch = 0
    var commandCount = 0
    private(set) var currentEpoch = 0
    private(set) var isObjectivelyDown = false
    /// The failover that it leads.
    var failover: ModelFailover?
    /// What it tells its clients in place of the truth. To the other sentinels it stays honest.
    var lie: MasterClaim?
    /// Called when a client has read a whole report, with the time at which it was given.
    var reportWasRead: (_ claim: MasterClaim, _ answeredAt: Int, _ reader: ModelHost?) -> Void = { _, _, _ in }
    private var down: [Endpoint] = []
    private var answeredAt: [Endpoint: Int] = [:]
    /// The servers that have answered since the last change of master.
    private var identified: Set<Endpoint> = []
    private var wrongSince: [Endpoint: Int] = [:]
    private(set) var votedEpoch = 0
    private var nextElectionAt = 0
    private var tiltEndsAt = 0
    private var connections: [ModelConnection] = []

    init(_ network: ModelNetwork, _ host: ModelHost, master: Endpoint, quorum: Int, downAfterMilliseconds: Int) {
        self.network = network
        self.host = host
        self.master = master
        self.quorum = quorum
        self.downAfterMilliseconds = downAfterMilliseconds
        runID = network.timeline.newID()
        process = ModelProcess(network.timeline)
        boot()
    }

    private var timeline: Timeline { network.timeline }
    var endpoint: Endpoint { Endpoint(host: host.firstAddress, port: port) }
    var peers: [ModelSentinel] { network.sentinels.filter { $0.runID != runID && $0.installation == installation } }
    /// The leader names the promoted replica before it switches to it.
    var namedMaster: Endpoint { failover?.promoted ?? master }
    /// In TILT mode it judges nobody and changes no role, but still votes and hears hellos.
    var isInTilt: Bool { timeline.now < tiltEndsAt }
    var claim: MasterClaim { lie ?? MasterClaim(namedMaster, epoch: UInt64(configEpoch)) }

    func server(at endpoint: Endpoint) -> ModelRedis? { unreachable.contains(endpoint) ? nil : network.server(at: endpoint, from: host) }
    func spelling(of endpoint: Endpoint) -> String { (announcesNames ? server(at: endpoint)?.host.label : nil) ?? endpoint.host }
    func reaches(_ peer: ModelSentinel) -> Bool { peer.process.isRunning && peer.host.side == host.side }
    /// A connection counts from its first packet on, even if a firewall drops that.
    func isConnecting(to server: Endpoint) -> Bool { unreachable.contains(server) && !identified.contains(server) }
    func isDown(_ server: Endpoint) -> Bool { down.contains(server) }
    func silence(of server: Endpoint) -> Int { timeline.now - answeredAt[server, default: timeline.now] }

    func accept(_ end: WireEnd) {
        let connection = ModelConnection(end, in: process)
        connection.valueArrived = { [unowned self, unowned connection] in SentinelCommands(sentinel: self, connection: connection).answer($0.words) }
        connections = connections.filter(\.isOpen) + [connection]
    }

    func crash() {
        timeline.note("\(host.label) crashes")
        process.end()
        for connection in connections { connection.end.close() }
    }

    /// Starts a new process with what the former one has written to its configuration file.
    func restart() {
        if process.isAlive { crash() }
        timeline.note("\(host.label) restarts")
        process = ModelProcess(timeline)
        reset(to: namedMaster)
        boot()
    }

    /// Does what follows a stall of more than two seconds.
    func enterTilt() {
        tiltEndsAt = timeline.now + Self.tiltMilliseconds
        announce("+tilt", "#tilt mode entered")
    }

    /// Forgets its epochs, as after SENTINEL REMOVE and MONITOR, or with a configuration file from the first day.
    func monitorAnew(_ endpoint: Endpoint) {
        timeline.note("\(host.label) monitors \(endpoint) anew")
        reset(to: endpoint)
        configEpoch = 0
    }

    func announce(_ event: String, _ details: String) {
        timeline.note("\(host.label) \(event) \(details)")
        for connection in connections { connection.publish(details, on: event) }
    }

    func announce(_ event: String, about server: Endpoint, _ suffix: String = "") {
        let ofMaster = "\(Self.masterName) \(master.host) \(master.port)"
        announce(event, (server == master ? "master \(ofMaster)" : "slave \(server) \(server.host) \(server.port) @ \(ofMaster)") + suffix)
    }

    /// Begins a failover in a new epoch. A forced one needs no votes.
    func beginFailover(isForced: Bool) {
        learn(epoch: currentEpoch + 1)
        announce("+try-failover", about: master)
        let voters = isForced ? [self] : [self] + peers.filter(reaches)
        let votes = voters.count { $0.vote(for: self, epoch: currentEpoch) }
        guard isForced || votes >= max(quorum, (peers.count + 1) / 2 + 1) else { return announce("-failover-abort-not-elected", about: master) }
        failover = ModelFailover(self, epoch: currentEpoch)
    }

    /// Does what SENTINEL FAILOVER does, unless it leads one already.
    func forceFailover(preferring replica: Endpoint? = nil) {
        process.perform { [self] in
            guard failover == nil else { return }
            beginFailover(isForced: true)
            if let replica, replicas.contains(replica) { failover?.preferred = replica }
        }
    }

    func switchMaster(to successor: Endpoint) {
        announce("+switch-master", "\(Self.masterName) \(master.host) \(master.port) \(successor.host) \(successor.port)")
        reset(to: successor)
    }

    func sendHello() {
        let claim = namedMaster
        for server in ([master] + replicas).compactMap(server) { server.publishHello(from: self, MasterClaim(claim, epoch: UInt64(configEpoch))) }
        for peer in peers where peer.host.side == host.side {
            peer.process.after(1) { [unowned self, current = currentEpoch, epoch = configEpoch] in
                peer.learn(epoch: current)
                peer.heard(of: claim, epoch: epoch, from: self)
            }
        }
    }

    /// Takes a client's request for its vote. A vote for itself does not keep it from leading.
    func requestVote(for candidate: String, epoch: Int) {
        precondition(candidate == runID, "Cannot vote for anybody else without abstaining from the next failover")
        let due = nextElectionAt
        _ = vote(for: self, epoch: epoch)
        nextElectionAt = due
    }

    /// Takes a hello that a client has published.
    func helloReceived(_ text: String) {
        guard let hello = SentinelHello(text) else { return }
        let known = peers + network.departingSentinels
        guard let peer = known.first(where: { $0.runID == hello.runID }) else { preconditionFailure("Cannot forget a sentinel that a hello adds") }
        learn(epoch: Int(hello.currentEpoch))
        heard(of: hello.claim.endpoint, epoch: Int(hello.claim.epoch), from: peer)
    }

    private func boot() {
        processID = timeline.newID()
        process.after(timeline.random.number(0...99)) { [unowned self] in
            process.every(100) { [unowned self] in tick() }
            process.every(Self.helloMilliseconds) { [unowned self] in sendHello() }
        }
    }

    private func reset(to successor: Endpoint) {
        replicas = (replicas + [master]).filter { $0 != successor }
        master = successor
        failover = nil
        isObjectivelyDown = false
        down = []
        answeredAt = [:]
        identified = []
        wrongSince = [:]
        nextElectionAt = 0
    }

    private func tick() {
        guard !isInTilt else { return }
        for replica in server(at: master)?.replicas ?? [] where !replicas.contains(replica.endpoint) {
            replicas.append(replica.endpoint)
            announce("+slave", about: replica.endpoint)
        }
        for endpoint in [master] + replicas { ping(endpoint) }
        let agreeing = isDown(master) ? 1 + peers.count { reaches($0) && $0.master == master && $0.isDown(master) } : 0
        if isObjectivelyDown != (agreeing >= quorum) {
            isObjectivelyDown.toggle()
            announce(isObjectivelyDown ? "+odown" : "-odown", about: master, isObjectivelyDown ? " #quorum \(agreeing)/\(quorum)" : "")
        }
        if let failover { return failover.step() }
        if isObjectivelyDown, timeline.now >= nextElectionAt { return beginFailover(isForced: false) }
        correctRoles()
    }

    private func ping(_ endpoint: Endpoint) {
        let found = server(at: endpoint)
        if found != nil { identified.insert(endpoint) }
        if found != nil || answeredAt[endpoint] == nil { answeredAt[endpoint] = timeline.now }
        let isMisplaced = endpoint == master ? found?.isMaster == false : found.map { $0.master != master } ?? false
        wrongSince[endpoint] = isMisplaced ? wrongSince[endpoint] ?? timeline.now : nil
        // A master that stays a replica counts as down too.
        let isDemoted =
            endpoint == master && timeline.now - (wrongSince[endpoint] ?? timeline.now) > downAfterMilliseconds + Self.correctionMilliseconds
        let isSilent = silence(of: endpoint) > downAfterMilliseconds || isDemoted
        guard isSilent != isDown(endpoint) else { return }
        down = isSilent ? down + [endpoint] : down.filter { $0 != endpoint }
        announce(isSilent ? "+sdown" : "-sdown", about: endpoint)
    }

    private func correctRoles() {
        guard server(at: master)?.isMaster == true else { return }
        for endpoint in replicas {
            guard let server = server(at: endpoint), let since = wrongSince[endpoint] else { continue }
            // A replica of another master is left to the leader of a failover, whether there is one or not.
            guard timeline.now - since > max(Self.correctionMilliseconds, server.isMaster ? 0 : failoverTimeoutMilliseconds) else { continue }
            announce(server.isMaster ? "+convert-to-slave" : "+fix-slave-config", about: endpoint)
            server.follow(master)
        }
    }

    private func learn(epoch: Int) {
        guard epoch > currentEpoch else { return }
        currentEpoch = epoch
        announce("+new-epoch", "\(epoch)")
    }

    private func vote(for candidate: ModelSentinel, epoch: Int) -> Bool {
        learn(epoch: epoch)
        guard epoch == currentEpoch, epoch > votedEpoch else { return false }
        votedEpoch = epoch
        nextElectionAt = timeline.now + 2 * failoverTimeoutMilliseconds + timeline.random.number(0...1000)
        announce("+vote-for-leader", "\(candidate.runID) \(epoch)")
        return true
    }

    private func heard(of claim: Endpoint, epoch: Int, from peer: ModelSentinel) {
        guard epoch > configEpoch else { return }
        configEpoch = epoch
        guard claim != master else { return }
        announce(
            "+config-update-from", "sentinel \(peer.runID) \(peer.endpoint.host) \(peer.port) @ \(Self.masterName) \(master.host) \(master.port)")
        switchMaster(to: claim)
    }
}
