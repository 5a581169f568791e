import EventLoop
import Forwarding
import RESP
import Routing

/// CLIENT TRACKING … REDIRECT: the masters send what has changed to links of the proxy, which passes it on to the client that it
/// is for.
///
///     client's links ──CLIENT TRACKING ON REDIRECT id of the listener──▶ master ──invalidate──▶ listener ──▶ other client
///
/// Source: https://redis.io/docs/latest/develop/reference/client-side-caching/
final class InvalidationRelay {
    /// The number of the connection that the messages are for.
    let target: Int
    private unowned let connection: ClusterConnection
    private var listeners: [ClusterMap.Node: PersistentLink] = [:]

    init(_ connection: ClusterConnection, target: Int) {
        (self.connection, self.target) = (connection, target)
        follow()
    }

    /// Whether every master can be told where to send its messages.
    var isReady: Bool { !listeners.isEmpty && listeners.values.allSatisfy { $0.serverID != nil } }

    func stop() {
        for listener in listeners.values { listener.stop() }
        listeners = [:]
    }

    /// Listens to the current masters.
    func follow() {
        let masters = connection.server.map.masters
        for (node, listener) in listeners where !masters.contains(node) {
            listener.stop()
            listeners[node] = nil
        }
        for node in masters where listeners[node] == nil { listen(to: node) }
    }

    private func listen(to node: ClusterMap.Node) {
        let (pool, context) = (connection.context.pools[node], connection.context)
        var state = connection.state(at: pool) ?? SessionState()
        state.protocolVersion = 3
        let listener = PersistentLink(pool, context, state: state)
        listeners[node] = listener
        var hasListened = false
        listener.greeting = { [unowned self] in
            hasListened = true
            // Its id is another one.
            connection.trackAnew(at: node)
            context.loop.atTurnEnd { [weak connection] in connection?.proceed() }
            return []
        }
        listener.received = { [unowned self] in heard($0, from: node) }
        listener.lost = { [unowned self] in connection.linkWasLost(hasTracked: exchange(&hasListened, with: false)) }
        listener.start()
    }

    private func heard(_ message: Span<UInt8>, from node: ClusterMap.Node) {
        guard let keys = ClusterConnection.changedKeys(in: message) else { return }
        if let names = connection.redirectedKeys(message.extracting(keys), from: node) { pass(on: names) }
    }

    /// Passes `keys` on to the client that they are for, on its loop.
    func pass(on keys: [UInt8]) {
        let (pool, context, owner, target) = (connection.pool.index, connection.context, connection.owner, target)
        let here = context.index
        _ = context.tell((target - 1) % context.loopCount) { other in
            guard let receiver = other.pools[pool].cluster?.connection(target) else {
                _ = other.tell(here) { ($0.clients[owner] as? ClusterConnection)?.redirectionEnded(target) }
                return
            }
            receiver.invalidate(keys)
        }
    }

    /// Returns the request for `node`: the client's own, with the listener's id in place of the other client's.
    func request(_ arguments: [[UInt8]], for node: ClusterMap.Node) -> [UInt8]? {
        guard let id = listeners[node]?.serverID else { return nil }
        var own = arguments
        if let place = Self.place(in: arguments) { own[place] = Array("\(id)".utf8) }
        var output: [UInt8] = []
        CommandWriter.append(own, to: &output)
        return output
    }

    /// Returns where CLIENT TRACKING names another client; nil if it does not.
    private static func place(in arguments: [[UInt8]]) -> Int? {
        var index = 3
        while index + 1 < arguments.count {
            if CommandWord.equals(arguments[index], "REDIRECT") { return index + 1 }
            index += CommandWord.equals(arguments[index], "PREFIX") ? 2 : 1
        }
        return nil
    }

    /// Returns the number of the client that `arguments` redirect to; nil for none.
    static func target(of arguments: [[UInt8]]) -> Int? {
        place(in: arguments).flatMap { Int(String(decoding: arguments[$0], as: UTF8.self)) }.flatMap { $0 == 0 ? nil : $0 }
    }
}
