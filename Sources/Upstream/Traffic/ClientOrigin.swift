import EventLoop
import Observability

/// Who is behind a connection. The address becomes text only when it is shown, which is rarer than a connection's end.
package struct ClientOrigin: Hashable {
    private let front: String
    private let peer: SocketAddress?
    private let name: String
    var user: String

    package init(front: String, peer: SocketAddress?, name: String = "", user: String = "") {
        (self.front, self.peer, self.name, self.user) = (front, peer, name, user)
    }

    /// The same for all connections of its host, name and user, and of a bounded size.
    var group: ClientOrigin {
        let host = peer?.ip.map { SocketAddress($0, port: 0) } ?? peer
        return ClientOrigin(front: front, peer: host, name: ClientName.shortened(name), user: ClientName.shortened(user))
    }

    private var address: String {
        guard let peer else { return "" }
        return peer.ip != nil && peer.port == 0 ? String("\(peer)".dropLast(":0".count)) : "\(peer)"
    }

    var shown: ClientName { ClientName(front: front, address: address, name: name, user: user) }

    package func facts(idleMilliseconds: Int, heldBytes: Int) -> ClientFacts {
        var facts = ClientFacts(front: front, address: address, idleMilliseconds: idleMilliseconds, heldBytes: heldBytes)
        (facts.name, facts.user) = (name, user)
        return facts
    }
}
