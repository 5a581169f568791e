/// The key that every call of a script behind a standalone route declares, and that does not exist. Such a script may use any key of its route.
public enum AbsentKey {
    public static let suffix: [UInt8] = Array(":mastergate-absent".utf8)

    public static func matches(_ key: Span<UInt8>) -> Bool { key.withUnsafeBufferPointer { $0.suffix(suffix.count).elementsEqual(suffix) } }
}
