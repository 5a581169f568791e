/// Limits on requests. The defaults are Redis's own where it has one.
public struct RESPLimits: Sendable, Equatable {
    /// Largest bulk string in bytes (`proto-max-bulk-len`).
    public var bulkBytesMax: Int
    /// Most arguments in one command.
    public var argumentCountMax: Int
    /// Longest inline command and longest header line in bytes (`PROTO_INLINE_MAX_SIZE`).
    public var inlineBytesMax: Int
    /// Largest bulk string in bytes from a client that is not yet authenticated. Redis allows 16 KiB.
    public var unauthenticatedBulkBytesMax: Int

    /// For requests that have passed the configured limits already.
    public static var checkedBefore: RESPLimits { RESPLimits(bulkBytesMax: .max / 4, argumentCountMax: .max / 4) }

    public init(
        bulkBytesMax: Int = 512 << 20, argumentCountMax: Int = Int(Int32.max), inlineBytesMax: Int = 64 << 10,
        unauthenticatedBulkBytesMax: Int = 16 << 10
    ) {
        self.bulkBytesMax = bulkBytesMax
        self.argumentCountMax = argumentCountMax
        self.inlineBytesMax = inlineBytesMax
        self.unauthenticatedBulkBytesMax = unauthenticatedBulkBytesMax
    }
}
