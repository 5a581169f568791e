/// What a browser may do with a body that it shows as a page of this server. Anybody may have stored it, so it never runs a script.
enum StoredPage: Equatable {
    case none
    /// The browser does not tell what a request is for, so the page must not speak for this origin.
    case selfContained
    /// Its requests are those of this origin, and ``GatewayRules/onlyReads(for:)`` keeps them to reads.
    case withLinkedFiles

    /// The value of `Content-Security-Policy`.
    var policy: StaticString {
        switch self {
        case .none: "sandbox; default-src 'none'"
        case .selfContained: "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:; font-src data:"
        case .withLinkedFiles:
            "sandbox allow-same-origin; default-src 'none'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; font-src 'self' data:; media-src 'self'"
        }
    }
}
