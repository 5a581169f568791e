/// Finds the places of a secret in a list of any length.
///
/// The hash has a key that only this process knows, so nobody can choose a guess that lands near a secret. A hit is confirmed in constant time.
public struct SecretTable: Sendable {
    private struct Entry {
        let secret: Secret
        var places: [Int]
    }

    private var buckets: [Int: [Entry]] = [:]

    /// - Parameter secrets: nil at a place without one.
    public init(_ secrets: [Secret?]) {
        for case (let place, let secret?) in secrets.enumerated() {
            let bytes: [UInt8] = secret.revealedBytes
            let hash: Int = Self.hash(bytes.span)
            if let index = buckets[hash]?.firstIndex(where: { $0.secret == secret }) {
                buckets[hash]?[index].places.append(place)
            } else {
                buckets[hash, default: []].append(Entry(secret: secret, places: [place]))
            }
        }
    }

    /// Returns them in rising order.
    public func places(of candidate: Span<UInt8>) -> [Int] {
        guard !buckets.isEmpty, let bucket = buckets[Self.hash(candidate)] else { return [] }
        for entry in bucket where ConstantTimeComparison.isEqual(candidate, toKnownLength: entry.secret.revealedBytes) { return entry.places }
        return []
    }

    private static func hash(_ bytes: Span<UInt8>) -> Int {
        var hasher: Hasher = Hasher()
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }
}
