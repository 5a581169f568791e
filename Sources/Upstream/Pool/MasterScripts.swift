import EventLoop
import Forwarding
import RESP

/// The scripts of a pool's master: those to load into the next one, and whether short ones may share its links.
public final class MasterScripts {
    /// How long clients wait for the scripts to be loaded.
    private static let loadingMillisecondsMax = 1000

    private unowned let pool: UpstreamPool
    private var cache: KnownScripts
    /// The generation of the master that has them; 0 before the first master, and `.max` if it is in doubt.
    private var generation: UInt64 = 0
    /// Redis never evicts a script of SCRIPT LOAD, so a suspected restart alone must not load them again.
    private var holder: ScriptHolder?
    /// Whether scripts must be loaded even into that process.
    private var lacksScripts: Bool = false
    private var loadingSince: Int?
    /// Whether the server may lack more than is being loaded.
    private var isLoadingOutdated = false
    private var loaders = ScriptLoaders()

    init(_ pool: UpstreamPool) {
        self.pool = pool
        cache = KnownScripts(bytesMax: pool.settings.keepsClients ? pool.settings.failover.scriptMemoryBytes : 0)
    }

    var known: [ScriptEvent] { cache.all }

    private var isLoading: Bool { loadingSince != nil }

    /// The identity that loads the scripts; nil if the server would serve none that is known.
    private var loaderIdentity: Int? { pool.access.askingIdentity(for: loaders.current) }

    /// Returns whether a user may call no script yet.
    func areMissing(for identity: Int) -> Bool {
        guard pool.access.lacksLogin else {
            // While the server is away, a client's link could be the first to find it back.
            return isLoading || pool.links.isLost && generation == .max && !cache.isEmpty && pool.access.mayServeOwnUser && !pool.links.isAnyReady
        }
        let hadLoader: Bool = loaders.current != nil
        guard loaders.offer(identity) else { return isLoading }
        // Later attempts are left to the sweep, because they could fail at once again.
        if !hadLoader { load() }
        return isLoading || generation != pool.generation && !cache.isEmpty
    }

    func forgetUser(_ identity: Int) { loaders.forget(identity) }

    /// Notes a change to the server's scripts. Returns whether it is new.
    func note(_ event: ScriptEvent) -> Bool {
        if event == .flushed { pool.shortScripts.forget() }
        let isFirst: Bool = cache.isEmpty
        guard cache.note(event) else { return false }
        // The first loop never rests, so it asks for all. But only the loop of a client knows that client's login.
        if isFirst, pool.context.index == 0 || pool.access.lacksLogin, pool.serverGroup == nil {
            pool.loop.atTurnEnd { [self] in identifyHolder() }
        }
        pool.serverGroup?.scripts.note(event)
        return true
    }

    /// Asks which process is receiving the first script. It is not asked again after a failure, because another one might answer then.
    /// The users of clients often may not call INFO.
    private func identifyHolder() {
        guard let current = pool.route?.generation, pool.hasRoute, let identity = loaderIdentity else { return }
        let question: ServerQuestion = ScriptHolder.identification(in: current, marks: pool.access.lacksLogin) { [unowned self] answered in
            guard let (link, found) = answered else { return }
            pool.idle.takeBack(link)
            holder = found
            pool.context.tellOthers { [index = pool.index] in if $0.pools.indices.contains(index) { $0.pools[index].scripts.holder = found } }
        }
        question.isConfirmed = false
        question.ask(at: pool, as: SessionState(identity: identity))
    }

    /// Loads what `other` knows into a master that has none of it.
    public func adopt(_ other: MasterScripts) { adopt(other.known) }

    func adopt(_ scripts: [ScriptEvent]) {
        for script in scripts { cache.note(script) }
        if let group = pool.serverGroup { group.scripts.load(into: group.members) }
        serverMayBeEmpty()
        load()
    }

    func serverMayHaveRestarted() {
        (generation, isLoadingOutdated) = (.max, true)
        loaders.forgetRefusals()
    }

    /// Notes that the server may lack scripts even if it is the same process.
    func serverMayBeEmpty() {
        lacksScripts = true
        serverMayHaveRestarted()
    }

    /// Loads the scripts into the master, unless it has them. Links on which they may be called are opened only afterwards.
    func load() {
        guard let current = pool.route?.generation, pool.serverGroup == nil else { return }
        let now = pool.loop.nowMilliseconds
        if let loadingSince, now - loadingSince > Self.loadingMillisecondsMax {
            // Clients do not wait any longer. EVALSHA returns NOSCRIPT then, which they can handle.
            (generation, self.loadingSince) = (current, nil)
        }
        guard generation != current, !isLoading else { return }
        guard generation != 0, !cache.isEmpty else {
            generation = current
            lacksScripts = false
            return
        }
        guard let identity = loaderIdentity else { return }
        let likely: ScriptHolder? = !lacksScripts && holder?.generation == current ? holder : nil
        let question: ServerQuestion = likely.map { comparison(with: $0, as: identity) } ?? loader(in: current, as: identity)
        if pool.links.open(carrying: SessionState(identity: identity), for: question) != nil { (loadingSince, isLoadingOutdated) = (now, false) }
    }

    /// Returns the question whether the master is still the holder. Another process gets the scripts over the same link.
    private func comparison(with holder: ScriptHolder, as identity: Int) -> ServerQuestion {
        let current: UInt64 = holder.generation
        let question = ServerQuestion(holder.question) { [unowned self] answered in
            guard let answered else { return loadingEnded(on: nil, in: current) }
            guard holder.isRecognized(by: answered.answer) else { return loader(in: current, as: identity).ask(on: answered.link) }
            loadingEnded(on: answered.link, in: current)
        }
        question.wasForbidden = { [unowned self] in wasForbidden(to: identity) }
        return question
    }

    private func loader(in current: UInt64, as identity: Int) -> ServerQuestion {
        let question: ServerQuestion = ScriptHolder.identification(in: current, after: cache.requests, marks: false) { [unowned self] answered in
            if let answered, !isLoadingOutdated {
                holder = answered.holder
                lacksScripts = false
            }
            answered?.link.mayOweReplies = true
            loadingEnded(on: answered?.link, in: current)
        }
        question.wasForbidden = { [unowned self] in wasForbidden(to: identity) }
        return question
    }

    /// Leaves the scripts to another client's user. The proxy's own user has no substitute.
    private func wasForbidden(to identity: Int) {
        guard identity != 0 else { return }
        loaders.wasRefused(identity)
        isLoadingOutdated = true
    }

    /// - Parameter link: nil if it was lost.
    private func loadingEnded(on link: UpstreamLink?, in current: UInt64) {
        loadingSince = nil
        if let link {
            pool.idle.takeBack(link)
            if isLoadingOutdated { load() } else { generation = current }
        }
        pool.waiters.wake()
    }

    // MARK: Scripts on shared links

    private var shortScripts: ShortScripts { pool.shortScripts }

    /// Returns whether the server's shared links may carry short scripts of a user now.
    func areShared(as identity: Int) -> Bool {
        guard shortScripts.limitMicroseconds > 0, !pool.writesWait else { return false }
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
