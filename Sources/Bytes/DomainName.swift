/// The spellings of one host name: letter case and a final dot make no difference (RFC 1034, section 3.1).
public enum DomainName {
    /// Returns the spelling by which names are compared. DNS must get the name as it is written, because a final dot turns off search domains.
    public static func canonical(_ name: String) -> String {
        let bytes: [UInt8] = name.utf8.map(ASCII.lowercased)
        return String(decoding: bytes.prefix(countWithoutFinalDot(bytes.span)), as: UTF8.self)
    }

    @inlinable public static func countWithoutFinalDot(_ name: Span<UInt8>) -> Int {
        name.count > 1 && name[name.count - 1] == UInt8(ascii: ".") ? name.count - 1 : name.count
    }
}
