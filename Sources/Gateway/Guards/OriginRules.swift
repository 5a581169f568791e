import Bytes
import HTTP1

/// The web pages that may use the server, by their origin: `https://example.org`, `http://localhost:3000`. Pages of this server
/// itself always may.
/// Source: https://fetch.spec.whatwg.org/#http-cors-protocol
public struct OriginRules: Sendable, Equatable {
    public let allowsAll: Bool
    private let origins: [[UInt8]]

    /// - Parameter origins: origins as browsers send them, in any case; `*` for all.
    public init(_ origins: [String]) {
        allowsAll = origins.contains("*")
        // Browsers send origins in lower case, and compare the response byte by byte.
        self.origins = origins.filter { $0 != "*" }.map { $0.utf8.map(ASCII.lowercased) }
    }

    /// Whether only pages of this server itself are allowed.
    public var isEmpty: Bool { !allowsAll && origins.isEmpty }

    /// Stands in for the number of a listed origin whose page loads a resource without CORS.
    static let embeddingNumber: UInt16 = .max

    /// Returns the number of an allowed origin, starting from 1; 0 for any other. It takes less memory than the origin itself.
    func number(of origin: Span<UInt8>) -> UInt16 {
        for (index, allowed) in origins.enumerated() where ASCII.equalsIgnoringCase(allowed.span, origin) { return UInt16(clamping: index + 1) }
        return 0
    }

    /// Returns the origin with that number, as browsers write it; nil if there is none.
    func name(_ number: UInt16) -> [UInt8]? { number > 0 && Int(number) <= origins.count ? origins[Int(number) - 1] : nil }

    public func allows(_ origin: Span<UInt8>) -> Bool { allowsAll || number(of: origin) > 0 }

    /// Returns whether a request comes from a page that is not allowed. Clients other than browsers don't mention pages.
    ///
    /// Browsers send a page's origin with every request except those for resources loaded without a script. For these, only `Referer`
    /// names it. Without a name, a foreign page is allowed only if all pages are.
    ///
    /// - Parameter servesElements: whether a listed page may load such resources. ``GatewayRules/onlyReads(for:)`` keeps it to reads.
    public func refuse(_ head: RequestHead, in bytes: Span<UInt8>, servesElements: Bool = true) -> Bool {
        guard let origin = head.origin else {
            guard !allowsAll, !(servesElements && listsReferrer(of: head, in: bytes)) else { return false }
            return head.isOfOtherOrigin || refusesReferrer(head, in: bytes)
        }
        let name = bytes.extracting(origin)
        if allows(name) { return false }
        return head.isOfOtherOrigin || !Self.isOwn(name, host: bytes.extracting(HostName.place(head, in: bytes) ?? 0..<0))
    }

    /// Returns whether `Referer` names a page of a listed origin.
    @inline(never) func listsReferrer(of head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        Self.referringOrigin(of: head, in: bytes).map { number(of: bytes.extracting($0)) > 0 } ?? false
    }

    /// Returns whether a browser that gives only the address of the page names one that is not allowed.
    private func refusesReferrer(_ head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        guard !head.hasFetchMetadata, let origin = Self.referringOrigin(of: head, in: bytes) else { return false }
        return !Self.isOwn(bytes.extracting(origin), host: bytes.extracting(HostName.place(head, in: bytes) ?? 0..<0))
            && !allows(bytes.extracting(origin))
    }

    private static func referringOrigin(of head: RequestHead, in bytes: Span<UInt8>) -> Range<Int>? {
        guard let page = head.field("referer", in: bytes), !page.isEmpty else { return nil }
        var end = page.lowerBound
        var slashCount = 0
        while end < page.upperBound {
            if bytes[end] == UInt8(ascii: "/") { slashCount += 1 }
            if slashCount == 3 { break }
            end += 1
        }
        return page.lowerBound..<end
    }

    /// Returns whether a page of `origin` may open a WebSocket: it is allowed by name, or is a page of this server, which the
    /// client calls `host`.
    func allowsWebSocket(_ origin: Span<UInt8>, host: Span<UInt8>) -> Bool { allows(origin) || Self.isOwn(origin, host: host) }

    /// Returns whether `origin` is that of this server, which the client calls `host`. A proxy in front may terminate TLS, so
    /// both schemes match.
    private static func isOwn(_ origin: Span<UInt8>, host: Span<UInt8>) -> Bool {
        guard host.count > 0 else { return false }
        let scheme: StaticString = ASCII.beginsIgnoringCase(origin, with: "https") ? "https://" : "http://"
        let authority: Span<UInt8> = origin.extracting(droppingFirst: scheme.utf8CodeUnitCount)
        return ASCII.beginsIgnoringCase(origin, with: scheme) && ASCII.equalsIgnoringCase(authority, host)
    }
}
