/// The name of a command as typed, kept until its reply arrives, when it becomes the key in the JSON object. Names of usual
/// length are stored without allocating.
public struct CommandLabel: Sendable, Equatable {
    static let bytesMax = 24

    private var words: (UInt64, UInt64, UInt64) = (0, 0, 0)
    /// Length of the name; `.max` if it is too long to be stored here.
    private var byteCount: UInt8 = 0

    /// Whether the name is known to have only letters, so that no format has to escape it.
    private(set) var hasOnlyLetters = false

    public init() {}

    @inline(__always) public init(_ name: Span<UInt8>) {
        guard name.count <= Self.bytesMax else {
            byteCount = .max
            return
        }
        byteCount = UInt8(truncatingIfNeeded: name.count)
        // The processor stalls when it loads a word that was just stored in pieces.
        if name.count <= 8 {
            var word: UInt64 = 0
            var highest: UInt8 = 0
            for index in name.indices.reversed() {
                word = word &<< 8 | UInt64(name[index])
                highest = max(highest, (name[index] | 0x20) &- UInt8(ascii: "a"))
            }
            hasOnlyLetters = highest < 26
            words.0 = word.littleEndian
            return
        }
        withUnsafeMutableBytes(of: &words) { target in name.withUnsafeBytes { target.copyMemory(from: $0) } }
    }

    /// Whether the name was too long to be stored here.
    var isTooLong: Bool { byteCount == .max }

    /// Calls `body` with the name, which must not be too long.
    func withSpan<Result: ~Copyable>(_ body: (Span<UInt8>) -> Result) -> Result {
        withUnsafeBytes(of: words) { body(UnsafeRawBufferPointer(rebasing: $0.prefix(Int(byteCount))).bindMemory(to: UInt8.self).span) }
    }

    public static func == (left: CommandLabel, right: CommandLabel) -> Bool {
        left.byteCount == right.byteCount && left.words == right.words
    }
}
