import Bytes
import HTTP1

/// The host that a request names.
public enum HostName {
    /// Returns the range of the server's name in a request. In a target in absolute form, the name there takes precedence over
    /// `Host` (RFC 9112, section 3.2.2). Nil if there is none; empty if user information precedes it, so that no name matches.
    static func place(_ head: RequestHead, in bytes: Span<UInt8>) -> Range<Int>? {
        let target = bytes.extracting(head.target)
        guard let authority = RequestTarget.authority(of: target) else { return head.host }
        let start = head.target.lowerBound + authority.lowerBound
        let hasUser = ByteSearch.firstIndex(of: UInt8(ascii: "@"), in: target.extracting(authority)) != nil
        return start..<(hasUser ? start : head.target.lowerBound + authority.upperBound)
    }

    /// Returns whether `host`, with or without a port, is one of `names`, which may have a port as well.
    public static func isNamed(_ host: Span<UInt8>, among names: [[UInt8]]) -> Bool {
        let bare: Span<UInt8> = host.extracting(0..<bareCount(host))
        let port: Span<UInt8> = host.extracting(droppingFirst: countWithoutPort(host))
        for name in names where ASCII.equalsIgnoringCase(name.span.extracting(0..<bareCount(name.span)), bare) {
            let wanted: Span<UInt8> = name.span.extracting(droppingFirst: countWithoutPort(name.span))
            if wanted.isEmpty || wanted.isEqual(to: port) { return true }
        }
        return false
    }

    /// Returns the length of `host` without its port and a final dot.
    static func bareCount(_ host: Span<UInt8>) -> Int { DomainName.countWithoutFinalDot(host.extracting(0..<countWithoutPort(host))) }

    /// Returns whether `host` is a name that nobody else can point at this machine through the DNS: an address, or `localhost`
    /// and names below it.
    ///
    /// - Parameter allowsOneLabel: whether to accept names without a dot, such as those of containers, which only the local
    ///   network resolves. Not for browsers: a search domain or a neighbour may resolve them to a stranger's page.
    static func isLocal(_ host: Span<UInt8>, allowsOneLabel: @autoclosure () -> Bool) -> Bool {
        let bare = host.extracting(0..<countWithoutPort(host))
        guard bare.count > 0 else { return false }
        if bare[0] == UInt8(ascii: "[") {
            guard bare.count > 2, bare[bare.count - 1] == UInt8(ascii: "]") else { return false }
            return isAddress(bare.extracting(1..<(bare.count - 1)))
        }
        let end = DomainName.countWithoutFinalDot(bare)
        guard let dot = ByteSearch.firstIndex(of: UInt8(ascii: "."), in: bare.extracting(0..<end)) else {
            let name = bare.extracting(0..<end)
            return ASCII.equalsIgnoringCase(name, "localhost") || (ByteSearch.firstIndex(of: UInt8(ascii: ":"), in: name) == nil && allowsOneLabel())
        }
        let suffix: StaticString = ".localhost"
        let length = suffix.utf8CodeUnitCount
        if end > length, dot > 0, ASCII.equalsIgnoringCase(bare.extracting((end - length)..<end), suffix) { return true }
        return isAddress(bare)
    }

    /// Does the same for clients on other machines, which also know the names of a Kubernetes cluster and of private networks.
    public static func isPrivate(_ host: Span<UInt8>, allowsOneLabel: Bool) -> Bool {
        if isLocal(host, allowsOneLabel: allowsOneLabel) { return true }
        let name = host.extracting(0..<bareCount(host))
        return privateSuffixes.contains { ASCII.equalsIgnoringCase(name.extracting(last: $0.utf8CodeUnitCount), $0) }
    }

    /// ICANN reserves `.internal`.
    private static let privateSuffixes: [StaticString] = [".svc", ".cluster.local", ".internal"]

    private static func isAddress(_ text: Span<UInt8>) -> Bool {
        // Most addresses have this form, which is parsed without allocating.
        if isDottedAddress(text) { return true }
        return IPAddress(text.withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }) != nil
    }

    /// Returns whether `text` consists of four numbers from 0 to 255 with dots between them.
    private static func isDottedAddress(_ text: Span<UInt8>) -> Bool {
        guard text.count >= 7, text.count <= 15 else { return false }
        var (dots, digits, value) = (0, 0, 0)
        for index in 0..<text.count {
            if ASCII.isDigit(text[index]) {
                digits += 1
                value = value * 10 + Int(text[index] - ASCII.zero)
                guard digits <= 3, value <= 255 else { return false }
            } else {
                guard text[index] == UInt8(ascii: "."), digits > 0 else { return false }
                dots += 1
                (digits, value) = (0, 0)
            }
        }
        return dots == 3 && digits > 0
    }

    /// Returns the length of `host` without its port: digits after the last colon. The colons of an IPv6 address are in brackets.
    private static func countWithoutPort(_ host: Span<UInt8>) -> Int {
        var end = host.count
        while end > 0, ASCII.isDigit(host[end - 1]) { end -= 1 }
        return end > 0 && host[end - 1] == UInt8(ascii: ":") ? end - 1 : host.count
    }
}
