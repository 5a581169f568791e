import Forwarding

/// How long a link waits for clients that read more slowly than Redis answers. All times are monotonic milliseconds.
struct ReaderPatience {
    private var pause: (reader: RequestLedger.Owner, since: Int)?
    /// How long other clients have waited in earlier pauses.
    private var spentMilliseconds = 0

    /// The client for which reading is paused.
    var reader: RequestLedger.Owner? { pause?.reader }
    var isPaused: Bool { pause != nil }

    /// Returns whether others have waited for longer than `grace`, the present pause included.
    func isSpent(grace: Int, now: Int) -> Bool { spentMilliseconds + now - (pause?.since ?? now) > grace }

    mutating func begin(for reader: RequestLedger.Owner, now: Int) { pause = (reader, now) }

    /// A pause that has held up no other client costs nothing.
    mutating func end(heldUpOthers: Bool, now: Int) {
        if let since: Int = pause.take()?.since, heldUpOthers { spentMilliseconds += now - since }
    }
}
