import EventLoop
import Forwarding
import RESP

@testable import Upstream

/// A server at the end of in-memory sockets. It answers handshakes, and leaves all other replies to the test.
final class MemoryServer {
    enum Welcome {
        case served, ignored
        case refused(String)
    }

    final class Connection: StreamCarrier {
        fileprivate var welcome = Welcome.served
        fileprivate var socket: StreamSocket?
        private let loop: EventLoop
        /// The unanswered requests, as lines of words.
        private(set) var requests: [String] = []
        var isClosed: Bool { socket == nil }

        fileprivate init(_ loop: EventLoop) { self.loop = loop }

        func carry(_ bytes: UnsafeRawBufferPointer) -> Int {
            if case .refused(let error) = welcome { send(error) }
            guard case .served = welcome else { return bytes.count }
            for request in KeptRequest.all(in: bytes.bindMemory(to: UInt8.self).span) {
                let words = RequestArguments.all(of: request.span).map { String(decoding: $0, as: UTF8.self) }
                switch words[0].uppercased() {
                case "HELLO": send("-ERR unknown command 'HELLO'")
                case "ROLE": send("*1\r\n$6\r\nmaster")
                case "SELECT" where words[1] == "99": send("-ERR DB index is out of range")
                case "PING", "CLIENT", "SELECT", "READONLY": send("+OK")
                default: requests.append(words.joined(separator: " "))
                }
            }
            return bytes.count
        }

        func answer(_ reply: String) {
            requests.removeFirst()
            send(reply)
        }

        func close() { socket?.carrierReachedEnd() }
        func wantsInput() {}
        func carriedClosed() { socket = nil }

        private func send(_ reply: String) {
            loop.atTurnEnd { [self] in Array((reply + "\r\n").utf8).withUnsafeBytes { _ = socket?.receive(carried: $0) } }
        }
    }

    var newConnections = Welcome.served
    private(set) var connections: [Connection] = []
    /// Those with unanswered requests.
    var busy: [Connection] { connections.filter { !$0.requests.isEmpty && !$0.isClosed } }

    init(for pool: UpstreamPool) {
        pool.inMemoryTransport = { [unowned self, loop = pool.loop] link in
            let connection = Connection(loop)
            let socket = StreamSocket(loop, carrier: connection, peer: nil, delegate: link)
            connection.socket = socket
            connection.welcome = newConnections
            connections.append(connection)
            loop.atTurnEnd { link.streamOpened(socket) }
            return socket
        }
    }
}
