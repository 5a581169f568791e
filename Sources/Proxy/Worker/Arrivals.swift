import EventLoop
import Observability
import Upstream

/// The new clients of a loop that cannot serve them yet, because it is waking or awaits its first link. Nothing is read from them, so
/// another loop can still take them.
final class Arrivals: MasterWaiter {
    typealias Client = (socket: AcceptedSocket, front: Front, service: Int)

    private var clients: [Client] = []
    private var awaited: [UpstreamPool] = []
    private let admit: (Client) -> Void

    /// - Parameter admit: serves a client, or adds it again.
    init(admit: @escaping (Client) -> Void) { self.admit = admit }

    var isEmpty: Bool { clients.isEmpty }

    func add(_ client: Client, awaiting server: UpstreamPool? = nil) {
        clients.append(client)
        guard let server, !awaited.contains(where: { $0 === server }) else { return }
        awaited.append(server)
        server.waiters.add(self)
    }

    func tryAgain() {
        for server in exchange(&awaited, with: []) {
            server.waiters.remove(self)
        }
        for client in exchange(&clients, with: []) {
            admit(client)
        }
    }

    func masterMayBeReachable() { tryAgain() }
    func giveUpWaiting(now: Int) { tryAgain() }
}
