import Bytes
import HTTP1

/// The path below which everything is served (`http.base_path`), for a proxy in front of several servers that forwards it.
enum BasePath {
    /// Removes the base path from the target of `head`; returns false if the target is not below it.
    static func take(off head: inout RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules) -> Bool {
        let target = bytes.extracting(head.target)
        let base = rules.basePath
        let count = base.count
        guard target.count >= count, target.extracting(0..<count).isEqual(to: base.span) else { return false }
        guard target.count == count || target[count] == UInt8(ascii: "/") || target[count] == UInt8(ascii: "?") else { return false }
        head.dropTargetPrefix(count)
        return true
    }

    /// Returns whether `path` is the root. Below a base path, the final slash may be missing.
    static func isRoot(_ path: Span<UInt8>, _ rules: GatewayRules) -> Bool { path.spells("/") || (path.count == 0 && !rules.basePath.isEmpty) }
}

/// Health checks of the server itself (`http.health`). They need no credentials, because a load balancer has none.
public enum HealthQuestion: Sendable {
    /// `/livez`
    case isRunning
    /// `/readyz`
    case hasMaster
    /// `/readyz?holding=ok`
    case hasMasterOrHolds

    /// Nil for any other request.
    init?(_ head: RequestHead, in bytes: Span<UInt8>, _ rules: GatewayRules) {
        guard head.method == .get || head.method == .head else { return nil }
        var head = head
        if !rules.basePath.isEmpty { _ = BasePath.take(off: &head, in: bytes, rules) }
        let target = bytes.extracting(head.target)
        let pathCount: Int = ByteSearch.firstIndex(of: UInt8(ascii: "?"), in: target) ?? target.count
        let path = target.extracting(first: pathCount)
        if path.spells("/livez") {
            self = .isRunning
        } else if path.spells("/readyz") {
            let parameters = [UInt8](target.extracting(droppingFirst: pathCount)).dropFirst().split(separator: UInt8(ascii: "&"))
            self = parameters.contains { $0.elementsEqual("holding=ok".utf8) } ? .hasMasterOrHolds : .hasMaster
        } else {
            return nil
        }
    }
}
