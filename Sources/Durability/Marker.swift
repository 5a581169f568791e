import Bytes
import Forwarding

/// The key by which a link learns afterwards how far its writes have come. Its expiry time is a counter, which is replicated in order with
/// them: an odd number before each batch, and the next one after it.
///
/// A full server refuses SET and still runs LPOP. It accepts PEXPIREAT.
public struct Marker: Sendable, Equatable {
    private static let staticPrefix: StaticString = "__mastergate:"
    public static let prefix = "\(staticPrefix)"
    public static let removalReplyCount = 2
    /// The counter is the low bits of the time in milliseconds. The rest keeps it between 52 and 88 minutes ahead.
    private static let counterBits = 20
    private static let counterMask = 1 << counterBits - 1
    /// A key that has not been listed in the ``MarkerIndex`` for this long is made again, in milliseconds.
    static let freshMilliseconds = 1 << counterBits

    public let key: String
    public let tag: String
    public let database: Int

    /// - Parameter tag: puts the key into a slot of its node; empty outside a Redis Cluster.
    public init(name: String, tag: String, database: Int) {
        key = Self.prefix + (tag.isEmpty ? "" : "{\(tag)}") + name
        self.tag = tag
        self.database = database
    }

    static func isKey(_ key: Span<UInt8>) -> Bool { key.begins(with: staticPrefix) }

    static func time(of number: Int, wallMilliseconds: Int) -> Int { (wallMilliseconds >> counterBits + 4) << counterBits | number & counterMask }

    /// Returns the number that an expiry time stands for, which is none after `last`.
    static func number(of time: Int, last: Int) -> Int { last - (last &- time) & counterMask }

    /// Returns whether `time` was set after `other`. The counter wraps around.
    static func isLater(_ time: Int, than other: Int) -> Bool {
        guard time >> counterBits == other >> counterBits else { return time > other }
        return (1...counterMask / 2).contains((time &- other) & counterMask)
    }

    func creation(at time: Int) -> [UInt8] { OwnCommand.encode("SET", key, "1", "PXAT", "\(time)") }
    /// The last reply tells whether the key is gone. A time in the past needs no right to DEL.
    public var removal: [UInt8] { MarkerIndex(tag: tag).removal(self) + OwnCommand.encode("PEXPIREAT", key, "1") }

    /// A PEXPIREAT without its last 15 bytes, which are a time and a line end.
    var head: [UInt8] { OwnCommand.encode("PEXPIREAT", key, "\(Self.timeMin)").dropLast(15) }
    /// The same for a link that may have selected another database. A script's SELECT does not change that of its connection.
    var scriptedHead: [UInt8] {
        let script = "redis.call('SELECT', ARGV[1]) return redis.call('PEXPIREAT', KEYS[1], ARGV[2])"
        return OwnCommand.encode("EVAL", script, "1", key, "\(database)", "\(Self.timeMin)").dropLast(15)
    }

    /// All times have as many digits.
    static let timeMin = 1_000_000_000_000
}
