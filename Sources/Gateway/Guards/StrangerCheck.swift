import Access
import Bytes
import HTTP1

/// Keeps strangers from a gateway that asks for no login. Such a gateway trusts whoever can connect, and a web server or a browser can lend that
/// trust to anybody.
enum StrangerCheck {
    /// - Parameter peer: nil over a Unix socket, or if no rule needs it.
    @inline(never) static func refusal(of head: RequestHead, in bytes: Span<UInt8>, peer: IPAddress?, _ rules: GatewayRules) -> GatewayAnswer? {
        let hasCertificate: Bool = rules.certifiesOtherMachines && peer?.isLoopback == false
        guard !hasCertificate, head.method != .options else { return nil }
        let isRebound: Bool = mayBeRebound(head, in: bytes, rules)
        guard isRebound || head.isRelayed && rules.keepsToThisMachine else { return nil }
        let client: GatewayClient = GatewayClient(head, in: bytes, peer: peer, rules)
        guard !rules.access.names(login: client.login.span), isRebound || !isChosen(client.address, by: rules.access) else { return nil }
        return rules.access.asksForLogins ? .unauthorized : isRebound ? .misdirected : .forwardedWithoutLogin
    }

    private static func mayBeRebound(_ head: RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules) -> Bool {
        let isNameChecked: Bool = rules.service != nil || !rules.hosts.isEmpty
        guard rules.guardsAgainstPages, head.isSurelyFromBrowser, !isNameChecked, let host = HostName.place(head, in: bytes) else { return false }
        return !HostName.isPrivate(bytes.extracting(host), allowsOneLabel: false)
    }

    /// Returns whether the operator has chosen what a client with this address may do: by a rule for its network, or by listing the commands.
    private static func isChosen(_ address: ClientAddress, by access: CommandAccess) -> Bool {
        address.allSatisfy { source in
            let applying: ApplyingRules = access.applying(to: source, login: Span())
            return applying.namesNetwork || applying.denials == nil
        }
    }
}
