import EventLoop
import Fanout
import Forwarding
import RESP
import Routing

/// The subscriptions of one client at several masters. It says what each ``SubscriberLink`` should have, answers the client once they have
/// that, and passes each message on once.
final class RoutedSubscriptions {
    private typealias Node = ClusterMap.Node

    /// The client's unanswered SUBSCRIBE or UNSUBSCRIBE.
    private struct Request {
        let place: Int
        let topics: [ChannelTopic]
        let isNew: Bool
        /// The topics that it adds or removes.
        let changed: Set<ChannelTopic>
        /// In monotonic milliseconds.
        let since: Int
        var needs: Set<[Node]>
    }

    /// How long a request waits for masters that it can do without.
    private static let patienceMilliseconds = 500
    /// The pause before a node is asked again that has redirected a subscription.
    private static let retryMilliseconds = 10

    private unowned let router: Router
    private var table: SubscriptionTable
    private var places = TopicPlaces()
    private var listeners: [Node: SubscriberLink] = [:]
    private var request: Request?
    /// Since when subscriptions may be missing at their masters, and at which; nil if all stand.
    private var doubt: (since: Int, needs: Set<[Node]>)?
    private var retry: LoopTimer?
    /// The pools that have confirmed a subscription, and for some topics the further pools that have refused them from the start.
    private var heardPools: Set<Int> = []
    private var refusingPools: [ChannelTopic: Set<Int>] = [:]
    /// Since when the links are kept without a subscription, and the client's state that they have.
    private var unusedSince = 0
    private var stateOfListeners = SessionState()

    init(_ router: Router) {
        self.router = router
        table = SubscriptionTable(router.group.map.routes)
    }

    var isActive: Bool { !table.isEmpty || request != nil }
    var counts: SubscriptionCounts { table.counts }
    var awaitsConfirmation: Bool { request != nil }
    private var now: Int { router.context.loop.nowMilliseconds }

    /// Returns whether the client's next command must wait, because its subscriptions are being restored. Only a PING, which asks about just
    /// that, waits for a master that is gone.
    func delays(isPing: Bool) -> Bool {
        guard let (since, needs) = doubt, !isOverdue(since: since, needs) else { return false }
        return needs.contains { !isMet($0) && (isPing || $0.contains(where: isPresent)) }
    }

    private func isOverdue(since: Int, _ needs: Set<[Node]>) -> Bool {
        router.pool.isOverdue(since: since) || needs.contains { !$0.isEmpty && !isMet($0) && $0.allSatisfy(router.links.isGivenUp) }
    }

    // MARK: Requests

    func subscribe(_ kind: SubscriptionKind, _ names: [[UInt8]], place: Int) {
        if !isActive { begin() }
        let topics = names.map { ChannelTopic(kind: kind, name: $0) }
        change(topics, isNew: true, changed: topics.filter { table.insert($0) }, place: place)
    }

    func unsubscribe(_ kind: SubscriptionKind, _ names: [[UInt8]], place: Int) {
        let topics = names.isEmpty ? table.inOrder.filter { $0.kind == kind } : names.map { ChannelTopic(kind: kind, name: $0) }
        guard !topics.isEmpty else { return router.session.complete(place, confirmation(kind, nil, isNew: false, count: table.count(like: kind))) }
        change(topics, isNew: false, changed: topics, place: place)
    }

    /// Takes over the subscriptions of the client's own link. If that link is given and still needed, no message is lost.
    ///
    /// - Parameter lost: the pool and the server of that link, if it was lost.
    func restore(_ state: LinkState, on link: UpstreamLink?, after lost: (pool: Int, server: ServerTrace)?) {
        begin()
        for topic in state.topics { table.insert(topic) }
        if let link {
            heardPools.insert(link.pool.index)
            listener(at: link.pool.index, in: link.pool.index).adopt(link, with: state)
        } else if let lost, router.group.map.masters.contains(lost.pool) {
            listener(at: lost.pool, in: lost.pool).succeed(lost.server)
        }
        mapChanged()
    }

    private func begin() {
        if stateOfListeners != router.links.state || places.isOutdated(for: router.session) { stop() }
        stateOfListeners = router.links.state
        places.follow(router.session)
    }

    private func change(_ topics: [ChannelTopic], isNew: Bool, changed: [ChannelTopic], place: Int) {
        let changedSet = Set(changed)
        request = Request(place: place, topics: topics, isNew: isNew, changed: changedSet, since: now, needs: Set(topics.map(places.neededNodes)))
        for topic in changed {
            for (node, pool) in places.nodes(for: topic) {
                let heard = table.serverTopic(topic, in: pool)
                if isNew {
                    listener(at: node, in: pool).state.set(heard, isWanted: true)
                } else if table.topics(heardAs: heard, in: pool).isSubset(of: changedSet) {
                    // Where keys have other names, one subscription may serve several of the client's.
                    listeners[node]?.state.set(heard, isWanted: false)
                }
            }
        }
        for listener in listeners.values { listener.flush() }
        answerIfConfirmed()
        failIfOverdue()
    }

