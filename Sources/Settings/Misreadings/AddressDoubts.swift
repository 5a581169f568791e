import Access
import Bytes

/// Finds the hosts that cannot exist, and the names and ranges that no client or server can match.
enum AddressDoubts {
    /// - Parameter host: empty for a Unix socket.
    static func aboutServer(_ host: String) -> String? {
        guard !host.isEmpty, !host.contains(":"), IPAddress(host) == nil else { return nil }
        if let doubt: String = TextDoubts.aboutKeyword(host) ?? TextDoubts.aboutVariable(in: host) ?? TextDoubts.aboutSeparators(in: host) {
            return doubt
        }
        let reading: String = "\(QuotedText.message(host)) is read as the name of a host"
        if UInt16(host) != nil { return "\(reading). A port needs its host, as in 127.0.0.1:\(host)" }
        return isPossibleName(host) ? nil : "\(reading), but no host can have that name. Write a name such as redis.example, or an address"
    }

    static func aboutHostField(_ text: String) -> String? {
        let shown: String = QuotedText.message(text)
        if let doubt: String = TextDoubts.aboutKeyword(text) { return doubt }
        guard WebName.isHost(text), let named = Endpoint(text, defaultPort: 0), named.address != nil || isPossibleName(named.host) else {
            return "\(shown) is read as one name, which no request can have. Write each name in full, such as ops.example, "
                + "without a wildcard, a scheme or a path"
        }
        guard [80, 443].contains(named.port) else { return nil }
        return
            "\(shown) matches only requests that name the port, and clients leave out a default port. Write \(text.dropLast(":\(named.port)".count))"
    }

    static func aboutOrigin(_ text: String) -> String? {
        guard let separator: Range<String.Index> = text.firstRange(of: "://") else { return nil }
        let reading: String = "\(QuotedText.message(text)) is read as the origin of a web page"
        let place = String(text[separator.upperBound...])
        if let scheme: String = ["ws": "http", "wss": "https"][text[..<separator.lowerBound].lowercased()] {
            return "\(reading), but a page that opens a WebSocket has an origin such as \(scheme)://\(place). Write the origin of the page"
        }
        guard let named = Endpoint(place, defaultPort: 0), named.address == nil, !isPossibleName(named.host) else { return nil }
        return "\(reading), but no host can have that name. Write each origin in full, such as https://app.example"
    }

    static func aboutServerName(_ text: String) -> String? {
        guard IPAddress(text) == nil, text.contains(where: ":/, ".contains) else { return nil }
        return "\(QuotedText.message(text)) is read as one name, which no certificate can have. Write one host name, without a scheme or a port"
    }

    static func aboutRange(_ text: String) -> String? {
        guard !text.contains("/"), let range = try? CIDRRange(parsing: text), let network: CIDRRange = range.likelyNetwork else { return nil }
        return "\(range) is one address. Write \(network) for the network, or \(range)/\(range.prefixLength) for that address"
    }

    static func aboutZone(_ text: String) -> String? {
        let reading: String = "\(QuotedText.message(text)) is read as the name of one zone"
        if text.contains(where: ",;".contains) { return "\(reading). Write a single zone or range" }
        let start: Substring = text.prefix { $0.isNumber || $0 == "." }
        let looksLikeAddress: Bool = start.contains(".") || text.contains("::") || IPAddress(String(text.prefix { $0 != "/" })) != nil
        do {
            _ = try CIDRRange(parsing: text)
            return aboutRange(text)
        } catch {
            return looksLikeAddress ? "\(reading), because it \(error). Write a range such as 10.1.0.0/16" : nil
        }
    }

    /// The last label of a name is never a number (RFC 1123, section 2.1).
    private static func isPossibleName(_ host: String) -> Bool {
        let labels: [Substring] = DomainName.canonical(host).split(separator: ".", omittingEmptySubsequences: false)
        let endsInNumber: Bool = labels.last?.utf8.allSatisfy(ASCII.isDigit) ?? false
        return WebName.isHost(host) && !labels.contains(where: \.isEmpty) && !endsInNumber
    }
}
