extension SettingKey {
    package static let logLevel = SettingKey(
        "log.level", .choice(["trace", "debug", "info", "notice", "warning", "error"]), default: "info", isReloadable: true,
        "The lowest level that is logged")
    package static let logFormat = SettingKey(
        "log.format", .choice(["text", "json"]), default: "text", isReloadable: false, "The format of log lines")
    package static let threads = SettingKey(
        "threads", .integer(0...256), default: "0", isReloadable: false,
        "Worker threads; 0 for one per core that the CPU limit and the affinity allow")
    package static let threadFill = SettingKey(
        "thread_fill", .integer(0...100), default: "50", isReloadable: true,
        "The load of a busy thread, in percent, up to which it gets the new clients, which saves CPU; 0 distributes them evenly")
    package static let batchPause = SettingKey(
        "batch_pause_us", .integer(0...1000), default: "100", isReloadable: true,
        "How many microseconds a thread with many busy clients may wait for more commands, which saves CPU here and in Redis; 0 for the lowest latency"
    )
    package static let spliceMin = SettingKey(
        "splice_min", .size(0...SettingBounds.sizeMax, isZeroSpecial: true), default: "128kb", isReloadable: true,
        "Strings in replies of about this size or more go to Redis clients without a copy, which saves CPU; not with TLS; 0 for never")
    package static let drainTimeout = SettingKey(
        "drain_timeout", .duration(SettingBounds.optionalWait), default: "10s", isReloadable: true,
        "How long unanswered requests may still take after SIGTERM")
    package static let upgradeTimeout = SettingKey(
        "upgrade_timeout", .duration(SettingBounds.optionalWait), default: "1h", isReloadable: true,
        "How long clients may stay with the old process after an upgrade; 0 for no timeout")

    package static let logFile = SettingKey(
        "log.file", .path, default: "", isReloadable: false,
        "The file to which log lines are appended; empty for standard error. SIGHUP opens it again")
    package static let logFsync = SettingKey(
        "log.fsync", .choice(["auto", "all"]), default: "auto", isReloadable: false,
        "Whether every log line is flushed to the disk at once (all), or when the system likes (auto)")
    package static let logQueue = SettingKey(
        "log.queue", .size(4096...64 << 20), default: "1mb", isReloadable: false,
        "Maximum memory for log lines that wait to be written; more are dropped and counted")
    package static let logAccess = SettingKey(
        "log.access", .integer(0...100_000), default: "0", isReloadable: true,
        "Maximum number of requests a second that each thread logs, with client, command, duration and status; 0 for none; of Redis clients a sample")
    package static let daemonize = SettingKey(
        "daemonize", .boolean, default: "false", isReloadable: false, "Whether the process goes to the background once its ports are open")
    package static let pidFile = SettingKey(
        "pidfile", .path, default: "", isReloadable: false, "The file to which the process ID is written; empty for none")
    package static let user = SettingKey(
        "user", .text(.name), default: "", isReloadable: false, "The user that the process becomes once its ports are open")
    package static let group = SettingKey(
        "group", .text(.name), default: "", isReloadable: false, "The group that the process becomes; empty for the user's own")

    package static let readiness = SettingKey(
        "readiness", .choice(["auto", "any", "all"]), default: "auto", isReloadable: true,
        "Whether /readyz needs any or all masters to be usable; auto means any with several pools, and all otherwise")

    package static let reloadOnChange = SettingKey(
        "reload_on_change", .boolean, default: "true", isReloadable: false,
        "Whether changed files take effect by themselves: the configuration, secrets and certificates")

    static let processKeys: [SettingKey] =
        failoverKeys + writeKeys + [scanRestart] + memoryKeys + [
            logLevel, logFormat, logFile, logFsync, logQueue, logAccess, threads, threadFill, batchPause, spliceMin, drainTimeout, upgradeTimeout,
            readiness, reloadOnChange, daemonize, pidFile, user, group,
        ]
}
