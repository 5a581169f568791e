import Bytes
import Cluster
import EventLoop
import Forwarding
import Upstream

/// Carries out the session's steps, except for those that use the shared link.
extension RESPConnection {
    /// Sends bytes over the client's own link.
    ///
    /// - Parameter atOnce: whether they are sent now, not at the end of the loop's turn.
    func forward(_ bytes: UnsafeRawBufferPointer, atOnce: Bool) -> StepResult {
        context.watchedKeys?.sent(bytes.bindMemory(to: UInt8.self).span, .shared) { key, _ in own?.touched.insert(key) }
        context.writes.sent(bytes, of: owner, to: pool)
        if atOnce { own?.link.sendNow(bytes) } else { own?.link.send(bytes) }
        if atOnce, session.isMonitoring { own?.replies.monitorFilter?.turnOff() }
        for event in session.takeScripts() { context.noteScriptEvent(event, pool) }
        return .done
    }

    /// Sends a WAIT or WAITAOF over the client's own link.
    func waitForReplicas(_ request: [UInt8], isQueued: Bool) -> StepResult {
        guard let link = own?.link else { return .done }
        if isQueued {
            link.send(link.mayQueueWait(of: owner) ? request : ReplicaWait.standIn(for: request.span) ?? request)
        } else {
            request.withUnsafeBytes { link.sendWait($0, about: owner) }
        }
        return .done
    }

    /// Sends the call of a script over the shared link, or takes a link of the client's own for it.
    func call(_ script: ShortScripts.Name, _ kind: CommandKind, _ request: UnsafeRawBufferPointer) -> StepResult {
        let before = session.inFlight
        let isShared = refusalInProgress == nil && pool.scripts.mayShare(script, as: session.state.identity)
        guard isShared || before == 0 else { return .waits }
        let result = isShared ? share(request, .script, reads: 0) : useOwnLink(endsHere: true)
        if session.inFlight > before { pool.tally.recountWrite(as: kind) }
        if session.inFlight > before || session.isPinned { pool.shortScripts.called(script, by: owner, after: before, now: context.loop.turnStamp) }
        return result
    }

    /// Takes a link of the client's own for the next request, or refuses the request.
    ///
    /// - Parameter endsHere: whether the request has arrived whole.
    func useOwnLink(endsHere: Bool) -> StepResult {
        if let linkRefusal = refusalInProgress?.reply, !session.needsLinkForLogin {
            refuse(linkRefusal, endsHere: endsHere)
            return .done
        }
        if !isRefusing, takeOwnLink() { return .again }
        guard isRefusing else {
            waitForLink()
            return .waits
        }
        refuse(endsHere: endsHere)
        return .done
    }

    func answer(_ reply: [UInt8], to request: Span<UInt8>) -> StepResult {
        if ClientAuthentication.isRefusal(reply) {
            context.counters.authenticationFailures += 1
            noteRefusal(reply, of: request)
        }
        answer(reply)
        return .done
    }

    /// What the port says it is, with the configured address or the one that the client has connected to.
    var presentedCluster: PresentedCluster {
        let reached = socket?.localAddress.flatMap { Endpoint("\($0)", defaultPort: nil) }
        return PresentedCluster(context.settings.listen.announced ?? reached ?? Endpoint(host: "", port: 0))
    }

    /// Discards the client's state.
    func reset(_ reply: [UInt8]) {
        dropOwnLink()
        forgetAll()
        dropSharedLink()
        answer(reply)
    }

    func close(_ reply: [UInt8]) {
        if reply.first == UInt8(ascii: "-") { context.counters.protocolErrors += 1 }
        answer(reply)
        leave(lingering: true)
    }

    /// Disconnects a client that speaks HTTP, without a reply.
    func closeCrossProtocol() {
        context.counters.protocolErrors += 1
        context.spokeHTTP(socket)
        cutOff()
    }
}
