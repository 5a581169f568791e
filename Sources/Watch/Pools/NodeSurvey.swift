import Bytes
import Diagnosis
import EventLoop
import Observability
import RESP
import Servers

/// Asks the servers of a pool for their load and their slow commands, but only while an operator looks.
package final class NodeSurvey {
    /// How long an operator waits for a server, how long an answer counts as fresh, and how long the servers stay observed.
    private static let patienceMilliseconds = 300
    private static let freshMilliseconds = 100
    private static let idleMilliseconds = 30_000

    private let context: WatchContext
    private var nodes: [Endpoint: ServerInterest] = [:]
    private var waiters: [() -> Void] = []
    private var timer: LoopTimer?
    package private(set) var slowLog = SlowLogArchive()

    init(_ context: WatchContext) { self.context = context }

    /// Passes the facts of all servers of `pool` to `done`, soon even if some do not answer.
    package func ask(_ pool: WatchedPool, _ done: @escaping ([NodeFacts]) -> Void) {
        let (groups, name, now) = (pool.shards, pool.name, MonotonicClock.wallMilliseconds())
        let endpoints = Set(groups.flatMap { [$0.master].compactMap(\.self) + $0.followers })
        for endpoint in Set(nodes.keys).subtracting(endpoints) { nodes.removeValue(forKey: endpoint)?.cancel() }
        for endpoint in endpoints where now - (report(of: endpoint)?.receivedAt ?? 0) > Self.freshMilliseconds { node(endpoint).ask() }
        waiters.append { [self, failovers = pool.failovers] in
            let masters = groups.compactMap(\.master)
            let readAt = masters.map { report(of: $0)?.receivedAt ?? 0 }.min() ?? 0
            slowLog.surveyed(readAt: readAt, lostAt: lastLossOfLog(masters: masters, failovers))
            done(groups.flatMap { facts(of: $0, pool: name) })
        }
        if waiters.count == 1 { timer = LoopTimer(context.loop, milliseconds: Self.patienceMilliseconds) { [self] in finish() } }
        finishIfAnswered()
    }

    /// Returns when a master last started or died, in milliseconds since 1970.
    private func lastLossOfLog(masters: [Endpoint], _ failovers: [FailoverRecord]) -> Int? {
        let deaths = failovers.filter { record in
            guard let old = nodes.keys.first(where: { $0.description == record.oldMaster }).flatMap(report) else { return true }
            return old.receivedAt < record.beganAtMilliseconds || old.startedAt ?? 0 > record.beganAtMilliseconds
        }
        return (deaths.map(\.beganAtMilliseconds) + masters.compactMap { report(of: $0)?.startedAt }).max()
    }

    /// Returns the server's answer to the last survey.
    private func report(of server: Endpoint) -> ServerReport? { nodes[server]?.record?.report(on: .slowLog) }

    private func node(_ endpoint: Endpoint) -> ServerInterest {
        if let known = nodes[endpoint] { return known }
        let node = context.observers.observe(endpoint, [.information, .slowLog]) { [unowned self] event in
            if case .answered(let report, let address) = event {
                let shift = report.clockShift
                slowLog.add((report.slowLog?.elements ?? []).compactMap { Self.incident($0, at: address, shift: shift) })
            }
            finishIfAnswered()
        }
        nodes[endpoint] = node
        return node
    }

    func stop() { for node in exchange(&nodes, with: [:]).values { node.cancel() } }

    private func finishIfAnswered() { if !waiters.isEmpty, nodes.values.allSatisfy({ !$0.isWaiting }) { finish() } }

    private func finish() {
        timer = LoopTimer(context.loop, milliseconds: Self.idleMilliseconds) { [self] in
            stop()
            timer = nil
        }
        for waiter in exchange(&waiters, with: []) { waiter() }
    }

    private func facts(of group: Shard, pool: String) -> [NodeFacts] {
        let master = group.master.map { facts($0, pool: pool, master: nil) }
        let replicas = group.followers.filter { $0 != group.master }.map { endpoint in
            var replica = facts(endpoint, pool: pool, master: master?.address ?? "none")
            if let ahead = master?.offset, let offset = replica.offset { replica.lagBytes = max(0, ahead - offset) }
            if context.areReplicasAnnounced, nodes[endpoint]?.observer.address == nil, nodes[endpoint]?.observer.state != .refusing {
                replica.problem = "does not answer; \(ContactFault.announcedAddressHint)"
            }
            return replica
        }
        return [master].compactMap(\.self) + replicas.sorted { $0.address < $1.address }
    }

    private func facts(_ endpoint: Endpoint, pool: String, master: String?) -> NodeFacts {
        var facts = NodeFacts(pool: pool, address: "\(endpoint)", master: master)
        guard let node = nodes[endpoint] else { return facts }
        let information = report(of: endpoint)?.information ?? ServerInformation()
        let size = { (name: StaticString) in information.number(name).flatMap { (0..<1 << 60).contains($0) ? $0 : nil } }
        facts.tellsSlowLog = report(of: endpoint)?.slowLog?.elements != nil
        let state = node.observer.state
        let isLate = node.isWaiting
        facts.problem = state.problem ?? (isLate ? ServerState.slow.problem : information.refusal.map { _ in "refuses INFO" })
        facts.isAnswering = state.isServing
        guard state.isServing, !isLate else { return facts }
        (facts.commandsPerSecond, facts.clients) = (size("instantaneous_ops_per_sec:"), size("connected_clients:"))
        (facts.memoryBytes, facts.memoryBytesMax) = (size("used_memory:"), size("maxmemory:").flatMap { $0 > 0 ? $0 : nil })
        facts.offset = size("master_repl_offset:")
        if master != nil, information.replication?.isConnected == false { facts.problem = "is not connected to its master" }
        return facts
    }

    /// Reads an entry of SLOWLOG. Source: https://redis.io/docs/latest/commands/slowlog-get/
    private static func incident(_ entry: ReplyValue, at server: SocketAddress, shift: Int) -> (SlowLogArchive.EntryID, Incident)? {
        guard let fields = entry.elements, fields.count >= 4, case .integer(let number) = fields[0], case .integer(let second) = fields[1],
            case .integer(let microseconds) = fields[2],
            (0..<1 << 40).contains(second), (0..<1 << 40).contains(microseconds),
            let command = ShownCommand(words: (fields[3].elements ?? []).prefix(4).compactMap(\.text))
        else { return nil }
        let peer = fields.dropFirst(4).first?.text.map { String($0.prefix(64)) }
        let client = ClientName(address: peer.map { "\($0) at Redis" } ?? "")
        var incident = Incident(.slow, command, client: client, atMilliseconds: Int(second) * 1000 + shift, microseconds: Int(microseconds))
        incident.peer = peer
        incident.server = "\(server)"
        return (SlowLogArchive.EntryID(server: "\(server)", number: Int(number), second: Int(second)), incident)
    }
}

extension ServerReport {
    /// The latest time at which the server can have started, since it tells whole seconds; nil if it does not tell.
    fileprivate var startedAt: Int? {
        information.number("uptime_in_seconds:").flatMap { (0..<1 << 40).contains($0) ? receivedAt - max(0, $0 - 1) * 1000 : nil }
    }

    /// How many milliseconds our clock is ahead of the server's.
    fileprivate var clockShift: Int { information.number("server_time_usec:").map { receivedAt - $0 / 1000 } ?? 0 }
}
