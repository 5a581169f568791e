import Bytes
import RESP
import Sentinel
import Servers

/// What sentinels say to each other and to servers in a failover. Redis promises none of it, so only tested versions hear it.
///
/// Source: `sentinelVoteLeader`, `sentinelProcessHelloMessage` and `sentinelSendSlaveOf` in Redis's sentinel.c.
package enum SentinelProtocol {
    private static let helloChannel = "__sentinel__:hello"
    private static let redisMajors = 7...8
    private static let valkeyMajors = 7...9

    /// Returns whether the sentinel with this INFO is one whose protocol has been tested.
    static func isTested(_ information: ServerInformation) -> Bool {
        func numbers(_ field: StaticString) -> [Int] { (information[field] ?? "").split(separator: ".").prefix(2).map { Int($0) ?? -1 } }
        guard information.identity.isSentinel else { return false }
        switch information["server_name:"] ?? "redis" {
        case "valkey": return numbers("valkey_version:").first.map(valkeyMajors.contains) == true
        case "redis": return numbers("redis_version:") == [6, 2] || redisMajors.contains(information.majorVersion)
        default: return false
        }
    }

    /// Returns the command that makes a sentinel vote for itself in `epoch`. After a vote for anybody else, it would lead no failover for
    /// twice its `failover-timeout`. In epoch 0 nothing changes. The command names the master, so a late one does nothing.
    static func vote(in epoch: UInt64, of sentinel: String, on master: Endpoint) -> [String] {
        ["SENTINEL", "IS-MASTER-DOWN-BY-ADDR", master.host, "\(master.port)", "\(epoch)", sentinel]
    }

    /// Returns the epoch of the sentinel's last vote from its reply to ``vote(in:of:on:)``.
    static func voteEpoch(in reply: ReplyValue) -> UInt64? {
        guard let parts = reply.elements, parts.count == 3, case .integer(let epoch) = parts[2] else { return nil }
        return UInt64(exactly: epoch)
    }

    /// A sentinel ignores this, but checks the right to send it.
    static let emptyHello = ["PUBLISH", helloChannel, ""]

    /// Returns the hello by which `peer` would announce `claim`. One from an unknown id would add a sentinel for ever.
    static func hello(from peer: SentinelPeer, masterName: String, _ claim: MasterClaim) -> [String] {
        let sender = "\(peer.endpoint.host),\(peer.endpoint.port),\(peer.runID),\(claim.epoch)"
        return ["PUBLISH", helloChannel, "\(sender),\(masterName),\(claim.endpoint.host),\(claim.endpoint.port),\(claim.epoch)"]
    }

    /// Returns the transaction that gives a server its role. It ends the connections of all others, and so those of any other leader.
    ///
    /// - Parameter master: nil to promote the server.
    package static func roleChange(following master: Endpoint?) -> [[String]] {
        let role = master.map { [$0.host, "\($0.port)"] } ?? ["NO", "ONE"]
        return [["MULTI"], ["REPLICAOF"] + role] + afterRoleChange + [["EXEC"]]
    }

    /// Clients of the sentinels look for the master again only when their connection ends.
    package static let afterRoleChange: [[String]] = [["CONFIG", "REWRITE"]] + ["normal", "pubsub"].map { ["CLIENT", "KILL", "TYPE", $0] }

    /// Returns whether the server has taken its role, by its reply to EXEC. A server without a file refuses only CONFIG REWRITE.
    package static func isRoleChanged(by reply: ReplyValue) -> Bool { reply.elements?.first.map { $0.errorText == nil } ?? false }

    /// Shows whether a connection may use transactions.
    package static let emptyTransaction = [["MULTI"], ["EXEC"]]

    /// The commands of a role change. Queued in a transaction, they show whether the server knows and allows them.
    package static let roleChangeSamples = [["REPLICAOF", "none", "none"], ["CONFIG", "REWRITE"], ["CLIENT", "KILL", "TYPE", "none"]]

    /// Ends a transaction without running it, and needs no right to DISCARD: ECHO lacks its argument.
    package static let failingEnd = [["ECHO"], ["EXEC"]]
}
