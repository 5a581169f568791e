import Glibc

/// Connects to the first of a name's addresses that accepts. The next address is tried when one fails or stays silent for a moment.
///
/// Source: RFC 8305, section 5.
public final class Dialer: StreamSocketDelegate {
    public typealias Outcome = Result<(socket: StreamSocket, address: SocketAddress), IOError>

    /// How long an address may be silent before the next one is tried beside it.
    static let delayMilliseconds = 250

    private let loop: EventLoop
    private let addresses: [SocketAddress]
    private let options: ConnectOptions
    private var done: ((Outcome) -> Void)?
    /// In the order of the addresses.
    private var attempts: [(socket: StreamSocket, error: IOError?)] = []
    private var delay: LoopTimer?

    /// - Parameter done: called once, never before this has returned. It must hand the open socket over to a delegate.
    public init(_ loop: EventLoop, to addresses: [SocketAddress], options: ConnectOptions, done: @escaping (Outcome) -> Void) {
        self.loop = loop
        self.addresses = addresses
        self.options = options
        self.done = done
        guard addresses.isEmpty else {
            tryNext()
            return
        }
        loop.atTurnEnd { [weak self] in self?.finish(.failure(IOError("connect", detail: "the name has no address"))) }
    }

    /// Ends all attempts without a report.
    public func cancel() {
        done = nil
        delay = nil
        for attempt in exchange(&attempts, with: []) { attempt.socket.close() }
    }

    private func tryNext() {
        attempts.append((StreamSocket(loop, to: addresses[attempts.count], options: options, delegate: self), nil))
        delay = nil
        guard attempts.count < addresses.count else { return }
        delay = LoopTimer(loop, milliseconds: Self.delayMilliseconds) { [weak self] in
            // A server that has accepted the connection is only slow.
            guard let self, done != nil, !attempts.contains(where: { $0.socket.phase == .handshaking }) else { return }
            tryNext()
        }
    }

    private func finish(_ outcome: Outcome) {
        let done = done
        cancel()
        done?(outcome)
    }

    // MARK: StreamSocketDelegate

    public func streamOpened(_ socket: StreamSocket) {
        guard let index = attempts.firstIndex(where: { $0.socket === socket }) else { return }
        // The event that is being handled does not keep the socket alive.
        loop.retire(attempts.remove(at: index).socket)
        finish(.success((socket, addresses[index])))
    }

    public func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        guard let index = attempts.firstIndex(where: { $0.socket === socket }) else { return }
        switch reason {
        case .connectFailed(let error), .failed(let error): attempts[index].error = error
        case .local: attempts[index].error = IOError("connect", ECANCELED)
        }
        guard attempts.count == addresses.count else { return tryNext() }
        let errors = attempts.compactMap(\.error)
        guard errors.count == attempts.count else { return }
        // The attempt that has come furthest says most about the server.
        let ofRoutable = errors.first { !$0.isAboutMissingAddress && $0.code != ENETUNREACH }
        finish(.failure(errors.first { $0.tlsFault != nil } ?? ofRoutable ?? errors[0]))
    }

    public func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {}
    public func streamReachedEnd(_ socket: StreamSocket) {}
}
