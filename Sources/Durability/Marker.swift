import Bytes
import Forwarding

/// The key by which a link learns afterwards how far its writes have come. Its expiry time is a counter, which is replicated in order with
/// them: an odd number before each batch, and the next one after it.
///
/// A full server refuses SET and still runs LPOP. It accepts PEXPIREAT.
public struct Marker: Sendable, Equatable {
    public static let prefix = "__mastergate:"
    /// The counter is the low bits of the time in milliseconds. The rest keeps it between 52 and 88 minutes ahead.
    private static let counterBits = 20
    private static let counterMask = 1 << counterBits - 1
    /// A key that has not been used for this long is made again, in milliseconds.
    static let freshMilliseconds = 1 << counterBits

    public let key: String
    public let database: Int

    /// - Parameter tag: puts the key into a slot of its node; empty outside a Redis Cluster.
    public init(name: String, tag: String, database: Int) {
        (key, self.database) = (Self.prefix + (tag.isEmpty ? "" : "{\(tag)}") + name, database)
    }

    static func time(of number: Int, wallMilliseconds: Int) -> Int { (wallMilliseconds >> counterBits + 4) << counterBits | number & counterMask }

    /// Returns the number that an expiry time stands for, which is none after `last`.
    static func number(of time: Int, last: Int) -> Int { last - (last &- time) & counterMask }

    func creation(at time: Int) -> [UInt8] { OwnCommand.encode("SET", key, "1", "PXAT", "\(time)") }
    var removal: [UInt8] { OwnCommand.encode("DEL", key) }

    /// A PEXPIREAT without its last 15 bytes, which are a time and a line end.
    var head: [UInt8] { OwnCommand.encode("PEXPIREAT", key, "\(Self.timeMin)").dropLast(15) }
    /// The same two for a link that may have selected another database. A script's SELECT does not change that of its connection.
    var scriptedHead: [UInt8] { scripted("'PEXPIREAT', KEYS[1], ARGV[2]", "\(Self.timeMin)").dropLast(15) }
    var scriptedRemoval: [UInt8] { scripted("'DEL', KEYS[1]", "") }

    private func scripted(_ call: String, _ argument: String) -> [UInt8] {
        OwnCommand.encode("EVAL", "redis.call('SELECT', ARGV[1]) return redis.call(\(call))", "1", key, "\(database)", argument)
    }

    /// All times have as many digits.
    static let timeMin = 1_000_000_000_000
}
