import Bytes
import Fanout
import Forwarding
import RESP
import Routing

/// CLIENT TRACKING behind routes or a cluster: every master tracks what it has served, and tells it on the client's own link.
///
/// Source: https://redis.io/docs/latest/commands/client-tracking/
final class RoutedTracking {
    unowned let router: Router
    /// What every link must know; nil while tracking is off.
    private var accepted: TrackingRequests?
    /// What holds again if the masters refuse the request that they were sent.
    private var former: (accepted: TrackingRequests?, asked: [ClusterMap.Node])?
    /// Passes the invalidations on if they are for another client.
    private var relay: InvalidationRelay?
    /// The relay for a CLIENT TRACKING until that is sent, and then the former relay until the masters have answered.
    private var otherRelay: InvalidationRelay?
    /// Whether a master may not track for the client.
    private(set) var needsRetry = false
    /// The CLIENT CACHING that goes with the next command.
    var caching: [UInt8]?
    /// Whether tracking was lost, and does not stand everywhere yet.
    private var hasGap = false

    /// The slots that the client has read since it was last told to forget everything.
    private var readSlots = TrackedSlots()

    init(_ router: Router) { self.router = router }

    var isOn: Bool { accepted != nil }
    var isBroadcast: Bool { has("BCAST") }
    /// The number of the client that gets the invalidations; nil for the client itself.
    var target: Int? { relay?.target }
    /// Translates the names of changed keys, which still come until the masters have turned tracking off; nil where that is not needed.
    private var names: TrackedNames? { TrackedNames(router.group.map.routes, accepted ?? former?.accepted) }

    private func has(_ word: StaticString) -> Bool { accepted.map { TrackingRequest.has(word, in: $0.last) } ?? false }

    // MARK: Requests

    /// Sends CLIENT TRACKING to all masters. Returns false until they have answered.
    func change(_ arguments: [[UInt8]]) -> Bool {
        let (links, session, masters) = (router.links, router.session, router.session.masters.present)
        guard session.unansweredCount == 0 else { return false }
        if let (former, asked) = former.take() {
            defer { dropOtherRelay() }
            guard router.lastAnswerWasError else {
                if !isOn { caching = nil }
                return true
            }
            accepted = former
            swap(&relay, &otherRelay)
            noteTracking(at: asked)
            return true
        }
        let turnsOn = arguments.count > 2 && CommandWord.equals(arguments[2], "ON")
        prepareRelay(to: turnsOn ? TrackingRequest.target(of: arguments) : nil)
        links.useOwn(leavingTraces: true)
        guard !masters.isEmpty, masters.allSatisfy({ links.canSend(to: $0) }), otherRelay?.isReady(at: masters) != false else { return false }
        swap(&relay, &otherRelay)
        session.submit(
            masters.map { ($0, CommandWriter.encode(request(arguments, for: $0, names) ?? arguments)) }, now: router.context.loop.nowMilliseconds)
        former = (accepted, masters)
        accepted = turnsOn ? TrackingRequests(arguments, after: accepted) : nil
        noteTracking(at: masters)
        needsRetry = isOn && masters.count < router.group.map.masters.count
        return false
    }

    private func prepareRelay(to target: Int?) {
        guard otherRelay?.target != target else { return }
        dropOtherRelay()
        otherRelay = relay?.target == target ? relay : target.map { InvalidationRelay(self, target: $0) }
    }

    private func dropOtherRelay() {
        guard let other = otherRelay.take(), other !== relay else { return }
        other.stop()
    }

    private func noteTracking(at masters: [ClusterMap.Node]) {
        for node in masters { router.links.noteTracking(requests(for: node) ?? accepted, at: node) }
        router.links.optionsChanged()
    }

    private func request(_ arguments: [[UInt8]], for node: ClusterMap.Node, _ names: TrackedNames?) -> [[UInt8]]? {
        let arguments = names?.sent(arguments) ?? arguments
        guard let relay else { return TrackingRequest.withoutRedirection(arguments) }
        return relay.redirected(arguments, at: node)
    }

    /// Returns what makes `node` track for the client; nil if nothing does, or while it cannot be told where to send the messages.
    func requests(for node: ClusterMap.Node) -> TrackingRequests? {
        let names: TrackedNames? = names
        guard var requests = accepted, let last = request(requests.last, for: node, names) else { return nil }
        requests.last = last
        // Such a server is given no prefixes.
        return names == nil ? requests : TrackingRequests(last)
    }

    /// Returns the CLIENT CACHING that goes with `request`. Redis keeps it beyond any CLIENT command, so it would stay behind on that link.
    func caching(for request: Request) -> [UInt8]? {
        guard let caching, request.row.flatMap(CommandTable.standard.name)?.hasPrefix("client|") != true else { return nil }
        return caching
    }

