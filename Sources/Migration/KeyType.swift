/// The types that can be read and rebuilt by commands, as TYPE names them. Others move only as a dump.
package enum KeyType: String, Sendable {
    case string, list, set, zset, hash, stream

    /// Reads a whole value.
    package var read: KeyCommand {
        switch self {
        case .string: KeyCommand("GET")
        case .list: KeyCommand("LRANGE", options: ["0", "-1"])
        case .set: KeyCommand("SMEMBERS")
        case .zset: KeyCommand("ZRANGE", options: ["0", "-1", "WITHSCORES"])
        case .hash: KeyCommand("HGETALL")
        case .stream: KeyCommand("XINFO", "STREAM", options: ["FULL", "COUNT", "0"])
        }
    }
}
