import Bytes
import Migration
import RESP
import Servers

/// The master whose data moves, held by one run at a time.
final class Source: Keyspace {
    static let clientName = "mastergate-migrate"
    /// How far a full server's limit must rise at least, for the buffers of a run.
    private static let headroomBytes = 64 << 20

    let link: ServerLink
    let sentinels: SentinelGroup?
    let connector: PoolConnector
    let isFenced: Bool
    let processID: String
    /// Those at the run's beginning.
    let replicas: [Endpoint]

    /// - Parameter endsOtherRun: whether another run is disconnected. Otherwise this one gives way.
    init(_ connector: PoolConnector, _ sentinels: SentinelGroup?, endsOtherRun: Bool) throws {
        self.connector = connector
        self.sentinels = sentinels
        link = try sentinels.map { try connector.server($0.master) } ?? connector.fixedMaster()
        try Preflight.requireVersion(of: link)
        try link.call("CLIENT", "SETNAME", Self.clientName)
        if endsOtherRun { try link.displaceClients(named: Self.clientName) }
        guard try link.otherClients(named: [Self.clientName]).isEmpty else {
            throw Obstacle("another migration is connected to \(link.title); wait for it, or end it by `mastergate migrate --abort`")
        }
        try sentinels?.excludeOtherRuns()
        // Only now can no other run raise the fence.
        let role = try link.call("ROLE")
        isFenced = SourceFence.isShown(byRole: role)
        guard isFenced || role.items.first?.text == "master" else { throw Obstacle("\(link.title) is no master; run again after its failover") }
        let fields = try link.information("server", "replication")
        processID = fields["run_id:"] ?? ""
        replicas = fields.attachedReplicas.compactMap(\.endpoint)
    }

    var title: String { link.title }

    /// Keeps the server's `timeout` from closing the connection during long work at the target, and notices a run that was displaced.
    /// A fenced server would refuse PING.
    func keepAlive() throws { try link.call("CLIENT", "ID") }

    func openLink() throws -> ServerLink { try connector.server(link.endpoint) }

    /// - Parameter fields: with the sections `replication`, `persistence` and `keyspace`.
    func stamp(_ fields: ServerInformation, _ placement: KeyPlacement) -> SourceStamp {
        // One key may be the lease.
        let hasKeys = fields.keyCounts.values.reduce(0, &+) > 1
        let changeCount = fields.number("rdb_changes_since_last_save:") ?? 0
        let replicationID = fields["master_replid:"] ?? ""
        return SourceStamp(.init(processID: processID, placement), replicationID: replicationID, changeCount: changeCount, hasKeys: hasKeys)
    }

    func stamp(_ placement: KeyPlacement) throws -> SourceStamp { stamp(try link.information("replication", "persistence", "keyspace"), placement) }

    /// Queues `commands` after MULTI, and returns the reply to `end`. It is a failure if the server has refused to run any of them.
    func transaction(_ commands: [[String]], end: String = "EXEC") throws -> Result<ReplyValue, Obstacle> {
        // Without MULTI each command would run at once.
        if let text = try link.attempt(["MULTI"]).errorText { return .failure(Obstacle("\(title) refuses MULTI: \(text)")) }
        let replies = try link.attempt(all: commands + [[end]])
        for (command, reply) in zip(commands + [[end]], replies) {
            guard let text = reply.errorText else { continue }
            return .failure(
                reply.errorCode == .outOfMemory
                    ? try lackOfMemory() : Obstacle("\(title) refuses \(command.prefix(2).joined(separator: " ")): \(text)"))
        }
        return .success(replies[commands.count])
    }

    private func lackOfMemory() throws -> Obstacle {
        let used = try link.information("memory").number("used_memory:") ?? 0
        return Obstacle(
            "\(title) has reached its maxmemory, and so refuses the transactions of a cutover; raise that for the time of the move: "
                + "CONFIG SET maxmemory \((used &+ max(Self.headroomBytes, used / 8)) >> 20)mb")
    }

    func place(of key: Key, in database: Int) throws -> (link: ServerLink, name: Key) {
        try link.select(database)
        return (link, key)
    }

    func run(_ requests: [KeyRequest], in database: Int) throws -> [ReplyValue] {
        try link.select(database)
        for request in requests { link.queue(request.command.words(for: request.key)) }
        return try requests.map { _ in try link.receive() }
    }
}
