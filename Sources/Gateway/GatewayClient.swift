import Access
import Bytes
import HTTP1
import RESP

/// The client that sends commands, as far as the rules depend on it.
public struct GatewayClient: Sendable {
    /// It has no IP address over a Unix socket, if no rule needs one, or if the proxies hide it.
    public private(set) var address: ClientAddress
    private let isAddressKnown: Bool
    /// `user:password`, or a token (``AccessToken``); empty if the client has shown none.
    let login: [UInt8]
    /// A hash of it.
    public var loginHash: UInt64 { login.withUnsafeBytes { SipHash.hash($0).0 } }
    /// The address to which a rate applies.
    public var ip: IPAddress? { address.source.ip }
    /// The user name in ``login``, valid or not; nil if there is none.
    var user: [UInt8]? { AccessToken.isToken(login) ? nil : login.firstIndex(of: UInt8(ascii: ":")).map { Array(login[..<$0]) } }
    /// The refusal of commands that may change something; nil if they are allowed.
    private(set) var writeRefusal: GatewayAnswer?
    let hasReadOnlyToken: Bool

    /// - Parameters:
    ///   - peer: the address that connected; nil over a Unix socket, or if no rule needs it.
    ///   - keepsLogin: whether to keep the login even if no rule needs it at present.
    init(_ head: RequestHead, in bytes: Span<UInt8>, peer: IPAddress?, _ rules: GatewayRules, isMethodBound: Bool = true, keepsLogin: Bool = false) {
        let login: [UInt8] =
            if !keepsLogin, !rules.access.asksForLogins, rules.tokens.isEmpty {
                []
            } else if let value = head.authorization, let basic = BasicCredentials(authorization: bytes.extracting(value)) {
                basic.pair
            } else if let place = BearerToken.place(head, in: bytes) {
                BearerToken.withToken(at: place, of: head, in: bytes, rules) { AccessToken.login(of: $0) }
            } else {
                []
            }
        self.init(login: login, from: ClientAddress(head, in: bytes, peer: peer, rules), rules)
        if writeRefusal == nil, rules.onlyReads(for: head) {
            writeRefusal = .writeOfElement
        }
        guard isMethodBound, writeRefusal == nil, head.method == .get || head.method == .head else { return }
        if rules.isReadOnlyGet {
            writeRefusal = .readOnlyMethod
        } else if rules.doubtsPage(of: head, in: bytes) {
            writeRefusal = .writeOfUnknownPage
        }
    }

    /// - Parameter login: `user:password`, the login of a token, or empty.
    public init(login: [UInt8], from address: ClientAddress, _ rules: GatewayRules) {
        self.address = address
        isAddressKnown = rules.asksForPeer
        self.login = PasswordLogin.asNamed(login, by: rules)
        hasReadOnlyToken = AccessToken.isToken(login) && BearerToken.rights(of: login.span.extracting(droppingFirst: 1), rules) == .readOnly
        if hasReadOnlyToken { writeRefusal = .readOnlyToken }
    }

    /// Returns whether a new request of this client would be accepted. After a change of passwords, tokens or allowlists, it may not be.
    public func isAccepted(by rules: GatewayRules) -> Bool {
        guard address.refusal(by: rules) == nil else { return false }
        guard rules.credentials != nil || rules.asksForToken else { return true }
        if AccessToken.isToken(login) { return BearerToken.rights(of: login.span.extracting(droppingFirst: 1), rules) != .none }
        return BasicCredentials(pair: login)?.isAccepted(by: rules) ?? false
    }

    /// Returns this client with the address `peer`, if no rule needed its address when it connected.
    public func connected(from peer: IPAddress?) -> GatewayClient {
        guard !isAddressKnown else { return self }
        var client = self
        client.address = address.replaced(by: peer)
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
