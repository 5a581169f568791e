import Bytes
import Forwarding
import Foundation
import RESP
import TestSupport

@testable import Fanout
@testable import Routing

/// A connection to a node, with the bytes on their way in both directions. Requests and replies are told apart by the product's own code.
final class ModelLink {
    let node: Int
    let number: Int
    /// Whether only this client uses it.
    let isOwn: Bool
    var session = SharedLinkSession()
    var isReady = false
    /// Whether no more requests may be added.
    var isRetired = false
    var unsent: [UInt8] = []
    var handedOver: [UInt8] = []
    var replies: [UInt8] = []
    var connection = ModelConnection()

    init(node: Int, number: Int, isOwn: Bool) {
        self.node = node
        self.number = number
        self.isOwn = isOwn
    }
}

/// One client with a ``ClusterSession``, the links between, and all that can happen to them. Everything follows from the seed.
///
/// The links do what `RouterLinks` does: a link that is lost or retired is replaced, but not while replies are awaited on it.
final class ClusterWorld: ClusterLinks, AnswersAsBytes {
    private static let owner = RequestLedger.Owner(slot: 0, generation: 1)
    private static let holdMilliseconds = 3000

    let seed: UInt64
    var random: SeededGenerator
    let cluster: ModelCluster
    private(set) lazy var session = ClusterSession(self, self, map)
    private var links: [ModelLink] = []
    private var usesOwnLinks = false
    private var lastNumber = 0
    private(set) var now = 1
    private(set) var answers: [UInt8] = []
    /// Whether the client has lost its connection.
    private(set) var isOver = false
    private var mapIsDue = 0
    private var mapChecks: [() -> Void] = []
    /// Whether a check of the map brings a new one.
    var checksMap = true
    private var triedAt = 0
    private(set) var counts: [String: Int] = [:]
    var violations: [String] = []
    /// Whether the client has state on its links.
    var keepsOwnLinks = false
    /// For the next requests.
    var options = SubmitOptions()
    /// Called for each request that a node answers, for each link that is lost, and with the former map.
    var served: ([String], _ reply: String, ModelLink) -> Void = { _, _, _ in }
    var lost: (ModelLink) -> Void = { _ in }
    var mapChanged: (ShardMap) -> Void = { _ in }
    /// Gets the messages of the nodes; nil if none is expected.
    var pushed: (([UInt8]) -> Void)?

    init(seed: UInt64) {
        self.seed = seed
        random = SeededGenerator(seed: seed)
        cluster = ModelCluster(&random)
        cluster.changed = { [unowned self] key, shard in
            for link in links where link.node % cluster.shardCount == shard && link.connection.watched.contains(key) {
                link.connection.isDirty = true
            }
        }
    }

    private var map: ClusterMap {
        var states: [Int: ClusterMap.MasterState] = [:]
        for node in cluster.masters { states[node, default: .init()].identity = "node \(node)" }
        if let migration = cluster.migration {
            states[migration.source]?.migrating = [migration.slot]
            states[migration.target]?.importing = [migration.slot]
        }
        let replicas = (0..<cluster.nodeCount).filter { !cluster.isMaster($0) }
        return ClusterMap(owners: cluster.owners, states: states, replicas: replicas, addresses: cluster.addresses)
    }

    func count(_ what: String) {
        counts[what, default: 0] += 1
        note(what)
    }

    /// Prints what happens if the world is that of the variable `WORLD`.
    func note(_ text: @autoclosure () -> String) { if Self.shown == seed { print("\(now) ms: \(text().prefix(150).debugDescription)") } }
    private static let shown = ProcessInfo.processInfo.environment["WORLD"].flatMap(UInt64.init)

    // MARK: ClusterLinks

    func splitsTransactions(inPool pool: Int) -> Bool { true }
    func useOwnLinks() { usesOwnLinks = true }
    func sharesTrials(at node: Int) -> Bool {
        defer { count("trials that may share") }
        return !seed.isMultiple(of: 3)
    }