    private func isPresent(_ node: Node) -> Bool { router.links.isServing(node) && router.context.pools[node].isAnswering }
    private func isSettled(_ node: Node) -> Bool { listeners[node]?.state.isSettled != false }

    /// Returns whether a topic stands at the masters that it needs. One of several that is gone has no events to tell.
    private func isMet(_ needed: [Node]) -> Bool {
        let awaited = needed.count > 1 ? needed.filter(isPresent) : needed
        return retry == nil && !awaited.isEmpty && awaited.allSatisfy(isSettled)
    }

    private func isConfirmed(_ request: Request) -> Bool {
        let isPatient = now - request.since < Self.patienceMilliseconds + 2 * router.pool.pace.usualReplyMilliseconds
        guard request.isNew else {
            // A lost link has no subscription to end.
            return listeners.allSatisfy { $1.state.isSettled || !$1.link.isReady || !isPatient && !request.needs.contains([$0]) }
        }
        return request.needs.allSatisfy(isMet) && (!isPatient || listeners.keys.filter(router.links.isServing).allSatisfy(isSettled))
    }

    private func answerIfConfirmed() {
        if doubt?.needs.allSatisfy(isMet) == true { doubt = nil }
        guard let request, isConfirmed(request) else { return }
        // Each confirmation counts the subscriptions up to its own.
        var later = request.isNew ? request.changed : []
        var output: [UInt8] = []
        for topic in request.topics {
            if request.isNew { later.remove(topic) } else { forget(topic) }
            output += confirmation(topic.kind, topic.name, isNew: request.isNew, count: table.count(like: topic.kind) - later.count)
        }
        endRequest()
        router.session.complete(request.place, output)
    }

    private func forget(_ topic: ChannelTopic) {
        table.remove(topic)
        refusingPools[topic] = nil
    }

    private func endRequest() {
        request = nil
        unusedSince = now
        router.context.loop.atTurnEnd { [weak router] in router?.proceed() }
    }

    /// Undoes what the masters have taken of a request. Redis takes all of its topics, or none.
    private func abandon(_ request: Request) {
        if request.isNew { for topic in request.changed { forget(topic) } }
        endRequest()
        mapChanged()
    }

    private func confirmation(_ kind: SubscriptionKind, _ name: [UInt8]?, isNew: Bool, count: Int) -> [UInt8] {
        let version = router.session.protocolVersion
        var output = Array((version == 3 ? ">3\r\n" : "*3\r\n").utf8)
        let word = ReplyValue.bulkString(Array(kind.command(isNew: isNew).utf8))
        for value in [word, name.map(ReplyValue.bulkString) ?? .null, .integer(Int64(count))] {
            ReplyWriter.append(value, protocolVersion: version, to: &output)
        }
        return output
    }

    // MARK: Masters

    private func listener(at node: Node, in pool: Int) -> SubscriberLink {
        if let known = listeners[node] { return known }
        let listener = router.makeListener(at: node)
        listeners[node] = listener
        listener.received = { [unowned self] in received($0, $1, from: node, in: pool) }
        listener.lost = { [unowned self] in
            noteDoubt()
            moveHomes()
            answerIfConfirmed()
        }
        listener.link.loginRefused = { [unowned self] in if stateOfListeners.identity != 0 { disconnectIfDeaf(at: node, in: pool, to: table.inOrder) }
        }
        return listener
    }

    /// Gives every master the topics that belong there now.
    func mapChanged() {
        retry = nil
        if table.routes != router.group.map.routes { table.use(router.group.map.routes) }
        guard isActive else { return stop() }
        places.follow(router.session)
        var wanted: [Node: Set<ChannelTopic>] = [:]
        // The masters that lack a subscription on which the client already relies. Before its confirmation, a client can miss nothing.
        var lacking: Set<Node> = []
        for topic in table.inOrder where request.map({ $0.isNew || !$0.changed.contains(topic) }) ?? true {
            let isUnanswered: Bool = request?.changed.contains(topic) ?? false
            for (node, pool) in places.nodes(for: topic) {
                let heard = table.serverTopic(topic, in: pool)
                wanted[node, default: []].insert(heard)
                let isNewNode: Bool = listeners[node] == nil
                let listener: SubscriberLink = listener(at: node, in: pool)
                if isNewNode, !isUnanswered, heardPools.contains(pool) {
                    listener.succeed(nil)
                }
                listener.state.set(heard, isWanted: true)
                if !isUnanswered, !listener.state.isSubscribed(to: heard) {
                    lacking.insert(node)
                }
            }
        }
        for (node, listener) in listeners {
            // The channels may have gone to another master of the cluster only because this link was lost.
            let mustAsk: Bool = listener.isInDoubt && router.group.map.masters.contains(node)
            guard let topics = wanted[node] ?? (mustAsk ? [] : nil) else {
                listeners.removeValue(forKey: node)?.stop()
                continue
            }
            for topic in listener.state.topics where !topics.contains(topic) { listener.state.set(topic, isWanted: false) }
            listener.flush()
            if lacking.contains(node), mustHear(node) { listener.holdBackCommands() }
        }
        if let topics = request?.topics { request?.needs = Set(topics.map(places.neededNodes)) }
        noteDoubt()
        moveHomes()
        answerIfConfirmed()
    }

