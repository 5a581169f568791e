/// What one event loop has counted of one pool since its start, and what there is of it now.
package struct PoolCounters: Sendable, Equatable {
    /// Clients connected now, and those of them that wait for the master.
    package var clients = 0
    package var clientsWaiting = 0
    /// The clients that have waited for the master, each once in an outage.
    package var clientsHeld = 0
    /// Commands answered with `-NOMASTER` or 503: not executed.
    package var refusedNoMaster = 0
    /// Commands whose link was lost before their reply, so that nobody knows whether they were executed.
    package var unknownOutcomes = 0
    /// Commands sent again to the next master, because they had not run or only read.
    package var requestsRunAgain = 0
    /// Scans begun anew because their cursor came from another server.
    package var scansRestarted = 0
    package var readOnlyReplies = 0
    /// Commands such as BLPOP, which show that there are workers.
    package var blockingPops = 0
    /// Links that exist now; `linksShared`, `linksIdle` and `linksSettling` of them are shared, ready for use, or being set up.
    package var links = 0
    package var linksShared = 0
    package var linksIdle = 0
    package var linksSettling = 0
    package var linksOpened = 0
    /// Links that took over a connection made while their server was being promoted.
    package var linksPrepared = 0
    package var linksFailed = 0
    /// Links cut because their server is no longer the master.
    package var linksFenced = 0
    /// Links returned in a state that the next client must not see, where links are checked.
    package var linksUnclean = 0
    /// Copies of commands that the pool got as a mirror, those that were dropped for lack of room, and those that it answered with an error.
    package var mirrored = 0
    package var mirrorDropped = 0
    package var mirrorErrors = 0
    /// Replies as a mirror that were compared with those of the mirrored pool, and those that differed.
    package var mirrorCompared = 0
    package var mirrorDiffering = 0
    /// Faults that were injected into answers, by their index in the configuration.
    package var hitsByFault: [Int: Int] = [:]
    /// Keys in commands, by the prefix of their route.
    package var keysByRoute: [[UInt8]: Int] = [:]
    /// How many caches there have been.
    package var cacheCount = 0
    /// Reads answered from memory, those that had to ask Redis, and those of them that found an outdated reply; then the memory held now.
    package var cacheHits = 0
    package var cacheMisses = 0
    package var cacheOutdated = 0
    /// Remembered replies that were dropped, by the number of the reason.
    package var cacheDrops: [Int: Int] = [:]
    package var cacheBytes = 0
    /// Bytes that wait for Redis to read them.
    package var linkBufferBytes = 0
    /// Commands by class, in an order that is the same for all loops; then those that Redis answered with an error.
    package var commandsByClass: [Int] = []
    package var errorsByClass: [Int] = []
    /// How long replies took on shared links.
    package var latencies = DurationCounts()

    package init() {}

    package var errorReplies: Int { errorsByClass.reduce(0, +) }
    /// Links that belong to one client each.
    package var linksOwn: Int { max(0, links - linksShared - linksIdle - linksSettling) }

    /// Adds what became of the commands of `other` while there was no master.
    package mutating func addOutcomes(of other: PoolCounters) {
        clientsHeld += other.clientsHeld
        refusedNoMaster += other.refusedNoMaster
        unknownOutcomes += other.unknownOutcomes
        requestsRunAgain += other.requestsRunAgain
    }

    /// Adds what another loop has counted, or what was counted of another pool.
    package mutating func add(_ other: PoolCounters) {
        clients += other.clients
        clientsWaiting += other.clientsWaiting
        addOutcomes(of: other)
        scansRestarted += other.scansRestarted
        readOnlyReplies += other.readOnlyReplies
        blockingPops += other.blockingPops
        links += other.links
        linksShared += other.linksShared
        linksIdle += other.linksIdle
        linksSettling += other.linksSettling
        linksOpened += other.linksOpened
        linksPrepared += other.linksPrepared
        linksFailed += other.linksFailed
        linksFenced += other.linksFenced
        mirrored += other.mirrored
        mirrorDropped += other.mirrorDropped
        mirrorErrors += other.mirrorErrors
        mirrorCompared += other.mirrorCompared
        mirrorDiffering += other.mirrorDiffering
        hitsByFault.merge(other.hitsByFault, uniquingKeysWith: +)
        keysByRoute.merge(other.keysByRoute, uniquingKeysWith: +)
        cacheCount += other.cacheCount
        cacheHits += other.cacheHits
        cacheMisses += other.cacheMisses
        cacheOutdated += other.cacheOutdated
        cacheDrops.merge(other.cacheDrops, uniquingKeysWith: +)
        cacheBytes += other.cacheBytes
        linksUnclean += other.linksUnclean
        linkBufferBytes += other.linkBufferBytes
        commandsByClass.addEach(other.commandsByClass)
        errorsByClass.addEach(other.errorsByClass)
        latencies.add(other.latencies)
    }

    /// Returns the counters of a cluster with the links to its nodes, of which `nodes` is the sum. The links of the cluster itself lead
    /// to no server.
    func withLinks(of nodes: PoolCounters) -> PoolCounters {
        var whole = self
        whole.clientsWaiting += nodes.clientsWaiting
        whole.clientsHeld += nodes.clientsHeld
        whole.links = nodes.links
        whole.linksShared = nodes.linksShared
        whole.linksIdle = nodes.linksIdle
        whole.linksSettling = nodes.linksSettling
        whole.linksOpened = nodes.linksOpened
        whole.linksFailed = nodes.linksFailed
        whole.linksFenced = nodes.linksFenced
        whole.linksUnclean = nodes.linksUnclean
        whole.linkBufferBytes = nodes.linkBufferBytes
        return whole
    }
}

extension [Int] {
    /// Adds each of `others` to the number at its place; numbers without a partner stay.
    mutating func addEach(_ others: [Int]) {
        if count < others.count { self += repeatElement(0, count: others.count - count) }
        for (index, number) in others.enumerated() { self[index] += number }
    }
}
