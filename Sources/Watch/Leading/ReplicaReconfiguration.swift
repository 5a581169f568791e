import Bytes
import EventLoop
import Leadership

/// Makes the other replicas follow a successor, as many at a time as the sentinels' `parallel-syncs` allows.
///
/// A replica that does not answer is left to the sentinels, as after a failover of their own.
final class ReplicaReconfiguration {
    private static let pollMilliseconds = 20

    private let context: WatchContext
    private let successor: Endpoint
    private let parallelSyncs: Int
    /// When all that still wait get their order, in monotonic milliseconds.
    private let overdueAt: Int
    private var syncing: [ReplicaInquiry]
    private var waiting: [ReplicaInquiry]
    /// Those whose answer is awaited.
    private var asked: Set<Endpoint> = []
    private var timer: LoopTimer?

    init(_ context: WatchContext, _ announcement: FailoverLead.Announcement, syncing: [ReplicaInquiry], waiting: [ReplicaInquiry]) {
        self.context = context
        self.syncing = syncing
        self.waiting = waiting
        successor = announcement.claim.endpoint
        parallelSyncs = announcement.panel.parallelSyncs
        overdueAt = context.loop.nowMilliseconds + min(announcement.panel.failoverTimeoutMilliseconds, 1 << 40)
        while hasRoom, !self.waiting.isEmpty { order(self.waiting[0]) }
        timer = LoopTimer(context.loop, milliseconds: Self.pollMilliseconds, repeating: true) { [weak self] in self?.proceed() }
    }

    private var isOverdue: Bool { context.loop.nowMilliseconds >= overdueAt }
    private var hasRoom: Bool { syncing.count < parallelSyncs || isOverdue }

    func stop() {
        timer = nil
        for replica in exchange(&syncing, with: []) + exchange(&waiting, with: []) { replica.close() }
    }

    private func proceed() {
        guard !waiting.isEmpty || !asked.isEmpty else { return stop() }
        if hasRoom, let next = waiting.first, !asked.contains(next.endpoint) { offerTurn(to: next) }
        for replica in syncing where !waiting.isEmpty && asked.insert(replica.endpoint).inserted {
            replica.ask { [weak self, weak replica] testimony in
                guard let self, let replica else { return }
                asked.remove(replica.endpoint)
                if testimony?.replication.isConnected != false { drop(replica) }
            }
        }
    }

    private func offerTurn(to replica: ReplicaInquiry) {
        let former = replica.testimony
        asked.insert(replica.endpoint)
        replica.ask { [weak self, weak replica] testimony in
            guard let self, let replica else { return }
            asked.remove(replica.endpoint)
            guard let testimony, let former, testimony.hasKeptRole(of: former) else { return drop(replica) }
            if !testimony.isLoading || isOverdue { order(replica) }
        }
    }

    private func order(_ replica: ReplicaInquiry) {
        waiting.removeAll { $0 === replica }
        syncing.append(replica)
        asked.insert(replica.endpoint)
        replica.order(SentinelProtocol.roleChange(following: successor)) { [weak self, weak replica] reply in
            guard let self, let replica else { return }
            asked.remove(replica.endpoint)
            guard reply.map(SentinelProtocol.isRoleChanged) != true else { return }
            syncing.removeAll { $0 === replica }
            if isOverdue { replica.close() } else { waiting.append(replica) }
        }
    }

    private func drop(_ replica: ReplicaInquiry) {
        syncing.removeAll { $0 === replica }
        waiting.removeAll { $0 === replica }
        replica.close()
    }
}
