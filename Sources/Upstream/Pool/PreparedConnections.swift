import EventLoop

/// Connections with TLS to a replica that is being promoted, made while it is not the master yet. The first links after the switch take
/// them over and need no handshake, which would cost each loop and the new master milliseconds just when all clients wait.
///
/// Nothing is sent on them but the handshake. If the replica does not become the master, they are closed unused.
final class PreparedConnections: StreamSocketDelegate {
    /// How long they are kept, in milliseconds. A promotion takes about a second.
    private static let lifetimeMilliseconds = 10_000
    /// How often a connection that the server closed is made again.
    private static let repetitionsMax = 4

    let address: SocketAddress
    private let options: ConnectOptions
    private let loop: EventLoop
    private var sockets: [StreamSocket] = []
    private var repetitions = 0
    private var deadline: LoopTimer?
    /// Whether there is nothing left to take.
    var isOver: Bool { sockets.isEmpty }

    /// - Parameter count: how many to make.
    init(_ loop: EventLoop, to address: SocketAddress, _ options: ConnectOptions, count: Int) {
        self.loop = loop
        self.address = address
        self.options = options
        for _ in 0..<count { connect() }
        // The sockets keep this object until it closes them.
        deadline = LoopTimer(loop, milliseconds: Self.lifetimeMilliseconds) { [unowned self] in close() }
    }

    private func connect() { sockets.append(StreamSocket(loop, to: address, options: options, delegate: self)) }

    /// Returns a connection that leads where `route` does, for `link`, which is told when it can send; nil if there is none.
    func take(for route: MasterRoute, _ link: UpstreamLink) -> StreamSocket? {
        guard route.address == address, route.serverName == options.serverName else { return nil }
        while let socket = sockets.popLast() {
            guard !socket.isClosed, !socket.hasPeerLeft else {
                socket.close()
                continue
            }
            socket.handOver(to: link)
            if socket.isOpen { loop.atTurnEnd { if socket.isOpen { link.streamOpened(socket) } } }
            return socket
        }
        return nil
    }

    func close() {
        deadline = nil
        for socket in exchange(&sockets, with: []) { socket.close() }
    }

    /// Makes another connection in place of one that has ended.
    private func ended(_ socket: StreamSocket) {
        guard let place = sockets.firstIndex(where: { $0 === socket }) else { return }
        // The array may have the last reference to it.
        socket.close()
        sockets.remove(at: place)
        guard repetitions < Self.repetitionsMax else { return }
        repetitions += 1
        connect()
    }

    // A server says nothing before it is asked, unless it refuses the connection.
    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) { ended(socket) }
    func streamReachedEnd(_ socket: StreamSocket) { ended(socket) }
    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) { ended(socket) }
}
