/// FNV-1a. Digests are stored at the target, so all processes and releases must arrive at the same ones.
enum Digest {
    static func of(_ text: String) -> UInt64 { of(Array(text.utf8)[...]) }

    static func of(_ bytes: ArraySlice<UInt8>, seed: UInt64 = 0xcbf2_9ce4_8422_2325) -> UInt64 {
        bytes.reduce(seed) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
    }

    /// Spreads each bit over all others, so that a part of the result can stand for the whole. This is the finaliser of SplitMix64.
    static func mixed(_ value: UInt64) -> UInt64 {
        let first = (value ^ value >> 30) &* 0xbf58_476d_1ce4_e5b9
        let second = (first ^ first >> 27) &* 0x94d0_49bb_1331_11eb
        return second ^ second >> 31
    }
}
