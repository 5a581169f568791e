/// Limits how many commands new clients may have in flight on a shared link while the size of their replies is unknown.
///
/// Everything after a command waits until its reply has been read, so new clients share one short queue. A single one may fill
/// it; many at a time get one command each. Their first replies decide the rest (``ReplySizes``). After recent large replies, new clients get
/// less and use separate links (``isCautious``).
///
/// Each loop has one.
public final class NewcomerWindow {
    /// The limit for one client while nobody else is waiting.
    public static let usualMax = 16
    /// The same after recent large replies.
    static let cautiousMax = 2
    /// Requests of all clients on a link from which on a new client may add only one.
    static let queueMax = 64
    /// How long the loop stays cautious after a large reply, in milliseconds.
    static let cautionMilliseconds = 30_000

    /// Commands that a new client may have in flight.
    public private(set) var size = usualMax
    /// Whether there was a recent large reply, so that new clients should not share links with known ones.
    public private(set) var isCautious = false
    private var cautiousUntil = 0

    /// Approximate bytes of replies that one client may have in flight on a shared link, estimated from its earlier replies.
    ///
    /// Redis closes a connection whose output exceeds `client-output-buffer-limit`, and the requests of all its clients are lost.
    /// So the limit is halved each time a link is lost with many requests in flight.
    public private(set) var awaitedBytesMax = usualAwaitedBytesMax
    static let usualAwaitedBytesMax = 1 << 20
    static let awaitedBytesMin = 64 << 10
    /// Milliseconds without such a loss until the limit is doubled again.
    static let recoveryMilliseconds = 600_000
    private var recoversAt = 0

    public init() {}

    /// Sets ``size`` for a link on which `count` requests are waiting.
    public func noteQueue(_ count: Int) {
        size = max(1, min(isCautious ? Self.cautiousMax : Self.usualMax, Self.queueMax &- count))
    }

    /// Notes that the server closed a shared link with many requests in flight at `now`, in milliseconds.
    public func lostBusyLink(now: Int) {
        sawLargeReply(now: now)
        awaitedBytesMax = max(Self.awaitedBytesMin, awaitedBytesMax / 2)
        recoversAt = now &+ Self.recoveryMilliseconds
    }

    /// Notes a large reply on a shared link at `now`, in milliseconds.
    public func sawLargeReply(now: Int) {
        cautiousUntil = now &+ Self.cautionMilliseconds
        isCautious = true
        size = min(size, Self.cautiousMax)
    }

    public func timePassed(now: Int) {
        if isCautious, now >= cautiousUntil { isCautious = false }
        guard awaitedBytesMax < Self.usualAwaitedBytesMax, now >= recoversAt else { return }
        awaitedBytesMax *= 2
        recoversAt = now &+ Self.recoveryMilliseconds
    }
}
