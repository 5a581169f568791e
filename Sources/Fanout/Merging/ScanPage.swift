import Routing

/// The master that a SCAN asks next. The cursor tells the pool, and within that the master (``ClusterScan``).
struct ScanPage {
    let pool: Int
    /// Nil if the cluster lacks a master, whose keys must not be left out.
    let master: ClusterMap.Node?
    /// The request with the master's own cursor.
    let request: [UInt8]
    let merge: ReplyMerge
    /// Whether the master is the last one of a cluster.
    let endsCluster: Bool

    /// Returns nil if `request` has no readable cursor.
    init?(_ request: Span<UInt8>, _ map: ShardMap) {
        guard let ofPools = ClusterScan(request, masterCount: map.pools.count) else { return nil }
        let pool = map.pools[ofPools.master]
        let masters = pool.cluster?.scanOrder ?? [pool.index]
        let inPool = ofPools.request
        guard let ofMasters = ClusterScan(inPool.span, masterCount: max(1, masters.count)) else { return nil }
        self.pool = pool.index
        self.request = ofMasters.request
        master = pool.cluster?.lacksMaster == true ? nil : masters.dropFirst(ofMasters.master).first
        merge = .cursor(master: ofMasters.master, of: masters.count, pool: ofPools.master, poolCount: map.pools.count)
        endsCluster = pool.cluster != nil && ofMasters.master + 1 == masters.count
    }
}
