import Bytes

/// The bytes of a password. Printing, dumping or interpolating it reveals neither the bytes nor their number.
public struct Secret: Sendable, Equatable {
    /// The text that replaces a secret wherever one is printed.
    public static let mask = "********"

    private let bytes: [UInt8]

    public init(_ bytes: [UInt8]) { self.bytes = bytes }

    public init(utf8 text: String) { bytes = Array(text.utf8) }

    public var isEmpty: Bool { bytes.isEmpty }

    /// The bytes themselves, for code that must send them. Not for logs, errors or replies.
    public var revealedBytes: [UInt8] { bytes }

    /// The lines that are not empty, each a secret of its own.
    public var lines: [Secret] {
        bytes.split(separator: ASCII.lineFeed).map { Array($0.last == ASCII.carriageReturn ? $0.dropLast() : $0) }.filter { !$0.isEmpty }.map(
            Secret.init)
    }

    /// Returns whether `candidate` is this secret. The time taken depends only on the candidate's length.
    public func matches(_ candidate: Span<UInt8>) -> Bool {
        ConstantTimeComparison.isEqual(candidate, to: bytes)
    }

    public static func == (left: Secret, right: Secret) -> Bool { left.matches(right.bytes.span) }
}

extension Secret: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var description: String { Self.mask }
    public var debugDescription: String { Self.mask }
    public var customMirror: Mirror { Mirror(self, children: []) }
}
