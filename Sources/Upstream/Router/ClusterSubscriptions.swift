import Access
import Bytes
import Cluster
import EventLoop
import Forwarding
import RESP
import Routing

/// What one client of a cluster hears without asking again: its subscriptions, or what MONITOR tells.
///
/// The nodes pass every published message on to each other, so one master is enough for all channels, and each message comes once.
/// Shard channels are heard where their slot is; events about keys on every master, because each tells only its own. Pools behind
/// routes pass nothing on, and a transaction or script publishes in the pool of its keys, so there every topic is heard in every pool.
///
/// Source: https://redis.io/docs/latest/develop/interact/pubsub/
final class ClusterSubscriptions {
    typealias Kind = SubscriptionKind
    typealias Topic = SubscriptionTable.Topic

    /// A request that the masters have not confirmed.
    private struct Request {
        let place: Int
        let topics: [Topic]
        /// Those that the client was not subscribed to before.
        var added: [Topic] = []
        /// Whether it is a SUBSCRIBE, not an UNSUBSCRIBE.
        let isNew: Bool
        /// When it came, in monotonic milliseconds.
        let since: Int
        /// How many of the first topics were confirmed when it was last looked at.
        var confirmedCount = 0
    }

    /// How long a request waits for masters that it can do without.
    private static let patienceMilliseconds = 500

    private unowned let router: Router
    private var context: LoopContext { router.context }
    private var map: ClusterMap { router.group.map }
    private var table: SubscriptionTable
    private var listeners: [ClusterMap.Node: PersistentLink] = [:]
    private var requests: [Request] = [] {
        didSet {
            // What follows counts the subscriptions as they are then.
            if requests.isEmpty, !oldValue.isEmpty { context.loop.atTurnEnd { [weak router] in router?.proceed() } }
        }
    }
    private var asked: [ClusterMap.Node: AskedTopics] = [:]
    /// Let the nodes' pools hide the proxy's own commands from MONITOR; empty if the client does not use it.
    private var monitors: [Monitor] = []
    private lazy var ownTraffic = context.ownTraffic.view()
    /// The place of an unanswered MONITOR.
    private var monitorPlace: Int?
    private var isMonitoring: Bool { !monitors.isEmpty }
    /// The master that ordinary channels are heard from, and the one that they are moving to.
    private var home: ClusterMap.Node?
    private var nextHome: ClusterMap.Node?

    /// Since when subscriptions may be missing at their masters, in monotonic milliseconds; nil if all stand.
    private var doubtedSince: Int?
    private var isFollowingDue = false
    /// Since when the links are kept without a subscription, in monotonic milliseconds, and the client's state that they have.
    private var unusedSince = 0
    private var stateOfListeners = SessionState()

    init(_ router: Router) { (self.router, table) = (router, SubscriptionTable(router.group.map.routes)) }

    var isActive: Bool { count > 0 || isMonitoring || !requests.isEmpty }
    var count: Int { table.count }
    /// Whether the masters have not confirmed the last request.
    var awaitsConfirmation: Bool { !requests.isEmpty }

    /// Returns whether the client's next command must wait, because its subscriptions are being restored. Only a PING, which asks about just
    /// that, waits for a master that is gone.
    func delays(isPing: Bool) -> Bool {
        guard let doubtedSince else { return false }
        let (waited, missing) = (context.loop.nowMilliseconds - doubtedSince, missingNodes)
        guard !router.pool.recovery.isOverdue(afterMilliseconds: waited) else { return false }
        guard !missing.isEmpty else {
            self.doubtedSince = nil
            return false
        }
        return isPing || missing.allSatisfy { $0.map(isPresent) == true }
    }

    /// The masters that have still to confirm a subscription; nil for one that is not known.
    private var missingNodes: some Collection<ClusterMap.Node?> {
        table.all.lazy.flatMap { [self] known -> [ClusterMap.Node?] in
            let needed = neededNodes(for: known.topic)
            return needed.isEmpty ? [nil] : needed.filter { !known.confirmed.contains($0) && (needed.count == 1 || isPresent($0)) }
        }
    }

    private func isPresent(_ node: ClusterMap.Node) -> Bool { router.links.isServing(node) && context.pools[node].isAnswering }

