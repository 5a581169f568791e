import Bytes
import Diagnosis
import Observability
import Servers
import Settings

/// The words and the fix of each concern.
extension WriteConcern {
    private static let emptyRestart = "a master that restarts empty loses everything"
    private static let addressFix: Fix = [
        "If that is a replica, correct its replica-announce-ip and replica-announce-port, or set redis.address_map."
    ]

    static let oldServer = WriteConcern(
        "writes in flight end as -UNKNOWN before Redis 7, and a restart from an older snapshot is not undone",
        fix: ["Upgrade to Redis 7 or later, or to Valkey."])
    static let noReplica = WriteConcern("no replica is in sync", fix: ["Start a replica."])
    static let singleReplica = WriteConcern(
        "only one replica is in sync", fix: ["Add a second replica, so that one is left to confirm writes after a failover."])
    static let unequalPriorities = WriteConcern(
        "the replicas differ in replica-priority, so one that has fallen behind can be promoted",
        fix: [.run("CONFIG SET replica-priority 100", after: "At each server that may take over, run"), .keepSetting])
    static let noPriority = WriteConcern(
        "every replica has replica-priority 0", fix: [.run("CONFIG SET replica-priority 100", after: "At a replica, run"), .keepSetting])
    static let singleSentinel = WriteConcern(
        "a single sentinel cannot undo the promotion of a replica that has fallen behind: run three", fix: ["Start two more sentinels."])
    static let noSentinels = WriteConcern(
        "without sentinels, a replica that is cut off and then promoted lacks writes",
        fix: ["Let three sentinels monitor the master.", "Name them in sentinel.addresses."])
    static let emptyMasterIsServed = WriteConcern("\(emptyRestart): see failover.empty_master", fix: ["Set `failover.empty_master: replace`."])
    static let emptyMasterIsIrreplaceable = WriteConcern(
        "\(emptyRestart): use appendonly with appendfsync always, or restart it only after a replica has taken over",
        fix: ["Use sentinels or a cluster, so that Mastergate can have an empty master replaced."])
    static let refusedInformation = WriteConcern(
        "Redis refuses INFO to Mastergate's user, so losses are not seen and writes in flight end as -UNKNOWN", fix: .grantRights, isFault: true)

    static func riskOfEmptyRestart(with redis: Settings.Redis) -> WriteConcern? { redis.replacesEmptyMaster ? nil : .emptyMasterIsServed }

    static func refused(_ command: String, error: String) -> WriteConcern {
        WriteConcern(
            "Redis refuses \(command) to Mastergate's user: \(error)",
            fix: error.hasPrefix("ERR") ? ["Use Redis 7 or later, without a rename-command for \(command)."] : .grantRights, isFault: true)
    }

    static func refusedMarker(code: ErrorCode) -> WriteConcern {
        WriteConcern(
            "Redis refuses a marker key (\(code.rawValue)), so those writes in flight end as -UNKNOWN",
            fix: code == .outOfMemory
                ? ["Raise maxmemory, or delete keys."] : ["Give the users of all clients the rights ~__mastergate:* +set +pexpireat."])
    }

    static func unreadableReply(to command: String) -> WriteConcern {
        WriteConcern(
            "no write can be confirmed: the server's reply to \(command) is not that of a Redis master; set writes.confirm: none",
            fix: ["Set `writes.confirm: none`. A failover can then lose acknowledged writes."], isFault: true)
    }

    static func hastySync(_ parameter: String, _ value: String) -> WriteConcern {
        WriteConcern(
            "with \(parameter) \(value), the replicas may copy a restarted master before it can be replaced: "
                + "set repl-diskless-sync yes and repl-diskless-sync-delay 5",
            fix: [
                .run("CONFIG SET repl-diskless-sync yes", after: "At each server, run"),
                .run("CONFIG SET repl-diskless-sync-delay 5", after: "Then run"), .keepSetting,
            ])
    }

    static func barred(_ follower: Endpoint) -> WriteConcern {
        WriteConcern(
            "\(follower) cannot take over and confirms nothing: its replica-priority is 0, or cluster-replica-no-failover is on",
            fix: ["At \(follower), set replica-priority 100. In a cluster, set cluster-replica-no-failover no."])
    }

    static func excluded(_ follower: Endpoint) -> WriteConcern {
        WriteConcern("\(follower) confirms nothing: no replica answers at that address", fix: addressFix)
    }

    static func unproven(_ follower: Endpoint) -> WriteConcern {
        WriteConcern("\(follower) may be unable to take over: no replica answers at that address; see redis.address_map", fix: addressFix)
    }
}
