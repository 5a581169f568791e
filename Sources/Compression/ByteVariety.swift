/// Recognizes what is compressed or encrypted already, at a cost that does not depend on its length.
enum ByteVariety {
    private static let sampleCount: Int = 16
    private static let sampleBytes: Int = 32
    /// 512 random bytes have 221 different values, with a standard deviation of 4.5. Text has fewer than 130.
    private static let valuesMin: Int = 205

    /// Returns whether samples from all over `bytes` have about as many different values as random ones.
    static func isRandom(_ bytes: UnsafeRawBufferPointer) -> Bool {
        let distance: Int = bytes.count / sampleCount
        guard distance >= sampleBytes else { return false }
        var isSeen: InlineArray<256, UInt8> = InlineArray(repeating: 0)
        for sample in 0..<sampleCount {
            for offset in 0..<sampleBytes {
                isSeen[Int(bytes[sample &* distance &+ offset])] = 1
            }
        }
        return isSeen.indices.reduce(0) { $0 &+ Int(isSeen[$1]) } >= valuesMin
    }
}