    /// Adds what the client listens to.
    func describe(_ client: inout ListedClient) {
        client.isMonitor = isMonitoring
        (client.channels, client.patterns, client.shardChannels) = (table.count(of: .channel), table.count(of: .pattern), table.count(of: .shard))
    }

    // MARK: Requests

    func subscribe(_ kind: Kind, _ names: [[UInt8]], place: Int) {
        if !isActive {
            if stateOfListeners != router.links.state || home != router.session.channelMaster { stop() }
            stateOfListeners = router.links.state
        }
        let wanted = names.map { Topic(kind: kind, name: $0) }
        if home == nil { home = router.session.channelMaster }
        var added: [Topic] = []
        for topic in wanted where table.insert(topic) {
            added.append(topic)
            for node in nodes(for: topic) where listener(at: node).isReady { send(topic, to: node, isNew: true) }
        }
        requests.append(Request(place: place, topics: wanted, added: added, isNew: true, since: context.loop.nowMilliseconds))
        answerConfirmed()
    }

    func unsubscribe(_ kind: Kind, _ names: [[UInt8]], place: Int) {
        let gone = names.isEmpty ? table.inOrder.map(\.topic).filter { $0.kind == kind } : names.map { Topic(kind: kind, name: $0) }
        guard !gone.isEmpty else {
            return router.session.complete(place, reply(Topic(kind: kind, name: []), isNew: false, count: table.count(like: kind), isNameless: true))
        }
        var ended: [ClusterMap.Node: Set<Topic>] = [:]
        let unwanted = Set(gone)
        for known in gone.compactMap({ table[$0] }) {
            // A slow master may have a subscription that it has not confirmed.
            for node in known.confirmed.union(nodes(for: known.topic)) where listeners[node]?.isReady == true {
                // Where keys have other names, one subscription may serve several of the client's.
                let heard = table.serverTopic(known.topic, at: node)
                let served = table.topics(heardAs: heard, at: node)
                guard ended[node, default: []].insert(heard).inserted, served.isSubset(of: unwanted) else { continue }
                send(known.topic, to: node, isNew: false)
                for topic in served { table.leave(topic, at: node) }
            }
        }
        requests.append(Request(place: place, topics: gone, isNew: false, since: context.loop.nowMilliseconds))
        answerConfirmed()
    }

    func monitor(place: Int) {
        // A server ignores a second one, without a reply.
        guard !isMonitoring else { return router.session.complete(place, []) }
        if !isActive { stop() }
        (monitorPlace, ownTraffic) = (place, context.ownTraffic.view())
        monitors = router.group.servers.map { Monitor($0.census) }
        for node in map.masters { listener(at: node).start() }
    }

    func stop() {
        for listener in listeners.values { listener.stop() }
        (listeners, asked) = ([:], [:])
        (table, requests, monitors) = (SubscriptionTable(table.routes), [], [])
        (home, nextHome) = (nil, nil)
    }

    /// A link that is not ready is greeted with all topics later.
    private func send(_ topic: Topic, to node: ClusterMap.Node, isNew: Bool) {
        guard let listener = listeners[node], listener.isReady, case let request = ask(topic, at: node, isNew: isNew), !request.isEmpty else {
            return
        }
        listener.send(request)
    }

    /// Returns the request, which must be sent; empty if it is on its way already.
    private func ask(_ topic: Topic, at node: ClusterMap.Node, isNew: Bool) -> [UInt8] {
        let heard = table.serverTopic(topic, at: node)
        guard asked[node, default: AskedTopics()].ask(heard, isNew: isNew) else { return [] }
        return CommandWriter.encode([Array(topic.kind.command(isNew: isNew).utf8), heard.name])
    }

    private func reply(_ topic: Topic, isNew: Bool, count: Int, isNameless: Bool = false) -> [UInt8] {
        var output = Array((router.session.protocolVersion == 3 ? ">3\r\n" : "*3\r\n").utf8)
        let word = ReplyValue.bulkString(Array(topic.kind.command(isNew: isNew).utf8))
        for value in [word, isNameless ? .null : .bulkString(topic.name), .integer(Int64(count))] {
            ReplyWriter.append(value, protocolVersion: router.session.protocolVersion, to: &output)
        }
        return output
    }

    // MARK: Nodes