    /// A further pool may never have accepted the client.
    private func mustHear(_ node: Node) -> Bool {
        router.group.map.pool(of: node).map { heardPools.contains($0.index) } == true
            || table.inOrder.contains { places.neededNodes(for: $0).contains(node) }
    }

    private func noteDoubt() { doubt = (doubt?.since ?? now, Set(table.inOrder.map(places.neededNodes))) }

    private func moveHomes() {
        if places.moveHomes(where: { [listeners] in listeners[$0]?.link.isReady != true || listeners[$1]?.state.isSettled != false }) { retrySoon() }
    }

    private func retrySoon() {
        retry = retry ?? LoopTimer(router.context.loop, milliseconds: Self.retryMilliseconds) { [unowned self] in mapChanged() }
    }

    func sweep() {
        guard isActive else { return !listeners.isEmpty && now - unusedSince > UpstreamLink.lingerMilliseconds ? stop() : () }
        if places.isOutdated(for: router.session) { mapChanged() }
        answerIfConfirmed()
        failIfOverdue()
    }

    private func failIfOverdue() {
        guard let request, request.isNew else { return }
        // Without a hold, masters that are there are still asked.
        guard isOverdue(since: request.since, request.needs), now > request.since || !request.needs.joined().allSatisfy(router.links.isServing) else {
            return
        }
        abandon(request)
        router.session.fail(request.place, router.pool.isOutOfFiles ? .outOfFiles : router.session.map.noMaster())
    }

    func stop() {
        for listener in listeners.values { listener.stop() }
        listeners = [:]
        table = SubscriptionTable(table.routes)
        places = TopicPlaces()
        request = nil
        heardPools = []
        refusingPools = [:]
        doubt = nil
        retry = nil
    }

    // MARK: What the masters say

    private func received(_ event: LinkState.Event, _ reply: Span<UInt8>, from node: Node, in pool: Int) {
        switch event {
        case .message: return pass(reply, from: node, in: pool)
        case .refused(let heard) where Redirection(reply) == nil: refused(table.topics(heardAs: heard, in: pool), by: node, in: pool, reply)
        case .refused(let heard), .dropped(let heard):
            // The slot of a shard channel has moved, or the cluster is down.
            listeners[node]?.state.serverLost(heard)
            if retry == nil { router.links.mapIsDoubted(by: node) }
            retrySoon()
        case .subscribed: heardPools.insert(pool)
        case .progress, .optionRefused: break
        }
        guard isSettled(node) else { return }
        moveHomes()
        answerIfConfirmed()
    }

    private func refused(_ topics: Set<ChannelTopic>, by node: Node, in pool: Int, _ error: Span<UInt8>) {
        guard let request, topics.isSubset(of: request.changed) else { return disconnectIfDeaf(at: node, in: pool, to: Array(topics)) }
        guard topics.contains(where: { places.neededNodes(for: $0).contains(node) }) else {
            for topic in topics { refusingPools[topic, default: []].insert(pool) }
            return
        }
        abandon(request)
        router.session.complete(request.place, [UInt8](error))
    }

    /// Disconnects a client that would wait for messages in vain, as Redis does when a user loses a channel.
    private func disconnectIfDeaf(at node: Node, in pool: Int, to topics: [ChannelTopic]) {
        let isDeaf = topics.contains { topic in
            places.neededNodes(for: topic).contains(node) || heardPools.contains(pool) && refusingPools[topic]?.contains(pool) != true
        }
        if isDeaf { router.links.setupWasRefused(by: node) }
    }

    private func pass(_ bytes: Span<UInt8>, from node: Node, in pool: Int) {
        guard isActive, let message = PublishedMessage(bytes) else { return }
        guard message.isAboutKeys || (message.kind == .shard || places.isHome(node)) && !repeatsEarlierPool(pool) else { return }
        // The client may have been told of the end of a subscription without waiting for this master.
        if table.keyNames[pool] == nil, isSettled(node) { return router.session.push(bytes) }
        let output = message.forClient(bytes, from: pool, table)
        if !output.isEmpty { router.session.push(output.span) }
    }

    /// Two pools may be one server, and a mirror repeats what its pool has published.
    private func repeatsEarlierPool(_ pool: Int) -> Bool {
        guard let routes = table.routes else { return false }
        let pools = router.context.pools
        return routes.pools.prefix { $0 != pool }.contains {
            pools[$0].masterAddresses == pools[pool].masterAddresses || routes.areMirrored($0, pool)
        }
    }
}
