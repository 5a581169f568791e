/// Notices a client that waits to write while the proxy waits for the client to read.
public struct OutputStall {
    private static let patienceMilliseconds: Int = 30_000

    private var unsentBytes: Int = .max
    private var progressAt: Int = 0

    public init() {}

    /// Returns whether the client has read nothing for too long.
    public mutating func isOverdue(unsentBytes present: Int, now: Int) -> Bool {
        if present < unsentBytes {
            progressAt = now
        }
        unsentBytes = present
        return now - progressAt > Self.patienceMilliseconds
    }
}
