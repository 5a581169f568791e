import Forwarding

/// The sorted set that lists the markers of all instances in one database, so that they can be counted without a scan. It goes with its last
/// member. A member's score is a time by which its marker has expired.
struct MarkerIndex {
    /// A marker in use is listed again this often, because the index may have been evicted.
    static let renewalMilliseconds = 60_000
    static let listingReplyCount = 3
    private static let lifetimeMilliseconds = 2 * 3_600_000

    let key: String

    init(tag: String) { key = Marker(name: "index", tag: tag, database: 0).key }

    /// Returns the requests that list `marker`, and drop what crashed instances have left.
    func listing(_ marker: Marker, wallMilliseconds: Int) -> [UInt8] {
        let end = "\(wallMilliseconds + Self.lifetimeMilliseconds)"
        return OwnCommand.encode("ZADD", key, end, marker.key) + OwnCommand.encode("PEXPIREAT", key, end)
            + OwnCommand.encode("ZREMRANGEBYSCORE", key, "0", "\(wallMilliseconds)")
    }

    func removal(_ marker: Marker) -> [UInt8] { OwnCommand.encode("ZREM", key, marker.key) }
}
