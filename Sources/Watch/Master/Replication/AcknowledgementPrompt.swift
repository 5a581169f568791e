import RESP

/// The write that makes a following WAIT ask the replicas at once: from Redis 7.2 on, WAIT concerns only the writes of its own connection.
///
/// The key is set and removed in one piece, so that no client sees it. A full master takes it only from a script that declares so.
struct AcknowledgementPrompt {
    private enum Way { case commands, script, none }

    /// How long until a way that was refused is tried again.
    private static let retrialMilliseconds = 2000
    private static let script = "#!lua flags=allow-oom\nredis.call('SET', KEYS[1], 1, 'PX', 60000) return redis.call('PEXPIRE', KEYS[1], 0)"

    private var way = Way.commands
    private var retrialAt = 0

    /// Returns the commands for the next round; none if the master takes no write now.
    mutating func commands(key: String, now: Int) -> [[String]] {
        if now >= retrialAt { way = .commands }
        switch way {
        case .commands: return [["SET", key, "1", "PX", "60000"], ["PEXPIRE", key, "0"]]
        case .script: return [["EVAL", Self.script, "1", key]]
        case .none: return []
        }
    }

    mutating func answered(_ reply: ReplyValue, now: Int) {
        guard reply.errorText != nil else { return }
        way = way == .commands && reply.errorCode == .outOfMemory ? .script : .none
        retrialAt = now + Self.retrialMilliseconds
    }
}
