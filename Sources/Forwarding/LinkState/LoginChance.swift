/// Whether the proxy can log in again on a link without its user noticing.
public enum LoginChance: Equatable {
    /// Nothing is in flight. `suspending` are subscriptions in RESP2, during which Redis refuses AUTH.
    case now(suspending: [ChannelTopic] = [])
    /// The same under CLIENT REPLY OFF.
    case nowWithoutReply
    /// Once the requests in flight are answered.
    case afterReplies
    /// Once a blocking command has been ended, to be sent again on another link.
    case afterUnblocking
    /// Not on this link, but its user can go on with another one.
    case onNewLink
    /// Not in its present state, such as an open transaction.
    case notNow

    public static func onOwnLink(of session: borrowing ClientSession, isBetweenReplies: Bool) -> LoginChance {
        guard let pin = session.pin else { return isBetweenReplies ? .now() : .notNow }
        let record = pin.record
        // The client may have logged in unseen, and must not get the rights of the proxy's user back.
        guard record.link.tie != .irreplaceable, !pin.isEnding, pin.failure == nil else { return .notNow }
        guard !pin.isEndless else { return session.canLoseOwnLink && isBetweenReplies ? .onNewLink : .notNow }
        guard !pin.isStreaming, record.link.silence != .nextCommand, !record.link.asksForTransaction, !record.standing.lacksNames else {
            return .notNow
        }
        guard !pin.isBlocking else { return session.canLoseOwnLink && !record.transaction.isWatching ? .afterUnblocking : .notNow }
        guard pin.awaitedCount == 0 else { return .afterReplies }
        guard isBetweenReplies, !pin.isInTransaction else { return .notNow }
        guard record.link.silence != .all else { return .nowWithoutReply }
        return .now(suspending: session.state.protocolVersion == 2 ? record.standing.topics : [])
    }
}