    private func nodes(for topic: Topic) -> [ClusterMap.Node] {
        map.isAcrossPools ? map.masters : neededNodes(for: topic)
    }

    /// Returns the masters without which a subscription does not stand.
    private func neededNodes(for topic: Topic) -> [ClusterMap.Node] {
        if topic.kind == .shard, !map.isAcrossPools { return router.session.owner(ofKey: topic.name.span).map { [$0] } ?? [] }
        return Self.mayBeAboutKeys(topic) ? map.masters : (nextHome ?? home).map { [$0] } ?? []
    }

    /// Returns whether a message that `node` passes on is heard from no other one.
    private func isSource(_ node: ClusterMap.Node, isOfShard: Bool) -> Bool {
        guard map.isAcrossPools, node != home else { return node == home || isOfShard }
        // Two pools may be one server, and a mirror repeats what its pool has published.
        let servers = context.pools[node].masterAddresses
        return !map.masters.prefix { $0 != node }.contains {
            context.pools[$0].masterAddresses == servers || map.routes?.areMirrored($0, node) == true
        }
    }

    /// Returns whether messages about keys may belong to the topic.
    private static func mayBeAboutKeys(_ topic: Topic) -> Bool {
        if topic.kind == .channel { return eventChannels.contains { topic.name.starts(with: $0) } }
        let literal = topic.name.prefix { !"*?[\\".utf8.contains($0) }
        return eventChannels.contains { literal.starts(with: $0) || $0.starts(with: literal) && literal.count < topic.name.count }
    }

    /// How the names of channels for such messages begin.
    private static let eventPrefixes: [StaticString] = ["__keyspace@", "__keyevent@", "__subkey"]
    private static let eventChannels = eventPrefixes.map { Array($0.description.utf8) }

    private func listener(at node: ClusterMap.Node) -> PersistentLink {
        if let known = listeners[node] { return known }
        var state = router.group.state(router.links.state, at: context.pools[node]) ?? SessionState()
        state.database = 0
        let link = PersistentLink(context.pools[node], context, state: state)
        listeners[node] = link
        link.greeting = { [unowned self] in
            if isMonitoring { return CommandWriter.encode("MONITOR") }
            return table.inOrder.filter { nodes(for: $0.topic).contains(node) }.flatMap { ask($0.topic, at: node, isNew: true) }
        }
        link.received = { [unowned self] in heard($0, node) }
        link.lost = { [unowned self] in
            if home == node { (home, nextHome) = (nextHome, nil) }
            forgetAnswers(of: node)
            answerConfirmed()
            followSoon()
        }
        // A subscription lasts, however long there is no master.
        link.gaveUp = { [unowned link] in link.start() }
        link.start()
        return link
    }

    /// Notes that the link to `node` has ended, and with it all subscriptions there.
    private func forgetAnswers(of node: ClusterMap.Node) {
        asked[node] = nil
        for topic in table.all.map(\.topic) { table.ended(topic, at: node) }
    }

    private func stopListening(at node: ClusterMap.Node) {
        listeners.removeValue(forKey: node)?.stop()
        forgetAnswers(of: node)
    }

    /// Calls ``mapChanged()`` at the end of the turn, once for however many channels have lost their master.
    private func followSoon() {
        guard !exchange(&isFollowingDue, with: true) else { return }
        context.loop.atTurnEnd { [weak self] in
            self?.isFollowingDue = false
            self?.mapChanged()
        }
    }

    /// Follows channels to the masters that have taken over.
    func mapChanged() {
        if table.routes != map.routes { routesChanged() }
        guard isActive else { return stop() }
        doubtedSince = doubtedSince ?? context.loop.nowMilliseconds
        let master = router.session.channelMaster
        if home == nil { home = master } else if master != home, master != nil { nextHome = master }
        let wanted = isMonitoring ? Set(map.masters) : Set(table.all.flatMap { nodes(for: $0.topic) })
        for node in listeners.keys where !wanted.contains(node) && node != home { stopListening(at: node) }
        for node in wanted { _ = listener(at: node) }
        for known in table.inOrder {
            for node in nodes(for: known.topic) where !known.confirmed.contains(node) && !known.leaving.contains(node) {
                send(known.topic, to: node, isNew: true)
            }
        }
    }

