import Bytes

/// A parsed request target (RFC 9112, section 3.2): the path up to the first `?`, and the query after it.
struct RequestTarget {
    /// The path, as offsets into the target's bytes.
    let path: Range<Int>
    /// The query without its question marks and without a fragment, which no client should send; empty if there is none.
    let query: Range<Int>

    /// Nil unless `target` is a path or a URL of this server.
    @inline(always) init?(_ target: Span<UInt8>) {
        // A target that consisted only of the base path is empty by now.
        guard let start = target.count == 0 ? 0 : Self.pathStart(of: target) else { return nil }
        let questionMark = ByteSearch.firstIndex(of: UInt8(ascii: "?"), in: target, from: start) ?? target.count
        path = start..<questionMark
        guard questionMark < target.count else {
            query = questionMark..<questionMark
            return
        }
        var queryStart = questionMark
        while queryStart < target.count, target[queryStart] == UInt8(ascii: "?") { queryStart &+= 1 }
        query = queryStart..<(ByteSearch.firstIndex(of: UInt8(ascii: "#"), in: target, from: queryStart) ?? target.count)
    }

    private static func pathStart(of target: Span<UInt8>) -> Int? {
        guard target.count > 0 else { return nil }
        // An asterisk counts as an empty path.
        if target[0] == UInt8(ascii: "/") { return 0 }
        if target.spells("*") { return 1 }
        return authority(of: target)?.upperBound
    }

    /// Returns the range of the authority in a target in absolute form (RFC 9112, section 3.2.2); nil for any other form.
    @inline(never) static func authority(of target: Span<UInt8>) -> Range<Int>? {
        guard target.count > 0, target[0] != UInt8(ascii: "/") else { return nil }
        let scheme: StaticString = ASCII.beginsIgnoringCase(target, with: "https") ? "https://" : "http://"
        guard ASCII.beginsIgnoringCase(target, with: scheme) else { return nil }
        let authorityStart: Int = scheme.utf8CodeUnitCount
        var authority: Int = authorityStart
        while authority < target.count, target[authority] != UInt8(ascii: "/"), target[authority] != UInt8(ascii: "?") { authority &+= 1 }
        return authority > authorityStart ? authorityStart..<authority : nil
    }
}
