import Access
import Bytes

/// The credentials of `Authorization: Basic …` (RFC 7617). `Access` decides whether they are valid.
public struct BasicCredentials: Equatable, Sendable {
    /// `user:password`, decoded.
    public let pair: [UInt8]
    private let colon: Int

    public var user: ArraySlice<UInt8> { pair[..<colon] }
    /// Everything after the first colon; it may contain more colons.
    public var password: ArraySlice<UInt8> { pair[(colon + 1)...] }

    /// Nil if `value`, from the Authorization field, has another scheme or is malformed.
    public init?(authorization value: Span<UInt8>) {
        guard value.count > 6, ASCII.equalsIgnoringCase(value.extracting(0..<5), "Basic"), value[5] == ASCII.space else { return nil }
        var start = 6
        while start < value.count, value[start] == ASCII.space { start &+= 1 }
        self.init(encoded: value.extracting(start..<value.count))
    }

    /// Nil if `text` is not the base64 of `user:password`, or if it decodes to the login of a token, which no user name can
    /// match.
    init?(encoded text: Span<UInt8>) {
        guard let pair = Base64.decode(text) else { return nil }
        self.init(pair: pair)
    }

    /// Nil if `pair` is not `user:password`, or the login of a token.
    init?(pair: [UInt8]) {
        guard !AccessToken.isToken(pair), let colon = ByteSearch.firstIndex(of: UInt8(ascii: ":"), in: pair.span) else { return nil }
        self.pair = pair
        self.colon = colon
    }

    /// Returns whether the gateway accepts them: they are its own, or a rule names them.
    func isAccepted(by rules: GatewayRules) -> Bool {
        rules.credentials?.verify(user: user.span, password: password.span) == true || rules.access.names(login: pair.span)
    }
}
