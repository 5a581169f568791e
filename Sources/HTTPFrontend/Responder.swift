import Bytes
import EventLoop
import Forwarding
import Gateway
import Observability
import Rendering
import Upstream

/// Writes the response to an HTTP client's request, or its frame on a WebSocket, and lets the connection go on.
struct Responder {
    /// Smaller responses are sent together at the end of the turn.
    private static let copiedBytesMax = 16 << 10
    /// Errors that end without the client's doing.
    private static let passingErrors: [StaticString] = [
        "-NOMASTER ", "-UNKNOWN ", "-BUSY ", "-LOADING ", "-MASTERDOWN ", "-CLUSTERDOWN ", "-TRYAGAIN ",
    ]
    private static let tokenField = Array("Upstash-Sync-Token: ".utf8)

    let client: HTTPConnection
    private var http: HTTPLoopState { client.http }
    private var context: LoopContext { client.context }

    // MARK: Replies

    /// Answers the oldest command in flight.
    ///
    /// - Parameter http: the client's. Its parts are reached without counting references only if it is passed.
    @inline(never) func respondToOldest(_ reply: UnsafeRawBufferPointer, _ http: HTTPLoopState) {
        let shown = client.inFlight.removeFirst()
        let span = reply.bindMemory(to: UInt8.self).span
        // The most common responses are written directly to where they are sent from.
        guard client.webSocket == nil, let socket = client.socket,
            let written = GatewayResponse.write(shown, reply: span, client.rules, at: { socket.place(for: $0) })
        else {
            if shown.isPreface { shown.takePreface(span) }
            return respond(shown, reply: span)
        }
        socket.noteWritten(written)
        http.meter.count(200, .json, of: client)
        noteSent(written, socket)
        goOn(keepAlive: shown.framing.keepAlive)
    }

    /// Writes the most common responses to a pipeline in one go. Returns how many replies it has taken, and their length.
    func respondToLeading(_ bytes: Span<UInt8>, countMax: Int) -> (count: Int, byteCount: Int) {
        guard let socket = client.socket, countMax > 0 else { return (0, 0) }
        if let batch = client.inFlight[0].batch {
            let added = batch.addLeading(bytes, countMax: countMax)
            client.inFlight.dropFirst(added.count)
            return added
        }
        let room = context.comfortableOutputBytes - socket.unsentBytes
        let (taken, start, total) = GatewayResponse.writeLeading(
            client.inFlight.all.prefix(max(0, countMax)), replies: bytes, bytesMax: room, client.rules,
            at: { socket.place(for: $0) }, wrote: { socket.noteWritten($0) })
        client.inFlight.dropFirst(taken)
        http.meter.count(200, .json, times: taken, of: client)
        context.countBytes(total, to: client.owner)
        return (taken, start)
    }

    /// Answers a command that is not in flight.
    func respond(_ shown: ReplyPresentation, reply: Span<UInt8>) {
        let rules = client.rules
        if let webSocket = client.webSocket {
            webSocket.noteActivity()
            send(format: shown.format) {
                WebSocketAnswer.append(shown, reply: reply, rules, to: &$0)
                return 200
            }
            return goOn(keepAlive: true)
        }
        if let batch = shown.batch { return goOn(with: batch, isComplete: batch.add(reply)) }
        if shown.framing.isEventSource, Self.passingErrors.contains(where: { reply.begins(with: $0) }) {
            return askToRetry(shown, because: String(decoding: [UInt8](reply).dropFirst(), as: UTF8.self))
        }
        // Its reply is for the command after it.
        if shown.isPreface { return goOn(keepAlive: true) }
        send(format: shown.format, tokenFor: shown) { GatewayResponse.append(shown, reply: reply, rules, to: &$0) }
        goOn(keepAlive: shown.framing.keepAlive)
    }

    private func goOn(with batch: BatchAnswer, isComplete: Bool) {
        let rules = client.rules
        guard isComplete else {
            if batch.hasPart { send(format: .json) { batch.appendPart(rules, to: &$0) ? 200 : nil } }
            return goOn(keepAlive: true)
        }
        client.unfinished?.transaction = nil
        if batch.hasRunTransaction, let link = client.dispatcher.link, !link.isSpent {
            client.pool.transactions.transactionRan(as: link.state.identity)
        }
        send(format: .json, tokenFor: batch.hasBegun ? nil : batch.presentation) {
            let status = batch.append(rules, to: &$0)
            return batch.hasBegun ? nil : status
        }
        goOn(keepAlive: batch.hasBegun ? batch.keepsConnection : batch.presentation.framing.keepAlive)
    }

