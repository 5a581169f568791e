/// Sees that the proxy's connections at each server depend on the present clients, and not on their history.
final class ConnectionJudge {
    static let idleLinkMilliseconds = 1000
    static let warmLinkCount = 2

    /// On each loop: a shared link, one for new clients, and an idle one.
    private static let sparesOfUser = 3 * VirtualProxy.workerCount
    /// Besides: the watch's connections, and on each loop the warm links, the access probe, and the subscriptions of web clients.
    private static let sparesOfProxy = sparesOfUser + 4 + (warmLinkCount + 3) * VirtualProxy.workerCount
    /// A link that shows its name or keeps its state, and one for a request that must be alone.
    private static let linksOfClient = 2
    private static let samplingMilliseconds = 50

    private(set) var violations: [String] = []
    private unowned let world: World
    private unowned let proxy: VirtualProxy
    /// The users that are present, once for each request that they can have alone on a link.
    private let presentUsers: () -> [String?]

    init(_ world: World, _ proxy: VirtualProxy, presentUsers: @escaping () -> [String?]) {
        self.world = world
        self.proxy = proxy
        self.presentUsers = presentUsers
        ModelProcess(world.timeline).every(Self.samplingMilliseconds) { [weak self] in self?.sample() }
    }

    /// Call it after all clients have closed their connections.
    func awaitEmptiness() {
        _ = world.timeline.run(atMost: 3 * Self.idleLinkMilliseconds) { remains.isEmpty }
        violations += remains.map { "all clients have left, but \($0)" }
    }

    private var remains: [String] {
        let clients = proxy.connectionCount > 0 ? ["the proxy has \(proxy.connectionCount) of them"] : []
        return clients
            + world.servers.flatMap { server in
                let links = links(at: server)
                let crowd = links.count > Self.sparesOfProxy ? ["\(server.host.label) has \(links.count) connections"] : []
                return crowd + links.compactMap(\.traceOfClient).map { "a connection at \(server.host.label) has \($0)" }
            }
    }

    /// A frozen server has not seen the end of the connections that the proxy has closed.
    private func links(at server: ModelRedis) -> [ModelConnection] {
        server.openConnections.filter { $0.end.peer.map { $0.host === proxy.host && !$0.isClosed } ?? false }
    }

    private func sample() {
        guard violations.isEmpty else { return }
        let present = presentUsers()
        for server in world.servers {
            for (user, links) in Dictionary(grouping: links(at: server), by: \.user) {
                let allowed = (user == nil ? Self.sparesOfProxy : Self.sparesOfUser) + Self.linksOfClient * present.count { $0 == user }
                if links.count > allowed {
                    violations.append("at \(world.timeline.now) \(server.host.label) has \(links.count) connections of \(user ?? "the default user")")
                }
            }
        }
    }
}

extension ModelConnection {
    fileprivate var traceOfClient: String? {
        if let user { return "the user \(user)" }
        if transaction != nil || !watched.isEmpty { return "a transaction" }
        if endWait != nil { return "a blocked command" }
        if isExemptFromEviction { return "an option" }
        return channels.contains("news") ? "a subscription" : nil
    }
}
