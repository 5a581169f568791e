/// Tells from the handshake of a new link whether the master may have restarted before the watch has noticed. Pure: it receives the time.
///
/// The watch's connection can be dead for a second without a sign, and a link that opens meanwhile would write to a master that is
/// then replaced. A restarted master has gone back in its stream, has no replica, and has ended every link.
package struct RestartSigns {
    /// What a master says of its stream in reply to ROLE.
    package struct Stream: Sendable, Equatable {
        package let offset: UInt64
        package let hasReplica: Bool
    }

    /// When the first link was lost since one has settled, in monotonic milliseconds.
    private var lostAt: Int?

    package init() {}

    package mutating func linkLost(now: Int) { lostAt = lostAt ?? now }

    /// Notes that the watch has let the loop go on, and so answers for all earlier losses.
    package mutating func routeOpened() { lostAt = nil }

    /// Returns whether the watch must check the master before the link is used.
    ///
    /// - Parameters:
    ///   - stream: nil if the link's user may not ask for it.
    ///   - knownOffset: what the master had reached before the link was opened; 0 if nothing is to be checked.
    ///   - hasLinkFrom: whether another link is open that was opened by that time.
    package mutating func linkSettled(at stream: Stream?, knownOffset: UInt64, hasLinkFrom: (Int) -> Bool) -> Bool {
        let hasLostAllLinks: Bool = lostAt.take().map { !hasLinkFrom($0) } ?? false
        guard knownOffset > 0 else { return false }
        guard let stream else { return hasLostAllLinks }
        // The known offset lacks the last writes, so a fresh snapshot can be beyond it.
        return stream.offset < knownOffset || hasLostAllLinks && !stream.hasReplica
    }
}
