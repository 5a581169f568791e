import Bytes
import Sentinel

/// Listens for sentinels' hellos on the master and its online replicas.
final class HelloListeners {
    private static let replicasMax = 16

    private let context: WatchContext
    private let helloReceived: (SentinelHello, Endpoint) -> Void
    private var connections: [Endpoint: HelloConnection] = [:]

    /// - Parameter helloReceived: called with each hello and the server that it came from.
    init(_ context: WatchContext, helloReceived: @escaping (SentinelHello, Endpoint) -> Void) {
        self.context = context
        self.helloReceived = helloReceived
    }

    /// Listens on these servers and no others.
    func follow(_ master: Endpoint, _ replicas: [ReplicaState]) {
        let known = Set([master] + replicas.map(\.endpoint))
        for endpoint in connections.keys where !known.contains(endpoint) { forget(endpoint) }
        // A former master that does not replicate yet has no news. A replica that is already listened to may just have lost its master.
        for endpoint in [master] + replicas.filter(\.isOnline).map(\.endpoint) where connections[endpoint] == nil {
            if connections.count > Self.replicasMax, let dead = replicas.first(where: { $0.isDown && connections[$0.endpoint] != nil }) {
                forget(dead.endpoint)
            }
            guard endpoint == master || connections.count <= Self.replicasMax else { return }
            connections[endpoint] = HelloConnection(context, endpoint) { [unowned self] in helloReceived($0, endpoint) }
        }
    }

    func forget(_ server: Endpoint) { connections.removeValue(forKey: server)?.close() }

    func close() { connections.keys.forEach(forget) }
}
