import Bytes
import EventLoop
import Forwarding
import Routing
import Upstream

/// Requests and replies on the link that a client shares with others.
extension RESPConnection {
    /// The result of a step.
    enum StepResult {
        case done
        /// The client's link or user has changed: ask the session again.
        case again
        /// The step must wait, and will be tried again.
        case waits
    }

    /// The client with `state`, as the dispatcher sees it.
    @inline(__always) func dispatchClient(_ state: borrowing SessionState) -> Dispatcher.Client {
        Dispatcher.Client(
            owner, identity: state.identity, database: state.database, protocolVersion: state.protocolVersion, inFlight: session.inFlight,
            isProven: session.isProven)
    }

    /// Sends whole requests that leave no state behind.
    func share(_ requests: UnsafeRawBufferPointer, _ unit: Plan.Unit, reads: Int) -> StepResult {
        let count = unit.count
        if isAccessOverdue { return refuseIfOverdue(count) }
        let (client, isRerun) = (dispatchClient(session.state), session.isRerunning)
        let answer =
            isRerun
            ? dispatcher.dedicatedLink(DedicatedUse(isRerun: true), at: pool, for: client)
            : dispatcher.link(for: requests.bindMemory(to: UInt8.self).span, unit, reads: reads, at: pool, for: client)
        guard case .ready(let link) = answer else { return withoutLink(answer, count: count) }
        let isTransaction = if case .transaction = unit { true } else { false }
        stopWaiting()
        context.counters.commands &+= count
        pool.tally.sentRun(count, reads: reads)
        if reads < count { context.writes.sent(requests, of: owner, to: link.pool) }
        link.submit(requests, count: count, isTransaction: isTransaction, for: owner)
        session.shared(isTransaction ? 1 : count)
        if !session.isProven { context.newcomers.noteQueue(link.session.ledger.count) }
        if isRerun { link.retire() }
        return .done
    }

    /// Handles `count` commands for which no link is ready.
    private func withoutLink(_ answer: Dispatcher.Answer, count: Int = 1) -> StepResult {
        switch answer {
        case .ready, .awaitsReplies: return .waits
        case .full:
            dispatcher.wait(for: .room, at: pool, self)
            return .waits
        case .awaitsLink: return refuseIfOverdue(count)
        case .needsDedicatedLink: return session.inFlight > 0 ? .waits : useOwnLink(endsHere: true)
        case .refused(let text): return refuse(count, text)
        case .accessChanged: return adoptChangedAccess()
        case .exhausted:
            guard !isRefusing, takeOwnLink() else { return refuseIfOverdue(count) }
            session.pinForGood()
            return .again
        }
    }

    func dropSharedLink() { dispatcher.detach()?.clientLeft(owner, awaiting: session.inFlight) }

    /// Sends a request on a link for itself, and translates its reply.
    func translate(_ translation: ReplyTranslation, _ request: [UInt8]) -> StepResult {
        if case .client(let client) = translation { return reach(client, request) }
        return translate(translation, sent: request, request)
    }

    /// - Parameters:
    ///   - sent: the request as it is sent.
    ///   - request: as the client sent it, in case the link is lost.
    func translate(_ translation: ReplyTranslation, sent: [UInt8], _ request: [UInt8]) -> StepResult {
        if isAccessOverdue { return refuseIfOverdue(1) }
        let (use, client) = (DedicatedUse(isRerun: session.isRerunning, translation: translation), dispatchClient(session.state))
        let choice = dispatcher.dedicatedLink(use, at: pool, for: client)
        guard case .ready(let link) = choice else { return withoutLink(choice) }
        stopWaiting()
        if link.submitTranslated(sent, written: request, for: owner) {
            context.counters.commands &+= 1
            pool.tally.count(translation.kind)
            session.shared(1)
        } else {
            answer(ScanCursor.staleReply)
        }
        link.retire()
        return .done
    }

    /// Treats the client like one that connects now, because Redis has changed how it treats clients without a password, and has
    /// closed the older links.
    func adoptChangedAccess() -> StepResult {
        session.state.identity = session.state.identity == 0 ? SessionState.unauthenticated : 0
        return .again
    }

