import Forwarding
import Upstream

/// Gets a client a link of its own that has the client's ``SessionState``.
struct OwnLinkChoice {
    let client: RESPConnection

    /// Pins the client to its own link, which may still have to settle. Returns false if there is none, or none yet.
    func pin() -> Bool {
        if let own = client.own, let link = own.link, !isFit(link, isLingering: own.isLingering) {
            own.drop()
        }
        guard let own = client.own.flatMap(prepared) ?? opened() else { return false }
        client.session.pinned(now: client.context.loop.nowMilliseconds)
        client.dropSharedLink()
        if client.session.unsharedKind == .unknown, client.pool.serverGroup == nil {
            client.context.commands.mayAsk(as: client.session.state.identity, at: client.pool)
        }
        // CLIENT LIST shows the proxy's numbers there.
        if client.pool.serverGroup != nil {
            client.knowsNumber = true
        }
        guard own.isReady, !own.isHeld else {
            client.waitForOwnLink()
            return true
        }
        own.showLibrary()
        client.stopWaitingIfRestored()
        return true
    }

    /// Returns whether a link that the client has kept can serve its next request.
    private func isFit(_ link: UpstreamLink, isLingering: Bool) -> Bool {
        let state = client.session.state
        guard isLingering else {
            // A link that is settling has the state of that time.
            return link.carried.identity == state.identity && (link.isReady || link.carried == state || client.session.needsLinkForLogin)
        }
        // Writes on a link that has lost count could not be confirmed one by one. Another subscription would do the same to any link.
        let subscribes = SubscriptionKind.change(by: client.session.unsharedKind)?.isNew ?? false
        return link.carried == state && link.mayTakeRequests && (!link.hasLostCount || subscribes)
    }

    private func prepared(_ own: OwnLink) -> OwnLink? {
        guard let link = own.link, var preparation = link.preparation(for: client.session.state) else { return nil }
        if client.session.needsLinkForLogin {
            preparation.confirmName()
        }
        own.isLingering = false
        link.prepare(client.session.state, preparation)
        return own
    }

    private func opened() -> OwnLink? {
        guard let wanted = stateOfNewLink() else { return nil }
        // A read gets only one more try, and idle links may have ended together with the lost one.
        let isNew = client.session.isRerunning
        return OwnLink(for: client) { $0.pool.links.link(carrying: wanted, isNew: isNew, for: $0) }
    }

    /// Returns nil if the client must wait. If Redis accepts no more links without a password, only an existing one will do; if there is none,
    /// the client counts as refused, like one that connects now.
    private func stateOfNewLink() -> SessionState? {
        let pool = client.pool.server
        let refused = SessionState.unauthenticated
        if client.session.state.identity == refused, pool.access.hasChanged(for: refused) {
            client.session.state.identity = 0
        }
        // It has nothing that the client's current user may not be allowed to choose.
        if client.session.needsLinkForLogin {
            return SessionState(identity: pool.access.refusesWithoutPassword || client.session.state.identity == refused ? refused : 0)
        }
        if client.session.state.identity == 0, pool.access.refusesWithoutPassword, !pool.idle.holdsOwn {
            guard !pool.sharedLinks.freesLink(identity: 0) else { return nil }
            client.session.state.identity = refused
        }
        return client.session.state
    }

    /// Lets the server's CLIENT LIST show the client's name and library, as long as few clients have a name. Returns whether the client can be
    /// answered: the server shows them, or cannot.
    func showName() -> Bool {
        let state = client.session.state
        guard client.group == nil, !client.isRefusing, !exchange(&client.begunSlowPath.isNameHidden, with: false) else { return true }
        client.own?.dropIfLingering()
        if client.own == nil, !state.name.isEmpty {
            OwnLink(for: client, showsName: true) { client.pool.dedicatedLinks.namedLink(carrying: state, for: $0) }
        }
        guard let link = client.own?.link else { return true }
        if link.isReady, var preparation = link.preparation(for: state) {
            preparation.confirmName()
            link.prepare(state, preparation)
        }
        if link.isReady {
            link.show(client.session.library)
        } else {
            client.waitForLink()
        }
        return link.isReady
    }
}
