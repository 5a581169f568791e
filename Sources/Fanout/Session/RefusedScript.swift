import Forwarding
import RESP
import Routing

/// A script that was answered with a node's words of refusal. It may have run and returned these words itself, so the node is sent a
/// probe: the same call without a script, which runs nothing and is refused for the same reasons.
///
///     in doubt ──the probe is answered──▶ the error is the script's own
///        └──the probe is refused──▶ proved: the probe follows the redirections, and the script goes where it is answered
struct RefusedScript {
    let request: [UInt8]
    let error: [UInt8]
    let probe: [UInt8]
    /// How it was sent.
    let awaited: ReplyLane.Awaited
    private let node: ClusterMap.Node
    /// Where the probe was sent last, once a node has refused it; nil while the refusal is in doubt.
    var target: WaitingRequest.Target?

    /// Returns nil if `request` calls no script.
    init?(_ request: [UInt8], error: Span<UInt8>, _ awaited: ReplyLane.Awaited, at node: ClusterMap.Node) {
        guard KeptRequest.kind(of: request.span, .standard).callsScript else { return nil }
        let arguments = RequestArguments.all(of: request.span)
        guard arguments.count > 2, let keyCount = Int(String(decoding: arguments[2], as: UTF8.self)), keyCount >= 0 else { return nil }
        probe = OwnCommand.encode(String(decoding: arguments[0], as: UTF8.self), [[], arguments[2]] + arguments.dropFirst(3).prefix(keyCount))
        self.request = request
        self.error = [UInt8](error)
        (self.awaited, self.node) = (awaited, node)
    }

    /// Takes the refusal as proved if the node has lost the slot. It may answer no probe any more.
    mutating func prove(by map: ShardMap) -> Bool {
        guard target == nil, !map.masters.contains(node) || !awaited.isAsking && awaited.slot >= 0 && map.owner(of: Int(awaited.slot)) != node else {
            return false
        }
        target = .owner
        return true
    }
}
