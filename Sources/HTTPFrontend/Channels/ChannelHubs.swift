import Upstream

/// The hubs of one loop. Clients are spread over a number of links, so that PUBLISH counts them correctly while they are few. Each master and
/// Redis user has its own hubs.
struct ChannelHubs {
    private var hubs: [[Int]: [ChannelHub]] = [:]

    /// Returns the hub for a new subscriber: an unused one while more are allowed, then the one with the fewest listeners.
    mutating func next(at pool: UpstreamPool, identity: Int) -> ChannelHub {
        let own = hubs[[pool.index, identity], default: []]
        if let idle = own.first(where: { $0.listenerCount == 0 }) { return idle }
        if own.count >= pool.settings.subscriptionLinks, let least = own.min(by: { $0.listenerCount < $1.listenerCount }) { return least }
        let hub = ChannelHub(pool, pool.context, identity: identity)
        hubs[[pool.index, identity]] = own + [hub]
        return hub
    }
}
