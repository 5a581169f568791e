extension SettingKey {
    package static let failoverHold = SettingKey(
        "failover.hold", .duration(SettingBounds.optionalWait), default: "15s", isReloadable: true,
        "How long commands wait for a new master, from the beginning of an outage; afterwards they are refused at once. Unless set, it grows to what the sentinels or the cluster need, and the writes of some libraries wait only for their default timeout"
    )
    package static let failoverConnections = SettingKey(
        "failover.connections", .choice(["keep", "direct", "close"]), default: "keep", isReloadable: false,
        "What a Redis client gets when its master is lost: keep answers each command, if need be with the error NOMASTER, UNKNOWN or NOREPLICAS; direct closes the connection in place of such an error, as job queues expect; close ends every connection that had commands on their way"
    )
    package static let failoverBlocking = SettingKey(
        "failover.blocking", .choice(["close", "unknown"]), default: "close", isReloadable: false,
        "What a client in BLPOP or the like gets when the master is lost or the hold ends: close ends its connection, after which job queues reconnect; unknown replies with an error, at which many of them end"
    )
    package static let failoverLeader = SettingKey(
        "failover.leader", .choice(["redis", "mastergate"]), default: "redis", isReloadable: true,
        "Who replaces a master whose process ends: redis leaves that to the timers of the sentinels or the cluster; mastergate leads the failover at once, with their votes"
    )
    package static let failoverEarlyHold = SettingKey(
        "failover.early_hold", .duration(SettingBounds.optionalWait), default: "4s", isReloadable: true,
        "How long commands may already wait while a replica is being promoted; 0 to wait only once the master has changed")
    package static let failoverPauseHold = SettingKey(
        "failover.pause_hold", .duration(SettingBounds.wait), default: "60s", isReloadable: true,
        "How long commands wait while Mastergate is paused, before they are refused")
    /// An idle loop wakes every 50 ms, and must not look stalled.
    package static let failoverStallLimit = SettingKey(
        "failover.stall_limit", .duration(100...SettingBounds.wait.upperBound), default: "400ms", isReloadable: false,
        "How long a thread may stand still before commands wait until the sentinels confirm the master again. A longer stall may hide a failover")
    package static let failoverLinkMemory = SettingKey(
        "failover.link_memory", .size(4096...SettingBounds.sizeMax), default: "16mb", isReloadable: false,
        "Maximum memory for unanswered commands of a shared connection, kept to run them again; more commands wait")
    package static let failoverClientMemory = SettingKey(
        "failover.client_memory", .size(4096...SettingBounds.sizeMax), default: "1mb", isReloadable: false,
        "Maximum memory for the unanswered commands and subscriptions of a client with a connection of its own, kept to repeat them")
    package static let failoverScriptMemory = SettingKey(
        "failover.script_memory", .size(0...SettingBounds.sizeMax, isZeroSpecial: true), default: "4mb", isReloadable: false,
        "Maximum memory per worker thread for the scripts of SCRIPT LOAD, and as much for those of EVAL, kept to load them into a new master; 0 for none"
    )
    package static let scanRestart = SettingKey(
        "scan.restart", .boolean, default: "false", isReloadable: true,
        "Whether a SCAN that was begun on the former master starts again on the new one, which repeats some elements; otherwise it gets an error. The same for HSCAN, SSCAN and ZSCAN"
    )

    static let failoverKeys: [SettingKey] = [
        failoverHold, failoverConnections, failoverBlocking, failoverEarlyHold, failoverPauseHold, failoverStallLimit, failoverLinkMemory,
        failoverClientMemory, failoverScriptMemory, failoverLeader,
    ]
}
