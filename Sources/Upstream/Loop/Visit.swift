import Access
import Bytes
import EventLoop
import Forwarding

/// A client's socket on its way to another loop, or back, with all that must go along. Only one loop has it at a time.
///
///     home: connection ──socket──▶ host: guest ──▶ the host's shared link
///               ▲                          │ needs more, is idle, or the groups change
///               └──────────socket──────────┘
///
/// The connection at home stays in its slot, with the client's number, state and rules, and counts as the client. So the way back is always
/// open. A socket leaves a loop only while nothing of it is in flight there, so requests keep their order.
package final class Visit {
    /// What a guest must know of its client.
    package enum Client {
        /// The identity in the state is the home's number for the login.
        case resp(SessionState, Login?, ClientSession.Pace)
        case http(isServedWithoutPassword: Bool, usualReplies: UInt8)
    }

    /// A Redis user other than the proxy's own.
    package struct Login {
        let user: [UInt8]?
        let password: Secret
    }

    package let socket: DetachedSocket
    package let client: Client
    package let lastActivity: ShortStamp
    /// Requests from a link that the guest has lost, and the input after them.
    package var returnedRequests: [ReturnedRequest] = []
    package var input = ByteBuffer()
    /// Whether the client has closed its side.
    package var hasEnded = false
    var writes = WriteHistory()

    /// Takes `socket` off its loop, at the end of a turn. Returns nil unless it is open.
    package init?(_ socket: StreamSocket?, _ client: Client, lastActivity: ShortStamp, taking input: inout ByteBuffer) {
        guard let detached = socket?.detach() else { return nil }
        (self.socket, self.client, self.lastActivity) = (detached, client, lastActivity)
        swap(&self.input, &input)
    }
}

/// A connection whose socket can visit another loop.
package protocol Visitor: FrontConnection {
    /// Continues with a socket that has arrived: as a guest, or at home.
    func take(_ visit: Visit)
    /// Makes a guest return its socket as soon as nothing is in flight.
    func goHome()
    /// Ends the connection at home: its socket was closed on the visit.
    func closedElsewhere()
}

extension UpstreamPool {
    /// Returns the login of an identity; nil for the proxy's own.
    package func login(of identity: Int) -> Visit.Login? {
        identities.credentials(of: identity).map { Visit.Login(user: $0.user, password: Secret($0.password)) }
    }

    /// Returns a shared link that a guest can use as it is. None is opened for a guest, whose password Redis may no longer accept.
    package func link(forGuest state: SessionState, _ login: Visit.Login?, slot: Int) -> SharedLink? {
        var wanted = state.shared
        if state.identity != 0 {
            guard let login, let known = identities.known(user: login.user, password: login.password.revealedBytes) else { return nil }
            wanted.identity = known
        }
        let links = groups.first { $0.state == wanted && !$0.isForNewcomers }?.links.filter { $0?.takesMore == true } ?? []
        return links.isEmpty ? nil : links[slot % links.count]
    }
}
