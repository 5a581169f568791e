import Bytes
import EventLoop
import Sentinel

/// Waits until the replicas have all that their master has run, while commands are held back. A sentinel does not look at that before it
/// promotes one.
///
///     commands in flight ──answered──▶ the master tells its offset ──▶ each replica reaches it
///
/// A master that tells no offset is not waited for: it may be the reason for the failover.
final class CatchUp {
    /// The longest wait. Replicas that cannot be asked tell the master their offset once a second.
    static let limitMilliseconds = 2000
    /// The part of it that commands in flight may take.
    private static let inFlightLimitMilliseconds = 500
    private static let intervalMilliseconds = 10

    private let context: WatchContext
    private let beganAt: Int
    private var done: ((_ late: Endpoint?) -> Void)?
    private var timer: LoopTimer?
    private var isQuiet = false
    private var master: ServerConnection<RoleQuestions>?
    /// The master's offset after the last command. Its other clients may write on, so it is taken once.
    private var goal: UInt64?
    private var behind: [Endpoint: ServerConnection<ReplicationQuestions>] = [:]

    /// - Parameter done: receives a replica that has stayed behind, or nil. Never called before this has returned.
    init(_ context: WatchContext, master: Endpoint, replicas: [Endpoint], _ done: @escaping (_ late: Endpoint?) -> Void) {
        (self.context, self.done, beganAt) = (context, done, context.loop.nowMilliseconds)
        self.master = ServerConnection(context, master, RoleQuestions()) { [weak self] in self?.masterAnswered($0) }
        for replica in Set(replicas) {
            behind[replica] = ServerConnection(context, replica, ReplicationQuestions(asksForZone: false)) { [weak self] answer in
                if case .found(let report, _, _) = answer, !report.isMaster, report.isConnected { self?.reached([replica: report.offset]) }
            }
        }
        timer = LoopTimer(context.loop, milliseconds: Self.intervalMilliseconds, repeating: true) { [weak self] in self?.ask() }
    }

    /// Ends the wait without a result.
    func cancel() {
        (done, timer) = (nil, nil)
        master?.close()
        for replica in behind.values { replica.close() }
    }

    private func ask() {
        let waited = context.loop.nowMilliseconds - beganAt
        if waited > Self.limitMilliseconds { return end(late: goal == nil ? nil : behind.keys.first) }
        guard isQuiet || waited > Self.inFlightLimitMilliseconds else {
            return context.events.collectCounters(ofPool: context.pool) { [weak self] in self?.isQuiet = $0.inFlightWhileHeld == 0 }
        }
        master?.ask()
        if goal != nil { for replica in behind.values { replica.ask() } }
    }

    private func masterAnswered(_ answer: ServerConnection<RoleQuestions>.Answer) {
        if case .found(.master(let offset, let replicas), _, _) = answer, offset > 0 {
            goal = goal ?? offset
            reached(replicas)
        } else if goal == nil {
            end(late: nil)
        }
    }

    private func reached(_ offsets: [Endpoint: UInt64]) {
        guard let goal else { return }
        for (replica, offset) in offsets where offset >= goal { behind.removeValue(forKey: replica)?.close() }
        if behind.isEmpty { end(late: nil) }
    }

    private func end(late: Endpoint?) {
        let done = done
        cancel()
        done?(late)
    }
}
