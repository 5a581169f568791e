import Bytes
import EventLoop
import Upstream

/// A ``Visit`` to another loop. Requests do not depend on each other, so a guest serves all that are for its service. One that begins a stream
/// or a WebSocket stays to the end.
extension HTTPConnection: Visitor {
    private var isPortable: Bool { inFlight.isEmpty && intake.isBetweenRequests && unfinished?.isPortable != false }

    /// Returns whether `bytes` are kept, to leave with the socket at the end of the turn.
    @inline(never) func departs(with bytes: UnsafeRawBufferPointer) -> Bool {
        guard wire == .http1, hasRepliesOfUsualSize, isPortable, bufferedBytes == 0, context.grantsDeparture(to: owner, of: pool, service: service)
        else { return false }
        begunWork.input.append(bytes)
        context.loop.atTurnEnd { [self, service] in
            let used = link
            // The client may have been served further in this turn.
            guard self.service == service, !isDraining, let visit = pack() else { return pump() }
            context.depart(visit, of: self, owner, leaving: used)
        }
        return true
    }

    private func pack() -> Visit? {
        let client = Visit.Client.http(isServedWithoutPassword: isServedWithoutPassword, usualReplies: usualReplies)
        guard isPortable, let visit = Visit(socket, client, lastActivity: lastActivity, taking: &begunWork.input) else { return nil }
        (visit.hasEnded, connection, unfinished) = (hasEnded, nil, nil)
        http.forget(owner)
        dropLink()
        return visit
    }

    func take(_ visit: Visit) {
        let socket = visit.socket.socket(on: context.loop, delegate: self)
        attach(socket)
        guard !hasLeft, case .http(let isServed, let usual) = visit.client else { return socket.finish(lingering: true) }
        (isServedWithoutPassword, usualReplies, lastActivity, hasEnded) = (isServed, usual, visit.lastActivity, visit.hasEnded)
        swap(&begunWork.input, &visit.input)
        pump()
    }

    func closedElsewhere() {
        leave()
        context.remove(self, owner)
    }

    // MARK: As a guest

    func goHome() {
        begunWork.isRecalled = true
        pump()
    }

    /// Whether a guest leaves its next request to its home.
    @inline(__always) var isReturning: Bool {
        wire == .guest && unfinished?.isRecalled == true && intake.isBetweenRequests && unfinished?.isPortable == true
    }

    /// Returns the socket at the end of the turn, unless it is bound to this loop by then.
    func returnHome() {
        context.loop.atTurnEnd { [self] in
            guard let visit = pack() else { return }
            _ = end()
            context.removeGuest(owner, returning: visit)
        }
    }
}
