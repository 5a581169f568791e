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
}

extension ClientSession {
    /// Returns the chance for the client's own link.
    public func loginChance(isBetweenReplies: Bool) -> LoginChance {
        guard let box = pinBox else { return isBetweenReplies ? .now() : .notNow }
        // The client may have logged in unseen, and must not get the rights of the proxy's user back.
        guard box.session.tie != .irreplaceable, !box.session.isEnding, box.failure == nil else { return .notNow }
        if isEndless { return canLoseOwnLink && isBetweenReplies ? .onNewLink : .notNow }
        guard !isMidRequest, !box.session.skipsNextReply, !box.session.asksForTransaction, !box.lacksTopics else { return .notNow }
        if isBlocking { return canLoseOwnLink && !box.session.isWatching ? .afterUnblocking : .notNow }
        guard ownAwaitedCount == 0 else { return .afterReplies }
        guard isBetweenReplies, !box.session.isInTransaction else { return .notNow }
        if box.session.isSilent { return .nowWithoutReply }
        return .now(suspending: state.protocolVersion == 2 ? box.link.topics : [])
    }
}
