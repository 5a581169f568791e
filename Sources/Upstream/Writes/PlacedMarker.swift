import Durability
import Routing

/// A marker that a link has made, and how to reach it when that link is gone.
struct PlacedMarker {
    let marker: Marker
    private unowned let pool: UpstreamPool
    /// The pool of its Redis Cluster, where another node may get its slot.
    private let clusterPool: UpstreamPool?
    private let identity: Int

    init(_ marker: Marker, by link: UpstreamLink) {
        self.marker = marker
        pool = link.pool
        identity = link.carried.identity
        clusterPool = marker.tag.isEmpty ? nil : pool.clusterPool
    }

    /// The pool of the master that has it now.
    var server: UpstreamPool {
        guard let map = clusterPool?.serverGroup?.clusterMap else { return pool }
        let tag = Array(marker.tag.utf8)
        guard let owner = map.owner(of: HashSlot.of(tag.span)), pool.context.pools.indices.contains(owner) else { return pool }
        return pool.context.pools[owner]
    }

    /// The identity of the user that has made it; the proxy's own if that one is forgotten.
    var maker: Int { identity > 0 && pool.users.isKnown(identity) ? identity : 0 }
}
