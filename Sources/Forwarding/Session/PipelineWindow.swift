/// How many requests a client may have in flight, and whether their replies should be kept away from other clients.
public struct PipelineWindow {
    /// How many times as many commands may be in flight on own links as on a shared one.
    private static let ownFactor: Int = 16
    /// A router takes a run whole, even if all of it must wait. So it is asked for room again after this many requests.
    static var plannedRunMax: Int { 256 }
    private static let smallRepliesUntilShared: Int8 = 32
    private static let liftedMark: Int8 = -1
    /// More requests than the buffers of a connection hold.
    private static let liftedMax: Int = 1 << 24

    var sizes: ReplySizes
    /// Replies to wait for until the client may use the shared link again, or ``liftedMark``.
    private var largeCountdown: Int8 = 0

    init(isProven: Bool) { sizes = ReplySizes(areKnown: isProven) }

    /// Whether recent replies were so large or so many that the next ones should not hold up other clients.
    public var expectsLargeReplies: Bool { largeCountdown > 0 }
    /// Whether the client has no limit, and stays on the link that it has; see ``Departure``.
    var isLifted: Bool { largeCountdown == Self.liftedMark }

    /// Returns whether the replies have proved to be of usual size, so that others may wait behind the client's pipelines.
    @inline(__always) func isProven(_ rules: SessionRules) -> Bool {
        !sizes.isEmpty && sizes.window(bytesMax: rules.newcomers.awaitedBytesMax) > NewcomerWindow.usualMax
    }

    /// Returns the most requests that may be in flight on the shared link, or at the router.
    @inline(__always) func sharedMax(_ rules: SessionRules, _ binding: Binding) -> Int {
        if largeCountdown != 0, isLifted || binding.isPlanned {
            return ownMax(rules)
        }
        let count = min(rules.inFlightMax, sizes.window(bytesMax: rules.newcomers.awaitedBytesMax))
        return sizes.areKnown ? count : min(count, isProven(rules) ? 2 * NewcomerWindow.usualMax : rules.newcomers.size)
    }

    /// Returns the same for own links.
    func ownMax(_ rules: SessionRules) -> Int {
        isLifted ? Self.liftedMax : min(rules.inFlightMax * Self.ownFactor, sizes.window(bytesMax: ReplySizes.apartBytesMax))
    }

    public mutating func lift() { largeCountdown = Self.liftedMark }
    public mutating func sawLargeReply() { largeCountdown = isLifted ? Self.liftedMark : Self.smallRepliesUntilShared }
    public mutating func forgetLargeReplies() { largeCountdown = min(largeCountdown, 0) }

    /// Notes `count` replies from the own link or the router.
    public mutating func repliesArrivedApart(_ count: Int) { largeCountdown -= Int8(min(count, Int(max(largeCountdown, 0)))) }

    /// Notes bytes of replies on the own link, and those that pass unread.
    public mutating func replyBytesPassed(_ count: Int) { sizes.add(bytes: count, completed: 0) }
}
