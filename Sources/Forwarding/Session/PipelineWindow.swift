/// How many requests a client may have in flight, and whether their replies should be kept away from other clients.
public struct PipelineWindow {
    /// How many times as many commands may be in flight on own links as on a shared one.
    private static let ownFactor: Int = 16
    private static let smallRepliesUntilShared: UInt8 = 32

    var sizes: ReplySizes
    /// Replies to wait for until the client may use the shared link again.
    private var largeCountdown: UInt8 = 0

    init(isProven: Bool) { sizes = ReplySizes(areKnown: isProven) }

    /// Whether recent replies were so large or so many that the next ones should not hold up other clients.
    public var expectsLargeReplies: Bool { largeCountdown > 0 }

    /// Returns whether the replies have proved to be of usual size, so that others may wait behind the client's pipelines.
    @inline(__always) func isProven(_ rules: SessionRules) -> Bool {
        !sizes.isEmpty && sizes.window(bytesMax: rules.newcomers.awaitedBytesMax) > NewcomerWindow.usualMax
    }

    /// Returns the most requests that may be in flight on the shared link, or at the router.
    @inline(__always) func sharedMax(_ rules: SessionRules, _ binding: Binding) -> Int {
        if expectsLargeReplies, binding.isPlanned {
            return ownMax(rules)
        }
        let count = min(rules.inFlightMax, sizes.window(bytesMax: rules.newcomers.awaitedBytesMax))
        return sizes.areKnown ? count : min(count, isProven(rules) ? 2 * NewcomerWindow.usualMax : rules.newcomers.size)
    }

    /// Returns the same for own links.
    func ownMax(_ rules: SessionRules) -> Int { min(rules.inFlightMax * Self.ownFactor, sizes.window(bytesMax: ReplySizes.apartBytesMax)) }

    public mutating func sawLargeReply() { largeCountdown = Self.smallRepliesUntilShared }
    public mutating func forgetLargeReplies() { largeCountdown = 0 }

    /// Notes `count` replies from the own link or the router.
    public mutating func repliesArrivedApart(_ count: Int) { largeCountdown -= UInt8(min(count, Int(largeCountdown))) }

    /// Notes bytes of replies on the own link, and those that pass unread.
    public mutating func replyBytesPassed(_ count: Int) { sizes.add(bytes: count, completed: 0) }
}
