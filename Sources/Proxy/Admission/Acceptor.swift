import Access
import Bytes
import Certificates
import EventLoop
import Logging
import Logs
import Observability
import Settings
import Upstream

/// Accepts connections on every listener, checks the allowlists, and passes each connection to a loop (``LoopLoad``).
///
/// It runs on the first worker loop, so that connections which stay there never change threads. With a single loop, none does.
final class Acceptor {
    private static let maxClientsReply = Array("-ERR max number of clients reached\r\n".utf8)
    private static let unavailableReply = Array(
        "HTTP/1.1 503 Service Unavailable\r\nRetry-After: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n".utf8)

    /// That of the first worker loop.
    private unowned let context: LoopContext
    /// Passes a client to the loop with this index.
    private let deal: (_ loop: Int, _ accepted: AcceptedSocket, _ front: Front, _ service: Int) -> Void
    /// The number of clients on each loop.
    private let loads: [LoopLoad]
    private let counts: AdmissionCounts
    private var log: Logger { context.log }
    private var listeners: [Listener] = []
    private var hasWarnedOfFiles = false
    private var files: OpenFiles { context.files }
    /// Most clients of all fronts and their links together.
    private var clientsMax: Int { files.limit(for: .client) }
    private var fullPaces: [Front: LinePace] = [:]
    private var fullReport: LoopTimer?
    private var lastDenialLogged: [IPAddress: Int] = [:]
    /// Applies to new connections.
    var admission: Admission
    /// Applies to new connections on TLS listeners.
    var tls: TLSContexts
    private var hasStopped = false
    /// Connections of proxies whose PROXY header has not arrived completely.
    private var preambles: [ObjectIdentifier: PreambleReader] = [:]

    init(
        on context: LoopContext, _ fronts: [FrontListener], loads: [LoopLoad], counts: AdmissionCounts, tls: TLSContexts, admission: Admission,
        deal: @escaping (_ loop: Int, _ accepted: AcceptedSocket, _ front: Front, _ service: Int) -> Void
    ) {
        self.context = context
        self.deal = deal
        self.loads = loads
        self.counts = counts
        self.tls = tls
        self.admission = admission
        listeners = fronts.map { front in
            Listener(context.loop, front.socket) { [unowned self] accepted in receive(accepted, front) }
        }
    }

    /// The allowlist and the client limit of each front.
    struct Admission: Sendable {
        private let resp: (allowlist: Allowlist, maxClients: Int, proxies: [CIDRRange])
        private let http: (allowlist: Allowlist, maxClients: Int, proxies: [CIDRRange])

        init(_ settings: Settings) {
            resp = (settings.listen.allowlist, settings.listen.maxClients, settings.listen.proxyHeaderPeers)
            http = (settings.http.allowlist, settings.http.maxClients, settings.http.proxyHeaderPeers)
        }

        func allows(_ address: IPAddress, at front: Front) -> Bool { (front == .resp ? resp : http).allowlist.contains(address) }
        func maxClients(of front: Front) -> Int { (front == .resp ? resp : http).maxClients }

        /// Returns whether `peer` may state the client's address in a PROXY header. On a Unix socket, access to the file suffices.
        func mayStateClient(_ peer: SocketAddress, at front: Front) -> Bool {
            guard let address = peer.ip else { return true }
            return (front == .resp ? resp : http).proxies.contains { $0.contains(address) }
        }
    }

    /// Accepts no more connections. Those whose PROXY header is still awaited will be served, on this loop.
    func stop() {
        listeners = []
        hasStopped = true
    }

    /// Whether any PROXY header is still awaited.
    var awaitsHeaders: Bool { !preambles.isEmpty }

    /// Admits a new connection; on a listener for proxies, once its PROXY header has arrived.
    private func receive(_ accepted: AcceptedSocket, _ listener: FrontListener) {
        guard listener.expectsProxyHeader else { return admit(accepted, listener) }
        guard admission.mayStateClient(accepted.peer, at: listener.front) else {
            counts.add(listener.front, .address)
            if let ip = accepted.peer.ip { logDenial(ip, listener.front, "peer refused: not in proxy_protocol_from") }
            return accepted.refuse(with: [])
        }
        guard preambles.count < admission.maxClients(of: listener.front), files.usedCount + preambles.count < clientsMax else {
            noteFull(listener.front)
            return accepted.refuse(with: [])
        }
        var source: SocketAddress?
        let reader = PreambleReader(
            context.loop, accepted, bytesMax: ProxyHeader.bytesMax, timeoutMilliseconds: context.settings.handshakeTimeoutMilliseconds
        ) { bytes in
            switch ProxyHeader.parse(bytes.span) {
            case .incomplete: return .incomplete
            case .malformed: return .malformed
            case .header(let count, let address, let port):
                source = address.map { SocketAddress($0, port: port) }
                return .complete(byteCount: count)
            }
        } done: { [unowned self] reader, socket in
            preambles[ObjectIdentifier(reader)] = nil
            guard var socket else { return }
            socket.stated = source
            admit(socket, listener)
        }
        preambles[ObjectIdentifier(reader)] = reader
    }

