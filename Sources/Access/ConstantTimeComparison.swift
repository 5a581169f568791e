/// Comparison whose duration reveals nothing about the expected bytes.
enum ConstantTimeComparison {
    /// Returns whether `candidate` equals `expected`.
    ///
    /// Every byte of the candidate is compared, whatever the result so far, against the expected bytes used as a ring. The time
    /// therefore depends only on the candidate's length, which its sender knows anyway. A difference in length enters the result
    /// like a difference in a byte.
    @inline(never)
    static func isEqual(_ candidate: Span<UInt8>, to expected: [UInt8]) -> Bool {
        // If nothing is expected, one zero byte keeps the index valid. The lengths differ unless the candidate is empty too.
        let ring = expected.isEmpty ? [0] : expected
        var difference = UInt(bitPattern: candidate.count ^ expected.count)
        var position = 0
        for index in 0..<candidate.count {
            difference |= UInt(candidate[index] ^ ring[position])
            // Wrap around without a branch: the mask is all ones before the ring's end and zero at it.
            let next = position &+ 1
            position = next & ((next &- ring.count) >> (Int.bitWidth - 1))
        }
        return difference == 0
    }

    /// Does the same, many bytes at a time, where the length of `expected` is no secret from the candidate's sender.
    @inline(never)
    static func isEqual(_ candidate: Span<UInt8>, toKnownLength expected: [UInt8]) -> Bool {
        guard candidate.count == expected.count else { return false }
        var difference: UInt8 = 0
        // With checks of bounds, the compiler would not vectorize the loop.
        let known: Span<UInt8> = expected.span
        for index in candidate.indices {
            difference |= candidate[unchecked: index] ^ known[unchecked: index]
        }
        return difference == 0
    }
}
