import Forwarding
import RESP
import Routing

/// The marks of the cursors of one scan behind routes, a read policy or a cluster.
struct ScanMarks {
    let group: ServerGroup
    /// The key whose elements are scanned; nil for a scan of all keys.
    let key: [UInt8]?

    private var map: ShardMap { group.map }

    init(_ group: ServerGroup, _ bytes: Span<UInt8>, _ request: Request) {
        self.group = group
        let isOfKey: Bool = request.kind == .scan && !CommandWord.equals(bytes.extracting(request.frame.name), "SCAN")
        key = isOfKey ? [UInt8](bytes.extracting(request.frame.second)) : group.map.routes?.soleStandaloneServer?.sampleKey
    }

    /// Stays the same as long as the cursors keep their meaning.
    var present: ScanCursor.Mark {
        let pools: [UpstreamPool] = group.context.pools
        if let home { return ScanCursor.mark(of: (map.state(of: home)?.identity ?? pools[home].masterAddresses[0]).utf8) }
        return ScanCursor.mark(of: map.pools.map { $0.cluster?.layout ?? pools[$0.index].masterAddresses[0] }.joined(separator: " ").utf8)
    }

    private var home: ClusterMap.Node? { key.flatMap { map.master(of: $0.span) } }

    /// Returns whether the scan must wait before its cursor can be judged. Each wait ends with the hold of the server that it is for.
    func areAwaited(by request: Span<UInt8>, _ state: SessionState, slot: Int) -> Bool {
        guard map.isKnown else { return true }
        let concerned: [ShardMap.Pool] = map.pools.filter { pool in key.map { map.pool(ofSlot: map.slot(of: $0.span)) == pool.index } ?? true }
        let incomplete: [UpstreamPool] = group.pools(concerned.filter { $0.cluster?.lacksMaster ?? false }.map(\.index))
        if home == nil, !incomplete.isEmpty {
            return !incomplete.contains { $0.serverGroup?.hasGivenUpShard ?? false }
        }
        guard case .stale = ScanCursor.verdict(on: request, mark: present), let server = onlyServer, !server.isGivenUp else { return false }
        return switch link(to: server, state, slot: slot) {
        case .ready(let link): !link.knowsServer()
        case .waiting: true
        case .refused, .accessChanged, .exhausted: false
        }
    }

    /// Returns the mark that the cursor in `request` would have without a router, as before a reload of the read policy; nil if that is of no use.
    func withoutRouter(for request: Span<UInt8>, _ state: SessionState, slot: Int) -> ScanCursor.Mark? {
        guard case .stale = ScanCursor.verdict(on: request, mark: present), let server = onlyServer else { return nil }
        return link(to: server, state, slot: slot).link?.link?.takeServerMark()
    }

    private var onlyServer: UpstreamPool? {
        guard !map.hasClusters, let node = home ?? (map.masters.count == 1 ? map.masters.first : nil) else { return nil }
        return group.context.pools[node]
    }

    private func link(to server: UpstreamPool, _ state: SessionState, slot: Int) -> SharedLinkAnswer {
        server.acceptance(of: group.linkState(for: state, at: server), slot: slot)
    }
}
