import Forwarding

/// What a connection does with a session and its pin, in one call each.
extension ClientSession {
    var isEndless: Bool { pin?.isEndless ?? false }
    var isLinkEnding: Bool { pin?.isEnding ?? false }
    var isLinkSpent: Bool { pin?.isSpent ?? false }
    var hasAllRun: Bool { pin?.hasAllRun ?? true }
    var replyReading: ReplyReading { pin?.replyReading ?? .nothing }

    func timePassed(now: Int) { pin?.update(now: now, isMessageBegun: false) }
    mutating func greeted(_ version: Int, name: [UInt8]?) { StateChange(protocolVersion: version, name: name).apply(to: &state) }

    mutating func selected(_ database: Int) -> [UInt8] {
        state.database = database
        return LocalReply.ok
    }

    /// Returns nil if the client is disconnected.
    mutating func ownLinkLost(unsentBytes: Int, replyHasBegun: Bool, firstRanNot: Bool = false, isForReload: Bool = false) -> [ReturnedRequest]? {
        let loss = LostLink(unsentBytes: unsentBytes, replyHasBegun: replyHasBegun, firstRanNot: firstRanNot, isForReload: isForReload)
        return try? loss.recover(&self).verdicts
    }

    func beginRestoration() -> RestoringLink? { restoration?.begin() }
    mutating func restored() -> [UInt8] { restoration?.finish(&self) ?? bytes("nothing to restore") }
}
