import EventLoop
import Logs
import Settings

/// The port for clients that know the protocol of Sentinel alone (`listen.sentinel`), on the control loop. It speaks TLS if Redis clients must.
final class SentinelFront {
    private let control: ControlPlane
    /// Identifies the process as a sentinel.
    let id = (0..<5).map { _ in String(UInt32.random(in: 0x1000_0000...(.max)), radix: 16) }.joined()
    /// Empty once another process has taken over.
    private(set) var listeners: [Listener] = []
    private var connections: [ObjectIdentifier: SentinelFrontConnection] = [:]
    private var fullPace = LinePace(linesMax: 1, milliseconds: 10_000)

    /// - Parameter inherited: listening sockets handed over by another process. Those that fit are used.
    /// - Throws: ``IOError`` with the address that could not be bound.
    init(_ control: ControlPlane, _ inherited: inout InheritedSockets) throws(IOError) {
        self.control = control
        listeners = try control.listen(at: control.settings.listen.effectiveSentinelAddresses, front: "sentinel", &inherited) { [unowned self] in
            admit($0)
        }
    }

    /// As written, so that clients still find a master by its name after a cutover.
    var settings: Settings { control.configuration.written.settings }

    private func admit(_ accepted: AcceptedSocket) {
        if let ip = accepted.peer.ip, !settings.listen.allowlist.contains(ip) { return accepted.refuse(with: []) }
        if connections.count >= settings.listen.sentinelClientsMax {
            guard let idle = connections.values.filter({ !$0.isSubscribed }).min(by: { $0.startedAt < $1.startedAt }) else {
                if fullPace.takes(now: control.loop.nowMilliseconds) {
                    control.log.warning("a client of the Sentinel port is refused: listen.sentinel_max_clients are subscribed")
                }
                return accepted.refuse(with: Array("-ERR max number of clients reached\r\n".utf8))
            }
            idle.leave()
        }
        var accepted = accepted
        if settings.listen.effectiveAddresses.isEmpty, !settings.listen.effectiveTLSAddresses.isEmpty {
            guard let tls = control.tls[.resp] else { return accepted.refuse(with: []) }
            accepted.tls = tls
        }
        let connection = SentinelFrontConnection(self, control.loop, accepted)
        connections[ObjectIdentifier(connection)] = connection
    }

    /// Accepts no more connections. The existing ones are still served.
    func stopListening() { listeners = [] }

    func remove(_ connection: SentinelFrontConnection) { connections[ObjectIdentifier(connection)] = nil }
}
