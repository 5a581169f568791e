import Bytes
import EventLoop
import Forwarding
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

    /// Sends `count` requests over the shared link.
    ///
    /// - Parameter isTransaction: whether they are one transaction, from MULTI to EXEC.
    func share(_ requests: UnsafeRawBufferPointer, _ count: Int, reads: Int, isTransaction: Bool = false) -> StepResult {
        if isAccessOverdue { return refuseIfOverdue(count) }
        if session.isRerunning { return shareAlone(requests, reads: reads) }
        let isNewcomer = !session.isProven && context.newcomers.isCautious
        if let shared, shared.pool === pool, shared.takesMore, shared.isForNewcomers == isNewcomer {
            submit(requests, count, reads: reads, isTransaction: isTransaction, to: shared)
            return .done
        }
        let answer = pool.sharedLink(
            after: shared, inFlight: session.inFlight, carrying: session.state, slot: Int(owner.slot), isNewcomer: isNewcomer)
        switch answer {
        case .ready(let link):
            shared = link
            guard link.hasRoom else {
                waitForRoom()
                return .waits
            }
            submit(requests, count, reads: reads, isTransaction: isTransaction, to: link)
            return .done
        case .refused(let text): return refuse(count, text)
        case .accessChanged: return adoptChangedAccess()
        case .waiting: return refuseIfOverdue(count)
        case .exhausted: return pinForGood(count)
        case nil: return .waits
        }
    }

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
        switch pool.sharedLink(carrying: session.state, slot: Int(owner.slot)) {
        case .refused(let text): return refuse(1, text)
        case .accessChanged: return adoptChangedAccess()
        case .exhausted: return pinForGood()
        case .ready, .waiting: break
        }
        let isRerun = session.isRerunning
        if shared?.translation != translation || shared?.isForRerun != isRerun || shared?.isGone != false {
            shared = isRerun ? pool.rerunLink(carrying: session.state, translation) : pool.translatingLink(carrying: session.state, translation)
        }
        guard let shared, shared.isReady else { return refuseIfOverdue(1) }
        if isWaiting { stopWaiting() }
        if shared.submitTranslated(sent, written: request, for: owner) {
            context.counters.commands &+= 1
            pool.tally.count(translation.kind)
            session.shared(1)
        } else {
            answer(ScanCursor.staleReply)
        }
        shared.retire()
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

    private func pinForGood(_ count: Int = 1) -> StepResult {
        guard !isRefusing, takeOwnLink() else { return refuseIfOverdue(count) }
        session.pinForGood()
        return .again
    }

    func submit(_ requests: UnsafeRawBufferPointer, _ count: Int, reads: Int, isTransaction: Bool = false, to link: SharedLink) {
        if isWaiting { stopWaiting() }
        context.counters.commands &+= count
        pool.tally.sentRun(count, reads: reads)
        if reads < count { context.writes.sent(requests, of: owner, to: link.pool) }
        link.submit(requests, count: count, isTransaction: isTransaction, for: owner)
        session.shared(isTransaction ? 1 : count)
        if !session.isProven { context.newcomers.noteQueue(link.session.ledger.count) }
    }

    /// Answers a SELECT as soon as there is a link with the database.
    func answerSelect(_ database: Int) -> StepResult {
        if isAccessOverdue { return refuseIfOverdue(1) }
        var wanted = session.state
        wanted.database = database
        switch pool.sharedLink(carrying: wanted, slot: Int(owner.slot)) {
        case .ready(let link):
            shared = link
            stopWaiting()
            answer(session.selected(database))
            return .done
        case .refused(let text): return refuse(1, text)
        case .accessChanged: return adoptChangedAccess()
        case .waiting: return refuseIfOverdue(1)
        case .exhausted: return pinForGood()
        }
    }

    /// Answers a HELLO as soon as there is a link with the protocol version.
    func answerHello(_ version: Int, _ name: [UInt8]?) -> StepResult {
        if isAccessOverdue { return refuseIfOverdue(1) }
        var wanted = session.state
        wanted.protocolVersion = version
        switch pool.sharedLink(carrying: wanted, slot: Int(owner.slot)) {
        case .ready(let link):
            guard pool.hasFreshFacts(for: wanted) else { return refuseIfOverdue(1) }
            guard let facts = pool.facts(protocolVersion: version) else {
                // A server that does not know HELLO answers it itself.
                return !isRefusing && takeOwnLink() ? .again : refuseIfOverdue(1)
            }
            shared = link
            session.greeted(version, name: name)
            pool.expects(session.state)
            guard name == nil || nameChanged() else { return .waits }
            stopWaiting()
            knowsNumber = true
            answer(GreetingReply.make(facts, protocolVersion: version, clientID: Int64(number.value)))
            return .done
        case .refused(let text): return refuse(1, text)
        case .accessChanged: return adoptChangedAccess()
        case .waiting: return refuseIfOverdue(1)
        case .exhausted: return pinForGood()
        }
    }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard let socket, link === shared else { return }
        noteReplies(bytes, completing: count)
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
        if link === shared { session.sawLargeReply() }
    }

    var hasRepliesOfUsualSize: Bool { session.isProven }

    func linkGaveUpWaiting(_ link: SharedLink) {
        guard link === shared, socket != nil else { return }
        if let socket { context.cutsForOutput(socket) }
        cutOff()
    }
}
