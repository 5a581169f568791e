import ArgumentParser
import Settings

/// Flags for the process and its behaviour during a failover.
struct ProcessOptions: ParsableArguments {
    @Option(.failoverHold) var failoverHold: String?
    @Option(.failoverConnections) var failoverConnections: String?
    @Option(.failoverBlocking) var failoverBlocking: String?
    @Option(.scanRestart) var scanRestart: String?
    @Option(.failoverEarlyHold) var failoverEarlyHold: String?
    @Option(.failoverPauseHold) var failoverPauseHold: String?
    @Option(.failoverLinkMemory) var failoverLinkMemory: String?
    @Option(.failoverClientMemory) var failoverClientMemory: String?
    @Option(.failoverScriptMemory) var failoverScriptMemory: String?
    @Option(.memoryMax) var memoryMax: String?
    @Option(.memoryUnfinished) var memoryUnfinished: String?
    @Option(.memoryWait) var memoryWait: String?
    @Option(.threadFill) var threadFill: String?
    @Option(.batchPause) var batchPause: String?
    @Option(.spliceMin) var spliceMin: String?
    @Option(.mirrorBuffer) var mirrorBuffer: String?
    @Option(.cacheKeys) var cacheKeys: [String]
    @Option(.cacheCommands) var cacheCommands: [String]
    @Option(.cacheMemory) var cacheMemory: String?
    @Option(.cacheValueMax) var cacheValueMax: String?
    @Option(.cacheAgeMax) var cacheAgeMax: String?
    @Option(.cacheStrict) var cacheStrict: String?
    @Option(.logLevel) var logLevel: String?
    @Option(.logFormat) var logFormat: String?
    @Option(.logFile) var logFile: String?
    @Option(.logFsync) var logFsync: String?
    @Option(.logQueue) var logQueue: String?
    @Option(.logAccess) var logAccess: String?
    @Option(.daemonize) var daemonize: String?
    @Option(.pidFile) var pidFile: String?
    @Option(.user) var user: String?
    @Option(.group) var group: String?
    @Option(.threads) var threads: String?
    @Option(.drainTimeout) var drainTimeout: String?
    @Option(.upgradeTimeout) var upgradeTimeout: String?
    @Option(.readiness) var readiness: String?
    @Option(.reloadOnChange) var reloadOnChange: String?

    /// The given flags with their values.
    var given: [(flag: String, value: String)] {
        var flags = GivenFlags()
        flags.add(.failoverHold, failoverHold)
        flags.add(.failoverConnections, failoverConnections)
        flags.add(.failoverBlocking, failoverBlocking)
        flags.add(.scanRestart, scanRestart)
        flags.add(.failoverEarlyHold, failoverEarlyHold)
        flags.add(.failoverPauseHold, failoverPauseHold)
        flags.add(.failoverLinkMemory, failoverLinkMemory)
        flags.add(.failoverClientMemory, failoverClientMemory)
        flags.add(.failoverScriptMemory, failoverScriptMemory)
        flags.add(.memoryMax, memoryMax)
        flags.add(.memoryUnfinished, memoryUnfinished)
        flags.add(.memoryWait, memoryWait)
        flags.add(.threadFill, threadFill)
        flags.add(.batchPause, batchPause)
        flags.add(.spliceMin, spliceMin)
        flags.add(.mirrorBuffer, mirrorBuffer)
        flags.add(.cacheKeys, cacheKeys)
        flags.add(.cacheCommands, cacheCommands)
        flags.add(.cacheMemory, cacheMemory)
        flags.add(.cacheValueMax, cacheValueMax)
        flags.add(.cacheAgeMax, cacheAgeMax)
        flags.add(.cacheStrict, cacheStrict)
        flags.add(.logLevel, logLevel)
        flags.add(.logFormat, logFormat)
        flags.add(.logFile, logFile)
        flags.add(.logFsync, logFsync)
        flags.add(.logQueue, logQueue)
        flags.add(.logAccess, logAccess)
        flags.add(.daemonize, daemonize)
        flags.add(.pidFile, pidFile)
        flags.add(.user, user)
        flags.add(.group, group)
        flags.add(.threads, threads)
        flags.add(.drainTimeout, drainTimeout)
        flags.add(.upgradeTimeout, upgradeTimeout)
        flags.add(.readiness, readiness)
        flags.add(.reloadOnChange, reloadOnChange)
        return flags.all
    }
}
