import Bytes

/// Parses the addresses in the header fields with which proxies name their clients.
enum ForwardedElements {
    /// Appends the address in the `for=` of each element of `value`, a `Forwarded` field (RFC 7239, section 4). It is nil for an
    /// element that names none, hides it (`unknown`, `_name`) or cannot be parsed.
    static func append(_ value: Span<UInt8>, to chain: inout [IPAddress?]) {
        var scan = Scan(value)
        while scan.skipBlanks(), !scan.isAtEnd {
            if scan.take(UInt8(ascii: ",")) { continue }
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
        var start = 0
        while start <= value.count {
            let end = ByteSearch.firstIndex(of: UInt8(ascii: ","), in: value, from: start) ?? value.count
            var (first, last) = (start, end)
            while first < last, Scan.isBlank(value[first]) { first += 1 }
            while last > first, Scan.isBlank(value[last - 1]) { last -= 1 }
            // Some proxies quote an address with a port here too.
            if last - first >= 2, value[first] == Scan.quote, value[last - 1] == Scan.quote { (first, last) = (first + 1, last - 1) }
            if first < last { chain.append(address(value.extracting(first..<last))) }
            start = end + 1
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
        for index in 1..<text.count where !ASCII.isDigit(text[index]) && text[1] != UInt8(ascii: "_") { return false }
        return true
    }

    /// A cursor in the value of a `Forwarded` field.
    private struct Scan {
        static let quote = UInt8(ascii: "\"")

        private var text: [UInt8] = []
        private var place = 0

        init(_ value: Span<UInt8>) { text.append(value) }

        var isAtEnd: Bool { place >= text.count }

        /// Skips blanks; always returns true.
        mutating func skipBlanks() -> Bool {
            while !isAtEnd, Self.isBlank(text[place]) { place += 1 }
            return true
        }

        mutating func take(_ byte: UInt8) -> Bool {
            guard !isAtEnd, text[place] == byte else { return false }
            place += 1
            return true
        }

        /// Reads the pairs up to the next comma or the end. Returns the value of `for`, if there is one; nil if the element is
        /// malformed.
        mutating func element() -> [UInt8]?? {
            var found: [UInt8]?
            while true {
                _ = skipBlanks()
                if !isAtEnd, text[place] != UInt8(ascii: ";"), text[place] != UInt8(ascii: ",") {
                    let name = token()
                    guard !name.isEmpty, take(UInt8(ascii: "=")), let value = value() else { return nil }
                    if ASCII.equalsIgnoringCase(name, "for") {
                        // RFC 7239, section 4: each parameter at most once.
                        guard found == nil else { return nil }
                        found = value
                    }
                }
                _ = skipBlanks()
                if isAtEnd || text[place] == UInt8(ascii: ",") { return .some(found) }
                guard take(UInt8(ascii: ";")) else { return nil }
            }
        }

        /// Reads a token, or a quoted string without its quotes and escapes (RFC 9110, section 5.6.4); nil for an unterminated
        /// string. Colons and brackets should be quoted, but are accepted without quotes, because many proxies omit them.
        private mutating func value() -> [UInt8]? {
            guard take(Self.quote) else { return token() }
            var value: [UInt8] = []
            while !isAtEnd {
                if take(Self.quote) { return value }
                if take(UInt8(ascii: "\\")), isAtEnd { return nil }
                value.append(text[place])
                place += 1
            }
            return nil
        }

        private mutating func token() -> [UInt8] {
            let start = place
            while !isAtEnd, !Self.endsToken(text[place]) { place += 1 }
            return Array(text[start..<place])
        }

        private static func endsToken(_ byte: UInt8) -> Bool {
            isBlank(byte) || byte == UInt8(ascii: ",") || byte == UInt8(ascii: ";") || byte == UInt8(ascii: "=") || byte == quote
        }

        static func isBlank(_ byte: UInt8) -> Bool { byte == ASCII.space || byte == 0x09 }
    }
}
