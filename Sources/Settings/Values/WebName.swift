import Bytes

/// Validates host names and web origins that are compared with what clients send.
enum WebName {
    /// Returns whether `text` is a valid `Host`: a name, an address, or an IPv6 address in brackets, with an optional port.
    static func isHost(_ text: String) -> Bool {
        guard let endpoint = Endpoint(text, defaultPort: 80), !endpoint.host.isEmpty else { return false }
        // An IPv6 address must be in brackets there and cannot have a zone.
        if endpoint.host.utf8.contains(UInt8(ascii: ":")) { return text.hasPrefix("[") && endpoint.address != nil }
        return endpoint.host.utf8.allSatisfy { isLetterOrDigit($0) || [UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_")].contains($0) }
    }

    /// Returns whether `text` is an origin as sent by browsers (`https://example.org`, `http://localhost:3000`), or `*` for all.
    static func isOrigin(_ text: String) -> Bool {
        if text == "*" { return true }
        guard let separator = text.firstRange(of: "://") else { return false }
        let scheme = text[..<separator.lowerBound].utf8
        guard let first = scheme.first, isLetterOrDigit(first), !ASCII.isDigit(first) else { return false }
        let isScheme = scheme.allSatisfy { isLetterOrDigit($0) || [UInt8(ascii: "+"), UInt8(ascii: "-"), UInt8(ascii: ".")].contains($0) }
        return isScheme && isHost(String(text[separator.upperBound...]))
    }

    /// Returns `origin` as a browser sends it, without the default port of its scheme; nil if it has no such port.
    static func withoutDefaultPort(_ origin: String) -> String? {
        let isDefault: Bool = [("http://", ":80"), ("https://", ":443")].contains { origin.lowercased().hasPrefix($0) && origin.hasSuffix($1) }
        return isDefault ? origin.lastIndex(of: ":").map { String(origin[..<$0]) } : nil
    }

    private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        ASCII.isDigit(byte) || (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte | 0x20)
    }
}
