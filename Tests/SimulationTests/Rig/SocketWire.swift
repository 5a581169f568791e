import Glibc

@testable import EventLoop

/// Joins a real ``StreamSocket`` with a ``WireEnd``, in place of a descriptor.
final class SocketWire: StreamCarrier {
    let remote: SocketAddress
    weak var socket: StreamSocket?
    private(set) var end: WireEnd?
    /// The values that the proxy has sent since MULTI; nil outside of a transaction.
    var queuedValues: [String]?
    private unowned let system: VirtualSystem
    private let loop: EventLoop

    init(_ system: VirtualSystem, _ loop: EventLoop, remote: SocketAddress) {
        self.system = system
        self.loop = loop
        self.remote = remote
    }

    /// A socket that is released closes its descriptor.
    deinit { end?.close() }

    var isOpen: Bool { socket?.isClosed == false }

    func open(_ end: WireEnd) {
        guard let socket, !socket.isClosed else { return end.close() }
        self.end = end
        end.becameReadable = { [weak self] in self?.wantsInput() }
        wantsInput()
    }

    func fail(_ reason: StreamCloseReason) { system.turn(of: loop) { [self] in socket?.fail(reason) } }

    func carry(_ bytes: UnsafeRawBufferPointer) -> Int {
        let copy = Array(bytes)
        system.sent(self, copy)
        // Redis ignores the empty line by which the watch wakes it.
        end?.send(copy.starts(with: [13, 10]) && remote.port == ModelRedis.usualPort ? Array(copy.dropFirst(2)) : copy)
        return bytes.count
    }

    func wantsInput() {
        system.network.timeline.after(0) { [weak self] in
            guard let self else { return }
            system.turn(of: loop) { [self] in read() }
        }
    }

    func carriedClosed() { end?.close() }

    var delivery: Delivery { end?.delivery ?? .refused }

    /// A kernel shows a reset at once. An ordinary close stays hidden, as it does behind full buffers.
    var hasPeerLeft: Bool { end?.received.contains { if case .reset = $0 { true } else { false } } ?? false }

    private func read() {
        guard let socket, let end else { return }
        if socket.phase == .connecting { socket.opened() }
        guard socket.takesInput, !end.received.isEmpty else { return }
        var bytes: [UInt8] = []
        while case .bytes(let more, let read)? = end.received.first {
            read()
            bytes += more
            end.received.removeFirst()
        }
        if !bytes.isEmpty {
            bytes.withUnsafeBytes { _ = socket.receive(carried: $0) }
            if !end.received.isEmpty { wantsInput() }
            return
        }
        switch end.received.removeFirst() {
        case .reset: socket.fail(.failed(IOError("recv", ECONNRESET)))
        case .timeout: socket.fail(.failed(IOError("recv", ETIMEDOUT)))
        case .end, .bytes: socket.carrierReachedEnd()
        }
    }
}
