import Access
import Bytes
import HTTP1

/// Notices requests that a web server passes on without an address that the gateway believes.
enum ProxyCheck {
    /// - Parameter peer: nil over a Unix socket, or if no proxy is trusted.
    @inline(never) static func hidesClient(_ head: RequestHead, in bytes: Span<UInt8>, peer: IPAddress?, _ rules: GatewayRules) -> Bool {
        guard rules.trusts(peer) else { return isForwarded(head, in: bytes) }
        guard ClientAddress(head, in: bytes, peer: peer, rules).allSatisfy({ !$0.isForwarded }) else { return false }
        guard let peer else { return true }
        // A trusted network, such as that of all pods, also holds clients that connect by themselves.
        let mayBeClient: Bool = !rules.trustedProxies.contains(CIDRRange(peer)) && rules.forwardedAllowlist.contains(peer)
        return !mayBeClient || isForwarded(head, in: bytes)
    }

    private static func isForwarded(_ head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        head.field("x-forwarded-for", in: bytes) != nil || head.field("forwarded", in: bytes) != nil || head.field("x-real-ip", in: bytes) != nil
    }
}
