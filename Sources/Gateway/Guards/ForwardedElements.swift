import Bytes
import HTTP1

/// Parses the addresses in the header fields with which proxies name their clients.
enum ForwardedElements {
    /// Appends the address in the `for=` of each element of `value`, a `Forwarded` field (RFC 7239, section 4). It is nil for an
    /// element that names none, hides it (`unknown`, `_name`) or cannot be parsed.
    static func append(_ value: Span<UInt8>, to chain: inout [IPAddress?]) {
        var scan = Scan(rest: [UInt8](value)[...])
        while scan.skipToElement() {
            guard let element = scan.element() else {
                // After a syntax error, the next elements cannot be told apart.
                chain.append(nil)
                return
            }
            chain.append(element.flatMap { address($0.span) })
        }
    }

    /// Appends the addresses of a plain list, as in `X-Forwarded-For`; nil for entries that are not addresses.
    static func append(list value: Span<UInt8>, to chain: inout [IPAddress?]) {
        value.forEachPart(separatedBy: UInt8(ascii: ",")) { part in
            let text: Span<UInt8> = part.extracting(FieldSyntax.trimmed(part.indices, in: part))
            // Some proxies quote an address with a port here too.
            let isQuoted: Bool = text.count >= 2 && text[0] == Scan.quote && text[text.count - 1] == Scan.quote
            let bare: Span<UInt8> = isQuoted ? text.extracting(1..<(text.count - 1)) : text
            if !bare.isEmpty { chain.append(address(bare)) }
        }
    }

    /// Parses an address with optional brackets and port.
    private static func address(_ text: Span<UInt8>) -> IPAddress? {
        guard text.count > 0, text.count <= 64, VisibleASCII.isAll(text) else { return nil }
        var host = text
        if text[0] == UInt8(ascii: "[") {
            guard let end = ByteSearch.firstIndex(of: UInt8(ascii: "]"), in: text), isPort(text.extracting((end + 1)..<text.count)) else {
                return nil
            }
            host = text.extracting(1..<end)
        } else if let colon = ByteSearch.firstIndex(of: UInt8(ascii: ":"), in: text), isPort(text.extracting(colon..<text.count)) {
            host = text.extracting(0..<colon)
        }
        return IPAddress(host.withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) })
    }

    /// Returns whether `text` is empty or a colon and a port, which may be hidden as well (`:_name`).
    private static func isPort(_ text: Span<UInt8>) -> Bool {
        guard text.count > 0 else { return true }
        guard text[0] == UInt8(ascii: ":"), text.count > 1 else { return false }
        return text[1] == UInt8(ascii: "_") || text.indices.dropFirst().allSatisfy { ASCII.isDigit(text[$0]) }
    }

    /// A cursor in the value of a `Forwarded` field.
    private struct Scan {
        static let quote = UInt8(ascii: "\"")

        var rest: ArraySlice<UInt8>

        mutating func take(_ byte: UInt8) -> Bool {
            guard rest.first == byte else { return false }
            rest.removeFirst()
            return true
        }

        /// Skips blanks and empty elements. Returns whether an element follows.
        mutating func skipToElement() -> Bool {
            rest = rest.drop { FieldSyntax.isBlank($0) || $0 == UInt8(ascii: ",") }
            return !rest.isEmpty
        }

        /// Reads the pairs up to the next comma or the end. Returns the value of `for`, if there is one; nil if the element is
        /// malformed.
        mutating func element() -> [UInt8]?? {
            var found: [UInt8]?
            while true {
                rest = rest.drop(while: FieldSyntax.isBlank)
                if let next = rest.first, next != UInt8(ascii: ";"), next != UInt8(ascii: ",") {
                    let name = token()
                    guard !name.isEmpty, take(UInt8(ascii: "=")), let value = value() else { return nil }
                    if ASCII.equalsIgnoringCase(name, "for") {
                        // RFC 7239, section 4: each parameter at most once.
                        guard found == nil else { return nil }
                        found = value
                    }
                }
                rest = rest.drop(while: FieldSyntax.isBlank)
                if rest.isEmpty || rest.first == UInt8(ascii: ",") { return .some(found) }
                guard take(UInt8(ascii: ";")) else { return nil }
            }
        }

        /// Reads a token, or a quoted string without its quotes and escapes (RFC 9110, section 5.6.4); nil for an unterminated
        /// string. Colons and brackets should be quoted, but are accepted without quotes, because many proxies omit them.
        private mutating func value() -> [UInt8]? {
            guard take(Self.quote) else { return token() }
            var value: [UInt8] = []
            while !take(Self.quote) {
                _ = take(UInt8(ascii: "\\"))
                guard let byte = rest.popFirst() else { return nil }
                value.append(byte)
            }
            return value
        }

        private mutating func token() -> [UInt8] {
            let token: ArraySlice<UInt8> = rest.prefix { !FieldSyntax.isBlank($0) && !",;=\"".utf8.contains($0) }
            rest = rest[token.endIndex...]
            return Array(token)
        }
    }
}
