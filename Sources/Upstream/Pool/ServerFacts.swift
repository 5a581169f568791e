import RESP

/// The server's reply to HELLO: its name, version and mode, and what may change while it runs.
struct ServerFacts {
    /// How long clients may get them, in milliseconds.
    static let freshMilliseconds = 1000

    /// Nil if it was not asked in this protocol version yet.
    var told: ReplyValue?
    /// When the server has answered, or was asked if it has not yet; in monotonic milliseconds.
    var at: Int
    /// Whether it is being asked again.
    var isAsking = false
    /// Whether they may have changed, however recent they are.
    var mayHaveChanged = false

    /// Returns whether clients may get them at `now`.
    func isFresh(now: Int) -> Bool { !mayHaveChanged && now - at < Self.freshMilliseconds }
}
