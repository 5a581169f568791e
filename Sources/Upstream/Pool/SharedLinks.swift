import Forwarding

/// The links of one pool that many clients share: which one a client gets, and when one is replaced.
public final class SharedLinks {
    /// How long a refusal of Redis holds for a kind of link.
    private static let refusalMilliseconds = 1000
    /// The same for BUSY, which ends with its script: just long enough for the clients that wait to learn of it.
    private static let busyMilliseconds = 120

    private unowned let pool: UpstreamPool
    private var groups: [SharedLinkGroup]
    /// Where the groups of clients' own users were last found. There may be thousands.
    private var indexHints: [SessionState: Int] = [:]
    /// Links that take no more requests and await their last replies.
    private var retiredLinks: [SharedLink] = []
    private(set) lazy var blockage = BlockageProbe(pool)

    init(_ pool: UpstreamPool) {
        self.pool = pool
        // Most clients use the default state, so its group comes first.
        groups = [SharedLinkGroup(pool, SessionState())]
    }

    var acceptingCount: Int { groups.reduce(0) { $0 + $1.count(where: \.isAccepting) } }

    /// Returns the regular link for a client in `slot` whose state is `state`; see also ``SharedLink/choice(for:)``.
    ///
    /// - Parameter isNewcomer: whether to separate the client from those whose replies are known to be of usual size.
    public func link(carrying state: SessionState, slot: Int, isNewcomer: Bool = false) -> SharedLinkAnswer {
        guard pool.hasRoute else { return .waiting }
        let wanted = state.shared
        guard let index = groupIndex(wanted, isNewcomer) ?? (isNewcomer ? groupIndex(wanted, false) : nil) else {
            pool.context.boundReached("kinds of shared connections")
            return .exhausted
        }
        if let refusal = groups[index].refusal {
            let lifetime = refusal.text.hasPrefix("BUSY") ? Self.busyMilliseconds : Self.refusalMilliseconds
            // A link that has logged in before its password was replaced still serves.
            let isOvertaken: Bool = wanted.identity > 0 && pool.idle.holds(wanted)
            if pool.loop.nowMilliseconds - refusal.at < lifetime, !isOvertaken { return .refused(refusal.text) }
            groups[index].refusal = nil
        }
        let place = slot % groups[index].links.count
        if let link = groups[index].links[place], !link.isGone { return link.isAccepting ? .ready(link) : .waiting }
        if let extra = groups[index].extras.promote() {
            groups[index].links[place] = extra
            return .ready(extra)
        }
        if pool.access.hasChanged(for: wanted.identity) { return .accessChanged }
        // Redis's answer is known without a link.
        if pool.links.isServerFull, wanted.identity == SessionState.unauthenticated { return .refused(RedisUsers.wantsPassword) }
        var carried = wanted
        carried.name = pool.settings.sharedLinkName
        groups[index].links[place] = SharedLink(pool, state: carried, role: .regular(groups[index]))
        guard let link = groups[index].links[place], link.isAccepting else { return .waiting }
        return .ready(link)
    }

    /// Returns the shared link for a client of another pool; nil if it takes nothing now.
    func readyLink(carrying state: SessionState, for client: RequestLedger.Owner, isNewcomer: Bool = false) -> SharedLink? {
        guard pool.isServing, let regular = link(carrying: state, slot: Int(client.slot), isNewcomer: isNewcomer).link else { return nil }
        let ready = regular.choice(for: client)
        return ready.hasRoom ? ready : nil
    }

    /// Returns the index of the group for `state`, which is created if there is none; nil if there are too many. Clients can name
    /// any database, so the table needs a limit.
    private func groupIndex(_ state: SessionState, _ isForNewcomers: Bool) -> Int? {
        func fits(_ index: Int) -> Bool { index < groups.count && groups[index].state == state && groups[index].isForNewcomers == isForNewcomers }
        if state.identity > 0, let index = indexHints[state], fits(index) { return index }
        if let index = groups.indices.first(where: fits) {
            if indexHints.count > 2 * groups.count { indexHints = [:] }
            if state.identity > 0 { indexHints[state] = index }
            return index
        }
        guard groups.count < pool.settings.groupsMax + 2 * pool.users.usedCount || dropIdleGroup() else { return nil }
        groups.append(SharedLinkGroup(pool, state, isForNewcomers: isForNewcomers))
        return groups.count - 1
    }

