import Forwarding

/// Links that many clients share.
extension UpstreamPool {
    /// How long a refusal of Redis holds for a kind of link.
    private static var refusalMilliseconds: Int { 1000 }

    /// Redis's error for clients without a password, if it requires one.
    public static let wantsPassword = "NOAUTH Authentication required."

    /// Returns the shared link for a client in `slot` whose state is `state`.
    ///
    /// - Parameter isNewcomer: whether to separate the client from those whose replies are known to be of usual size.
    public func sharedLink(carrying state: SessionState, slot: Int, isNewcomer: Bool = false) -> SharedLinkAnswer {
        guard hasRoute else { return .waiting }
        let wanted = state.shared
        guard let index = groupIndex(wanted, isNewcomer) ?? (isNewcomer ? groupIndex(wanted, false) : nil) else {
            context.boundReached("kinds of shared links")
            return .exhausted
        }
        if let refusal = groups[index].refusal {
            if loop.nowMilliseconds - refusal.at < Self.refusalMilliseconds { return .refused(refusal.text) }
            groups[index].refusal = nil
        }
        let place = groups[index].place(of: slot, isPrivate: cluster != nil)
        if let link = groups[index].links[place], !link.isGone { return link.isAccepting ? .ready(link) : .waiting }
        if accessChanged(for: wanted.identity) { return .accessChanged }
        // Redis's answer is known without a link.
        if isServerFull, wanted.identity == SessionState.unauthenticated { return .refused(Self.wantsPassword) }
        var carried = wanted
        carried.name = settings.sharedLinkName
        groups[index].links[place] = SharedLink(self, context, state: carried, isForNewcomers: groups[index].isForNewcomers)
        guard let link = groups[index].links[place], link.isAccepting else { return .waiting }
        return .ready(link)
    }

    /// Returns the shared link for a client of another pool; nil if it takes nothing now.
    func readyLink(carrying state: SessionState, for client: RequestLedger.Owner, isNewcomer: Bool = false) -> SharedLink? {
        guard cluster == nil, isServing, case .ready(let link) = sharedLink(carrying: state, slot: Int(client.slot), isNewcomer: isNewcomer) else {
            return nil
        }
        return link.hasRoom ? link : nil
    }

    /// Returns the index of the group for `state`, which is created if there is none; nil if there are too many. Clients can name
    /// any database, so the table needs a limit.
    private func groupIndex(_ state: SessionState, _ isForNewcomers: Bool) -> Int? {
        if let index = groups.firstIndex(where: { $0.state == state && $0.isForNewcomers == isForNewcomers }) { return index }
        guard groups.count < settings.groupsMax || dropIdleGroup() else { return nil }
        groups.append(SharedLinkGroup(state, isForNewcomers: isForNewcomers, count: settings.sharedLinksPerLoop))
        return groups.count - 1
    }

    /// Adapts the number of shared links to the settings. Existing links are closed to new requests.
    func replaceSharedLinks() {
        for group in groups { for link in group.links { link?.retire() } }
        for index in groups.indices { groups[index].links = Array(repeating: nil, count: settings.sharedLinksPerLoop) }
    }

    private func dropIdleGroup() -> Bool {
        guard let index = groups.firstIndex(where: { ($0.state != SessionState() || $0.isForNewcomers) && $0.isIdle }) else { return false }
        for link in groups.remove(at: index).links { link?.release() }
        return true
    }

    /// Closes the links of a cluster that no client can use: each slot has its own, and a connection of the cluster itself may have taken the
    /// slot of a client that has left.
    func dropLinksOfNobody() {
        guard cluster != nil else { return }
        for group in groups.indices {
            for (slot, link) in groups[group].links.enumerated() {
                guard let link, link.isIdle, !mayServe(slot: slot) else { continue }
                groups[group].links[slot] = nil
                link.spend()
                link.release()
            }
        }
    }

    /// Returns whether the connection in `slot` can be a client of this pool: one of a front, or a connection of another pool.
    private func mayServe(slot: Int) -> Bool {
        guard slot < context.clients.slotCount, let connection = context.clients[slot: slot] else { return false }
        return (connection.front == nil) == (connection.pool !== self)
    }

    /// Releases the separate links of new clients, if no replies have been large for a while.
    func dropLinksOfNewcomers() {
        guard !context.newcomers.isCautious, groups.contains(where: { $0.isForNewcomers }) else { return }
        for group in groups where group.isForNewcomers && group.isIdle { for link in group.links { link?.release() } }
        groups.removeAll { $0.isForNewcomers && $0.isIdle }
    }
}
