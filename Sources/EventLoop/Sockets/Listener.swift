import CLibevent
import Glibc

/// A bound, listening socket. Connections wait in its backlog until a ``Listener`` accepts them. It may cross threads.
public final class ListeningSocket: Sendable {
    private static let backlog: Int32 = 4096

    let fd: Int32
    private let file: UnixSocketFile?
    /// Where it listens. If port 0 was requested, this has the actual port.
    public let address: SocketAddress

    /// Whether another process handed it over.
    public let isInherited: Bool

    /// Returns the sockets that listen at `address`: those handed over by another process, or a new one.
    ///
    /// There can be several if `address` means all interfaces and the predecessor listened on loopback only. The kernel passes connections to
    /// the socket with the most specific address, so closing the old ones would lose the connections that wait there.
    ///
    /// - Parameter unixMode: file mode of a new Unix socket.
    /// - Throws: ``IOError`` if the address cannot be bound; it names the address.
    public static func all(at address: SocketAddress, unixMode: Int = 0o770, _ inherited: inout InheritedSockets) throws(IOError) -> [ListeningSocket]
    {
        let sharesPort = inherited.sharePort(of: address)
        let hasFiles = inherited.predecessor != nil
        let taken = inherited.take(address).map { ListeningSocket(inherited: $0.descriptor, $0.address, hasFile: hasFiles) }
        // A predecessor may have had other limits.
        for socket in taken where inherited.predecessor != nil && socket.address.unixPath == nil {
            KeepAlive.enable(forClientsOf: socket.fd)
        }
        if taken.contains(where: { $0.address == address }) { return taken }
        return [try ListeningSocket(on: address, unixMode: unixMode, sharesPort: sharesPort)] + taken
    }

    /// - Parameter hasFile: whether it also owns the file of a Unix socket. A service manager that keeps the socket keeps its file too.
    private init(inherited descriptor: Int32, _ address: SocketAddress, hasFile: Bool) {
        fd = descriptor
        file = hasFile ? address.unixPath.flatMap { UnixSocketFile(inherited: $0) } : nil
        self.address = address
        isInherited = true
    }

    /// Leaves the file of a Unix socket to the successor process.
    public func leaveFile() { file?.leave() }

    /// - Parameters:
    ///   - unixMode: file mode of a Unix socket.
    ///   - sharesPort: whether sockets of the same user may listen at other addresses of the same port.
    /// - Throws: ``IOError`` if the address cannot be bound; it names the address.
    public init(on address: SocketAddress, unixMode: Int = 0o770, sharesPort: Bool = false) throws(IOError) {
        let fd = mg_socket(address.family)
        guard fd >= 0 else { throw IOError("listen on \(address)", errno) }
        do throws(IOError) {
            if sharesPort { _ = mg_set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1) }
            file = try Self.bind(fd, to: address, unixMode: unixMode)
        } catch {
            close(fd)
            throw error
        }
        self.fd = fd
        isInherited = false
        self.address = address.unixPath == nil ? SocketAddress(boundTo: fd) ?? address : address
    }

    deinit { close(fd) }

    /// Binds and listens. Returns the file of a Unix socket.
    private static func bind(_ fd: Int32, to address: SocketAddress, unixMode: Int) throws(IOError) -> UnixSocketFile? {
        _ = mg_set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1)
        if address.unixPath == nil {
            // Accepted connections inherit these options (tcp(7)), so they cost nothing per connection.
            _ = mg_set_option(fd, Int32(IPPROTO_TCP), TCP_NODELAY, 1)
            KeepAlive.enable(forClientsOf: fd)
        }
        if address.family == AF_INET6 { _ = mg_set_option(fd, Int32(IPPROTO_IPV6), IPV6_V6ONLY, 1) }
        try UnixSocketFile.clearWay(for: address)
        func bind() throws(IOError) {
            guard address.withPointer({ mg_bind(fd, $0, $1) }) == 0 else { throw IOError("listen on \(address)", errno) }
        }
        var file: UnixSocketFile?
        if let path = address.unixPath { file = try UnixSocketFile(path, mode: unixMode, binding: bind) } else { try bind() }
        guard listen(fd, backlog) == 0 else { throw IOError("listen on \(address)", errno) }
        return file
    }
}

