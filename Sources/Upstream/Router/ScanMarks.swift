import Forwarding
import RESP
import Routing

/// Tells whose cursors one scan behind routes, a read policy or a cluster has.
///
/// A scan of one server outside of a cluster has Redis's own cursors. All others have marks.
struct ScanMarks {
    let group: ServerGroup
    /// The key whose elements are scanned; nil for a scan of all keys.
    let key: [UInt8]?
    /// Nil if the request has no readable cursor.
    private let position: ScanCursor.Position?

    private var map: ShardMap { group.map }

    init(_ group: ServerGroup, _ bytes: Span<UInt8>, _ request: Request) {
        self.group = group
        let isOfKey: Bool = request.kind == .scan && !CommandWord.equals(bytes.extracting(request.frame.name), "SCAN")
        key = isOfKey ? [UInt8](bytes.extracting(request.frame.second)) : group.map.routes?.soleStandaloneServer?.sampleKey
        position = ScanCursor.position(in: bytes)
    }

    /// Stays the same as long as the cursors keep their meaning.
    private var present: ScanCursor.Mark {
        let pools: [UpstreamPool] = group.context.pools
        if let home { return ScanCursor.mark(of: (map.state(of: home)?.identity ?? pools[home].masterAddresses[0]).utf8) }
        return ScanCursor.mark(of: map.pools.map { $0.cluster?.layout ?? pools[$0.index].masterAddresses[0] }.joined(separator: " ").utf8)
    }

    private var home: ClusterMap.Node? { key.flatMap { map.master(of: $0.span) } }

    /// Returns whether the scan must wait before its cursor can be judged. Each wait ends with the hold of the server that it is for.
    func areAwaited(_ state: SessionState, slot: Int) -> Bool {
        guard map.isKnown else { return true }
        let concerned: [ShardMap.Pool] = map.pools.filter { pool in key.map { map.pool(ofSlot: map.slot(of: $0.span)) == pool.index } ?? true }
        let incomplete: [UpstreamPool] = group.pools(concerned.filter { $0.cluster?.lacksMaster ?? false }.map(\.index))
        if home == nil, !incomplete.isEmpty {
            return !incomplete.contains { $0.serverGroup?.hasGivenUpShard ?? false }
        }
        guard let server, !server.isGivenUp else { return false }
        return switch server.acceptance(of: group.linkState(for: state, at: server), slot: slot) {
        case .ready(let link): !link.knowsIssuer(slot: slot)
        case .waiting: true
        case .refused, .accessChanged, .exhausted: false
        }
    }

    func translator(for client: RequestLedger.Owner, _ state: SessionState, slot: Int) -> ReplyTranslator {
        let translator: ReplyTranslator = ReplyTranslator(.cursor, group.pool)
        let hasMarks: Bool = onlyServer == nil
        if hasMarks {
            translator.mark = { present }
            translator.choosesServerAtOnce = key == nil && map.hasClusters
        }
        guard let position else { return translator }
        if hasMarks, key == nil, !position.isMarked, position.cursor > 0 {
            // It may be from before a reload that added servers.
            translator.scan = FollowedScan(position, of: client, at: group.pool, to: .nobody)
            translator.followsReply = false
        } else if let server {
            let poolCount: Int = hasMarks ? map.pools.count : 1
            translator.scan = FollowedScan(position, of: client, at: group.pool, to: issuer(server, state, slot: slot), poolCount: poolCount)
            translator.scan?.mayRunAgain(at: server)
        }
        return translator
    }

    /// Returns what is queued for the scan in a transaction; nil if its cursor is another server's.
    func queued(_ request: [UInt8], for client: RequestLedger.Owner, _ state: SessionState, slot: Int) -> [UInt8]? {
        guard let onlyServer else { return request }
        return group.pool.unreadScan(request, of: client, to: issuer(onlyServer, state, slot: slot))
    }

    /// The server that answers all pages; nil if there are several, or it is in a cluster.
    private var onlyServer: UpstreamPool? {
        guard let node = home else { return key == nil && map.pools.count == 1 ? server(of: map.pools[0]) : nil }
        return map.pools.first { $0.index == node }.flatMap(server(of:))
    }

    /// The server that answers this page; nil if it is in a cluster.
    private var server: UpstreamPool? {
        guard key == nil, map.pools.count > 1, let position else { return onlyServer }
        return server(of: map.pools[Int(position.cursor % UInt64(map.pools.count))])
    }

    private func server(of pool: ShardMap.Pool) -> UpstreamPool? { pool.cluster == nil ? group.context.pools[pool.index] : nil }

    private func issuer(_ server: UpstreamPool, _ state: SessionState, slot: Int) -> OpenScans.Issuer {
        server.issuer(askedAs: group.linkState(for: state, at: server), slot: slot) ?? server.unidentifiedIssuer
    }
}
