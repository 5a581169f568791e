import ArgumentParser
import Settings

/// Flags for the process and its behaviour during a failover.
struct ProcessOptions: ParsableArguments {
    static let title = "The process"

    @Option(.failoverHold) var failoverHold: GivenFlag?
    @Option(.failoverConnections) var failoverConnections: GivenFlag?
    @Option(.failoverBlocking) var failoverBlocking: GivenFlag?
    @Option(.failoverLeader) var failoverLeader: GivenFlag?
    @Option(.failoverEmptyMaster) var failoverEmptyMaster: GivenFlag?
    @Option(.writesConfirm) var writesConfirm: GivenFlag?
    @Option(.writesWithoutReplica) var writesWithoutReplica: GivenFlag?
    @Option(.writesHoldReads) var writesHoldReads: GivenFlag?
    @Option(.writesReportLosses) var writesReportLosses: GivenFlag?
    @Option(.scanRestart) var scanRestart: GivenFlag?
    @Option(.failoverEarlyHold) var failoverEarlyHold: GivenFlag?
    @Option(.failoverPauseHold) var failoverPauseHold: GivenFlag?
    @Option(.failoverStallLimit) var failoverStallLimit: GivenFlag?
    @Option(.failoverLinkMemory) var failoverLinkMemory: GivenFlag?
    @Option(.failoverClientMemory) var failoverClientMemory: GivenFlag?
    @Option(.failoverScriptMemory) var failoverScriptMemory: GivenFlag?
    @Option(.memoryMax) var memoryMax: GivenFlag?
    @Option(.memoryUnfinished) var memoryUnfinished: GivenFlag?
    @Option(.memoryWait) var memoryWait: GivenFlag?
    @Option(.threadFill) var threadFill: GivenFlag?
    @Option(.batchPause) var batchPause: GivenFlag?
    @Option(.spliceMin) var spliceMin: GivenFlag?
    @Option(.mirrorBuffer) var mirrorBuffer: GivenFlag?
    @Option(.cacheKeys) var cacheKeys: [GivenFlag]
    @Option(.cacheCommands) var cacheCommands: [GivenFlag]
    @Option(.cacheMemory) var cacheMemory: GivenFlag?
    @Option(.cacheValueMax) var cacheValueMax: GivenFlag?
    @Option(.cacheAgeMax) var cacheAgeMax: GivenFlag?
    @Option(.cacheStrict) var cacheStrict: GivenFlag?
    @Option(.logLevel) var logLevel: GivenFlag?
    @Option(.logFormat) var logFormat: GivenFlag?
    @Option(.logFile) var logFile: GivenFlag?
    @Option(.logFsync) var logFsync: GivenFlag?
    @Option(.logQueue) var logQueue: GivenFlag?
    @Option(.logAccess) var logAccess: GivenFlag?
    @Option(.daemonize) var daemonize: GivenFlag?
    @Option(.pidFile) var pidFile: GivenFlag?
    @Option(.user) var user: GivenFlag?
    @Option(.group) var group: GivenFlag?
    @Option(.threads) var threads: GivenFlag?
    @Option(.drainTimeout) var drainTimeout: GivenFlag?
    @Option(.upgradeTimeout) var upgradeTimeout: GivenFlag?
    @Option(.readiness) var readiness: GivenFlag?
    @Option(.reloadOnChange) var reloadOnChange: GivenFlag?
}