    func recovery(ofPool pool: Int?) -> RecoveryPolicy { RecoveryPolicy(holdMilliseconds: Self.holdMilliseconds) }
    func isLoading(_ node: Int) -> Bool { false }
    func isServing(_ node: Int) -> Bool { cluster.isAlive[node] }
    let awaitsSlowReader = false

    func mayCopy(byteCount: Int, to node: ClusterMap.Node) -> Bool { true }
    var awaitsCopies: Bool { false }

    func canSend(to node: Int) -> Bool {
        if let place = links.firstIndex(where: { $0.node == node }) {
            let known = links[place]
            if !known.isRetired, known.isOwn || !usesOwnLinks { return known.isReady }
            guard session.awaitedCount(of: node) == 0 else { return false }
            links.remove(at: place)
        }
        guard cluster.isAlive[node] else { return false }
        lastNumber += 1
        let link = ModelLink(node: node, number: lastNumber, isOwn: usesOwnLinks)
        link.session.reportsPushes = true
        link.isReady = random.chance(70)
        links.append(link)
        return link.isReady
    }

    func linkNumber(of node: Int) -> Int { links.first { $0.node == node }?.number ?? 0 }

    func send(_ requests: UnsafeRawBufferPointer, count: Int, to node: Int) {
        guard let link = links.first(where: { $0.node == node }), link.isReady else { return violations.append("sent to a node without a link") }
        requests.withUnsafeBytes { link.session.ledger.append(Self.owner, $0, count: count, at: now) }
        link.unsent += requests
    }

    func answer(_ bytes: UnsafeRawBufferPointer) { if !isOver { answers += bytes } }

    func retractAnswer() -> Bool {
        isOver = true
        count("clients lost")
        return false
    }

    func mapIsDoubted(by node: ClusterMap.Node) { if mapIsDue == 0 { mapIsDue = now + random.number(1...60) } }

    func checkMap(ofPool pool: Int, _ done: @escaping () -> Void) { mapChecks.append(done) }

    // MARK: The client

    func submit(_ request: [UInt8]) {
        guard !isOver, let frame = RequestScanner.wholeRequest(request.span, limits: RESPLimits()) else { return }
        let kind = CommandKinds.standard.kind(of: request.span.extracting(frame.name), second: request.span.extracting(frame.second))
        if keepsOwnLinks || ![.multi, .exec, .discard].contains(kind) && !kind.isShareable(writesWait: false) { usesOwnLinks = true }
        session.submit(request, options, now: now)
    }

    func flush() { session.flush() }

    // MARK: Links

    /// Lets something happen on one link.
    func stepLink() {
        guard !links.isEmpty else { return }
        let link = random.choice(links)
        guard link.isReady else {
            link.isReady = true
            return session.pump(now: now)
        }
        if !link.unsent.isEmpty, random.chance(60) {
            let count = random.chance(80) ? link.unsent.count : random.number(1...link.unsent.count)
            link.handedOver += link.unsent.prefix(count)
            link.unsent.removeFirst(count)
        }
        while serve(link), random.chance(80) {}
        guard !link.replies.isEmpty, random.chance(80) else { return }
        let count = random.chance(50) ? link.replies.count : random.number(1...link.replies.count)
        let chunk = Array(link.replies.prefix(count))
        link.replies.removeFirst(count)
        chunk.withUnsafeBytes { receive($0, link) }
    }

    /// Completes what is in flight. In reality, no node begins to serve what it has just refused within the time of one round trip.
    func drain() {
        for _ in 0..<5 {
            for link in links where link.isReady {
                link.handedOver += link.unsent
                link.unsent = []
                while serve(link) {}
                let replies = link.replies
                link.replies = []
                if !replies.isEmpty { replies.withUnsafeBytes { receive($0, link) } }
            }
        }
    }

