import EventLoop
import Forwarding
import Routing

/// CLIENT TRACKING … REDIRECT: the masters send what has changed to links of the proxy, which passes it on to the client that it
/// is for.
///
///     client's links ──CLIENT TRACKING ON REDIRECT id of the listener──▶ master ──invalidate──▶ listener ──▶ other client
///
/// Source: https://redis.io/docs/latest/develop/reference/client-side-caching/
final class InvalidationRelay {
    /// The number of the client that the messages are for.
    let target: Int
    /// Whether the tracking began on the client's own link.
    var isRestored = false
    private unowned let tracking: RoutedTracking
    private var router: Router { tracking.router }
    private var listeners: [ClusterMap.Node: PersistentLink] = [:]

    init(_ tracking: RoutedTracking, target: Int) {
        (self.tracking, self.target) = (tracking, target)
        follow()
    }

    /// Returns whether these masters can be told where to send their messages.
    func isReady(at masters: [ClusterMap.Node]) -> Bool {
        follow()
        return masters.allSatisfy { listeners[$0]?.serverID != nil }
    }

    func stop() {
        for listener in listeners.values { listener.stop() }
        listeners = [:]
    }

    /// Listens to the current masters.
    func follow() {
        let masters = router.group.map.masters
        for (node, listener) in listeners where !masters.contains(node) {
            listener.stop()
            listeners[node] = nil
        }
        for node in masters where listeners[node] == nil { listen(to: node) }
    }

    private func listen(to node: ClusterMap.Node) {
        let (pool, context) = (router.context.pools[node], router.context)
        var state = router.links.state
        (state.database, state.protocolVersion) = (0, 3)
        let listener = PersistentLink(pool, context, state: state)
        listeners[node] = listener
        var hasListened = false
        listener.greeting = { [unowned self] in
            hasListened = true
            // Its id is another one.
            tracking.trackAnew()
            context.loop.atTurnEnd { [weak router] in router?.proceed() }
            return []
        }
        listener.received = { [unowned self] in _ = tracking.take($0, from: node, by: self) }
        listener.lost = { [unowned self] in tracking.linkWasLost(hasTracked: exchange(&hasListened, with: false)) }
        listener.chanceToLogIn = { .now() }
        listener.start()
    }

    /// Passes `keys` on to the client that they are for, on its loop.
    func pass(on keys: [UInt8]) {
        let (pool, here, owner, target) = (router.pool.index, router.context.index, router.links.owner, target)
        guard let number = ClientNumber(target) else { return }
        _ = router.context.tell(number.loop) { [isRestored] other in
            if let receiver = other.routers.router(numbered: number, pool: pool) { return receiver.invalidate(keys) }
            // A listener that has come from an own link without a subscription has no router. The end of its connection tells it to forget.
            if isRestored { other.client(number, pool: pool)?.kill(.messagesMissed) }
            _ = other.tell(here) { $0.router(owner)?.connection?.activeTracking?.redirectionEnded(target) }
        }
    }

    /// Returns the client's request with the id of the listener at `node` in place of the other client's; nil while it has none.
    func redirected(_ arguments: [[UInt8]], at node: ClusterMap.Node) -> [[UInt8]]? {
        listeners[node]?.serverID.map { TrackingRequest.redirected(arguments, to: $0) }
    }
}
