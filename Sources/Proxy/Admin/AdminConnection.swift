import Access
import Bytes
import EventLoop
import Gateway
import HTTP1
import RESP

/// A connection to the admin port. It handles one request at a time.
///
/// Pages are read with GET and HEAD. Commands require PUT, which a web page of another origin cannot send without permission, or POST
/// with the token. A connection that begins with a RESP array, as from redis-cli, is served by ``AdminConsole``.
final class AdminConnection: StreamSocketDelegate {
    private static let idleMilliseconds = 30_000
    /// How long a request may take to arrive completely.
    private static let requestMilliseconds = 10_000
    private static let unsentBytesMax = 1 << 20

    private let endpoint: AdminEndpoint
    private var loop: EventLoop { endpoint.control.loop }
    private let isKnown: Bool
    private let mayCommand: Bool
    private let token: Secret?
    private var console: AdminConsole?
    private var socket: StreamSocket?
    /// The socket while the last output is being sent. Nothing more is read from it.
    private var closing: StreamSocket?
    private var input = ByteBuffer()
    private var parser = RequestHeadParser(limits: AdminConnection.limits)
    private var isAnswering = false
    /// Whether ``serve()`` is running further up in the stack.
    private var isServing = false
    /// Whether the client has closed its side.
    private var hasEnded = false
    private var isStreaming = false
    private var hasAnswered: Bool = false
    /// Whether the next answer is the last.
    private var isRetired: Bool = false
    private var deadline: LoopTimer?
    private var hasRequestBegun = false
    /// When it last became idle, as counted by ``AdminEndpoint/nextTurn()``.
    private(set) var idleSince = 0

    /// What the connection is doing. This decides which one is closed when there are too many.
    var activity: Activity { isStreaming ? .streaming : isAnswering ? .answering : .waiting }
    enum Activity {
        /// Waits for a request, or for the rest of one.
        case waiting
        case answering
        /// Receives events about changes until it is closed.
        case streaming
    }

    /// No pages of other origins are allowed.
    private static let ownPages = OriginRules([])

    private static var limits: HTTPLimits {
        var limits = HTTPLimits()
        limits.headBytesMax = 16 << 10
        limits.bodyBytesMax = 0
        return limits
    }

    /// - Parameters:
    ///   - isKnown: whether the client's address may see more than whether the process is well, which probes from anywhere may ask.
    ///   - mayCommand: whether commands are accepted from the client's address without the token.
    ///   - token: the token that permits commands from any address; nil if there is none.
    init(_ endpoint: AdminEndpoint, _ accepted: AcceptedSocket, isKnown: Bool, mayCommand: Bool, token: Secret?) {
        self.isKnown = isKnown
        self.mayCommand = mayCommand
        self.token = token
        self.endpoint = endpoint
        socket = accepted.socket(on: loop, delegate: self)
        becameIdle()
    }

    private func becameIdle() {
        hasRequestBegun = false
        idleSince = endpoint.nextTurn()
        deadline = LoopTimer(loop, milliseconds: Self.idleMilliseconds) { [unowned self] in leave() }
    }

    private func requestBegan() {
        guard !hasRequestBegun, !isAnswering, !isStreaming else { return }
        hasRequestBegun = true
        deadline = LoopTimer(loop, milliseconds: Self.requestMilliseconds) { [unowned self] in leave() }
    }

    /// Ends the connection as soon as its client can be expected to open another one: after an answer, and between two requests.
    func retire() {
        isRetired = true
        if isStreaming || hasAnswered && !isAnswering && input.isEmpty { leave() }
    }

    var isOpen: Bool { socket != nil }

