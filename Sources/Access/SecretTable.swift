/// Finds the places of a secret in a list of any length.
///
/// The hash has a key that only this process knows, so nobody can choose a guess that lands near a secret. A hit is confirmed in constant time.
public struct SecretTable: Sendable {
    private struct Entry {
        let secret: Secret
        let hash: Int
        var places: [Int]
    }

    private var entries: [Entry] = []
    /// Indices of entries, by open addressing. At least half of the slots are free, and their number is a power of two.
    private var slots: [Int?]

    /// - Parameter secrets: nil at a place without one.
    public init(_ secrets: [Secret?]) {
        slots = Array(repeating: nil, count: 2 << (Int.bitWidth - secrets.count.leadingZeroBitCount))
        for case (let place, let secret?) in secrets.enumerated() {
            let bytes: [UInt8] = secret.revealedBytes
            let hash: Int = Self.hash(bytes.span)
            let slot: Int = slot(of: bytes.span, hash)
            if let index = slots[slot] {
                entries[index].places.append(place)
            } else {
                slots[slot] = entries.count
                entries.append(Entry(secret: secret, hash: hash, places: [place]))
            }
        }
    }

    /// Returns them in rising order.
    public func places(of candidate: Span<UInt8>) -> [Int] {
        guard !entries.isEmpty, let index = slots[slot(of: candidate, Self.hash(candidate))] else { return [] }
        return entries[index].places
    }

    /// Returns the slot that has `candidate`, or else a free one.
    private func slot(of candidate: Span<UInt8>, _ hash: Int) -> Int {
        var slot: Int = hash & (slots.count - 1)
        while let index = slots[slot] {
            if entries[index].hash == hash, ConstantTimeComparison.isEqual(candidate, toKnownLength: entries[index].secret.revealedBytes) { break }
            slot = (slot + 1) & (slots.count - 1)
        }
        return slot
    }

    private static func hash(_ bytes: Span<UInt8>) -> Int {
        var hasher: Hasher = Hasher()
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }
}