    /// Answers `count` commands with Redis's error text for such a link.
    func refuse(_ count: Int, _ text: String) -> StepResult {
        stopWaiting()
        let reply = Array("-\(text)\r\n".utf8)
        if ClientAuthentication.isRefusal(reply) { noteRefusal(reply, of: Span()) }
        for _ in 0..<count { answer(reply) }
        return .done
    }

    /// Returns nil if Redis has accepted a link with the `wanted` state.
    private func awaitLink(carrying wanted: SessionState) -> StepResult? {
        if isAccessOverdue { return refuseIfOverdue(1) }
        let client = dispatchClient(wanted)
        return switch dispatcher.sharedLink(at: pool, for: client) {
        case .ready, .full: nil
        case let answer: withoutLink(answer)
        }
    }

    /// Answers a SELECT as soon as there is a link with the database.
    func answerSelect(_ database: Int) -> StepResult {
        var wanted = session.state
        wanted.database = database
        if let result = awaitLink(carrying: wanted) { return result }
        stopWaiting()
        answer(session.selected(database))
        return .done
    }

    /// Answers a HELLO as soon as there is a link with the protocol version.
    func answerHello(_ version: Int, _ name: [UInt8]?) -> StepResult {
        var wanted = session.state
        wanted.protocolVersion = version
        if let result = awaitLink(carrying: wanted) { return result }
        guard pool.greetings.areFresh(for: wanted) else { return refuseIfOverdue(1) }
        guard let facts = pool.greetings.told(protocolVersion: version) else {
            // A server that does not know HELLO answers it itself.
            return !isRefusing && takeOwnLink() ? .again : refuseIfOverdue(1)
        }
        session.greeted(version, name: name)
        pool.expects(session.state)
        guard name == nil || nameChanged() else { return .waits }
        stopWaiting()
        knowsNumber = true
        answer(GreetingReply.make(facts, protocolVersion: version, clientID: Int64(number.value)))
        return .done
    }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard let socket, link === dispatcher.link else { return }
        noteReplies(bytes, completing: count)
        dispatcher.repliesArrived(at: pool, for: owner)
        pool.timeScripts(bytes, completing: count, for: owner)
        if link.session.ledger.isEmpty { socket.sendNow(bytes) } else { socket.sendSoon(bytes) }
        if socket.unsentBytes > context.comfortableOutputBytes { tooMuchUnsent(socket, link) }
        continueAfterReplies(count)
    }

    @inline(__always) func noteReplies(_ bytes: UnsafeRawBufferPointer, completing count: Int) {
        context.counters.bytesToClients &+= bytes.count
        noteActivity()
        session.repliesArrived(count, bytes: bytes.count)
    }

    @inline(__always) func continueAfterReplies(_ count: Int) {
        if count > 0, pendingBytes > 0 || hasReturnedRequests { processPending() }
        if hasEnded || isDraining { closeWhenSettled() }
    }

    private func tooMuchUnsent(_ socket: StreamSocket, _ link: SharedLink) {
        session.sawLargeReply()
        balanceReading()
        if socket.unsentBytes > context.outputLimitBytes { link.waitFor(owner) } else { link.waitIfAlone(owner) }
    }

    func receivesLargeReply(from link: SharedLink) {
        if link === dispatcher.link { session.sawLargeReply() }
    }

    var hasRepliesOfUsualSize: Bool { session.isProven }

    func linkGaveUpWaiting(_ link: SharedLink) {
        guard link === dispatcher.link, socket != nil else { return }
        if let socket { context.cutsForOutput(socket) }
        cutOff()
    }
}

extension RESPConnection: SplitReadClient {
    /// Sends an MGET in parts to the nodes. Nothing holds its reply back, so the client must have read all earlier ones.
    func splitRead(_ request: Span<UInt8>) -> Bool {
        let client = dispatchClient(session.state)
        guard isAccessKnown, !session.isRerunning, bufferedBytes == 0, dispatcher.split(request, at: pool, for: client, self) else { return false }
        stopWaiting()
        context.counters.commands &+= 1
        pool.tally.sentRun(1, reads: 1)
        session.shared(1)
        return true
    }

    func splitReadAnswered(_ reply: UnsafeRawBufferPointer) {
        guard let socket else { return }
        noteReplies(reply, completing: 1)
        socket.sendSoon(reply)
        continueAfterReplies(1)
    }

    func splitReadFailed(_ request: ReturnedRequest) { if socket != nil { follow(dispatcher.recover([request], at: pool, for: owner)) } }
}
