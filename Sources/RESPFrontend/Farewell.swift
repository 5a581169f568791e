import EventLoop
import Forwarding
import Upstream

/// Takes over the socket of a client whose requests are dropped, and answers each with an error. The client has closed its sending side, so
/// it would take a bare end of the connection for the usual one.
///
///     the rest of the input is counted, and errors leave as fast as the client reads ──both are over, a reset, or no progress──▶ closed
final class Farewell: StreamSocketDelegate {
    private static let sliceBytes: Int = 32 << 10

    private let client: RESPConnection
    private let reason: CloseReason
    private var requests: UnansweredRequests
    private var hasInputEnded: Bool
    private var deadline: LoopTimer?

    /// - Parameter hasInputEnded: false if the end stands behind bytes that are not read yet.
    init(to client: RESPConnection, _ requests: UnansweredRequests, _ reason: CloseReason, hasInputEnded: Bool) {
        self.client = client
        self.requests = requests
        self.reason = reason
        self.hasInputEnded = hasInputEnded
    }

    func begin(on socket: StreamSocket) {
        socket.handOver(to: self)
        socket.resumeReading()
        noteProgress(on: socket)
        proceed(on: socket)
    }

    private func noteProgress(on socket: StreamSocket) {
        // A reset tells even a client that reads later that something is missing.
        deadline = LoopTimer(client.context.loop, milliseconds: StreamSocket.finishStallMilliseconds) { [weak socket] in socket?.abort() }
    }

    private func proceed(on socket: StreamSocket) {
        if socket.unsentBytes < Self.sliceBytes, !requests.isEmpty {
            socket.send(requests.takeReplies(bytesMax: Self.sliceBytes))
        }
        if hasInputEnded, requests.isEmpty {
            deadline = nil
            socket.finish()
        } else {
            socket.reportWhenSent()
        }
    }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        client.context.noteDropped(requests.add(input: bytes.bindMemory(to: UInt8.self).span), reason)
        proceed(on: socket)
    }

    func streamReachedEnd(_ socket: StreamSocket) {
        hasInputEnded = true
        proceed(on: socket)
    }

    func streamDrained(_ socket: StreamSocket) {
        noteProgress(on: socket)
        proceed(on: socket)
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        deadline = nil
        client.streamClosed(socket, reason: reason)
    }
}
