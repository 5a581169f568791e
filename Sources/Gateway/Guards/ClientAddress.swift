import Access
import Bytes
import HTTP1

/// The header field in which a proxy names the client of a request.
public enum ForwardedHeader: String, Sendable, CaseIterable {
    /// Either field. If both are present, the client itself may have written one of them, and we can't tell which. The client
    /// then has only the rights that both addresses have.
    case both
    /// `Forwarded` (RFC 7239) alone.
    case forwarded
    /// `X-Forwarded-For` alone.
    case xForwardedFor = "x-forwarded-for"
}

/// The real address of a request's client. Behind proxies, it is the nearest address that is not a trusted proxy, as named by the
/// trusted ones (RFC 7239; `X-Forwarded-For`).
public struct ClientAddress: Sendable {
    let source: SourceAddress
    /// Further addresses that the client may have, as when two header fields disagree. It has only the rights that all of them have.
    let others: [SourceAddress]
    /// Whether a proxy has passed the request on, and has not named the client in a way that the gateway believes.
    private var isHidden = false

    /// The address of a client that has connected by itself; `peer` is nil over a Unix socket.
    public init(peer: IPAddress?) {
        source = SourceAddress(peer)
        others = []
    }

    /// The address of a client that a trusted proxy has named.
    ///
    /// - Parameter isOverUnixSocket: whether the proxy has no address. It cannot be among the trusted ones, so its word only takes rights away.
    public init(named: [IPAddress?], isOverUnixSocket: Bool = false) {
        let sources: [SourceAddress] = (isOverUnixSocket ? [SourceAddress(nil)] : []) + named.map { SourceAddress($0, isForwarded: true) }
        source = sources.first ?? SourceAddress(nil, isForwarded: true)
        others = Array(sources.dropFirst())
    }

    /// - Parameter peer: the address that connected.
    init(_ head: RequestHead, in bytes: Span<UInt8>, peer: IPAddress?, _ rules: GatewayRules) {
        let trusted = rules.trustedProxies
        guard head.isForwarded, rules.trusts(peer) else {
            self.init(peer: peer)
            isHidden = head.isForwarded
            return
        }
        var modern: [IPAddress?] = []
        var usual: [IPAddress?] = []
        if rules.forwardedHeader != .xForwardedFor {
            head.forEachField("forwarded", in: bytes) { ForwardedElements.append(bytes.extracting($0), to: &modern) }
        }
        if rules.forwardedHeader != .forwarded {
            head.forEachField("x-forwarded-for", in: bytes) { ForwardedElements.append(list: bytes.extracting($0), to: &usual) }
        }
        let named: [IPAddress?] = [modern, usual].filter { !$0.isEmpty }.map { Self.nearest(in: $0, trusted) }
        if named.isEmpty { self.init(peer: peer) } else { self.init(named: named, isOverUnixSocket: peer == nil) }
        isHidden = named.isEmpty
    }

    func replaced(by peer: IPAddress?) -> ClientAddress {
        var address = ClientAddress(peer: peer)
        address.isHidden = isHidden
        return address
    }

    /// The addresses that a proxy has named, for the log; nil if the client has connected by itself.
    public var forwardedText: String? {
        let texts: [String] = ([source] + others).filter(\.isForwarded).map { $0.ip?.description ?? "hidden" }.distinct
        return texts.isEmpty ? nil : texts.joined(separator: ",")
    }

    func allSatisfy(_ holds: (SourceAddress) -> Bool) -> Bool { holds(source) && others.allSatisfy(holds) }

    /// Returns why the client's address is refused; nil if it is not. `http.forwarded_allow` admits nobody whose address is obfuscated.
    public func refusal(by rules: GatewayRules) -> GatewayAnswer? {
        if isHidden { return rules.refusesHiddenClients ? .clientIsHidden : nil }
        guard rules.limitsForwarded else { return nil }
        guard allSatisfy({ !$0.isForwarded }) else {
            return allSatisfy { !$0.isForwarded || $0.ip.map(rules.forwardedAllowlist.contains) == true } ? nil : .addressNotAllowed
        }
        // A proxy that names nobody stands for all its clients.
        let isUnlistedProxy: Bool = rules.judgesProxies && rules.trusts(source.ip) && source.ip.map(rules.forwardedAllowlist.contains) != true
        return isUnlistedProxy ? .clientIsUnnamed : nil
    }

    /// Returns the nearest address that is not trusted. The last entry of `chain` was written by the peer, each earlier one by the
    /// host named after it.
    private static func nearest(in chain: [IPAddress?], _ trusted: [CIDRRange]) -> IPAddress? {
        // A trusted proxy wrote an entry without an address, so it deliberately hides the client.
        let place = chain.lastIndex { address in address.map { isTrusted($0, trusted) } != true }
        return chain.isEmpty ? nil : chain[place ?? 0]
    }

    private static func isTrusted(_ address: IPAddress, _ trusted: [CIDRRange]) -> Bool { trusted.contains { $0.contains(address) } }
}
