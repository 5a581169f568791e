import Bytes
import Observability
import Servers

/// The words and the cure of each concern.
extension WriteConcern {
    private static let emptyRestart = "a master that restarts empty loses everything"
    private static let rightsCure = "grant the rights that `mastergate doctor --acl` prints"
    private static let addressCure = "if that is a replica, correct its replica-announce-ip and replica-announce-port, or set redis.address_map"

    static let oldServer = WriteConcern(
        "writes in flight end as -UNKNOWN before Redis 7, and a restart from an older snapshot is not undone",
        cure: "upgrade to Redis 7 or later, or to Valkey")
    static let noReplica = WriteConcern("no replica is in sync", cure: "start a replica")
    static let singleReplica = WriteConcern(
        "only one replica is in sync", cure: "add a second replica, so that one is left to confirm writes after a failover")
    static let unequalPriorities = WriteConcern(
        "the replicas differ in replica-priority, so one that has fallen behind can be promoted",
        cure: "run `CONFIG SET replica-priority 100` at each server that may take over")
    static let noPriority = WriteConcern("every replica has replica-priority 0", cure: "run `CONFIG SET replica-priority 100` at a replica")
    static let singleSentinel = WriteConcern(
        "a single sentinel cannot undo the promotion of a replica that has fallen behind: run three", cure: "start two more sentinels")
    static let noSentinels = WriteConcern(
        "without sentinels, a replica that is cut off and then promoted lacks writes",
        cure: "let three sentinels monitor the master, and name them in sentinel.addresses")
    static let emptyMasterIsServed = WriteConcern("\(emptyRestart): see failover.empty_master", cure: "set `failover.empty_master: replace`")
    static let emptyMasterIsIrreplaceable = WriteConcern(
        "\(emptyRestart): use appendonly with appendfsync always, or restart it only after a replica has taken over",
        cure: "use sentinels or a cluster, so that Mastergate can have an empty master replaced")
    static let refusedInformation = WriteConcern(
        "Redis refuses INFO to Mastergate's user, so losses are not seen and writes in flight end as -UNKNOWN", cure: rightsCure, isFault: true)

    static func refused(_ command: String, error: String) -> WriteConcern {
        WriteConcern(
            "Redis refuses \(command) to Mastergate's user: \(error)",
            cure: error.hasPrefix("ERR") ? "use Redis 7 or later, without a rename-command for \(command)" : rightsCure, isFault: true)
    }

    static func refusedMarker(code: ErrorCode) -> WriteConcern {
        WriteConcern(
            "Redis refuses a marker key (\(code.rawValue)), so those writes in flight end as -UNKNOWN",
            cure: code == .outOfMemory
                ? "raise maxmemory, or delete keys" : "give the users of all clients the rights ~__mastergate:* +set +pexpireat")
    }

    static func unreadableReply(to command: String) -> WriteConcern {
        WriteConcern(
            "no write can be confirmed: the server's reply to \(command) is not that of a Redis master; set writes.confirm: none",
            cure: "set `writes.confirm: none`", isFault: true)
    }

    static func hastySync(_ parameter: String, _ value: String) -> WriteConcern {
        WriteConcern(
            "with \(parameter) \(value), the replicas may copy a restarted master before it can be replaced: "
                + "set repl-diskless-sync yes and repl-diskless-sync-delay 5",
            cure: "run `CONFIG SET repl-diskless-sync yes` and `CONFIG SET repl-diskless-sync-delay 5` at each server")
    }

    static func barred(_ follower: Endpoint) -> WriteConcern {
        WriteConcern(
            "\(follower) cannot take over and confirms nothing: its replica-priority is 0, or cluster-replica-no-failover is on",
            cure: "at \(follower), set replica-priority 100, or in a cluster cluster-replica-no-failover no")
    }

    static func excluded(_ follower: Endpoint) -> WriteConcern {
        WriteConcern("\(follower) confirms nothing: no replica answers at that address", cure: addressCure)
    }

    static func unproven(_ follower: Endpoint) -> WriteConcern {
        WriteConcern("\(follower) may be unable to take over: no replica answers at that address; see redis.address_map", cure: addressCure)
    }
}