    /// Subscribes anew at the pools that are asked for other topics now.
    private func routesChanged() {
        let former = table
        table.use(map.routes)
        for node in listeners.keys
        where former.all.contains(where: { former.serverTopic($0.topic, at: node) != table.serverTopic($0.topic, at: node) }) {
            stopListening(at: node)
        }
    }

    // MARK: Messages

    /// Passes on what MONITOR says. The first master's answer to it counts for all.
    private func monitored(_ message: Span<UInt8>) {
        let isRefusal = message.begins(with: "-")
        guard isRefusal || message.spells("+OK\r\n") else {
            if !context.ownTraffic.isShown(by: message, now: context.loop.nowMilliseconds, in: &ownTraffic) { router.session.push(message) }
            return
        }
        guard let place = monitorPlace else { return }
        monitorPlace = nil
        router.session.complete(place, [UInt8](message))
        if isRefusal { context.loop.atTurnEnd { [weak self] in self?.stop() } }
    }

    private func heard(_ message: Span<UInt8>, _ node: ClusterMap.Node) {
        guard !isMonitoring else { return monitored(message) }
        var reader = ReplyReader()
        guard let head = reader.next(in: message) else { return }
        if case .simpleError = head { return refused(message, by: node) }
        guard case .bulkString(let word)? = reader.next(in: message), case .bulkString(let name)? = reader.next(in: message) else { return }
        let isPattern = message.extracting(word).spells("pmessage")
        guard isPattern || message.extracting(word).spells("message") || message.extracting(word).spells("smessage") else {
            return confirmed(message.extracting(word), message.extracting(name), node)
        }
        var channel = name
        if isPattern, case .bulkString(let place)? = reader.next(in: message) { channel = place }
        // Other masters are asked for events about their keys only.
        let isOrdinary = isSource(node, isOfShard: message.extracting(word).spells("smessage"))
        let isEvent = Self.eventPrefixes.contains { message.extracting(channel).begins(with: $0) }
        guard isActive, isOrdinary || isEvent else { return }
        if !message.extracting(word).spells("smessage"), let names = table.keyNames[node], case .bulkString(let payload)? = reader.next(in: message) {
            let heard = Topic(kind: isPattern ? .pattern : .channel, name: [UInt8](message.extracting(name)))
            let messages = names.clientMessages(channel: [UInt8](message.extracting(channel)), payload: [UInt8](message.extracting(payload)))
            for topic in table.topics(heardAs: heard, at: node) { pass(messages, on: topic, marker: message[0]) }
            return
        }
        // The client may have been told of the end of its subscription without waiting for this pool.
        if node != home, map.isAcrossPools {
            let kind: Kind = isPattern ? .pattern : message.extracting(word).spells("smessage") ? .shard : .channel
            guard table[Topic(kind: kind, name: [UInt8](message.extracting(name)))] != nil else { return }
        }
        router.session.push(message)
    }

    /// Gives the client those of `messages` that belong to `topic`.
    private func pass(_ messages: [(channel: [UInt8], payload: [UInt8])], on topic: Topic, marker: UInt8) {
        let (name, isPattern) = (topic.name, topic.kind == .pattern)
        for (channel, payload) in messages where isPattern ? GlobPattern.matches(name.span, channel.span) : channel == name {
            var output: [UInt8] = []
            CommandWriter.append((isPattern ? [Array("pmessage".utf8), name] : [Array("message".utf8)]) + [channel, payload], to: &output)
            output[0] = marker
            router.session.push(output.span)
        }
    }

    private func confirmed(_ word: Span<UInt8>, _ name: Span<UInt8>, _ node: ClusterMap.Node) {
        let said = word.withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
        guard let kind = Kind.allCases.first(where: { $0.command(isNew: true) == said || $0.command(isNew: false) == said }) else { return }
        let heard = Topic(kind: kind, name: [UInt8](name))
        let (topics, isNew) = (table.topics(heardAs: heard, at: node), kind.command(isNew: true) == said)
        guard asked[node]?.confirmed(heard, isNew: isNew) != false, !topics.isEmpty else { return }
        for topic in topics {
            if isNew {
                table.confirmed(topic, by: node)
            } else if !table.ended(topic, at: node) {
                // A shard channel also leaves with its slot, unasked.
                if !isFollowingDue { router.group.mapIsDoubted() }
                followSoon()
            }
        }
        if let nextHome, table.all.allSatisfy({ !nodes(for: $0.topic).contains(nextHome) || $0.confirmed.contains(nextHome) }) {
            (home, self.nextHome) = (nextHome, nil)
            followSoon()
        }
        answerConfirmed()
    }

