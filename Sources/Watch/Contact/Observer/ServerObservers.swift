import Bytes

/// The observers of one pool's servers. An address or name has one for as long as any part of the watch is interested in it.
package final class ServerObservers {
    private unowned let context: ServerContext
    private var observers: [Endpoint: ServerObserver] = [:]

    init(_ context: ServerContext) { self.context = context }

    /// Registers an interest in `server`. The first round follows on request, or after `milliseconds`.
    package func observe(
        _ server: Endpoint, _ topics: ServerReport.Topics, every milliseconds: Int? = nil, _ handler: @escaping (ServerInterest.Event) -> Void
    ) -> ServerInterest {
        let observer = observers[server] ?? ServerObserver(context, server)
        observers[server] = observer
        let interest = ServerInterest(observer, topics, now: context.loop.nowMilliseconds, handler)
        observer.add(interest)
        interest.intervalMilliseconds = milliseconds
        return interest
    }

    subscript(server: Endpoint) -> ServerObserver? { observers[server] }

    /// Returns the record of the server with `id`. A record lasts as long as some address leads to its server.
    func record(of id: String?) -> ServerRecord { observers.values.first { id != nil && $0.record.id == id }?.record ?? ServerRecord(id: id) }

    /// Returns the name that the certificate of an observed server must carry.
    func serverName(of server: Endpoint) -> String? { observers[server]?.serverName }

    func closeUnused() { for (server, observer) in observers where observer.isUnused { observers.removeValue(forKey: server)?.close() } }
}
