import Bytes
import EventLoop
import Sentinel

/// Waits until the replicas have all that their master has run, while commands are held back. A sentinel does not look at that before it
/// promotes one.
///
///     commands in flight ──answered, or cut off──▶ writes are paused at the master ──▶ it tells its offset ──▶ each replica reaches it
///
/// If the master stays silent, its last known offset counts: the silence may be the reason for the failover.
final class CatchUp {
    enum Outcome {
        /// All replicas have this offset, the master's last one.
        case complete(UInt64)
        /// This replica has not shown that it has the last writes.
        case late(Endpoint)
        /// The master tells no offset.
        case unknown
    }

    /// The longest wait. Replicas that cannot be asked tell the master their offset once a second.
    static let limitMilliseconds = 2000
    /// The part of it that commands in flight may take.
    private static let inFlightLimitMilliseconds = 500
    private static let intervalMilliseconds = 10

    private let context: WatchContext
    private let beganAt: Int
    private let pauseMilliseconds: Int
    private var done: ((Outcome) -> Void)?
    private var timer: LoopTimer?
    private var hasCutLinks = false
    private let outgoing: OutgoingMaster?
    /// Whether nothing of this process is in flight, and the master has been told to pause.
    private var isPausing = false
    /// Since when the master can acknowledge no more writes.
    private var quietSince: Int?
    /// The master's offset after that. If it could not be paused, its other clients write on, so it is taken once.
    private var goal: UInt64?
    private var master: ServerInterest?
    /// The replicas that could be promoted.
    private let replicas: [Endpoint]
    private var interests: [Endpoint: ServerInterest] = [:]

    /// - Parameter done: never called before this has returned.
    init(_ watch: MasterWatch, for change: MasterChange, _ done: @escaping (Outcome) -> Void) {
        let endpoint = change.master
        (outgoing, context, self.done, beganAt) = (change.outgoing, watch.context, done, watch.context.loop.nowMilliseconds)
        pauseMilliseconds = watch.handoverMilliseconds ?? 0
        let candidates = watch.replicas.filter { $0.mayBePromoted && $0.isAnswering && watch.follows($0) }.map(\.endpoint)
        // Sentinels do not list a replica with `replica-announced no`, but they promote it.
        let followers = context.observers[endpoint]?.record.role?.replicaOffsets ?? [:]
        replicas = candidates + Set(followers.keys).subtracting(watch.replicas.map(\.endpoint)).filter { $0.port != 0 }
        // Some servers tell their offset in only one of ROLE and INFO.
        master = context.observers.observe(endpoint, [.role, .replication]) { [weak self] _ in self?.compare() }
        for replica in candidates { interests[replica] = context.observers.observe(replica, .replication) { [weak self] _ in self?.compare() } }
        timer = LoopTimer(context.loop, milliseconds: Self.intervalMilliseconds, repeating: true) { [weak self] in self?.ask() }
    }

    /// Ends the wait without a result.
    func cancel() {
        (done, timer) = (nil, nil)
        master?.cancel()
        for interest in interests.values { interest.cancel() }
    }

    private func ask() {
        let waited = context.loop.nowMilliseconds - beganAt
        if waited > Self.limitMilliseconds {
            guard let goal = goal ?? master?.observer.record.report(on: .role).flatMap(offset) else { return end(.unknown) }
            return end(replicas.first { !hasReached(goal, $0) }.map(Outcome.late) ?? .complete(goal))
        }
        guard quietSince != nil else { return awaitQuiet(isOverdue: waited > Self.inFlightLimitMilliseconds) }
        master?.ask()
        for (replica, interest) in interests where !hasReached(goal ?? .max, replica) { interest.ask() }
    }

    private func awaitQuiet(isOverdue: Bool) {
        // A write that is answered later would count as done, and no replica might have it.
        if isOverdue, !hasCutLinks { context.routes.reopen() }
        hasCutLinks = isOverdue
        context.events.collectCounters(ofPool: context.pool) { [weak self] counters in
            guard let self, !isPausing, done != nil, isOverdue || counters.inFlightWhileHeld == 0 else {
                return
            }
            isPausing = true
            outgoing?.pauseWrites(milliseconds: pauseMilliseconds) { [weak self] in
                self?.quietSince = self?.context.loop.nowMilliseconds
            }
        }
    }

    private func compare() {
        guard let quietSince, let report = master?.record?.report(on: .role, askedAfter: quietSince), report.topics.contains(.replication),
            report.role.isMaster || report.role == .undisclosed
        else { return }
        goal = goal ?? offset(in: report)
        guard let goal else { return end(.unknown) }
        if replicas.allSatisfy({ hasReached(goal, $0) }) { end(.complete(goal)) }
    }

    /// A server that keeps no offset may tell 0, so that counts only beside an empty backlog.
    private func offset(in report: ServerReport) -> UInt64? {
        let isStreamEmpty = report.information.number("repl_backlog_histlen:") == 0
        return [report.role.offset, report.information.replication?.offset].compactMap(\.self).first { $0 > 0 || isStreamEmpty }
    }

    private func hasReached(_ goal: UInt64, _ replica: Endpoint) -> Bool {
        if let acknowledged = master?.observer.record.role?.replicaOffsets[replica], acknowledged >= goal { return true }
        guard let own = interests[replica]?.record?.report(on: .replication)?.information.replication, let offset = own.offset else { return false }
        return !own.isMaster && own.hasFollowed && offset >= goal
    }

    private func end(_ outcome: Outcome) {
        let done = done
        cancel()
        done?(outcome)
    }
}
