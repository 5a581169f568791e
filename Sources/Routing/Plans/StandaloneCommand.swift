import Bytes

/// The commands for which a ``StandaloneServer`` needs more than other names for their keys.
public enum StandaloneCommand: Sendable {
    case eval, evalByDigest, function, script
    /// KEYS and SCAN.
    case listing
    case size, randomKey, flush
    case select, move, copy

    private static let names: [(StaticString, StandaloneCommand)] = [
        ("EVALSHA", .evalByDigest), ("EVALSHA_RO", .evalByDigest), ("EVAL", .eval), ("EVAL_RO", .eval), ("FCALL", .function), ("FCALL_RO", .function),
        ("SCRIPT", .script), ("KEYS", .listing), ("SCAN", .listing), ("DBSIZE", .size), ("RANDOMKEY", .randomKey), ("FLUSHDB", .flush),
        ("FLUSHALL", .flush), ("SELECT", .select), ("MOVE", .move), ("COPY", .copy),
    ]

    public init?(_ name: Span<UInt8>) {
        guard let known = Self.names.first(where: { ASCII.equalsIgnoringCase(name, $0.0) }) else { return nil }
        self = known.1
    }
}
