import Bytes
import EventLoop
import Forwarding
import Upstream

/// A ``Visit`` to another loop. A guest only sends requests over a shared link that is there already. For anything else, it goes home.
extension RESPConnection: Visitor {
    /// Whether the socket is on another loop.
    var isAway: Bool { connection == nil && !hasLeft }

    /// Returns whether `bytes` are kept, to leave with the socket at the end of the turn.
    @inline(never) func departs(with bytes: UnsafeRawBufferPointer) -> Bool {
        guard session.isPortable, isAccessKnown, !isGuest, setbacks?.areOver != false, bufferedBytes == 0,
            session.hasLimits(of: context.services[service].sessionRules), context.grantsDeparture(to: owner, of: pool, service: service)
        else { return false }
        begunSetbacks.input.append(bytes)
        context.loop.atTurnEnd { [self] in depart() }
        return true
    }

    private func depart() {
        // The client may have been served further in this turn.
        guard session.isPortable, isAccessKnown, setbacks?.areOverButForInput == true, let visit = pack() else { return masterMayBeReachable() }
        shared?.clientDrained(owner)
        setbacks = nil
        context.depart(visit, of: self, owner, leaving: shared.take())
    }

    private func pack() -> Visit? {
        let client = Visit.Client.resp(session.state, pool.login(of: session.state.identity), session.pace)
        guard let visit = Visit(socket, client, lastActivity: lastActivity, taking: &begunSetbacks.input) else { return nil }
        (visit.returnedRequests, visit.hasEnded, connection) = (returnedRequests, hasEnded, nil)
        return visit
    }

    func take(_ visit: Visit) {
        let socket = visit.socket.socket(on: context.loop, delegate: self)
        attach(socket)
        guard !hasLeft, case .resp(let state, let login, let pace) = visit.client else { return socket.finish(lingering: true) }
        (session.pace, lastActivity, hasEnded, returnedRequests) = (pace, visit.lastActivity, visit.hasEnded, visit.returnedRequests)
        swap(&begunSetbacks.input, &visit.input)
        if isGuest {
            guard let link = pool.link(forGuest: state, login, slot: Int(owner.slot)) else { return goHome() }
            shared = link
            session.standIn(state.named(as: link.state))
            pool.identityChanged(from: 0, to: heldIdentity)
        }
        resume(after: returnedRequests)
        if hasEnded || isDraining { closeWhenSettled() }
    }

    func closedElsewhere() {
        leave()
        context.remove(self, owner)
    }

    // MARK: As a guest

    /// Returns the session's next step if a guest may take it. Otherwise the request waits, and is read again at home: what it has
    /// changed in this session does not count.
    func nextAsGuest(_ bytes: Span<UInt8>, from start: Int) -> ClientSession.Step {
        if !isDraining, shared?.takesMore == true, session.isProven, context.rates == nil {
            let step = session.next(bytes, from: start)
            switch step {
            case .share, .shareTransaction, .shareRewritten, .needInput, .wait: return step
            case .callScript(let name, _, _) where pool.mayShare(name, as: session.state.identity): return step
            default: break
            }
        }
        goHome()
        return .wait
    }

    /// For a guest, draining ends at home.
    func goHome() { drain() }

    func returnWhenSettled() {
        isDraining = true
        guard session.inFlight == 0 else { return }
        context.loop.atTurnEnd { [self] in
            // A step that was under way may have sent more.
            guard session.inFlight == 0, !isKilled, let visit = pack() else { return }
            _ = end()
            context.removeGuest(owner, returning: visit)
        }
    }
}