/// Accepts the connections of a listening socket. Each accepted descriptor is passed to `accepted`, which owns it from then on.
public final class Listener: SocketEventHandler {
    /// Most connections accepted in one turn, so that a storm of them does not starve the rest of the loop.
    private static let acceptsPerTurnMax = 128
    private static let pauseWhenExhaustedMilliseconds = 100

    public let socket: ListeningSocket
    private var readable: SocketEvent?
    private var pause: LoopTimer?
    private let accepted: (AcceptedSocket) -> Void
    /// Number of accepts to try in the next turn. It doubles while connections keep coming, so that quiet times cost no futile
    /// call.
    private var acceptsNextTurn = 1
    public var address: SocketAddress { socket.address }

    public init(_ loop: EventLoop, _ socket: ListeningSocket, accepted: @escaping (AcceptedSocket) -> Void) {
        self.socket = socket
        self.accepted = accepted
        super.init(loop)
        readable = SocketEvent(fd: socket.fd, reading: true, handler: self)
        readable?.add()
    }

    /// Listens at an address of its own.
    ///
    /// - Parameter unixMode: file mode of a Unix socket.
    /// - Throws: ``IOError`` if the address cannot be bound; it names the address.
    public convenience init(
        _ loop: EventLoop, on address: SocketAddress, unixMode: Int = 0o770, accepted: @escaping (AcceptedSocket) -> Void
    ) throws(IOError) {
        self.init(loop, try ListeningSocket(on: address, unixMode: unixMode), accepted: accepted)
    }

    deinit { readable?.remove() }

    override func becameReadable() {
        let attempts = acceptsNextTurn
        acceptsNextTurn = min(Self.acceptsPerTurnMax, attempts * 2)
        for _ in 0..<attempts {
            var storage = sockaddr_storage()
            var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
            let descriptor = mg_accept(socket.fd, &storage, &length)
            guard descriptor >= 0 else {
                acceptsNextTurn = 1
                // Out of descriptors or memory. The pending connection would wake us again at once, in vain.
                if errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM { rest() }
                return
            }
            guard let peer = SocketAddress(storage) else {
                close(descriptor)
                continue
            }
            accepted(AcceptedSocket(descriptor: descriptor, peer: peer))
        }
    }

    private func rest() {
        readable?.remove()
        pause = LoopTimer(loop, milliseconds: Self.pauseWhenExhaustedMilliseconds) { [unowned self] in readable?.add() }
    }
}

/// An accepted connection that nobody serves yet. It may cross threads; its last owner must serve or close it.
public struct AcceptedSocket: Sendable {
    let descriptor: Int32
    public let peer: SocketAddress
    /// Context for TLS; nil for a plain connection.
    public var tls: TLSServerContext?
    /// The client's address as stated by the peer, if the peer is a proxy.
    public var stated: SocketAddress?

    /// Sends as much of `bytes` as the kernel takes at once, then closes.
    public func refuse(with bytes: [UInt8]) {
        if !bytes.isEmpty { _ = bytes.withUnsafeBytes { mg_send(descriptor, $0.baseAddress, $0.count) } }
        close(descriptor)
    }

    /// Returns a socket that serves the connection on `loop`.
    public func socket(on loop: EventLoop, delegate: any StreamSocketDelegate) -> StreamSocket {
        if let simulator = Simulation.current { return simulator.accept(self, on: loop, delegate: delegate) }
        let socket =
            if let tls {
                StreamSocket(loop, accepted: descriptor, from: peer, tls: tls, delegate: delegate)
            } else {
                StreamSocket(loop, accepted: descriptor, delegate: delegate)
            }
        if let stated { socket.statedPeer = StatedPeer(stated) }
        return socket
    }
}
