import EventLoop

/// The pool's settings, as links and clients use them.
extension UpstreamPool {
    public var bufferBytes: Int { settings.linkBufferBytes }
    var crossSlotBytesMax: Int { settings.crossSlotBytesMax }
    var settleTimeoutMilliseconds: Int { settings.connectTimeoutMilliseconds }
    public var largeReplyBytes: Int { settings.largeReplyBytes }
    var outputGraceMilliseconds: Int { settings.outputGraceMilliseconds }
    public var nestingDepthMax: Int { settings.nestingDepthMax }
    public var keepsClients: Bool { settings.keepsClients }
    var linkMemoryBytes: Int { settings.linkMemoryBytes }

    func connectOptions(serverName: String) -> ConnectOptions {
        ConnectOptions(
            timeoutMilliseconds: settings.connectTimeoutMilliseconds,
            userTimeoutMilliseconds: settings.userTimeoutMilliseconds, keepAliveMilliseconds: settings.keepAliveMilliseconds, tls: tls,
            serverName: serverName)
    }

    /// How long commands wait for a master, in milliseconds.
    public var holdMilliseconds: Int {
        let failover = context.settings.failover
        return topology.isPaused ? failover.pauseHoldMilliseconds : topology.holdMilliseconds ?? failover.holdMilliseconds
    }
}
