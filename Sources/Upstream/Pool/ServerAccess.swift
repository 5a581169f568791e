import Forwarding

/// What a pool knows of how its server treats clients without a password.
public final class ServerAccess {
    private unowned let pool: UpstreamPool
    private var observed = DefaultUserAccess()
    let probe: AccessProbe
    /// Whether the server refused the last link that showed none.
    private(set) var demandsPassword = false

    init(_ pool: UpstreamPool) { (self.pool, probe) = (pool, AccessProbe(pool)) }

    /// Whether a link with the proxy's own identity is worth opening.
    var mayServeOwnUser: Bool { !lacksPassword || !observed.wasRefused }

    func noteRequiredPassword() { demandsPassword = true }

    /// Disregards the links that were opened up to `time`, in monotonic milliseconds.
    func forget(upTo time: Int) { observed.forget(now: time) }

    /// Asks a new master, if clients have needed to know.
    func masterChanged() { if lacksPassword, observed.hasHadNewcomers { probe.check(now: pool.loop.nowMilliseconds) } }

    /// Whether Redis decides about clients without a password, because the proxy has none of its own.
    var lacksPassword: Bool { pool.settings.login.password == nil }

    /// Whether only the clients can log in. What the proxy does for a client, it then does as that client's user.
    public var lacksLogin: Bool { demandsPassword && lacksPassword }

    /// Returns as which user the proxy asks the server on behalf of the user `client`: as itself if it can log in, and otherwise as that user.
    /// Nil if the server would serve neither.
    func askingIdentity(for client: @autoclosure () -> Int?) -> Int? {
        guard lacksLogin else { return mayServeOwnUser ? 0 : nil }
        return client().map { max(0, $0) }
    }

    /// Returns whether Redis serves a client that connects now without a password. If that is unknown, opens a link to find out;
    /// waiting clients are notified afterwards.
    public func verdictOnNewcomers() -> DefaultUserAccess.Verdict {
        if let group = pool.serverGroup { return verdictOnNewcomers(of: group) }
        guard lacksPassword else { return .served }
        observed.noteNewcomer(at: pool.loop.nowMilliseconds)
        let verdict = observed.verdict(now: pool.loop.nowMilliseconds)
        if verdict == .unknown, !observed.wasRefused { probe.takeSpareLink() }
        // The first client makes the probe connect, because there may be no room for its connection later.
        if verdict == .unknown || verdict == .served && !probe.hasLink && !pool.links.isServerFull { probe.check(now: pool.loop.nowMilliseconds) }
        return verdict
    }

    /// One server decides. While none answers, none has links that a stranger could use, and replicas may still serve reads.
    private func verdictOnNewcomers(of group: ServerGroup) -> DefaultUserAccess.Verdict {
        guard let server = group.answeringServer else {
            return group.spokesman.map { $0.access.lacksPassword && $0.access.demandsPassword } == true ? .refused : .served
        }
        let verdict = server.access.verdictOnNewcomers()
        guard verdict == .unknown else { return verdict }
        group.follow(server)
        guard server.pace.isLate, let substitute = group.substitute(for: server) else { return .unknown }
        // Another server's word must not open the late one's older links to a stranger.
        if server.access.demandsPassword { return .refused }
        let other = substitute.access.verdictOnNewcomers()
        if other == .unknown { group.follow(substitute) }
        return other
    }

    /// Renews what is known of access before new clients have to wait for it.
    func refresh(now: Int) {
        guard pool.context.demand == .expected else { return }
        if lacksPassword, observed.isDue(now: now) { probe.check(now: now) }
        probe.keepAlive(now: now)
    }

    /// Notes whether Redis would serve a new client without a password, as asked at `at`.
    func saw(served isServed: Bool, at: Int) {
        observed.saw(served: isServed, at: at, answeredAt: pool.loop.nowMilliseconds)
        demandsPassword = !isServed
    }

    /// Handles a check that failed because the server had no room: closes an idle link, or else keeps the last result for a
    /// moment longer.
    func checkFailed() { if pool.idle.count > 0 { pool.idle.releaseOldest() } else { observed.extendObservation(now: pool.loop.nowMilliseconds) } }

    /// Whether Redis recently refused a link without a password.
    public var refusesWithoutPassword: Bool { lacksPassword && observed.verdict(now: pool.loop.nowMilliseconds) == .refused }

    /// Returns whether Redis refused the last link without a password, however long ago. If that is not recent, it is checked again.
    func isKnownToWantPassword() -> Bool { lacksLogin && verdictOnNewcomers() != .served }

    /// Whether Redis recently served a link without a password.
    public var servesWithoutPassword: Bool {
        (pool.serverGroup?.answeringServer?.access ?? self).observed.verdict(now: pool.loop.nowMilliseconds) == .served
    }

    /// Notes that a link with the proxy's own identity has settled.
    func served(_ link: UpstreamLink) {
        guard lacksPassword, link.carried.identity == 0 else { return }
        saw(served: true, at: link.startedAt)
    }

    /// Returns whether Redis now treats clients without a password differently than `identity` implies.
    public func hasChanged(for identity: Int) -> Bool {
        switch identity {
        case 0: refusesWithoutPassword
        case SessionState.unauthenticated: observed.verdict(now: pool.loop.nowMilliseconds) == .served
        default: false
        }
    }

    /// Notes a failure that shows how Redis now treats clients without a password. Returns false for any other failure.
    func note(_ link: UpstreamLink, _ failure: HandshakeFailure) -> Bool {
        if failure == .servedWithoutPassword {
            saw(served: true, at: link.startedAt)
            return true
        }
        guard lacksPassword, link.carried.identity == 0, case .authentication = failure else { return false }
        saw(served: false, at: link.startedAt)
        return true
    }
}
