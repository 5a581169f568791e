import Bytes

/// What CLIENT INFO reports for a link without leftover state.
///
/// Source: https://redis.io/docs/latest/commands/client-list/
public struct CleanLink: Equatable, Sendable {
    /// The user that the link is authenticated as.
    public var user: [UInt8]
    public var state: SessionState
    /// Whether its handshake has sent READONLY.
    public var isForReplica: Bool

    public init(user: [UInt8], state: SessionState, isForReplica: Bool) {
        self.user = user
        self.state = state
        self.isForReplica = isForReplica
    }

    /// The most memory that Redis may hold for an unused link, in bytes.
    private static let memoryBytesMax = 8 << 20
    /// N is a normal client, U one over a Unix socket. Any other flag is state that a command left behind.
    private static let usualFlags = Set("NU".utf8)

    /// Returns the fields of `information`, a line of `key=value` words, that differ from the expected ones. Fields that an older
    /// Redis does not report are not checked.
    public func differences(from information: Span<UInt8>) -> [String] {
        var differences: [String] = []
        for field in [UInt8](information).split(separator: ASCII.space) {
            guard let equals = field.firstIndex(of: UInt8(ascii: "=")) else { continue }
            let (key, value) = (String(decoding: field[..<equals], as: UTF8.self), Array(field[(equals + 1)...].filter { $0 > ASCII.space }))
            if !isAsExpected(key, value) { differences.append(String(decoding: field.filter { $0 > ASCII.space && $0 < 0x7F }, as: UTF8.self)) }
        }
        return differences
    }

    private func isAsExpected(_ key: String, _ value: [UInt8]) -> Bool {
        switch key {
        case "user": value == user
        case "db": value == Array("\(state.database)".utf8)
        case "resp": value == Array("\(state.protocolVersion)".utf8)
        case "name": value == state.name
        case "flags": value.allSatisfy { Self.usualFlags.contains($0) || isForReplica && $0 == UInt8(ascii: "r") }
        // After a transaction Valkey reports 0. One that is open has the flag x.
        case "multi": value == Array("-1".utf8) || value == [ASCII.zero]
        case "redir": value == Array("-1".utf8)
        case "sub", "psub", "ssub", "watch", "multi-mem": value == [ASCII.zero]
        case "tot-mem": (Decimal.parse(value.span) ?? 0) <= Self.memoryBytesMax
        default: true
        }
    }
}
