/// Decides which commands a mirror or a fault gets, without a system call. Not for secrets.
///
/// The generator is SplitMix64.
public struct Dice {
    /// Frequencies are in millionths.
    public static let sides = 1_000_000
    private var state: UInt64?

    public init() {}

    /// Returns a number from 0 to 999,999.
    public mutating func draw() -> Int {
        var mixed = (state ?? .random(in: .min ... .max)) &+ 0x9E37_79B9_7F4A_7C15
        state = mixed
        mixed = (mixed ^ mixed >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return Int((mixed ^ mixed >> 31) % UInt64(Self.sides))
    }
}
