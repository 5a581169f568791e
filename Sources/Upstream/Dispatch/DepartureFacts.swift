import EventLoop
import Forwarding

/// Gives a client's ``Departure`` the facts of its socket, and tells its router what has become of it.
extension Dispatcher {
    /// Returns what the end of the client's input means now.
    ///
    /// - Parameters:
    ///   - mayStillRead: false if the client's protocol has no use for replies after the end.
    ///   - isReplyDue: whether a reply will come although the tail is kept back; like the other closures, evaluated only if it matters.
    public func reviewedDeparture(
        _ peer: ClientWait.Peer, _ socket: StreamSocket, _ wait: @autoclosure () -> ClientWait, mayStillRead: Bool = true,
        writeBytes: @autoclosure () -> Int?, isReplyDue: @autoclosure () -> Bool
    ) -> (Departure, Departure.Action) {
        func inputEnd() -> InputEnd {
            if !departure.isDoubted {
                socket.watchDelivery()
            }
            var end: InputEnd = InputEnd()
            end.ageMilliseconds = socket.millisecondsSinceLastPacket
            end.gapMilliseconds = socket.millisecondsFromInputToLastPacket
            end.isPlainTCP = socket.isPlainTCP
            end.reading = mayStillRead ? InputEnd.Reading(socket.delivery, isReplyDue: isReplyDue()) : .over
            return end
        }
        var next: Departure = departure
        let action: Departure.Action = next.reviewed(peer, wait(), writeBytes: writeBytes(), inputEnd())
        return (next, action)
    }

    /// Returns how many bytes of the client's tail wait at its router.
    public func routedTailBytes(of owner: RequestLedger.Owner, in context: LoopContext) -> Int { context.routers[owner]?.backlogBytes ?? 0 }

    public mutating func noteDeparture(of owner: RequestLedger.Owner, in context: LoopContext, _ event: (inout Departure) -> Void) {
        let hadGivenUp: Bool = departure.hasGivenUp
        event(&departure)
        assert(!hadGivenUp || departure.hasGivenUp, "Cannot take back that a client has given up")
        context.routers[owner]?.inputEnded(as: departure.stage)
    }

    /// Reviews a client with a tail once more, as soon as a stall can show. The next sweep may come after the program's next write.
    public func reviewAtStall(_ owner: RequestLedger.Owner, at pool: UpstreamPool) {
        let context: LoopContext = pool.context
        // The clock of a turn may be a few milliseconds behind.
        let delay: Int = Departure.stallMilliseconds + pool.pace.usualReplyMilliseconds + 5
        context.stallReviews[owner] = LoopTimer(context.loop, milliseconds: delay) { [unowned context] in
            context.stallReviews[owner] = nil
            context.clients[owner]?.sweep(now: context.loop.nowMilliseconds)
        }
    }

    // MARK: An end behind unread input

    /// Notes that the client's end may stand behind input that is not read while the client is held.
    public mutating func beginDepartureCheck(of owner: RequestLedger.Owner, in context: LoopContext) {
        departure.checkBegan()
        context.departureChecks[owner] = DepartureCheck()
    }

    public mutating func endDepartureCheck(of owner: RequestLedger.Owner, in context: LoopContext) {
        guard departure.isChecked else { return }
        departure.checkEnded()
        context.departureChecks[owner] = nil
    }

    /// Takes another look at the client's input, and ends the check once the client is known to be there.
    public mutating func continueDepartureCheck(of owner: RequestLedger.Owner, in context: LoopContext, inputBytes: Int, _ socket: StreamSocket) {
        // If memory or unread replies keep reading paused, nothing more can be learned.
        let hasPassed: Bool? = context.departureChecks[owner]?.hasPassed(
            inputBytes: inputBytes, hasUnread: socket.isReadingWanted && socket.hasUnreadInput, now: context.loop.nowMilliseconds)
        if hasPassed ?? true {
            endDepartureCheck(of: owner, in: context)
        }
    }

    /// Returns how many bytes of input may wait for the check; 0 without one.
    public func checkedInputBytesMax(of owner: RequestLedger.Owner, in context: LoopContext) -> Int {
        departure.isChecked ? context.departureChecks[owner]?.inputBytesMax ?? 0 : 0
    }
}

extension InputEnd.Reading {
    fileprivate init(_ delivery: Delivery, isReplyDue: @autoclosure () -> Bool) {
        self =
            switch delivery {
            case .nothingSent: isReplyDue() ? .awaitsAcknowledgement : .unasked
            case .pending: .awaitsAcknowledgement
            case .acknowledged: .goesOn
            case .refused: .over
            }
    }
}
