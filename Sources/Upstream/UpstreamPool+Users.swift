import Cache
import Forwarding
import RESP

/// What a pool knows about users and about the server.
extension UpstreamPool {
    /// Returns the number of a pair of user and password that Redis has accepted; nil if there are too many.
    public func identity(user: [UInt8]?, password: [UInt8], isConfigured: Bool = false) -> Int? {
        guard let (number, forgotten) = identities.number(user: user, password: password, isConfigured: isConfigured) else { return nil }
        if let forgotten { dropGroups(of: forgotten) }
        return number
    }

    /// Returns whether these are the proxy's own user and password.
    func isOwn(_ client: UpstreamHandshake.Client) -> Bool { identities.isOwn(user: client.user, password: client.password) }

    /// Returns the user name of an identity; empty for the proxy's own.
    public func userName(_ identity: Int) -> String {
        identities.credentials(of: identity).map { String(decoding: $0.user ?? Array("default".utf8), as: UTF8.self) } ?? ""
    }

    /// The user that clients without one of their own are at the server.
    public var ownUserName: String { login.shown.user.map { String(decoding: $0, as: UTF8.self) } ?? "default" }

    /// Notes that a client has changed its identity.
    public func identityChanged(from old: Int, to new: Int) {
        guard old != new else { return }
        identities.changeHolders(of: old, by: -1)
        identities.changeHolders(of: new, by: 1)
    }

    private func dropGroups(of identity: Int) {
        for group in groups where group.state.identity == identity { for link in group.links { link?.release() } }
        groups.removeAll { $0.state.identity == identity }
    }

    /// Notes that the server requires a password.
    func noteRequiredPassword() { demandsPassword = true }

    /// Notes that a client with the identity `former` has logged in as `number`.
    public func shown(_ number: Int, by former: Int) { identities.note(former, before: number) }

    /// Returns whether a link that was refused with this error can be opened if another user selects its database.
    public func findsIntroducer(_ state: SessionState, _ words: String) -> Bool {
        words.hasPrefix("NOPERM") && identities.mustBeIntroduced(state.identity)
    }

    /// Notes what the server said of itself to a link that was opened at `askedAt`, in monotonic milliseconds.
    func learned(_ facts: ReplyValue, protocolVersion: Int, askedAt: Int) {
        if self.facts.isEmpty, context.index == 0 { warnOfCluster(facts) }
        self.facts[protocolVersion] = ServerFacts(told: facts, at: loop.nowMilliseconds, mayHaveChanged: reconfiguredAt >= askedAt)
    }

    /// Warns if the server is one node of a cluster, but was not named as such.
    private func warnOfCluster(_ facts: ReplyValue) {
        guard !settings.isClusterNode, cluster == nil, let elements = facts.elements,
            let place = elements.firstIndex(where: { $0.text == "mode" }), place + 1 < elements.count, elements[place + 1].text == "cluster"
        else { return }
        context.log.warning(
            "this server is a node of a Redis Cluster, and clients get MOVED for keys of other nodes: name it in the setting cluster",
            metadata: ["redis": "\(route.map { "\($0.address)" } ?? "unknown")"])
    }

    /// Gives up the links of the proxy's former user as soon as they are free, and what was remembered for it. The new one may have fewer rights.
    func ownUserChanged() {
        for link in links.values where link.carried.identity == 0 { link.isSpent = true }
        replaceSharedLinks()
        idle.releaseSpent()
        if context.watchedKeys != nil { KeyVersions.shared.changed(.any) }
    }

    /// Notes that the server was reconfigured, so that what is known of it may be outdated.
    func serverReconfigured() {
        distrustServer()
        access.forget(now: loop.nowMilliseconds)
        reconfiguredAt = loop.nowMilliseconds
        for version in facts.keys { facts[version]?.mayHaveChanged = true }
    }

    /// Returns whether the server's facts are up to date. If they are more than a second old, asks the server again; waiting
    /// clients are notified afterwards.
    ///
    /// - Parameter state: of the client that needs them. The server is asked on a link that suits this client, to be used again.
    public func hasFreshFacts(for state: SessionState) -> Bool {
        let protocolVersion = state.protocolVersion
        // A server that did not know HELLO has no facts at all, and is not asked.
        let unasked = facts.isEmpty ? nil : ServerFacts(told: nil, at: 0, mayHaveChanged: true)
        guard var known = facts[protocolVersion] ?? unasked else { return true }
        if known.isAsking { return false }
        if known.isFresh(now: loop.nowMilliseconds) { return true }
        let askedAt = loop.nowMilliseconds
        let question = ServerQuestion(CommandWriter.encode("HELLO", "\(protocolVersion)")) { [unowned self] answered in
            facts[protocolVersion]?.isAsking = false
            if let answered {
                if answered.answer.elements != nil { facts[protocolVersion]?.told = answered.answer }
                facts[protocolVersion]?.at = askedAt
                recycle(answered.link)
            }
            wakeLater()
        }
        guard let link = link(carrying: SessionState(database: state.database, protocolVersion: protocolVersion), for: question) else { return true }
        (known.isAsking, known.mayHaveChanged) = (true, false)
        facts[protocolVersion] = known
        if link.isReady { question.linkBecameReady(link) }
        return false
    }

