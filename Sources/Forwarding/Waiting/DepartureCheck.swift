/// Finds out whether a held client is still there, before its requests run. The end of its connection stands behind all that it has sent, so
/// the end is unseen while reading is paused.
///
///     due ──a master is back──▶ reading on ──the input ceases, lasts longer, or is more than a departed client leaves──▶ passed
///                                   └──the end comes──▶ the client has left
public struct DepartureCheck {
    /// More than the buffers of both kernels hold, by Linux's defaults.
    private static let leftBehindBytesMax = 40 << 20
    /// The rest would follow at once, since it waits only for room.
    private static let silenceMilliseconds = 100
    /// By then the rest has arrived, unless it is megabytes on a slow line. A client that never pauses waits this long.
    private static let deliveryMilliseconds = 500

    /// How many bytes of input may wait meanwhile; 0 until the check has begun.
    public private(set) var inputBytesMax = 0
    /// How much input there was at the last look, and since when.
    private var seen = (inputBytes: 0, since: 0)
    private var beganAt: Int = 0

    public init() {}

    /// Returns whether the client is there. Call it once a master is back, and then whenever input or time may have changed.
    ///
    /// - Parameter hasUnread: whether the kernel has input that a busy loop has not read yet.
    public mutating func hasPassed(inputBytes: Int, hasUnread: @autoclosure () -> Bool, now: Int) -> Bool {
        if inputBytesMax == 0 {
            inputBytesMax = inputBytes + Self.leftBehindBytesMax
            beganAt = now
            seen = (inputBytes, now)
        } else if inputBytes != seen.inputBytes {
            seen = (inputBytes, now)
        }
        let hasWaitedEnough: Bool = now - seen.since >= Self.silenceMilliseconds || now - beganAt >= Self.deliveryMilliseconds
        return inputBytes > inputBytesMax || hasWaitedEnough && !hasUnread()
    }
}
