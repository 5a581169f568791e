import Bytes
import EventLoop
import Sentinel

/// A failover requested by an operator, until another master is adopted.
///
///     catching up ──a replica stays behind──▶ failed
///         ▼
///     requested ──the sentinel refuses──▶ failed
///         └──it begins──▶ awaiting ──another master is adopted──▶ switched
///                            └──aborted or timed out──▶ failed
package final class PlannedFailover {
    package enum Outcome {
        case switched(from: MasterClaim, to: MasterClaim, milliseconds: Int)
        case failed(String)
    }

    /// A sentinel promotes no replica of a dead master whose INFO is older than 5 s, and may ask for that only every 10 s.
    private static let retryingMilliseconds = 12_000
    private static let retryMilliseconds = 500

    private let old: MasterClaim
    private let loop: EventLoop
    private let startedAt: Int
    private var done: ((Outcome) -> Void)?
    private var deadline: LoopTimer?
    /// The wait for the replicas, which ends with the failover at the latest.
    var catchUp: CatchUp?
    private var retry: LoopTimer?

    init(_ loop: EventLoop, from old: MasterClaim, _ done: @escaping (Outcome) -> Void) {
        self.loop = loop
        self.old = old
        self.done = done
        startedAt = loop.nowMilliseconds
        deadline = LoopTimer(loop, milliseconds: MasterChange.limitMilliseconds) { [unowned self] in end(.failed("no other master within 30 s")) }
    }

    var isOver: Bool { done == nil }

    /// Records the sentinel's answer: nil if the failover has begun.
    func answered(refusal: ServerFailure?) {
        guard let refusal else { return }
        guard refusal.kind != .other else { return end(.failed("\(refusal)")) }
        // This is usual for some seconds after a failover: it is not over, or the replicas are not known as such yet.
        let isPassing = refusal.kind == .failoverImpossible
        end(
            .failed(
                "the sentinel refuses: \(refusal)\(isPassing ? "; after a failover, try again in a few seconds, or else see `mastergate status`" : "")"
            ))
    }

    /// Does the same, but has `again` called after a pause if the sentinel may soon know more.
    func answered(refusal: ServerFailure?, orRetry again: @escaping () -> Void) {
        guard refusal?.kind == .failoverImpossible, !isOver, loop.nowMilliseconds - startedAt < Self.retryingMilliseconds else {
            return answered(refusal: refusal)
        }
        retry = LoopTimer(loop, milliseconds: Self.retryMilliseconds, again)
    }

    func found(late replica: Endpoint) {
        end(.failed("\(replica) lacks the latest writes, and could be promoted without them; try again, or set its replica-priority to 0"))
    }

    func foundNoOffset() {
        let cause = "\(old.endpoint) tells no replication offset, so nothing shows that the replicas have its last writes"
        end(.failed("\(cause); check that Mastergate's user may call ROLE or INFO; `mastergate failover --force` moves the master anyway"))
    }

    func watchEnded() { end(.failed("this master is no longer watched")) }

    func aborted() {
        end(.failed("the sentinel has aborted the failover; its log says why, and `mastergate doctor` finds missing rights and renamed commands"))
    }

    func adopted(_ claim: MasterClaim) {
        if claim.endpoint != old.endpoint { end(.switched(from: old, to: claim, milliseconds: loop.nowMilliseconds - startedAt)) }
    }

    private func end(_ outcome: Outcome) {
        deadline = nil
        retry = nil
        catchUp?.cancel()
        let done = done
        self.done = nil
        done?(outcome)
    }
}