    /// Moves to the master through which messages are published, if that is another one by now, and ends a wait that is too long.
    func follow() {
        if !isActive, !listeners.isEmpty, context.loop.nowMilliseconds - unusedSince > UpstreamLink.lingerMilliseconds { stop() }
        if isActive, !isMonitoring, nextHome == nil, home != router.session.channelMaster { mapChanged() }
        answerConfirmed()
        if doubtedSince != nil, missingNodes.isEmpty { doubtedSince = nil }
        guard let request = requests.first, request.isNew,
            router.pool.recovery.isOverdue(afterMilliseconds: context.loop.nowMilliseconds - request.since)
        else { return }
        requests.removeFirst()
        abandon(request.added)
        router.session.fail(request.place, router.session.noMaster)
    }

    private func answerConfirmed() {
        while let request = requests.first {
            // The first ones are looked at again only in the end: their link may have been lost since.
            let open = { (start: Int) in request.topics[start...].firstIndex { !self.isConfirmed($0, for: request) } }
            if let index = open(request.confirmedCount) ?? open(0) {
                requests[0].confirmedCount = index
                return
            }
            requests.removeFirst()
            guard request.isNew else {
                let output = request.topics.flatMap { topic in
                    table.remove(topic)
                    return reply(topic, isNew: false, count: table.count(like: topic.kind))
                }
                router.session.complete(request.place, output)
                unusedSince = context.loop.nowMilliseconds
                continue
            }
            // Each confirmation counts the subscriptions up to its own.
            var later = Set(request.added)
            let output = request.topics.flatMap { topic in
                later.remove(topic)
                return reply(topic, isNew: true, count: table.count(like: topic.kind) - later.count)
            }
            router.session.complete(request.place, output)
        }
    }

    private func isConfirmed(_ topic: Topic, for request: Request) -> Bool {
        guard let known = table[topic] else { return true }
        let isPatient = context.loop.nowMilliseconds - request.since < Self.patienceMilliseconds + 2 * router.pool.pace.usualReplyMilliseconds
        var needed = neededNodes(for: topic)
        // A master that is gone has no events to tell, and the next one is asked as soon as it is there.
        if needed.count > 1, !isPatient { needed = needed.filter(isPresent) }
        guard request.isNew else {
            return known.leaving.isEmpty || map.isAcrossPools && !isPatient && known.leaving.isDisjoint(with: needed)
        }
        let awaited = needed + (isPatient ? nodes(for: topic).filter(router.links.isServing) : [])
        return !needed.isEmpty && awaited.allSatisfy(known.confirmed.contains)
    }

    private func refused(_ error: Span<UInt8>, by node: ClusterMap.Node) {
        guard let (heard, isNew) = asked[node]?.answered() else { return }
        let (topics, isRedirection) = (table.topics(heardAs: heard, at: node), Redirection(error) != nil)
        if isRedirection { router.group.mapIsDoubted() }
        guard let request = requests.first, request.isNew == isNew else { return }
        // A node that does not own the slot of a shard channel.
        guard !isRedirection else {
            for topic in topics { table.ended(topic, at: node) }
            return isNew ? followSoon() : answerConfirmed()
        }
        guard topics.contains(where: { (!map.isAcrossPools || neededNodes(for: $0).contains(node)) && request.topics.contains($0) }) else { return }
        requests.removeFirst()
        abandon(request.added)
        router.session.complete(request.place, [UInt8](error))
    }

    /// Ends what the masters have taken of a refused request, or are about to. Redis takes all of its topics, or none.
    private func abandon(_ added: [Topic]) {
        let gone = added.compactMap { table.remove($0) }
        guard isActive else { return stop() }
        for known in gone {
            for node in nodes(for: known.topic) where table.topics(heardAs: table.serverTopic(known.topic, at: node), at: node).isEmpty {
                send(known.topic, to: node, isNew: false)
            }
        }
    }
}
