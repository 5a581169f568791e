/// Finds out whether a held client is still there, before its requests run. The end of its connection stands behind all that it has sent, so
/// the end is unseen while reading is paused.
///
///     due ──a master is back──▶ reading on ──the input ceases, or is more than a departed client leaves──▶ passed
///                                   └──the end comes──▶ the client has left
public struct DepartureCheck {
    /// More than the buffers of both kernels hold, by Linux's defaults.
    private static let leftBehindBytesMax = 16 << 20
    /// The rest would follow at once, since it waits only for room.
    private static let silenceMilliseconds = 100

    private var reading: (since: Int, bytesMax: Int)?

    public init() {}

    /// How many bytes of input may wait meanwhile.
    public var inputBytesMax: Int { reading?.bytesMax ?? 0 }

    /// Returns whether the client is there. Call it once a master is back, and then whenever input or time may have changed.
    ///
    /// - Parameter idleMilliseconds: the time since the last input.
    public mutating func hasPassed(inputBytes: Int, idleMilliseconds: Int, now: Int) -> Bool {
        guard let (since, bytesMax) = reading else {
            reading = (now, inputBytes + Self.leftBehindBytesMax)
            return false
        }
        return inputBytes > bytesMax || min(idleMilliseconds, now - since) >= Self.silenceMilliseconds
    }
}
