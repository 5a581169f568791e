extension RequestHead {
    /// Whether a proxy has passed the request on, and names its client in any of the usual fields.
    public var isForwarded: Bool { signs.contains(.forwarded) }

    /// Whether a proxy has passed the request on, with or without the name of its client.
    public var isRelayed: Bool { !signs.isDisjoint(with: [.forwarded, .relayed]) }

    /// Whether the request has a field that browsers send and libraries do not.
    public var isSurelyFromBrowser: Bool { !signs.isDisjoint(with: [.browserAgent, .fetchSite, .referrer]) }

    /// Whether a browser does not say which page has sent the request. Any page can cause that at a plain address other than loopback.
    public var hidesPage: Bool { signs.subtracting([.forwarded, .relayed, .element]) == .browserAgent && origin == nil }

    /// Whether the browser tells what each request is for. It does so over HTTPS and at loopback.
    public var hasFetchMetadata: Bool { signs.contains(.fetchSite) }
    public var hasReferrer: Bool { signs.contains(.referrer) }

    /// Whether a page asks as it can without a script of its own origin: another one without CORS, or this one for a link or an image.
    public var isForElement: Bool { isOfOtherOrigin ? origin == nil : signs.isSuperset(of: [.ownPage, .element]) }

    /// Returns whether a browser may have sent the request. Some libraries state an origin or a purpose too.
    ///
    /// Source: https://www.w3.org/TR/fetch-metadata/
    public func isFromBrowser(in bytes: Span<UInt8>) -> Bool {
        origin != nil || isSurelyFromBrowser || field("sec-fetch-mode", in: bytes) != nil || field("sec-fetch-dest", in: bytes) != nil
    }
}
