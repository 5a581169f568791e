import Upstream

/// The hubs of one loop. Clients are spread over a number of links, so that PUBLISH counts them correctly while they are few. Each service and
/// Redis user has its own hubs.
struct ChannelHubs {
    private struct Key: Hashable {
        let service: Int
        let pool: Int
        let identity: Int
    }

    private var hubs: [Key: [ChannelHub]] = [:]

    mutating func follow(_ move: ServiceMove, of service: Int) {
        for (key, moved) in hubs where key.service == service && key.pool == move.formerPool.index {
            hubs[key] = nil
            hubs[Key(service: service, pool: move.pool.index, identity: key.identity), default: []] += moved
            for hub in moved { hub.move(to: move.pool) }
        }
    }

    /// Returns the hub for a new subscriber: an unused one while more are allowed, then the one with the fewest listeners.
    mutating func next(for connection: HTTPConnection, identity: Int) -> ChannelHub {
        let pool = connection.pool
        let key = Key(service: connection.service, pool: pool.index, identity: identity)
        let own = hubs[key, default: []]
        let used = own.filter { $0.listenerCount > 0 && !$0.mayBeSilent }
        if used.count >= pool.settings.subscriptionLinks, let least = used.min(by: { $0.listenerCount < $1.listenerCount }) { return least }
        if let idle = own.first(where: { $0.listenerCount == 0 }) { return idle }
        let hub = ChannelHub(pool, pool.context, identity: identity)
        hubs[key] = own + [hub]
        return hub
    }
}
