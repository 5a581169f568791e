import Bytes
import EventLoop
import RESP
import Sentinel

final class SentinelFrontConnection: StreamSocketDelegate {
    private static let limits = RESPLimits(bulkBytesMax: 1024, argumentCountMax: 128, inlineBytesMax: 1024, unauthenticatedBulkBytesMax: 1024)
    private static let unreadBytesMax = 256 << 10

    private let front: SentinelFront
    private var answers: SentinelAnswers
    private var socket: StreamSocket?
    /// The socket while the last output is being sent.
    private var closing: StreamSocket?
    private var input = ByteBuffer()
    let startedAt: Int

    init(_ front: SentinelFront, _ loop: EventLoop, _ accepted: AcceptedSocket) {
        self.front = front
        answers = SentinelAnswers(id: front.id, needsPassword: front.settings.listen.sentinelPassword != nil)
        startedAt = loop.nowMilliseconds
        socket = accepted.socket(on: loop, delegate: self)
    }

    var isSubscribed: Bool { answers.isSubscribed }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        input.append(bytes)
        while let socket = self.socket, !input.isEmpty {
            switch input.withSpan({ WholeRequest($0, limits: Self.limits) }) {
            case .incomplete: return
            case .malformed(let reply):
                socket.send(reply)
                return leave()
            case .request(let arguments, let byteCount):
                input.consume(byteCount)
                let (reply, isLast) = answers.answer(arguments) {
                    front.settings.mastersForSentinelClients(reachedAt: socket.localAddress)
                } isPassword: {
                    front.settings.listen.sentinelPassword?.matches($0) ?? false
                }
                socket.send(reply)
                // A client that never reads is of no use to anybody.
                if isLast || socket.unsentBytes > Self.unreadBytesMax { return leave() }
            }
        }
    }

    func streamReachedEnd(_ socket: StreamSocket) { leave() }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        leave()
        closing = nil
        front.remove(self)
    }

    /// Sends what is buffered, and closes the connection.
    func leave() {
        guard let socket = socket.take() else { return }
        closing = socket
        socket.finish()
    }
}
