import Routing

/// A reload has given a service another pool, or its pool other routes. For the service's clients this is a change of topology, like a
/// failover: what they have not sent is planned anew, and their state and their blocking commands follow.
public struct ServiceMove {
    public let formerPool: UpstreamPool
    public let formerMap: ShardMap
    public let pool: UpstreamPool

    package init(from formerPool: UpstreamPool, _ formerMap: ShardMap, to pool: UpstreamPool) {
        self.formerPool = formerPool
        self.formerMap = formerMap
        self.pool = pool
    }
}
