/// A hash for tables in which a collision costs no more than an entry. It is several times as fast as ``SipHash``, and proves nothing.
public enum QuickHash {
    @inline(__always) public static func hash(_ bytes: Span<UInt8>, seed: UInt64) -> UInt64 {
        let count = bytes.count
        var hash = seed ^ 0x9E37_79B9_7F4A_7C15
        func mix(_ first: UInt64, _ second: UInt64) {
            let product = (first ^ seed ^ 0xFF51_AFD7_ED55_8CCD).multipliedFullWidth(by: second ^ hash)
            hash = product.high ^ product.low
        }
        func word(_ offset: Int) -> UInt64 { bytes.bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self) }
        if count >= 8 {
            var index = 0
            while index &+ 16 < count {
                mix(word(index), word(index &+ 8))
                index &+= 16
            }
            // The last words may overlap with earlier ones.
            mix(word(max(0, count &- 16)), word(count &- 8))
        } else {
            var short: UInt64 = 0
            for index in 0..<count { short = short &<< 8 | UInt64(bytes[index]) }
            mix(short, 0)
        }
        mix(UInt64(truncatingIfNeeded: count), 0)
        return hash
    }
}
