/// Answers that are held back on purpose. Later ones wait behind them, but not their own delays: all of a pipeline's run at once.
extension ClusterSession {
    /// Gives an answer to the next request, which does not run. In a transaction, EXEC fails as well.
    public func refuse(_ reply: [UInt8], afterMilliseconds delay: Int) {
        abortTransaction()
        let place = expect()
        if delay > 0 {
            gathered[place]?.delayMilliseconds = delay
            delayedCount += 1
        }
        complete(place, reply)
    }

    func delayReplies(from first: Int) {
        for place in first..<nextPlace {
            if gathered[place] == nil { gathered[place] = GatheredAnswer(place: place) }
            gathered[place]?.delayMilliseconds = delayMilliseconds
            delayedCount += 1
        }
        delayMilliseconds = 0
    }

    /// Starts the delays of the answers that have come.
    func beginDelays() {
        for answer in gathered.values where answer.delayMilliseconds > 0 && answer.heldUntil == 0 && answer.isComplete {
            answer.heldUntil = now + answer.delayMilliseconds
        }
        passOnReady()
    }

    func isHeldBack(_ answer: GatheredAnswer) -> Bool {
        guard answer.delayMilliseconds > 0 else { return false }
        guard answer.heldUntil > 0, now >= answer.heldUntil else { return true }
        delayedCount -= 1
        return false
    }
}
