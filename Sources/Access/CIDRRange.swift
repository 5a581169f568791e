import Bytes

/// A block of addresses with a common prefix: `10.0.0.0/8`, `::/0`, or a single address.
///
/// Host bits beyond the mask (`10.0.0.1/8`) are an error that names the enclosing range: the intention is unclear, and an
/// allowlist must not guess. A range of IPv4-mapped IPv6 addresses (`::ffff:10.0.0.0/104`) becomes the IPv4 range, as a mapped
/// peer becomes an IPv4 peer (see ``IPAddress``). So `::/0` is all of IPv6 and nothing of IPv4; `0.0.0.0/0` is the reverse.
public struct CIDRRange: Hashable, Sendable, CustomStringConvertible {
    /// The lowest address of the range.
    public let base: IPAddress
    /// Number of leading bits that all addresses of the range share: 0 to 32, or to 128 for IPv6.
    public let prefixLength: Int

    /// Creates the range that contains only `address`.
    public init(_ address: IPAddress) {
        base = address
        prefixLength = address.family.bitCount
    }

    /// `base` must have no bits set beyond `prefixLength`.
    private init(base: IPAddress, prefixLength: Int) {
        self.base = base
        self.prefixLength = prefixLength
    }

    /// Parses `address/bits` or a single address.
    public init(parsing text: String) throws(CIDRError) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let first = parts.first, let address = IPAddress(String(first)) else { throw .notAnAddress }
        guard parts.count == 2 else {
            self.init(address)
            return
        }
        let isMapped = address.family == .v4 && first.utf8.contains(UInt8(ascii: ":"))
        let bitsMax = isMapped ? 128 : address.family.bitCount
        let bitsMin = isMapped ? 96 : 0
        guard let written = Self.prefix(parts[1]), written <= bitsMax else { throw .badPrefix(max: bitsMax) }
        guard written >= bitsMin else { throw .mappedPrefixTooShort }
        let prefix = written - bitsMin
        let base = address.masked(toPrefix: prefix)
        guard base == address else { throw .hostBits(range: "\(base)/\(prefix)") }
        self.init(base: base, prefixLength: prefix)
    }

    /// Returns whether `address` is in the range; always false for the other address family.
    public func contains(_ address: IPAddress) -> Bool {
        address.family == base.family && address.masked(toPrefix: prefixLength) == base
    }

    public func contains(_ other: CIDRRange) -> Bool { other.prefixLength >= prefixLength && contains(other.base) }

    /// All addresses of IPv4 and of IPv6.
    public static let everything: [CIDRRange] = ["0.0.0.0/0", "::/0"].compactMap { try? CIDRRange(parsing: $0) }
    /// The addresses of this machine alone.
    public static let loopback: [CIDRRange] = ["127.0.0.0/8", "::1"].compactMap { try? CIDRRange(parsing: $0) }

    /// The network that an address with zeros at its end probably stands for, such as 10.1.0.0/16; nil for any other address.
    public var likelyNetwork: CIDRRange? {
        let groupBytes: Int = base.family == .v4 ? 1 : 2
        let zeroGroups: Int = base.bytes.reversed().prefix { $0 == 0 }.count / groupBytes
        return zeroGroups == 0 ? nil : CIDRRange(base: base, prefixLength: base.family.bitCount - 8 * groupBytes * zeroGroups)
    }

    /// The first address behind the range; nil if there is none.
    var nextAddress: IPAddress? {
        guard prefixLength > 0 else { return nil }
        var bytes: [UInt8] = base.bytes
        var carry: Int = 0x80 >> ((prefixLength - 1) % 8)
        for index in (0...((prefixLength - 1) / 8)).reversed() {
            carry += Int(bytes[index])
            bytes[index] = UInt8(truncatingIfNeeded: carry)
            carry >>= 8
        }
        return carry == 0 ? IPAddress(bytes: bytes.span) : nil
    }

    /// The range as `address/bits`, or just the address of a single one.
    public var description: String {
        prefixLength == base.family.bitCount ? base.description : "\(base)/\(prefixLength)"
    }

    /// Parses one to three digits without a sign.
    private static func prefix(_ text: Substring) -> Int? {
        (1...3).contains(text.utf8.count) && text.utf8.allSatisfy(ASCII.isDigit) ? Int(text) : nil
    }
}

/// Why a text is not a range of addresses. The description completes a sentence that begins with the text.
public enum CIDRError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The part before the slash is neither an IPv4 nor an IPv6 address.
    case notAnAddress
    /// The part after the slash is not a number from 0 to `max`.
    case badPrefix(max: Int)
    /// An IPv4-mapped range that extends beyond the mapped addresses.
    case mappedPrefixTooShort
    /// Bits are set beyond the mask; `range` is the range that contains the address.
    case hostBits(range: String)

    public var description: String {
        switch self {
        case .notAnAddress: "is no address or range such as 10.0.0.0/8 or ::1"
        case .badPrefix(let max): "needs a number of bits from 0 to \(max) after the slash"
        case .mappedPrefixTooShort: "is IPv4-mapped and needs at least 96 bits after the slash"
        case .hostBits(let range): "has bits set beyond its mask; the range is \(range)"
        }
    }
}
