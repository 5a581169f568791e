import Bytes

/// The first bytes of a reply, held back until more of it arrives, so that a reply of usual size never reaches its client in part.
///
/// A client that has received part of a reply cannot be kept when the link is lost; one that has received nothing can.
public struct ReplyBeginning {
    private var held: [UInt8] = []
    /// The most that is held back.
    private static let bytesMax = 1024

    public var isEmpty: Bool { held.isEmpty }

    /// Holds `bytes` back if they are few enough. Returns whether it did.
    mutating func hold(_ bytes: Span<UInt8>, bytesMax: Int = bytesMax) -> Bool {
        guard bytes.count <= bytesMax else { return false }
        held.append(bytes)
        return true
    }

    /// Returns what was held back, followed by `bytes`, and holds nothing any longer.
    public mutating func joined(with bytes: UnsafeRawBufferPointer) -> [UInt8] {
        defer { held = [] }
        return held + bytes
    }
}
