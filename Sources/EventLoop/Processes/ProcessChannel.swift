import CLibevent
import Glibc

/// Carries short messages between a process and its successor, for as long as both live.
public final class ProcessChannel: SocketEventHandler {
    /// The successor's first message if it serves. Any other one is its reason for not serving.
    static let serves = "\u{2}"
    /// A longer message is cut.
    private static let messageBytesMax = 4096

    public var received: (String) -> Void = { _ in }
    /// Called once, when the other process has closed its end or has ended.
    public var closed: () -> Void = {}
    private let descriptor: Int32
    private var readable: SocketEvent?

    init(_ loop: EventLoop, descriptor: Int32) {
        self.descriptor = descriptor
        super.init(loop)
        readable = SocketEvent(fd: descriptor, reading: true, handler: self)
        readable?.add()
    }

    deinit {
        readable?.remove()
        close(descriptor)
    }

    /// Sends `message`, which must not be empty. It is dropped if the other process has stopped reading.
    public func send(_ message: String) { _ = mg_send(descriptor, message, message.utf8.count) }

    override func becameReadable() {
        loop.retire(self)
        var bytes = [UInt8](repeating: 0, count: Self.messageBytesMax)
        let count = read(descriptor, &bytes, Self.messageBytesMax)
        if count > 0 { return received(String(decoding: bytes[..<count], as: UTF8.self)) }
        if count < 0, errno == EAGAIN || errno == EINTR { return }
        readable?.remove()
        closed()
    }
}
