import Bytes
import EventLoop
import Servers

/// The owner of a ``ReconnectingStream``. It is called on the control loop, never from within ``ReconnectingStream/connect()`` and never
/// after ``ReconnectingStream/close()``.
protocol ReconnectingStreamDelegate: AnyObject {
    /// Called when a connection is established, including any TLS handshake. Discard the state of any earlier connection.
    func streamOpened(_ stream: ReconnectingStream)
    /// Called with received bytes, which are valid only during the call.
    func stream(_ stream: ReconnectingStream, received bytes: UnsafeRawBufferPointer)
    /// Called when a connection was lost or could not be established. The stream is idle during the call.
    func streamLost(_ stream: ReconnectingStream, _ failure: ServerFailure)
    /// Returns limits for the pause before the next attempt, in milliseconds. They override those of the backoff.
    func pauseLimits(for stream: ReconnectingStream) -> (least: Int, most: Int)
}

extension ReconnectingStreamDelegate {
    func pauseLimits(for stream: ReconnectingStream) -> (least: Int, most: Int) { (0, .max) }
}

/// A connection to one server that is established again whenever it is lost.
///
///     idle ──connect()──▶ resolving ──▶ connecting ──▶ open
///      ▲                      ▲             │            │
///      │                      └── pausing ◀─┴────────────┴── lost, silent, or fail(_:)
///      └── disconnect(), or any loss if there is no backoff
///
/// The protocol, including authentication and regular questions, is up to the owner. A name is resolved again for each connection,
/// because a server that comes back may have another address. All its addresses are tried, except those of this process.
final class ReconnectingStream: StreamSocketDelegate {
    enum Target {
        case address(SocketAddress)
        /// - Parameter isUrgent: whether something waits for the connection; see ``NameLookups``.
        case name(Endpoint, isUrgent: Bool)
    }

    private enum State {
        case idle, resolving
        case connecting(Dialer)
        case open(StreamSocket)
        case pausing(LoopTimer)
    }

    private let context: ServerContext
    private let target: Target
    private let peer: String
    private var backoff: ReconnectBackoff?
    private let silenceLimitMilliseconds: Int
    private let options: () -> ConnectOptions
    private weak var delegate: (any ReconnectingStreamDelegate)?
    private var state = State.idle
    private var lastReceivedAt = 0

    /// The server's address on the current or last connection.
    private(set) var address: SocketAddress?

    /// - Parameters:
    ///   - peer: what to call the server when it closes the connection: `server` or `sentinel`.
    ///   - backoff: the pauses between attempts; nil to connect only when ``connect()`` is called.
    ///   - silenceLimitMilliseconds: how long the server may send nothing; see ``checkSilence()``.
    ///   - options: returns the options for the next connection, so that changed settings apply to it.
    init(
        _ context: ServerContext, to target: Target, peer: String, backoff: ReconnectBackoff?, silenceLimitMilliseconds: Int = .max,
        options: @escaping () -> ConnectOptions, delegate: any ReconnectingStreamDelegate
    ) {
        self.context = context
        self.target = target
        self.peer = peer
        self.backoff = backoff
        self.silenceLimitMilliseconds = silenceLimitMilliseconds
        self.options = options
        self.delegate = delegate
    }

    var isOpen: Bool { if case .open = state { true } else { false } }

    /// The proxy's own address on the open connection.
    var localAddress: SocketAddress? { if case .open(let socket) = state { socket.localAddress } else { nil } }

    /// See ``StreamSocket/peerCertificateTerm``.
    var peerCertificateTerm: (start: Int, end: Int)? { if case .open(let socket) = state { socket.peerCertificateTerm } else { nil } }

    /// Connects, unless the stream is connected, about to be, or pausing.
    func connect() {
        guard case .idle = state, delegate != nil else { return }
        switch target {
        case .address(let address): dial([address])
        case .name(let endpoint, let isUrgent):
            state = .resolving
            context.resolve(endpoint, isUrgent: isUrgent) { [weak self] result in
                // If earlier lookups were abandoned, the first one to end is used, and only one.
                guard let self, case .resolving = state else { return }
                switch result {
                case .success(let addresses):
                    dial(addresses)
                case .failure(let error): fail(ServerFailure(.unresolved, error.description))
                }
            }
        }
    }