    /// Handles CLIENT CACHING, which is about the next command, wherever that goes, and questions about what no server knows. Returns false
    /// for any other request, and for one that a server would refuse.
    func takes(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        guard isOn, request.kind != .read, let name = request.row.flatMap(CommandTable.standard.name) else { return false }
        if name == "client|getredir", request.frame.argumentCount == 2, let target {
            router.session.answer(Array(":\(target)\r\n".utf8))
            return true
        }
        if name == "client|trackinginfo", request.frame.argumentCount == 2, caching != nil || target != nil || names != nil && isBroadcast {
            router.session.answer(
                TrackingReport.reply(accepted?.all ?? [], hasCaching: caching != nil, protocolVersion: router.session.protocolVersion))
            return true
        }
        guard name == "client|caching", request.frame.argumentCount == 3 else { return false }
        let last = RequestArguments.all(of: bytes).last ?? []
        guard CommandWord.equals(last, "YES") && has("OPTIN") || CommandWord.equals(last, "NO") && has("OPTOUT") else { return false }
        router.session.answer(LocalReply.ok)
        caching = [UInt8](bytes)
        return true
    }

    /// Notes a command that may make a master track its keys.
    func noteKeys(of request: Span<UInt8>) {
        let map = router.session.map
        guard map.hasClusters, !isBroadcast else { return }
        for key in router.session.commands.keys(of: request) ?? [] { readSlots.read(map.slot(of: request.extracting(key))) }
    }

    // MARK: Messages

    /// Passes on the keys that `node` reports as changed. Returns false if the message is about something else.
    ///
    /// - Parameter relay: the one that has got the message; nil for a link of the client itself.
    func take(_ message: Span<UInt8>, from node: ClusterMap.Node, by relay: InvalidationRelay? = nil) -> Bool {
        var reader = ReplyReader()
        guard case .push(count: 2)? = reader.next(in: message), case .bulkString(let word)? = reader.next(in: message),
            message.extracting(word).spells("invalidate")
        else { return false }
        // A link to a pool that a reload has taken from the routes may still be open.
        let pool = router.context.pools[node].clusterPool?.index ?? node
        guard router.group.map.pools.contains(where: { $0.index == pool }) else { return true }
        let keys = message.extracting((word.upperBound + 2)..<message.count)
        if let names {
            names.names(of: keys, in: pool).map { invalidate($0, by: relay) }
        } else {
            invalidate([UInt8](keys), by: relay)
        }
        return true
    }

    private func invalidate(_ keys: [UInt8], by relay: InvalidationRelay?) {
        // What is in flight is read afterwards.
        if keys == TrackingRequest.allKeys, router.session.unansweredCount == 0 { readSlots = TrackedSlots() }
        guard let relay else { return router.connection?.invalidate(keys) ?? () }
        relay.pass(on: keys)
        router.session.repeatIfEarly(invalidation: keys.span) { [weak relay, weak router] keys in
            // The client gets its value at the end of the turn.
            router?.context.loop.atTurnEnd { if let router, !router.isClosed { relay?.pass(on: keys) } }
        }
        router.limitHeldMessages()
    }

    /// Returns whether no server would report the request, although Redis reports a flush even with NOLOOP. A standalone route flushes
    /// by deleting keys.
    func missesFlush(_ request: Request) -> Bool {
        guard router.group.map.hasStandaloneRoutes, let name = request.row.flatMap(CommandTable.standard.name) else { return false }
        return (name == "flushdb" || name == "flushall") && has("NOLOOP")
    }

    /// The message follows the reply that is being given.
    func reportFlush() {
        router.context.loop.atTurnEnd { [self, router] in
            guard !router.isClosed else { return }
            invalidate(TrackingRequest.allKeys, by: relay)
        }
    }

    /// Tells the client that the one that its invalidations go to has left.
    func redirectionEnded(_ target: Int) {
        guard relay?.target == target, router.session.protocolVersion == 3 else { return }
        router.session.push(Array(">2\r\n$21\r\ntracking-redir-broken\r\n:\(target)\r\n".utf8).span)
    }

    // MARK: Gaps

    /// Goes on with the tracking that the client had on its own link.
    func restore(_ requests: TrackingRequests) {
        accepted = requests
        stopRelay()
        relay = TrackingRequest.target(of: requests.last).map { InvalidationRelay(self, target: $0) }
        relay?.isRestored = true
        linkWasLost(hasTracked: true)
    }

    /// Notes that a master has another link for the messages.
    func trackAnew() {
        router.links.optionsChanged()
        needsRetry = isOn
    }

    /// Nobody reports what the client has read in another pool or by another name.
    func mapChanged(from former: ShardMap) {
        needsRetry = isOn
        guard isOn else { return }
        let map = router.session.map
        let hasOtherRoutes = !map.hasRoutes(of: former)
        if hasOtherRoutes { router.links.optionsChanged() }
        if hasOtherRoutes || readSlots.haveMoved(from: former, to: map) { invalidate(TrackingRequest.allKeys, by: relay) }
    }

    /// Notes that a link has ended. The client has read nothing over one that never tracked, such as each attempt to reach a dead master.
    func linkWasLost(hasTracked: Bool) {
        (needsRetry, hasGap) = (true, true)
        if hasTracked { invalidate(TrackingRequest.allKeys, by: relay) }
    }

    /// Makes every master track for the client, also those that it has not asked for anything.
    func proceed() {
        guard needsRetry else { return }
        relay?.follow()
        needsRetry = isOn && !router.group.map.masters.allSatisfy { router.links.canSend(to: $0) }
        // A broadcast also stands for what the client has read over other connections meanwhile.
        if !needsRetry, exchange(&hasGap, with: false), isBroadcast { invalidate(TrackingRequest.allKeys, by: relay) }
    }

    func stopRelay() {
        dropOtherRelay()
        relay.take()?.stop()
    }
}
