import Forwarding

/// Times one request of a link at a time, in monotonic microseconds.
struct ReplyTiming {
    private var sentAt = 0
    /// The replies that are still to come, up to that of the timed request; 0 while no request is timed.
    private(set) var repliesLeft = 0
    private(set) var owner = RequestLedger.Owner.nobody
    /// The request's name if it is a sample, and its words if it is to be logged. The link takes both when the reply has come.
    var sample: String?
    var words: [String]?

    @inline(__always) var isRunning: Bool { repliesLeft > 0 }
    /// Whether somebody waits for this very time, so that no other request may take its place.
    var isAwaited: Bool { sample != nil || words != nil }

    @inline(__always) mutating func begin(for owner: RequestLedger.Owner, place: Int, now: Int) {
        self.owner = owner
        repliesLeft = place
        sentAt = now
    }

    /// Returns the time of the request if its reply is among the `count` that have arrived.
    @inline(__always) mutating func answered(_ count: Int, now: Int) -> Int? {
        guard isRunning else { return nil }
        repliesLeft = max(0, repliesLeft &- count)
        return isRunning ? nil : now &- sentAt
    }
}