    private func dial(_ all: [SocketAddress]) {
        let addresses = all.filter { !context.process.listeners.contains(where: $0.leads) }
        let ownPort = ServerFailure(.ownPort, "Mastergate itself listens there")
        guard let first = addresses.first else {
            // The owner is not called from within connect().
            state = .pausing(LoopTimer(context.loop, milliseconds: 0) { [weak self] in self?.fail(ownPort) })
            return
        }
        address = first
        let dialer = Dialer(context.loop, to: addresses, options: options()) { [weak self] outcome in
            switch outcome {
            case .success(let (socket, address)): self?.connected(socket, to: address)
            case .failure(let error): self?.fail(error.isRefusal && addresses != all ? ownPort : ServerFailure(error))
            }
        }
        state = .connecting(dialer)
    }

    private func connected(_ socket: StreamSocket, to winner: SocketAddress) {
        if exchange(&address, with: winner) != winner, case .name(let endpoint, _) = target { context.prefer(winner, for: endpoint) }
        socket.handOver(to: self)
        streamOpened(socket)
    }

    func send(_ bytes: [UInt8]) { if case .open(let socket) = state, !bytes.isEmpty { socket.send(bytes) } }

    /// Resets the backoff. Call it when the server has proved to be usable.
    func succeeded() { backoff?.succeeded() }

    /// Closes the connection as lost if the server has been silent for too long. Call it regularly while the server has reason to send
    /// something, if only the answer to a PING.
    func checkSilence() {
        if isOpen, context.loop.nowMilliseconds - lastReceivedAt > silenceLimitMilliseconds { fail(ServerFailure(.timedOut, "silent for too long")) }
    }

    /// Closes the connection as lost, because the server is unusable.
    func fail(_ failure: ServerFailure) {
        disconnect()
        delegate?.streamLost(self, failure)
        guard case .idle = state, let limits = delegate?.pauseLimits(for: self),
            let pause = backoff?.next(random: context.random(), ceilingMilliseconds: limits.most)
        else { return }
        state = .pausing(
            LoopTimer(context.loop, milliseconds: max(pause, limits.least)) { [weak self] in
                // If this timer is the first to notice a sleep, the stream may be gone by now.
                guard let self, case .pausing = state else { return }
                state = .idle
                connect()
            })
    }

    /// Resets the connection as lost, so that the kernel sends nothing more on it.
    func abort(_ failure: ServerFailure) {
        guard case .open(let socket) = state else { return }
        state = .idle
        socket.abort()
        fail(failure)
    }

    /// Closes the connection without a report. The stream is idle until ``connect()``.
    func disconnect() {
        switch exchange(&state, with: .idle) {
        case .connecting(let dialer): dialer.cancel()
        case .open(let socket): socket.close()
        case .idle, .resolving, .pausing: break
        }
    }

    /// Connects anew at once, without a report.
    func reconnect() {
        disconnect()
        connect()
    }

    /// Closes the stream for good.
    func close() {
        delegate = nil
        disconnect()
    }

    // MARK: StreamSocketDelegate

    private func isCurrent(_ socket: StreamSocket) -> Bool {
        if case .open(let current) = state { current === socket } else { false }
    }

    func streamOpened(_ socket: StreamSocket) {
        state = .open(socket)
        lastReceivedAt = context.loop.nowMilliseconds
        delegate?.streamOpened(self)
    }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        guard isCurrent(socket) else { return }
        lastReceivedAt = context.loop.nowMilliseconds
        delegate?.stream(self, received: bytes)
    }

    func streamReachedEnd(_ socket: StreamSocket) {
        if isCurrent(socket) { fail(ServerFailure(.closed, "closed by the \(peer)", isOrderly: true)) }
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        guard isCurrent(socket) else { return }
        switch reason {
        case .connectFailed(let error), .failed(let error): fail(ServerFailure(error))
        case .local: fail(ServerFailure(.other, reason.description))
        }
    }
}
