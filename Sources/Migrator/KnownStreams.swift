import Servers

/// The source's streams. Their groups change without a report, so all are copied again whenever a command for groups has run.
struct KnownStreams {
    private static let countMax = 50_000
    private static let silentCommands = [
        "xreadgroup", "xack", "xackdel", "xdelex", "xnack", "xclaim", "xautoclaim", "xsetid", "xcfgset", "xgroup|create", "xgroup|setid",
        "xgroup|destroy", "xgroup|createconsumer", "xgroup|delconsumer", "config|resetstat",
    ]

    private var keys: [Int: Set<Key>] = [:]
    private var count = 0
    private var hasOverflowed = false
    private var statistics: [String]

    init(_ fields: ServerInformation) { statistics = fields.statistics(of: Self.silentCommands) }

    mutating func note(_ key: Key, in database: Int, isStream: Bool) {
        if count > 0, keys[database]?.remove(key) != nil { count -= 1 }
        guard isStream else { return }
        guard count < Self.countMax else {
            hasOverflowed = true
            return
        }
        keys[database, default: []].insert(key)
        count += 1
    }

    /// Returns the streams that may have changed since ``takeOutdated(_:)``, by database.
    func outdated(_ fields: ServerInformation) throws -> [Int: Set<Key>] {
        guard fields.statistics(of: Self.silentCommands) != statistics else { return [:] }
        guard !hasOverflowed else {
            throw Obstacle("the source has more than \(Self.countMax) streams, and consumer groups at work; stop the consumers for the migration")
        }
        return keys
    }

    mutating func takeOutdated(_ fields: ServerInformation) throws -> [Int: Set<Key>] {
        defer { statistics = fields.statistics(of: Self.silentCommands) }
        return try outdated(fields)
    }
}
