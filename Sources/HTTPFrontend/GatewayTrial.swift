import EventLoop
import Upstream

/// A request to the gateway without a socket, from the page for trying out commands. The gateway's rules apply as usual.
package final class GatewayTrial: StreamCarrier {
    /// The most bytes of a response that are shown.
    private static let responseBytesMax = 64 << 10
    /// Time limit, because the command may block.
    private static let milliseconds = 5000

    private var response: [UInt8] = []
    private var socket: StreamSocket?
    private var deadline: LoopTimer?
    private var done: (([UInt8]) -> Void)?

    /// - Parameters:
    ///   - path: the command's path, as in an HTTP request; printable ASCII.
    ///   - login: `user:password` in base64, or nothing.
    ///   - peer: the user's address, for rules about addresses.
    ///   - done: receives the response, as far as it has arrived.
    package init(_ http: HTTPLoopState, path: String, login: String, peer: SocketAddress?, _ done: @escaping ([UInt8]) -> Void) {
        self.done = done
        let context = http.context
        let owner = context.clients.reserve()
        let served = HTTPConnection(http, 0, .carried(self, peer: peer), owner)
        context.clients.fill(owner, served)
        socket = served.socket
        deadline = LoopTimer(context.loop, milliseconds: Self.milliseconds) { [self] in
            socket?.closeCarried()
            end()
        }
        // Webdis reads the command of a POST from its body.
        let method = http.rules[0].isWebdis ? "GET" : "POST"
        let credentials = login.isEmpty ? "" : "Authorization: Basic \(login)\r\n"
        let request = Array("\(method) \(path) HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nConnection: close\r\n\(credentials)\r\n".utf8)
        request.withUnsafeBytes { _ = socket?.receive(carried: $0) }
    }

    package func carry(_ bytes: UnsafeRawBufferPointer) -> Int {
        response.append(contentsOf: bytes.prefix(max(0, Self.responseBytesMax - response.count)))
        return bytes.count
    }

    package func wantsInput() {}
    package func carriedClosed() { end() }

    private func end() {
        (socket, deadline) = (nil, nil)
        done.take()?(response)
    }
}
