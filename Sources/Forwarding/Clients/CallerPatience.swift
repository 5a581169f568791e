/// How long a write waits for a master if its library times out by default, and keeps the connection. A write that waited longer would run
/// although its caller has given up, or has sent it again.
enum CallerPatience {
    /// The default timeouts in milliseconds, by the beginning of LIB-NAME.
    private static let timeouts: [(name: String, milliseconds: Int)] = [
        // `SyncTimeout` in DefaultOptionsProvider.cs. NRedisStack puts its own name on the connections of StackExchange.Redis.
        ("SE.Redis", 5000), ("NRedisStack", 5000),
        // `DEFAULT_RESPONSE_TIMEOUT` in redis/src/client.rs, and in glide-core.
        ("redis-rs", 500), ("Glide", 250),
    ]
    /// Redisson sends no name. Its timeout is `timeout` in BaseConfig.java.
    static let ofRedisson: Int = patience(within: 3000)
    /// Longer than the time between two looks at a waiting client.
    private static let marginMillisecondsMin: Int = 75

    /// Returns nil for a library that waits, or closes its connection.
    static func milliseconds(name: [UInt8], version: [UInt8]) -> Int? {
        let isBeforeTimeouts: Bool = name.starts(with: "redis-rs".utf8) && version.starts(with: "0.".utf8)
        return isBeforeTimeouts ? nil : timeouts.first { name.starts(with: $0.name.utf8) }.map { patience(within: $0.milliseconds) }
    }

    /// The error must reach the caller while it still waits.
    private static func patience(within timeout: Int) -> Int { timeout - max(timeout / 10, marginMillisecondsMin) }
}
