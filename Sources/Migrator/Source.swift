import Migration
import RESP

/// The master whose data moves, held by one run at a time.
final class Source: Keyspace {
    static let clientName = "mastergate-migrate"

    let link: ServerLink
    let sentinels: SentinelGroup?
    let isFenced: Bool
    private let connector: PoolConnector

    /// - Parameter endsOtherRun: whether another run is disconnected. Otherwise this one gives way.
    init(_ connector: PoolConnector, endsOtherRun: Bool) throws {
        self.connector = connector
        sentinels = try SentinelGroup(connector)
        link = try sentinels.map { try connector.server($0.master) } ?? connector.fixedMaster()
        try Preflight.requireVersion(of: link)
        try link.call("CLIENT", "SETNAME", Self.clientName)
        if endsOtherRun { try link.displaceClients(named: Self.clientName) }
        guard try link.otherClients(named: Self.clientName).isEmpty else {
            throw Obstacle("another migration is connected to \(link.title); wait for it, or end it by `mastergate migrate --abort`")
        }
        try sentinels?.excludeOtherRuns()
        // Only now can no other run raise the fence.
        let role = try link.call("ROLE")
        isFenced = SourceFence.isShown(byRole: role)
        guard isFenced || role.items.first?.text == "master" else { throw Obstacle("\(link.title) is no master; run again after its failover") }
    }

    var title: String { link.title }

    /// Keeps the server's `timeout` from closing the connection during long work at the target, and notices a run that was displaced.
    func keepAlive() throws { try link.call("PING") }

    func openLink() throws -> ServerLink { try connector.server(link.endpoint) }

    func run(_ requests: [KeyRequest], in database: Int) throws -> [ReplyValue] {
        try link.select(database)
        for request in requests { link.queue(request.command.words(for: request.key)) }
        return try requests.map { _ in try link.receive() }
    }
}