    /// Adapts the number of shared links to the settings. Existing links are closed to new requests.
    func replace() {
        for group in groups { group.forEachLink { $0.retire() } }
        for index in groups.indices { groups[index].links = Array(repeating: nil, count: pool.settings.redis.sharedLinks) }
    }

    private func dropIdleGroup() -> Bool {
        guard let index = groups.firstIndex(where: { ($0.state != SessionState() || $0.isForNewcomers) && $0.isIdle }) else { return false }
        groups.remove(at: index).releaseAll()
        return true
    }

    /// Releases the separate links of new clients, if no replies have been large for a while.
    private func dropLinksOfNewcomers() {
        guard !pool.context.newcomers.isCautious, groups.contains(where: { $0.isForNewcomers }) else { return }
        for group in groups where group.isForNewcomers && group.isIdle { group.releaseAll() }
        groups.removeAll { $0.isForNewcomers && $0.isIdle }
    }

    func dropGroups(of identity: Int, where condition: (SharedLinkGroup) -> Bool) {
        while let index = groups.firstIndex(where: { $0.state.identity == identity && condition($0) }) {
            groups.remove(at: index).releaseAll()
        }
    }

    /// Frees a shared link for a client that needs its own, because Redis accepts no new ones. Returns false if there is only one.
    public func freesLink(identity: Int) -> Bool {
        let ready = groups.filter { $0.state.identity == identity }.flatMap { $0.links.compactMap { $0 } + $0.extras.all }.filter { $0.isAccepting }
        guard ready.count > 1, let last = ready.last else { return false }
        last.retire()
        return true
    }

    /// Handles a link that failed to settle. Returns whether that is Redis's answer to the clients that need such a link.
    func refused(_ link: SharedLink, _ failure: HandshakeFailure) -> Bool {
        let text: String
        if link.state.identity == 0, pool.access.refusesWithoutPassword, case .authentication = failure { return true }
        switch failure {
        case .passwordMustComeFirst, .servedWithoutPassword: return true
        case .refused(let words) where pool.users.findsIntroducer(link.state, words): return true
        case .refused(let words): text = words
        // The operator must fix the proxy's own credentials. A client's are the client's problem.
        case .authentication(let words) where link.state.identity != 0: text = words
        case .authentication where pool.settings.tellsOfRefusedPassword: text = "NOAUTH Authentication required."
        default: return false
        }
        let wanted = link.state.shared
        guard groups.contains(where: { $0.state == wanted }) else { return false }
        for index in groups.indices where groups[index].state == wanted { groups[index].refusal = (text, pool.loop.nowMilliseconds) }
        return true
    }

    func forgetRefusals() { for index in groups.indices { groups[index].refusal = nil } }

    /// Notes that `link` accepts no more requests, so that the next client gets another one.
    func retired(_ link: SharedLink) {
        link.role.group?.remove(link)
        retiredLinks.removeAll { $0.isGone }
        if !link.isGone { retiredLinks.append(link) }
    }

    /// Closes the links on which nothing was sent or received since `limit`, in monotonic milliseconds.
    func release(unusedSince limit: Int) {
        for group in groups {
            group.forEachLink { link in
                guard link.isUnused(since: limit) else { return }
                link.release()
                retired(link)
            }
        }
    }

    // MARK: Links that are held up

    /// Cuts links with an overdue reply, and replaces those that one command holds up.
    func sweep(now: Int) {
        for group in groups {
            group.forEachLink { maintain($0, now: now) }
            group.extras.sweep(now: now)
        }
        for link in retiredLinks { maintain(link, now: now) }
        if !retiredLinks.isEmpty { retiredLinks.removeAll { $0.isGone } }
        dropLinksOfNewcomers()
        if pool.idle.millisecondsMax < .max { release(unusedSince: now - pool.idle.millisecondsMax) }
    }

    private func maintain(_ link: SharedLink, now: Int) {
        link.giveUpIfOverdue(now: now)
        link.giveUpOnSlowClient(now: now)
        link.closeIfAbandoned()
        link.releaseSpareMemory(now: now)
        if let suspicion = link.suspectedBlockage(now: now) { blockage.examine(link, for: suspicion) }
    }

    /// Lets the reads that a silent master owes run elsewhere.
    func handOverReads() {
        replace()
        for link in retiredLinks { _ = link.handOverReads() }
    }
}
