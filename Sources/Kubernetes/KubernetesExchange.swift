import EventLoop
import HTTP1

/// A connection to the API server of Kubernetes, over which requests are sent one after another.
final class KubernetesExchange: StreamSocketDelegate {
    enum Event {
        /// A request can be sent.
        case opened
        case received(ResponseReader.Event)
        /// The connection is closed, for this reason.
        case lost(String)
    }

    private let server: KubernetesServer
    private let happened: (Event) -> Void
    private var reader = ResponseReader()
    private var socket: StreamSocket?
    private var dialer: Dialer?
    private var isResolving = false
    private var isClosed = false
    private var deadline: LoopTimer?

    /// - Parameter happened: called on the control loop.
    init(_ server: KubernetesServer, happened: @escaping (Event) -> Void) { (self.server, self.happened) = (server, happened) }

    var isOpen: Bool { socket != nil }

    /// Connects, unless that is done or under way.
    func connect() {
        guard socket == nil, dialer == nil, !isResolving, !isClosed else { return }
        isResolving = true
        server.resolve { [weak self] result in
            guard let self else { return }
            isResolving = false
            guard !isClosed else { return }
            do {
                reader = ResponseReader()
                dialer = try server.connect(to: try result.get()) { [weak self] in self?.connected($0) }
            } catch { lose("\(error)") }
        }
    }

    private func connected(_ outcome: Dialer.Outcome) {
        dialer = nil
        do {
            let opened = try outcome.get().socket
            opened.handOver(to: self)
            socket = opened
            streamOpened(opened)
        } catch { lose("\(error)") }
    }

    /// Sends a request whose whole response must come within `limitMilliseconds`.
    func send(
        _ method: String, _ target: String, fields: String = "", body: String = "", limitMilliseconds: Int = KubernetesServer.timeoutMilliseconds
    ) {
        guard let request = server.request(method, target, fields: fields, body: body) else { return lose("the token cannot be read") }
        socket?.send(request)
        deadline = LoopTimer(server.loop, milliseconds: limitMilliseconds) { [unowned self] in lose("no answer in time") }
    }

    /// Closes the connection without a report. It can be opened again.
    func disconnect() {
        deadline = nil
        dialer.take()?.cancel()
        socket?.close()
        socket = nil
    }

    /// Closes the connection for good.
    func close() {
        isClosed = true
        disconnect()
    }

    /// Closes the connection as lost.
    func lose(_ reason: String) {
        disconnect()
        happened(.lost(reason))
    }

    // MARK: StreamSocketDelegate

    func streamOpened(_ socket: StreamSocket) { if socket === self.socket { happened(.opened) } }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        guard socket === self.socket else { return }
        reader.append(bytes)
        do {
            while socket === self.socket, let event = try reader.next() { happened(.received(event)) }
        } catch { lose("\(error.message)") }
    }

    func streamReachedEnd(_ socket: StreamSocket) { if socket === self.socket { lose("closed by the API server") } }
    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) { if socket === self.socket { lose(reason.description) } }
}
