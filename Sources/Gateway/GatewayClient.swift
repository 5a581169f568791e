import Access
import Bytes
import HTTP1
import RESP

/// The client that sends commands, as far as the rules depend on it.
public struct GatewayClient: Sendable {
    /// Nil over a Unix socket, if no rule needs the address, or if the proxies hide it.
    public private(set) var address: IPAddress?
    private let isAddressKnown: Bool
    /// A second possible address, if two header fields disagree. The client then has only the rights that both addresses have.
    private(set) var otherAddress: IPAddress??
    /// `user:password` as shown by the client, or a token of `http.tokens` (``AccessToken``); empty if it has shown none.
    let login: [UInt8]
    /// A hash of it.
    public var loginHash: UInt64 { login.withUnsafeBytes { SipHash.hash($0).0 } }
    /// The user name in ``login``, valid or not; nil if there is none.
    var user: [UInt8]? { AccessToken.isToken(login) ? nil : login.firstIndex(of: UInt8(ascii: ":")).map { Array(login[..<$0]) } }
    /// The refusal of commands that may change something; nil if they are allowed.
    private(set) var writeRefusal: GatewayAnswer?
    let hasReadOnlyToken: Bool

    /// - Parameters:
    ///   - peer: the address that connected; nil over a Unix socket, or if no rule needs it.
    ///   - keepsLogin: whether to keep the login even if no rule needs it at present.
    init(
        _ head: RequestHead, in bytes: Span<UInt8>, peer: IPAddress?, _ rules: GatewayRules, rights: BearerToken.Rights = .all,
        isMethodBound: Bool = true, keepsLogin: Bool = false
    ) {
        (address, otherAddress) = (peer, nil)
        isAddressKnown = rules.asksForPeer
        hasReadOnlyToken = rights == .readOnly
        if !rules.trustedProxies.isEmpty { (address, otherAddress) = ClientAddress.of(head, in: bytes, peer: peer, rules) }
        login =
            if !keepsLogin, !rules.access.asksForLogins, rules.tokens.isEmpty {
                []
            } else if let value = head.authorization, let basic = BasicCredentials(authorization: bytes.extracting(value)) {
                basic.pair
            } else if let place = BearerToken.place(head, in: bytes) {
                AccessToken.login(of: bytes.extracting(place))
            } else {
                []
            }
        if isMethodBound, rules.isReadOnlyGet, head.method == .get || head.method == .head { writeRefusal = .readOnlyMethod }
        if rights == .readOnly { writeRefusal = .readOnlyToken }
    }

    /// Returns whether a new request with this login would be accepted. After a change of passwords or tokens, it may not be.
    public func isAccepted(by rules: GatewayRules) -> Bool {
        guard rules.credentials != nil || rules.asksForToken else { return true }
        if AccessToken.isToken(login) { return BearerToken.rights(of: login.span.extracting(droppingFirst: 1), rules) != .none }
        return BasicCredentials(pair: login)?.isAccepted(by: rules) ?? false
    }

    /// Returns this client with the address `peer`, if no rule needed its address when it connected.
    public func connected(from peer: IPAddress?) -> GatewayClient {
        guard !isAddressKnown else { return self }
        var client = self
        client.address = peer
        return client
    }
}

/// The client of a command that may last long, kept so that later rules apply to it too.
public final class CommandSender: Sendable, Equatable {
    public let client: GatewayClient

    init(_ client: GatewayClient) { self.client = client }

    public static func == (left: CommandSender, right: CommandSender) -> Bool { left === right }
}

/// The commands open to clients that may only read.
enum ReadingCommand {
    private static let harmless: [StaticString] = ["PING", "ECHO", "TIME", "INFO", "SUBSCRIBE", "PSUBSCRIBE", "UNSUBSCRIBE", "PUNSUBSCRIBE"]

    /// Each of these has a single row in the command table, but some of their subcommands change something.
    private static let changing: [StaticString] = ["FT.CONFIG", "FT.CURSOR"]

    static func isNamed(_ name: Span<UInt8>, _ second: Span<UInt8>) -> Bool {
        if CommandTable.standard.traits(of: name, second: second).isReadOnly { return !changing.contains { ASCII.equalsIgnoringCase(name, $0) } }
        return harmless.contains { ASCII.equalsIgnoringCase(name, $0) }
    }
}
