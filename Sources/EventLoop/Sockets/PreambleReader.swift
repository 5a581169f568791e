import CLibevent
import Glibc

/// Reads the preamble of a connection, such as a PROXY protocol header, and not one byte more.
public final class PreambleReader: SocketEventHandler {
    /// What the bytes received so far amount to.
    public enum Verdict {
        case incomplete
        case complete(byteCount: Int)
        case malformed
    }

    private let accepted: AcceptedSocket
    private let bytesMax: Int
    private var consumed: [UInt8] = []
    private var readable: SocketEvent?
    private var hasEnded = false
    private var deadline: LoopTimer?
    private let judge: ([UInt8]) -> Verdict
    private let done: (PreambleReader, AcceptedSocket?) -> Void

    /// - Parameters:
    ///   - judge: decides on all bytes received so far.
    ///   - done: receives the connection without its preamble; nil if the preamble was malformed or late and the connection is closed.
    public init(
        _ loop: EventLoop, _ accepted: AcceptedSocket, bytesMax: Int, timeoutMilliseconds: Int, judge: @escaping ([UInt8]) -> Verdict,
        done: @escaping (PreambleReader, AcceptedSocket?) -> Void
    ) {
        self.accepted = accepted
        self.bytesMax = bytesMax
        self.judge = judge
        self.done = done
        super.init(loop)
        readable = SocketEvent(fd: accepted.descriptor, reading: true, handler: self)
        readable?.add()
        deadline = LoopTimer(loop, milliseconds: timeoutMilliseconds) { [unowned self] in end(nil) }
    }

    override func becameReadable() {
        var buffer = [UInt8](repeating: 0, count: bytesMax)
        let count = recv(accepted.descriptor, &buffer, max(1, bytesMax - consumed.count), Int32(MSG_PEEK))
        if count < 0, errno == EAGAIN || errno == EINTR { return }
        guard count > 0 else { return end(nil) }
        switch judge(consumed + buffer[..<count]) {
        case .malformed: end(nil)
        case .complete(let byteCount):
            guard byteCount >= consumed.count, take(byteCount - consumed.count) else { return end(nil) }
            end(accepted)
        case .incomplete:
            // Consume the bytes, so that the socket reports nothing until more arrive.
            guard consumed.count + count < bytesMax, take(count) else { return end(nil) }
            consumed += buffer[..<count]
        }
    }

    private func take(_ count: Int) -> Bool {
        guard count > 0 else { return true }
        var bytes = [UInt8](repeating: 0, count: count)
        return recv(accepted.descriptor, &bytes, count, 0) == count
    }

    private func end(_ socket: AcceptedSocket?) {
        guard !hasEnded else { return }
        hasEnded = true
        readable?.remove()
        loop.retire(self)
        deadline = nil
        if socket == nil { accepted.refuse(with: []) }
        done(self, socket)
    }
}