    /// Continues after a response, or a part of one.
    func goOn(keepAlive: Bool) {
        if client.dispatcher.isDedicated, client.inFlight.isEmpty { client.sender.dropLink() }
        // The client may already be sending the next request, if it did not know that this was the last response.
        guard !keepAlive else { return client.pumpAfterReply() }
        client.closeAfterResponse(context.isEnding ? .shutdown : .requested, context.isEnding ? .lingering : .finishing)
    }

    // MARK: The gateway's own answers

    /// Answers a command, which may be a part of a batch.
    func respond(_ answer: GatewayAnswer, _ shown: ReplyPresentation) {
        // The command after it gets the same answer.
        if shown.isPreface { return }
        if shown.framing.isEventSource, answer.status == 503 { return askToRetry(shown, because: answer.message.description) }
        guard let batch = shown.batch, !batch.isTransaction else { return respond(answer, shown.framing) }
        noteRefusal(answer)
        goOn(with: batch, isComplete: batch.add(answer))
    }

    /// - Parameter reason: why the connection ends, if `framing` ends it and the answer's status does not tell.
    func respond(_ answer: GatewayAnswer, _ framing: ResponseFraming, _ reason: CloseReason? = nil) {
        noteRefusal(answer)
        var (framing, rules) = (framing, client.rules)
        if let webSocket = client.webSocket { return webSocket.send { WebSocketAnswer.append(answer, isRaw: webSocket.isRaw, rules, to: &$0) } }
        if client.http2 != nil { framing.version = .http2 }
        send(format: nil) {
            answer.append(framing, rules, to: &$0)
            return answer.status
        }
        // The client may still be sending its body.
        guard !framing.keepAlive else { return }
        client.socket?.lingerWhileInputArrives()
        client.closeAfterResponse(reason ?? closeReason(after: answer), .lingering)
    }

    private func askToRetry(_ shown: ReplyPresentation, because reason: String) {
        send(format: nil) {
            EventStream(shown, isServerSent: true).appendRetry(because: reason, client.rules, to: &$0)
            return 200
        }
        client.closeAfterResponse(.noMaster, .finishing)
    }

    private func closeReason(after answer: GatewayAnswer) -> CloseReason {
        switch answer.status {
        case 400, 505: .protocolError
        case 413: .valueLength
        case 414: .lineLength
        case 431: .headSize
        case 401..<500: .refused
        default: context.isEnding ? .shutdown : .requested
        }
    }

    private func noteRefusal(_ answer: GatewayAnswer) {
        guard answer.refusesClient else { return }
        if answer.status == 401 { context.counters.authenticationFailures += 1 }
        context.refusedClient(client.socket, .http, user: answer.user, forwarded: answer.forwardedAddress, answer.reason)
    }

    // MARK: Sending

    /// Sends what `write` appends. It returns the status of the response that it begins; nil if it continues one.
    ///
    /// - Parameter format: nil for an answer of the gateway.
    private func send(format: RenderFormat?, tokenFor shown: ReplyPresentation? = nil, _ write: (inout [UInt8]) -> Int?) {
        let http = http
        http.scratch.removeAll(keepingCapacity: true)
        if let status = write(&http.scratch) { http.meter.count(status, format.map(LoopCounters.HTTPFormat.init) ?? .own, of: client) }
        if shown?.isUpstash == true, let token = client.pool.serverGroup?.syncToken(of: client.owner) { Self.put(token, into: &http.scratch) }
        if let socket = client.socket {
            // The kernel takes most of a large response at once, so that there is little to copy.
            http.scratch.withUnsafeBytes { if $0.count > Self.copiedBytesMax { socket.sendNow($0) } else { socket.send($0) } }
            noteSent(http.scratch.count, socket)
        }
        if http.scratch.capacity > HTTPLoopState.scratchRetainedBytes { http.scratch = [] }
    }

    /// Lets a client of Upstash's dialect find what it has written, whatever connection it uses: the token replaces a number that tells nothing.
    private static func put(_ token: [UInt8], into response: inout [UInt8]) {
        let head = response[..<(response.firstRange(of: Array("\r\n\r\n".utf8))?.lowerBound ?? 0)]
        guard let place = head.firstRange(of: tokenField) else { return }
        response.replaceSubrange(place.upperBound..<(head[place.upperBound...].firstIndex(of: ASCII.carriageReturn) ?? head.endIndex), with: token)
    }

    @inline(__always) private func noteSent(_ count: Int, _ socket: StreamSocket) {
        client.noteActivity()
        context.countBytes(count, to: client.owner)
        if socket.unsentBytes > context.comfortableOutputBytes { client.noteUnsent() }
    }
}

extension LoopCounters.HTTPFormat {
    init(_ format: RenderFormat) {
        switch format.renderer {
        case .json: self = .json
        case .raw: self = .raw
        case .messagePack: self = .msgpack
        case .text: self = .text
        case .xml: self = .xml
        }
    }
}
