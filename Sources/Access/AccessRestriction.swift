/// The keys, channels and databases that a client may use.
public struct AccessRestriction: Sendable, Equatable {
    /// Glob patterns of the allowed keys; nil for every key.
    public internal(set) var keyPatterns: [[UInt8]]?
    /// Glob patterns of the allowed channels; nil for every channel.
    public internal(set) var channelPatterns: [[UInt8]]?
    /// The allowed databases; nil for every database.
    public internal(set) var databases: [Int]?
    /// Whether the database is only selected, as by a URL. Then only commands that name another one are refused, and no others that could reach one.
    public internal(set) var onlySelectsDatabase = false

    /// Whether there is no restriction.
    public var isNone: Bool { keyPatterns == nil && databases == nil && channelPatterns == nil }
    /// Whether the client must be kept to its keys or databases.
    public var restrictsData: Bool { keyPatterns != nil || databases != nil && !onlySelectsDatabase }

    public func allows(database: Int) -> Bool { databases.map { $0.contains(database) } ?? true }

    /// Returns whether the channel may be used. A pattern of channels must be one of the allowed patterns itself, as in Redis's ACLs.
    ///
    /// Source: https://redis.io/docs/latest/operate/oss_and_stack/management/security/acl/ (channel permissions)
    public func allows(channel: Span<UInt8>, isPattern: Bool) -> Bool {
        guard let channelPatterns else { return true }
        guard isPattern else { return channelPatterns.contains { GlobPattern.matches($0.span, channel) } }
        return channelPatterns.contains([UInt8](channel))
    }

    public func allows(key: Span<UInt8>) -> Bool {
        guard let keyPatterns else { return true }
        return keyPatterns.contains { GlobPattern.matches($0.span, key) }
    }
}
