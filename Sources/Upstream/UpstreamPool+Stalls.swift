import Forwarding
import RESP
import Routing

/// Shared links that a command holds up while the server answers on others.
extension UpstreamPool {
    func maintain(_ link: SharedLink, now: Int) {
        // The links to the nodes of a cluster have their own timeouts, and some commands wait for a failover first.
        if settings.commandTimeoutMilliseconds > 0, cluster == nil { link.giveUpIfOverdue(now: now, limit: settings.commandTimeoutMilliseconds) }
        link.giveUpOnSlowClient(now: now)
        link.relieveKnownClients(now: now)
        link.closeIfAbandoned()
    }

    /// Updates the replicas that may answer reads. If the master has fallen silent, the reads that it owes run there.
    public func readServersChanged(_ servers: ReadServers?) {
        let fallsSilent = servers?.isMasterSilent == true && readServers?.isMasterSilent != true
        readServers = servers
        guard fallsSilent else { return }
        replaceSharedLinks()
        for link in retiredLinks { _ = link.handOverReads() }
    }

    /// How long writes are assumed to be blocked each time one is seen waiting while reads are answered.
    private static let presumedPauseMilliseconds = 500

    /// Checks whether the server answers on another link while some get no replies. If so, a command holds them up: for example a
    /// write, during a CLIENT PAUSE that did not come through the proxy. Reads do not wait for that.
    func askWhetherServerAnswers() {
        guard !isAskingServer, let link = idle.takeAny() else { return }
        isAskingServer = true
        let question = ServerQuestion(CommandWriter.encode("PING")) { [unowned self] answered in
            isAskingServer = false
            guard let answered else { return }
            recycle(answered.link)
            let now = loop.nowMilliseconds
            var isBehindWrite = false
            for link in retiredLinks where link.isStalled(now: now) { if link.handOverReads() { isBehindWrite = true } }
            if isBehindWrite, !serverIsPaused { context.serverPaused(self, milliseconds: Self.presumedPauseMilliseconds) }
            wakeWaiters()
        }
        link.lend(to: question)
        question.linkBecameReady(link)
    }
}
