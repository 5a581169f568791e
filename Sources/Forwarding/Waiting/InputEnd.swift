/// What the kernel knows of the end of a client's input.
public struct InputEnd {
    /// Whether the client still reads its replies.
    public enum Reading: Sendable {
        /// No reply has been sent since the end, and none is due.
        case unasked
        case awaitsAcknowledgement
        case goesOn
        case over
    }

    /// How long ago the end has arrived; nil if that is unknown. A busy proxy notices the end late.
    public var ageMilliseconds: Int?
    /// How long after the client's last bytes it has arrived; 0 if that is unknown.
    public var gapMilliseconds: Int = 0
    public var isPlainTCP: Bool = false
    public var reading: Reading = .unasked

    public init() {}
}
