import EventLoop
import Forwarding
import RESP

/// The scripts of a pool's master: those to load into the next one, and whether short ones may share its links.
public final class MasterScripts {
    /// How long clients wait for the scripts to be loaded.
    private static let loadingMillisecondsMax = 1000

    private unowned let pool: UpstreamPool
    private var cache: ScriptCache
    /// The generation of the master that has them; 0 before the first master.
    private var generation: UInt64 = 0
    private var loadingSince: Int?
    /// Whether the server may lack more than is being loaded.
    private var isLoadingOutdated = false

    init(_ pool: UpstreamPool) {
        self.pool = pool
        cache = ScriptCache(bytesMax: pool.settings.keepsClients ? pool.settings.failover.scriptMemoryBytes : 0)
    }

    var known: [[UInt8]] { cache.scripts }

    private var isLoading: Bool { loadingSince != nil }

    /// Whether no script may be called yet. While the server is away, a client's link could be the first to find it back.
    var areMissing: Bool {
        isLoading || pool.links.isLost && generation == .max && !cache.isEmpty && pool.access.mayServeOwnUser && !pool.links.isAnyReady
    }

    /// Notes a change to the server's scripts. Returns whether it is new.
    func note(_ event: ScriptEvent) -> Bool {
        switch event {
        case .loaded(let script): guard cache.insert(script) else { return false }
        case .flushed:
            pool.shortScripts.forget()
            guard !cache.isEmpty else { return false }
            cache.removeAll()
        }
        pool.cluster?.scripts.note(event)
        return true
    }

    /// Loads what `other` knows into a master that has none of it.
    public func adopt(_ other: MasterScripts) { adopt(other.known) }

    func adopt(_ scripts: [[UInt8]]) {
        for script in scripts { _ = cache.insert(script) }
        if let group = pool.cluster { group.scripts.load(into: group.members) }
        serverMayBeEmpty()
        load()
    }

    func serverMayBeEmpty() { (generation, isLoadingOutdated) = (.max, true) }

    /// Loads the scripts into the master, unless it has them. Links on which they may be called are opened only afterwards.
    func load() {
        guard let current = pool.route?.generation, pool.cluster == nil else { return }
        let now = pool.loop.nowMilliseconds
        if let loadingSince, now - loadingSince > Self.loadingMillisecondsMax {
            // Clients do not wait any longer. EVALSHA returns NOSCRIPT then, which they can handle.
            (generation, self.loadingSince) = (current, nil)
        }
        guard generation != current, !isLoading else { return }
        guard generation != 0, !cache.isEmpty else {
            generation = current
            return
        }
        guard pool.access.mayServeOwnUser else { return }
        let loader = ServerQuestion(cache.requests, count: cache.scripts.count) { [unowned self] answered in
            loadingSince = nil
            if let link = answered?.link {
                link.mayOweReplies = true
                pool.idle.takeBack(link)
                if isLoadingOutdated { load() } else { generation = current }
            }
            pool.waiters.wake()
        }
        if pool.links.open(carrying: SessionState(), for: loader) != nil { (loadingSince, isLoadingOutdated) = (now, false) }
    }

    // MARK: Scripts on shared links

    private var shortScripts: ShortScripts { pool.shortScripts }

    /// Returns whether the server's shared links may carry short scripts of a user now.
    func areShared(as identity: Int) -> Bool {
        guard shortScripts.limitMicroseconds > 0, !pool.serverIsPaused else { return false }
        if shortScripts.server == .unknown, !shortScripts.usersWithoutEval.contains(identity) { checkScriptErrors(as: identity) }
        return shortScripts.server == .safe
    }

    /// Lets a script fail with a line end in its error. A safe server sends both halves as one reply.
    private func checkScriptErrors(as identity: Int) {
        let script = #"error('Mastergate checks' .. '\r\n+' .. 'line' .. ' ends')"#
        let question = ServerQuestion(CommandWriter.encode("EVAL", script, "0")) { [unowned self] answered in
            answered?.link.discard()
            guard shortScripts.server == .asked else { return }
            guard case .error(let text)? = answered?.answer, !text.hasPrefix("BUSY"), !text.hasPrefix("LOADING") else { return pool.distrustServer() }
            if text.hasPrefix("NOPERM") || text.hasPrefix("NOAUTH"), shortScripts.usersWithoutEval.count < pool.settings.identitiesMax {
                shortScripts.usersWithoutEval.insert(identity)
                shortScripts.server = .unknown
                return
            }
            shortScripts.server = text.split(separator: "+").dropFirst().contains { $0.hasPrefix("line ends") } ? .safe : .unsafe
            if shortScripts.server == .unsafe {
                pool.context.notice("scripts keep connections of their own: the server has not shown that it is free of CVE-2025-67733", [:])
            }
        }
        guard let link = pool.links.link(carrying: SessionState(identity: identity), for: question) else { return }
        shortScripts.server = .asked
        if link.isReady { question.linkBecameReady(link) }
    }
}
