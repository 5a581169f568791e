import Bytes
import Sentinel
import Servers

/// How a failover that an operator has asked for has ended.
package enum FailoverOutcome: Sendable, Equatable {
    case switched(from: MasterClaim, to: MasterClaim, milliseconds: Int)
    case failed(String)

    package static let inProgress: String = "a failover is already in progress"
    static let noMaster: String = "there is no master in use at the moment; see `mastergate status`"
    static let aborted: String =
        "the sentinel has aborted the failover; its log says why, and `mastergate doctor` finds missing rights and renamed commands"

    static func reason(for refusal: ServerFailure) -> String {
        guard refusal.kind != .other else { return refusal.description }
        // This is usual for some seconds after a failover: it is not over, or the replicas are not known as such yet.
        let advice: String = "; after a failover, try again in a few seconds, or else see `mastergate status`"
        return "the sentinel refuses: \(refusal)\(refusal.kind == .failoverImpossible ? advice : "")"
    }

    static func reason(lagging replica: Endpoint) -> String {
        "\(replica) lacks the latest writes, and could be promoted without them; try again, or set its replica-priority to 0"
    }

    static func reason(noLoginAt master: Endpoint) -> String {
        "\(master) wants a password, and Mastergate has none, so nothing shows that the replicas have the last writes; "
            + "set redis.watch_password, and redis.watch_user for an ACL user; `mastergate failover --force` moves the master anyway"
    }

    static func reason(noOffsetAt master: Endpoint) -> String {
        "\(master) tells no replication offset, so nothing shows that the replicas have its last writes; "
            + "check that Mastergate's user may call ROLE or INFO; `mastergate failover --force` moves the master anyway"
    }

    static func reason(undetached replica: Endpoint) -> String {
        "the sentinels trust no replica after so long an outage, and \(replica) refuses REPLICAOF from Mastergate; "
            + "run `REPLICAOF NO ONE` at \(replica), and then this command again; or set redis.watch_user and redis.watch_password"
    }
}
