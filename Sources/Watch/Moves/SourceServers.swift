import Bytes
import EventLoop
import Migration
import RESP
import Sentinel
import Settings

/// Asks the servers of a pool with `moves_to` for the fence, and who they are.
final class SourceServers {
    enum Event {
        case answered(Endpoint)
        /// The server has shown the fence for the first time.
        case fenced(Endpoint)
        case disconnected(Endpoint)
        case overdue
    }

    private let pool: WatchedPool
    private let placement: KeyPlacement
    private let changed: (Event) -> Void
    private let startedAt: Int
    private var interests: [Endpoint: ServerInterest] = [:]
    /// A replica counts as absent. A fence is remembered until that server denies it.
    private var states: [Endpoint: MoveEvidence.Source] = [:]

    init(_ pool: WatchedPool, _ placement: KeyPlacement, changed: @escaping (Event) -> Void) {
        self.pool = pool
        self.placement = placement
        self.changed = changed
        startedAt = pool.context.loop.nowMilliseconds
    }

    var state: MoveEvidence.Source {
        if let fenced = states.values.first(where: \.isFenced) { return fenced }
        // Sentinels that name no master within this time are taken for stopped.
        let patience = pool.settings.sentinel.connectTimeoutMilliseconds + pool.settings.sentinel.startWaitMilliseconds
        if servers.isEmpty, pool.context.loop.nowMilliseconds - startedAt < patience { return .unknown }
        guard Set(states.keys) == servers else { return .unknown }
        return states.values.first(where: \.isServing) ?? .absent
    }

    func isFenced(_ server: Endpoint) -> Bool { states[server]?.isFenced == true }

    func ask() {
        let servers = servers
        for server in interests.keys where !servers.contains(server) {
            interests.removeValue(forKey: server)?.cancel()
            states[server] = nil
        }
        for server in servers {
            interests[server] =
                interests[server] ?? pool.context.observers.observe(server, [.role, .information]) { [unowned self] in observed(server, $0) }
            interests[server]?.ask()
        }
    }

    /// Forgets who has been a master, because the fence may have come since.
    func askAfresh() {
        for (server, interest) in interests where states[server]?.isServing != false {
            states[server] = nil
            interest.askAfresh()
        }
    }

    func close() { for interest in interests.values { interest.cancel() } }

    /// An instance that starts after the fence adopts no master, so the sentinels' claims count.
    private var servers: Set<Endpoint> {
        let topology = pool.watch.topology
        let claims = topology.master.map { [$0] } ?? topology.sentinels.compactMap(\.claim)
        return Set(pool.settings.source.servers + claims.map(\.endpoint))
    }

    private func observed(_ server: Endpoint, _ event: ServerInterest.Event) {
        switch event {
        case .answered(let report, _):
            let wasFenced = isFenced(server)
            states[server] = state(in: report) ?? (wasFenced ? states[server] : .absent)
            changed(isFenced(server) && !wasFenced ? .fenced(server) : .answered(server))
        case .interrupted:
            // The next answer may be another process's. Whoever keeps interrupting is as good as absent.
            if !isFenced(server) { states[server] = states[server]?.isServing == true ? nil : .absent }
            changed(.disconnected(server))
        case .lost:
            if !isFenced(server) { states[server] = .absent }
            changed(.disconnected(server))
        case .overdue:
            states[server] = states[server] ?? .absent
            changed(.overdue)
        }
    }

    /// Returns nil if the server does not tell its role.
    private func state(in report: ServerReport) -> MoveEvidence.Source? {
        guard let role = report.roleReply, role.errorText == nil else { return report.role.isMaster ? .serving(nil) : nil }
        if SourceFence.isShown(byRole: role) { return .fenced(stamp(in: report)) }
        return role.items.first?.text == "master" ? .serving(stamp(in: report)) : .absent
    }

    private func stamp(in report: ServerReport) -> SourceStamp? {
        let information = report.information
        guard let process = information.identity.processID, let history = information["master_replid:"] else { return nil }
        return SourceStamp(
            .init(processID: process, placement), replicationID: history, changeCount: information.number("rdb_changes_since_last_save:") ?? 0,
            hasKeys: information.hasKeys || information.isLoading)
    }
}
