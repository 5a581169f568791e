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
    /// The longest wait. Replicas that cannot be asked tell the master their offset once a second.
    static let limitMilliseconds = 2000
    /// The part of it that commands in flight may take.
    private static let inFlightLimitMilliseconds = 500
    private static let intervalMilliseconds = 10

    private unowned let watch: MasterWatch
    private let context: WatchContext
    private let beganAt: Int
    private var done: ((_ late: Endpoint?) -> Void)?
    private var timer: LoopTimer?
    private var hasCutLinks = false
    /// Nil until nothing of this process is in flight.
    private(set) var pause: WritePause?
    /// Since when the master can acknowledge no more writes.
    private var quietSince: Int?
    /// The master's offset after that. If it could not be paused, its other clients write on, so it is taken once.
    private var goal: UInt64?
    /// The offsets of the replicas that could be promoted.
    private var offsets: [Endpoint: UInt64] = [:]
    private var interests: [Endpoint: ServerInterest] = [:]

    /// - Parameter done: receives a replica that has stayed behind, or nil. Never called before this has returned.
    init(_ watch: MasterWatch, _ done: @escaping (_ late: Endpoint?) -> Void) {
        (self.watch, context, self.done, beganAt) = (watch, watch.context, done, watch.context.loop.nowMilliseconds)
        let candidates = watch.replicas.filter { $0.mayBePromoted && $0.isOnline }.map(\.endpoint)
        // Sentinels do not list a replica with `replica-announced no`, but they promote it.
        let unlisted = Set(watch.offsets.replicas.keys).subtracting(watch.replicas.map(\.endpoint)).filter { $0.port != 0 }
        for replica in candidates + unlisted { offsets[replica] = watch.offsets.replicas[replica] ?? 0 }
        for replica in candidates {
            interests[replica] = context.observers.observe(replica, .replication) { [weak self] event in
                guard case .answered(let answer, _) = event, let report = answer.information.replication else { return }
                if !report.isMaster, report.hasFollowed { self?.reached([replica: report.offset]) }
            }
        }
        timer = LoopTimer(context.loop, milliseconds: Self.intervalMilliseconds, repeating: true) { [weak self] in self?.ask() }
    }

    /// Lets the master be demoted as soon as a replica is promoted.
    func awaitPromotion() { pause?.awaitPromotion(of: Array(interests.keys)) }

    /// Ends the wait without a result.
    func cancel() {
        (done, timer) = (nil, nil)
        for interest in interests.values { interest.cancel() }
    }

    /// Notes what the master has answered to a question from `askedAt`, in monotonic milliseconds.
    func masterAnswered(_ role: ServerRole, askedAt: Int) {
        guard let quietSince, askedAt > quietSince else { return }
        switch role {
        case .master(0, _), .undisclosed: endUnchecked()
        case .master(let offset, let replicas):
            goal = goal ?? offset
            reached(replicas)
        case .replica, .sentinel, .refused: break
        }
    }

    private func ask() {
        let waited = context.loop.nowMilliseconds - beganAt
        if waited > Self.limitMilliseconds {
            guard let late = late(for: goal ?? watch.offsets.master) else { return endUnchecked() }
            return end(late: late)
        }
        guard quietSince != nil else { return awaitQuiet(isOverdue: waited > Self.inFlightLimitMilliseconds) }
        watch.askMaster()
        for (replica, interest) in interests where offsets[replica, default: 0] < goal ?? .max { interest.ask() }
    }

    private func awaitQuiet(isOverdue: Bool) {
        // A write that is answered later would count as done, and no replica might have it.
        if isOverdue, !hasCutLinks { watch.cutLinks() }
        hasCutLinks = isOverdue
        context.events.collectCounters(ofPool: context.pool) { [weak self] counters in
            guard let self, pause == nil, done != nil, isOverdue || counters.inFlightWhileHeld == 0, let master = watch.topology.master else {
                return
            }
            let limit = Self.limitMilliseconds + context.settings.failover.earlyHoldMilliseconds
            pause = WritePause(context, master: master.endpoint, milliseconds: limit) { [weak self] in
                self?.quietSince = self?.context.loop.nowMilliseconds
            }
        }
    }

    private func reached(_ told: [Endpoint: UInt64]) {
        for (replica, offset) in told { offsets[replica] = offsets[replica].map { max($0, offset) } }
        if let goal, late(for: goal) == nil { end(late: nil) }
    }

    private func late(for goal: UInt64) -> Endpoint? { offsets.first { $0.value < goal }?.key }

    private func endUnchecked() {
        guard done != nil else { return }
        context.log.warning(
            "the master reports no replication offset, so the replicas may lack its last writes", metadata: ["master": "\(watch.name)"])
        end(late: nil)
    }

    private func end(late: Endpoint?) {
        let done = done
        cancel()
        done?(late)
    }
}
