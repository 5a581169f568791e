import Access
import Bytes
import HTTP1

/// The token of a client that uses Upstash's REST dialect: `Authorization: Bearer …`, or `?_token=…` for a client that cannot set
/// header fields, such as a browser's EventSource (RFC 6750, sections 2.1 and 2.3).
enum BearerToken {
    /// Returns the range of the token in `bytes`; nil if the request has none.
    static func place(_ head: RequestHead, in bytes: Span<UInt8>) -> Range<Int>? {
        if let value = head.authorization {
            let text = bytes.extracting(value)
            guard text.count > 7, ASCII.beginsIgnoringCase(text, with: "Bearer ") else { return nil }
            var start = value.lowerBound + 7
            while start < value.upperBound, bytes[start] == ASCII.space { start += 1 }
            return start..<value.upperBound
        }
        guard let question = ByteSearch.firstIndex(of: UInt8(ascii: "?"), in: bytes.extracting(head.target)) else { return nil }
        var start = head.target.lowerBound + question + 1
        while start < head.target.upperBound {
            let end = min(head.target.upperBound, ByteSearch.firstIndex(of: UInt8(ascii: "&"), in: bytes, from: start) ?? head.target.upperBound)
            if end - start > 7, bytes.extracting(start..<end).begins(with: "_token=") { return (start + 7)..<end }
            start = end + 1
        }
        return nil
    }

    /// Calls `body` with the token at `place`. In a query it may be percent-encoded, or stand as it is.
    static func withToken<Result>(
        at place: Range<Int>, of head: RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules, _ body: (Span<UInt8>) -> Result
    ) -> Result {
        let written: Span<UInt8> = bytes.extracting(place)
        guard head.authorization == nil, PercentDecoding.changes(written), rights(of: written, rules) == .none else { return body(written) }
        var decoded: [UInt8] = PercentDecoding.bytes(of: written)
        if rights(of: decoded.span, rules) == .none { decoded = QueryText.decoded(written) }
        return body(decoded.span)
    }

    /// Returns a token with the same rights as `user` and `password`; nil if these are not valid. This is the reply to `ACL
    /// RESTTOKEN`.
    static func token(user: Span<UInt8>, password: Span<UInt8>, _ rules: GatewayRules) -> [UInt8]? {
        guard let credentials = rules.credentials, credentials.verify(user: user, password: password) else { return nil }
        let pair: [UInt8] = [UInt8](user) + [UInt8(ascii: ":")] + [UInt8](password)
        var token: [UInt8] = []
        Base64.append(pair.span, to: &token)
        return token
    }

    enum Rights { case all, readOnly, none }

    static func rights(of token: Span<UInt8>, _ rules: GatewayRules) -> Rights { grant(of: token, rules).rights }

    /// Returns the rights of `token`, and its database if `http.tokens` names one. The time taken does not reveal which token was close.
    static func grant(of token: Span<UInt8>, _ rules: GatewayRules) -> (rights: Rights, database: Int?) {
        let place: Int? = rules.tokenPlaces.places(of: token).last
        let database: Int? = place.flatMap { rules.tokens[$0].database }
        if let credentials = rules.credentials, let shown = BasicCredentials(encoded: token),
            credentials.verify(user: shown.user.span, password: shown.password.span)
        {
            return (.all, database)
        }
        guard rules.asksForToken else { return (rules.credentials.map { $0.matches(token) ? .all : .none } ?? .all, database) }
        let isWhole = rules.token?.matches(token) ?? false
        let isReadOnly = rules.readOnlyToken?.matches(token) ?? false
        if isWhole { return (.all, database) }
        let isNamedReadOnly: Bool = place.map { rules.tokens[$0].isReadOnly } ?? false
        return (isReadOnly || isNamedReadOnly ? .readOnly : place != nil ? .all : .none, database)
    }
}
