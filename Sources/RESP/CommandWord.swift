import Bytes

/// A word that Redis interprets: a command's name, a subcommand or an option.
///
/// Redis compares such words as C strings (`strcasecmp`), which end at the first NUL: it reads `BLOCK\0x` as BLOCK. A word with a
/// byte outside 0x21 to 0x7E may therefore mean something else than it seems, and no honest client sends one.
public enum CommandWord {
    /// Returns whether every byte is visible ASCII, so that Redis reads the word as written.
    public static func isPlain(_ word: Span<UInt8>) -> Bool { VisibleASCII.isAll(word) }

    /// Returns whether Redis reads `word` as `expected`, ignoring case and anything after a NUL.
    public static func equals(_ word: Span<UInt8>, _ expected: StaticString) -> Bool {
        let count = expected.utf8CodeUnitCount
        guard word.count >= count, word.count == count || word[count] == 0 else { return false }
        return ASCII.equalsIgnoringCase(word.extracting(0..<count), expected)
    }

    /// Returns whether Redis reads `word` as `expected`, ignoring case and anything after a NUL.
    public static func equals(_ word: [UInt8], _ expected: StaticString) -> Bool { equals(word.span, expected) }
}

/// The channel on which sentinels announce themselves and the master.
public enum SentinelChannel {
    public static let hello: StaticString = "__sentinel__:hello"
}