    /// Runs the next whole request. Returns false if there is none.
    private func serve(_ link: ModelLink) -> Bool {
        guard cluster.isAlive[link.node], !cluster.isPaused[link.node],
            let frame = RequestScanner.wholeRequest(link.handedOver.span, limits: RESPLimits())
        else { return false }
        let words = RequestArguments.all(of: link.handedOver.span.extracting(0..<frame.byteCount)).map { String(decoding: $0, as: UTF8.self) }
        var connection = link.connection
        let reply = cluster.run(words, at: link.node, &connection)
        link.connection = connection
        served(words, reply, link)
        guard reply != ModelServer.blocked else { return false }
        link.handedOver.removeFirst(frame.byteCount)
        note("node \(link.node) link \(link.number) ran \(words.joined(separator: " ")): \(reply)")
        if reply.hasPrefix("-") { count(String(reply.dropFirst().prefix { $0 != " " })) }
        link.replies += Array(reply.utf8)
        return true
    }

    private func isThere(_ link: ModelLink) -> Bool { links.contains { $0 === link } }

    /// Does what `SharedLink` does with received bytes.
    private func receive(_ bytes: UnsafeRawBufferPointer, _ link: ModelLink) {
        if let whole = link.session.joined(with: bytes) { return whole.withUnsafeBytes { receive($0, link) } }
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        let ends = ReplyEnds()
        while start < bytes.count, isThere(link) {
            let trust = SharedLinkSession.Trust(believesDenials: true, isClusterNode: true)
            switch link.session.read(span, from: start, .marked(ends), trust: trust) {
            case .replies(let count, let end, let next):
                if end > start {
                    session.received(UnsafeRawBufferPointer(rebasing: bytes[start..<end]), ends: ends.offsets, from: link.node)
                    if count > 1 { self.count("replies together") }
                    if ends.offsets.last ?? 0 < end - start { self.count("partial replies") }
                    if count > 0 { proceed() }
                }
                start = next
            case .refused(_, let request, let error, let next):
                session.refused(request, by: error.span, from: link.node, now: now)
                session.flush()
                start = next
            case .push(let message, let next) where pushed != nil:
                pushed?(message)
                start = next
            case .lacksReplicas, .push, .denied, .disownedRead, .failed, .surplus:
                return violations.append("node \(link.node) sent what nobody expects")
            }
        }
    }

    private func proceed() {
        if session.isWaiting { session.pump(now: now) } else { session.flush() }
        guard usesOwnLinks, !keepsOwnLinks, session.isIdle else { return }
        links.removeAll(where: \.isOwn)
        usesOwnLinks = false
    }

    func lose(_ link: ModelLink) {
        guard isThere(link), !isOver else { return }
        count("links lost")
        note("link \(link.number) to \(link.node)")
        links.removeAll { $0 === link }
        self.lost(link)
        for lost in link.session.ended(unsentBytes: link.unsent.count, now: now) {
            session.returned(lost.requests, replyHasBegun: lost.replyHasBegun, from: link.node, now: now)
        }
        mapIsDoubted(by: 0)
        session.flush()
    }

    func loseOne() { if !links.isEmpty { lose(random.choice(links)) } }

    /// Lets a link take no more requests, as happens if another client holds it up.
    func retireOne() { links.first { !$0.isOwn }?.isRetired = true }

    func kill(_ node: Int) {
        cluster.isAlive[node] = false
        for link in links where link.node == node { lose(link) }
    }

    // MARK: Time

    func pass(_ milliseconds: Int) {
        now += milliseconds
        let checks = exchange(&mapChecks, with: [])
        if mapIsDue > 0 && now >= mapIsDue || checksMap && !checks.isEmpty { updateMap() }
        for done in checks { done() }
        guard session.isWaiting, now - triedAt >= 10 else { return }
        triedAt = now
        session.pump(now: now)
    }

    func updateMap() {
        mapIsDue = 0
        note("map: \(cluster.masters), slots \(ModelKeys.slots.mapValues { cluster.owners[$0] })")
        let former = session.map
        session.mapChanged(map, now: now)
        mapChanged(former)
        session.flush()
    }
}
