import EventLoop

/// The ``PreparedConnections`` of one pool, to each replica that is being promoted.
public final class PromotionConnections {
    /// For how many replicas they are kept. Only one can be promoted, but a sentinel may lie about which.
    private static let preparedMax = 4

    private unowned let pool: UpstreamPool
    private var prepared: [PreparedConnections] = []

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Connects to a replica that is being promoted, if links have TLS.
    public func prepare(for address: SocketAddress, serverName: String) {
        prepared.removeAll { $0.isOver }
        guard pool.context.demand == .expected else { return }
        guard pool.tls != nil, prepared.count < Self.preparedMax, !prepared.contains(where: { $0.address == address }) else { return }
        prepared.append(PreparedConnections(pool.loop, to: address, pool.connectOptions(serverName: serverName), count: PoolLinks.firstHandshakesMax))
    }

    /// Closes connections that no link may take over any longer.
    func drop() {
        for connections in prepared { connections.close() }
        prepared = []
    }

    /// Returns a connection to the master that was made before it was one, for `link`; nil if there is none.
    func take(for route: MasterRoute, _ link: UpstreamLink) -> StreamSocket? {
        for connections in prepared {
            guard let socket = connections.take(for: route, link) else { continue }
            pool.counters.linksPrepared += 1
            return socket
        }
        return nil
    }
}