    /// Returns the server's reply to HELLO; nil if it does not know HELLO.
    public func facts(protocolVersion: Int) -> ReplyValue? { facts[protocolVersion]?.told }

    /// Whether the server can show which library a client uses.
    var showsLibraries: Bool { facts.values.contains { $0.told.map(ClientLibrary.isKnown(byServer:)) == true } }

    /// Notes that a client has chosen `state`, so that idle links should have it.
    public func expects(_ state: SessionState) { idle.expect(state) }

    // MARK: Clients without a password

    /// Whether Redis decides about clients without a password, because the proxy has none of its own.
    var lacksPassword: Bool { settings.login.password == nil }

    /// Returns whether Redis serves a client that connects now without a password. If that is unknown, opens a link to find out;
    /// waiting clients are notified afterwards.
    public func accessOfNewcomers() -> DefaultUserAccess.Verdict {
        guard lacksPassword else { return .served }
        access.noteNewcomer(at: loop.nowMilliseconds)
        let verdict = access.verdict(now: loop.nowMilliseconds)
        // The first client makes the probe connect, because there may be no room for its connection later.
        if verdict == .unknown || verdict == .served && !accessProbe.hasLink && !isServerFull { accessProbe.check(now: loop.nowMilliseconds) }
        return verdict
    }

    /// Renews what is known of access before new clients have to wait for it.
    func refreshAccess(now: Int) {
        if lacksPassword, access.isDue(now: now) { accessProbe.check(now: now) }
        accessProbe.keepAlive(now: now)
    }

    /// Notes whether Redis would serve a new client without a password, as asked at `at` on an existing connection.
    func sawAccess(served isServed: Bool, at: Int) {
        access.saw(served: isServed, at: at)
        demandsPassword = !isServed
    }

    /// Handles a check that failed because the server had no room: closes an idle link, or else keeps the last result for a
    /// moment longer.
    func accessCheckFailed() { if idle.count > 0 { idle.releaseOldest() } else { access.extendObservation(now: loop.nowMilliseconds) } }

    /// Whether Redis recently refused a link without a password.
    public var refusesWithoutPassword: Bool { lacksPassword && access.verdict(now: loop.nowMilliseconds) == .refused }

    /// Returns whether Redis refused the last link without a password, however long ago. If that is not recent, it is checked again.
    func isKnownToWantPassword() -> Bool { lacksPassword && demandsPassword && accessOfNewcomers() != .served }

    /// Whether Redis recently served a link without a password.
    public var servesWithoutPassword: Bool { access.verdict(now: loop.nowMilliseconds) == .served }

    /// Notes that a link with the proxy's own identity has settled.
    func served(_ link: UpstreamLink) {
        guard lacksPassword, link.carried.identity == 0 else { return }
        access.saw(served: true, at: link.startedAt)
        demandsPassword = false
    }

    /// Returns whether Redis now treats clients without a password differently than `identity` implies.
    public func accessChanged(for identity: Int) -> Bool {
        switch identity {
        case 0: refusesWithoutPassword
        case SessionState.unauthenticated: access.verdict(now: loop.nowMilliseconds) == .served
        default: false
        }
    }

    /// Notes a failure that shows how Redis now treats clients without a password. Returns false for any other failure.
    func noteAccess(_ link: UpstreamLink, _ failure: HandshakeFailure) -> Bool {
        if failure == .servedWithoutPassword {
            access.saw(served: true, at: link.startedAt)
            demandsPassword = false
            return true
        }
        guard lacksPassword, link.carried.identity == 0, case .authentication = failure else { return false }
        access.saw(served: false, at: link.startedAt)
        demandsPassword = true
        return true
    }

    /// Whether an idle link with the proxy's own identity is ready.
    public var hasOwnLinkReady: Bool { idle.holdsOwn }

    /// Frees a shared link for a client that needs its own, because Redis accepts no new ones. Returns false if there is only one.
    public func freesSharedLink(identity: Int) -> Bool {
        let ready = groups.filter { $0.state.identity == identity }.flatMap { $0.links.compactMap { $0 } }.filter { $0.isAccepting }
        guard ready.count > 1, let last = ready.last else { return false }
        last.retire()
        return true
    }

    // MARK: Refused links

    /// Handles a link that failed to settle. Returns whether that is Redis's answer to the clients that need such a link.
    func refused(_ link: SharedLink, _ failure: HandshakeFailure) -> Bool {
        let text: String
        if link.state.identity == 0, refusesWithoutPassword, case .authentication = failure { return true }
        switch failure {
        case .passwordMustComeFirst, .servedWithoutPassword: return true
        case .refused(let words) where findsIntroducer(link.state, words): return true
        case .refused(let words): text = words
        // The operator must fix the proxy's own credentials. A client's are the client's problem.
        case .authentication(let words) where link.state.identity != 0: text = words
        case .authentication where settings.tellsOfRefusedPassword: text = "NOAUTH Authentication required."
        default: return false
        }
        let wanted = link.state.shared
        guard groups.contains(where: { $0.state == wanted }) else { return false }
        // The nodes of a cluster remember their own refusals, until their passwords change. The cluster itself refuses databases, and HELLO.
        guard cluster == nil || wanted.database != 0 || text.hasPrefix("ERR unknown command") else { return true }
        for index in groups.indices where groups[index].state == wanted { groups[index].refusal = (text, loop.nowMilliseconds) }
        return true
    }
}
