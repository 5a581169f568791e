/// The state that a client keeps after it lost a link or its master. Few clients have any at a time, so it is kept apart from the
/// session.
final class Aftermath {
    var transaction = LostTransaction.none
    /// What must be restored on a new link before the client's next command.
    var restoration: LinkState?
    /// The tracking among that, whose listener may get another link meanwhile.
    var tracking: TrackingRequest?
    /// That transaction from its MULTI on, while it can still be queued again elsewhere; otherwise empty.
    var queued: [UInt8] = []
    /// Whether the client is still sending a request that can no longer run. The rest of it is skipped.
    var isSkipping = false
    /// The reply to that request, sent once all of it has arrived.
    var replyToSkipped: [UInt8] = []

    /// Whether the client's next request gets its answer here.
    var decidesNext: Bool {
        if case .open = transaction { return true }
        return isSkipping || restoration != nil
    }

    /// Returns the transaction that is queued again, and so is not lost after all.
    func takeQueued() -> [UInt8] {
        if !queued.isEmpty { transaction = .none }
        return exchange(&queued, with: [])
    }

    /// Whether nothing is left to do.
    var isOver: Bool { transaction == .none && restoration == nil && !isSkipping }
}