    private func admit(_ accepted: AcceptedSocket, _ listener: FrontListener) {
        let front = listener.front
        // A peer on a Unix socket has no address. It had access to the file.
        if let ip = (accepted.stated ?? accepted.peer).ip, !admission.allows(ip, at: front) {
            counts.add(front, .address)
            logDenial(ip, front, "peer refused by allowlist")
            return accepted.refuse(with: [])
        }
        // Without a certificate, a TLS port must not accept plain connections.
        guard !listener.isSecure || tls[front] != nil else { return accepted.refuse(with: []) }
        guard clientCount(front) < admission.maxClients(of: front), files.take(for: .client) else {
            counts.add(front, .maxClients)
            noteFull(front)
            let reply = front == .resp ? Self.maxClientsReply : Self.unavailableReply
            return accepted.refuse(with: listener.isSecure ? [] : reply)
        }
        if !hasWarnedOfFiles, files.usedCount >= clientsMax / 5 * 4 { warnOfFiles() }
        var accepted = accepted
        if listener.isSecure { accepted.tls = tls[front] }
        // After stop(), keep the connection here: another loop may already have reported that it has none left.
        let loop = hasStopped ? 0 : LoopLoad.next(among: loads)
        loads[loop].clients.add(front, 1)
        deal(loop, accepted, front, listener.service)
    }

    private func warnOfFiles() {
        hasWarnedOfFiles = true
        log.warning(
            "clients come near what the limit of open files allows: raise it (ulimit -n, LimitNOFILE)",
            metadata: ["clients": "\(total)", "clients_max": "\(clientsMax - (files.usedCount - total))"])
    }

    private func clientCount(_ front: Front) -> Int { loads.reduce(0) { $0 + $1.clients[front] } }

    private var total: Int { loads.reduce(0) { $0 + $1.clients.total } }

    private static let fullMilliseconds = 10_000

    /// Logs that a client was refused because of a limit: at once, and then every 10 s with the number of further ones.
    private func noteFull(_ front: Front) {
        let now = context.loop.nowMilliseconds
        if fullPaces[front, default: LinePace(linesMax: 1, milliseconds: Self.fullMilliseconds)].takes(now: now) { logFull(front, refused: 1) }
        guard fullReport == nil else { return }
        fullReport = LoopTimer(context.loop, milliseconds: Self.fullMilliseconds) { [unowned self] in
            fullReport = nil
            for front in Front.allCases {
                guard let refused = fullPaces[front]?.suppressedToTell(now: context.loop.nowMilliseconds) else { continue }
                _ = fullPaces[front]?.takes(now: context.loop.nowMilliseconds)
                logFull(front, refused: refused)
            }
        }
    }

    private func logFull(_ front: Front, refused: Int) {
        let ownMax = admission.maxClients(of: front)
        let isOwn = clientCount(front) >= ownMax
        log.warning(
            "no more clients are accepted",
            metadata: [
                "front": "\(front.name)", "refused": "\(refused)", "limit": "\(isOwn ? "max_clients" : "open files")",
                "clients_max": "\(isOwn ? ownMax : total)",
            ])
    }

    /// Logs a refused peer, at most once a minute for each address.
    private func logDenial(_ peer: IPAddress, _ front: Front, _ text: Logger.Message) {
        let now = context.loop.nowMilliseconds
        if let last = lastDenialLogged[peer], now - last < 60_000 { return }
        if lastDenialLogged.count >= 1024 { lastDenialLogged.removeAll() }
        lastDenialLogged[peer] = now
        var metadata: Logger.Metadata = ["front": "\(front.name)", "peer": "\(peer)"]
        if peer.isLoopback {
            metadata["remedy"] = "localhost is both 127.0.0.1 and ::1, so list both"
        }
        log.warning(text, metadata: metadata)
    }
}