    func streamDrained(_ socket: StreamSocket) { serve() }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        requestBegan()
        input.append(bytes)
        serve()
    }

    func streamReachedEnd(_ socket: StreamSocket) {
        hasEnded = true
        if isStreaming { leave() } else { serve() }
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        leave()
        closing = nil
        endpoint.remove(self)
    }

    /// A request with what its head says about the sender.
    private struct Request {
        let head: RequestHead
        let path: String
        let query: String
        let mayCommand: Bool
        let isHostAllowed: Bool
        let isFromForeignPage: Bool
        var isCommand: Bool { head.method == .put || head.method == .post }
    }

    /// Answers the waiting requests, for as long as the client reads the answers.
    private func serve() {
        // Most answers come within the call that asks for them. Going on from there would take one stack frame for each request.
        guard !exchange(&isServing, with: true) else { return }
        defer { isServing = false }
        while takesRequest, readRequest() {}
        guard let socket else { return }
        let isFull = input.count > Self.limits.headBytesMax
        if takesRequest ? hasEnded || isFull : isStreaming && isFull { return leave() }
        if !input.isEmpty { requestBegan() }
        // A client that has gone does not stay for as long as its command takes.
        if hasEnded, deadline == nil { deadline = LoopTimer(loop, milliseconds: Self.idleMilliseconds) { [unowned self] in leave() } }
        if socket.unsentBytes > Self.unsentBytesMax { socket.reportWhenSent() }
        if isFull { socket.pauseReading() } else { socket.resumeReading() }
    }

    private var takesRequest: Bool { !isAnswering && socket.map { $0.unsentBytes <= Self.unsentBytesMax } == true }

    /// Begins to answer the next request. Returns false if no whole request is waiting.
    private func readRequest() -> Bool {
        guard !input.isEmpty else { return false }
        if console == nil, input.withSpan({ $0[0] == UInt8(ascii: "*") }) {
            guard isKnown else {
                leave()
                return false
            }
            console = AdminConsole(mayCommand: mayCommand, token: token)
        }
        if let console { return readCommand(for: console) }
        var request: Request?
        let progress = input.withSpan { bytes in
            let progress = parser.parse(bytes)
            if case .complete(let head, _) = progress { request = self.request(head, in: bytes) }
            return progress
        }
        switch progress {
        case .incomplete: return false
        case .malformed(let problem):
            send(AdminPage(status: problem.status, text: "\(problem)\n"), keepAlive: false, isHead: false)
        case .complete(_, let headBytes):
            parser = RequestHeadParser(limits: Self.limits)
            input.consume(headBytes)
            if let request { answer(request) }
        }
        return true
    }

    private func request(_ head: RequestHead, in bytes: Span<UInt8>) -> Request {
        let target = bytes.extracting(head.target).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
        return Request(
            head: head, path: String(target.prefix { $0 != "?" }), query: String(target.drop { $0 != "?" }.dropFirst()),
            mayCommand: mayCommand(head, in: bytes), isHostAllowed: isHostAllowed(head, in: bytes),
            isFromForeignPage: Self.ownPages.refuse(head, in: bytes))
    }

    private func answer(_ request: Request) {
        let head = request.head
        guard request.isCommand || head.method == .get || head.method == .head, (head.contentLength ?? 0) == 0, !head.isChunked else {
            let text = "use GET for pages, and PUT, or POST with the token, for commands; a request has no body\n"
            return send(AdminPage(status: 405, text: text), keepAlive: false, isHead: false)
        }
        isAnswering = true
        let answer = { [weak self] (page: AdminPage) in
            guard let self else { return }
            isAnswering = false
            hasAnswered = true
            becameIdle()
            send(page, keepAlive: head.keepAlive && !isRetired, isHead: head.method == .head)
            serve()
        }
        guard isKnown else { return answerProbe(request, answer) }
        guard request.isCommand else {
            guard request.isHostAllowed else {
                let text = "unknown host name: use an address, a name of the cluster, or one in admin.hosts\n"
                return answer(AdminPage(status: 421, text: text))
            }
            if request.path == "/events", head.method == .get { return beginEvents() }
            return endpoint.page(request.path, query: request.query, answer)
        }
        guard !request.isFromForeignPage else { return answer(AdminPage(status: 403, text: "commands from pages of another origin are refused\n")) }
        guard request.mayCommand else {
            let text =
                "commands need admin.token (Authorization: Bearer, or --token), or PUT without a proxy from an address in admin.commands_allow; "
                + "beside a token, that list is empty unless it is set\n"
            return answer(AdminPage(status: 403, text: text))
        }
        // Every command has its own time limit.
        deadline = nil
        endpoint.command(request.path, query: request.query, from: head.isRelayed ? nil : socket?.peer, answer)
    }

    /// Answers a client from an address that is not in `admin.allow`.
    private func answerProbe(_ request: Request, _ answer: @escaping (AdminPage) -> Void) {
        guard !request.isCommand, ["/livez", "/readyz", "/healthz"].contains(request.path) else {
            return answer(AdminPage(status: 403, text: "only /livez and /readyz are open to this address; see admin.allow\n"))
        }
        endpoint.page(request.path, query: request.query) { answer(AdminPage(status: $0.status, text: $0.status == 200 ? "ok\n" : "not ready\n")) }
    }

    /// Returns whether a request may change anything: it has the token, or it is a PUT from an allowed address to a numeric address or
    /// localhost, without a proxy. No page of another origin can send the latter, not even by DNS rebinding.
    private func mayCommand(_ head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        if token != nil, head.authorization != nil { return hasToken(head, in: bytes) }
        guard mayCommand, !head.isRelayed, head.method == .put, let host = head.host else { return false }
        let text = bytes.extracting(host).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
        guard let endpoint = Endpoint(text, defaultPort: 80) else { return false }
        return endpoint.address != nil || endpoint.host == "localhost"
    }

    private func hasToken(_ head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        guard let token, let value = head.authorization else { return false }
        let text = bytes.extracting(value)
        return text.count > 7 && ASCII.beginsIgnoringCase(text, with: "Bearer ") && token.matches(text.extracting(7..<text.count))
    }

    /// Returns whether the host name of the request is allowed. Otherwise, a foreign page could point its own name to this port and read
    /// everything (DNS rebinding).
    private func isHostAllowed(_ head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        guard let host = head.host, !hasToken(head, in: bytes) else { return true }
        let text = bytes.extracting(host).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
        return AdminHosts.allows(text, isBrowser: head.isFromBrowser(in: bytes), configured: endpoint.control.settings.admin.hosts)
    }

    private func readCommand(for console: AdminConsole) -> Bool {
        switch input.withSpan({ WholeRequest($0, limits: AdminConsole.limits) }) {
        case .incomplete: return false
        case .malformed(let reply):
            socket?.send(reply)
            leave()
        case .request(let arguments, let byteCount):
            input.consume(byteCount)
            isAnswering = true
            deadline = nil
            console.answer(arguments, endpoint) { [weak self] reply in
                guard let self else { return }
                isAnswering = false
                hasAnswered = true
                becameIdle()
                socket?.send(reply.bytes)
                if reply.isLast || isRetired { leave() } else { serve() }
            }
        }
        return true
    }

    /// Begins to send server-sent events about changes (https://html.spec.whatwg.org/multipage/server-sent-events.html).
    private func beginEvents() {
        deadline = nil
        isStreaming = true
        idleSince = endpoint.nextTurn()
        endpoint.streamBegan()
        let head =
            "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nCache-Control: no-store\r\nCross-Origin-Resource-Policy: same-origin\r\nConnection: close\r\n\r\nretry: 2000\n\n"
        socket?.send(Array(head.utf8))
        if isRetired { leave() }
    }

    /// Sends an event if the client has asked for them.
    func statusChanged() {
        guard isStreaming, let socket else { return }
        // The client has stopped reading.
        if socket.unsentBytes > Self.unsentBytesMax { return leave() }
        socket.send(Array("data: changed\n\n".utf8))
    }

    private func send(_ page: AdminPage, keepAlive: Bool, isHead: Bool) {
        var output: [UInt8] = []
        // The text may contain a sentinel's answers, with control characters for a terminal.
        let body = VisibleText.escaped(Array(page.text.utf8), keepingLines: true)
        ResponseHead.appendStatusLine(page.status, .http11, to: &output)
        output.append(utf8: "Content-Type: \(page.contentType)\r\nCache-Control: no-store\r\n")
        if let policy = page.policy { output.append(utf8: "Content-Security-Policy: \(policy)\r\n") }
        output.append(
            utf8:
                "X-Content-Type-Options: nosniff\r\nX-Frame-Options: DENY\r\nReferrer-Policy: no-referrer\r\nCross-Origin-Resource-Policy: same-origin\r\n"
        )
        if page.status == 503 { output.append("Retry-After: 1\r\n") }
        output.append(utf8: "Connection: \(keepAlive ? "keep-alive" : "close")\r\nContent-Length: \(body.count)\r\n\r\n")
        if !isHead { output += body }
        socket?.send(output)
        if !keepAlive { leave() }
    }

    /// Sends what is buffered, and closes the connection.
    func leave() {
        deadline = nil
        guard let socket = socket.take() else { return }
        closing = socket
        socket.finish()
    }
}
