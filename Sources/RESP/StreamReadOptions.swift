/// The options of XREAD and XREADGROUP, which precede the keys. Source: https://redis.io/docs/latest/commands/xreadgroup/
public enum StreamReadOptions {
    /// Returns how many values follow the option `word`; 0 for an unknown one. Nil for STREAMS, after which the keys follow.
    public static func valueCount(of word: Span<UInt8>) -> Int? {
        if CommandWord.equals(word, "STREAMS") { return nil }
        if CommandWord.equals(word, "GROUP") { return 2 }
        for other in ["COUNT", "BLOCK", "CLAIM"] as [StaticString] where CommandWord.equals(word, other) { return 1 }
        return 0
    }
}
