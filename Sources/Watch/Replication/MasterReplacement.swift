import Bytes
import EventLoop

/// Has a master replaced that is back without its data, before its replicas copy that (`failover.empty_master: replace`).
///
///     the replicas are asked ──one still has the former data──▶ the sentinels are asked, until one begins ──▶ another master is adopted
///                  └──none has──▶ given up ◀──no other master in time──┘
final class MasterReplacement {
    private static let retryMilliseconds = 100

    private var interests: [ServerInterest] = []
    private var unanswered: Set<Endpoint>
    private var isWorthwhile = false
    /// Whether a sentinel has been asked, and has not refused.
    private var isRequested = false
    private var timer: LoopTimer?

    /// - Parameter gaveUp: gets the reason. Never called before this has returned.
    init(
        _ context: WatchContext, _ arbiter: any FailoverArbiter, replicas: [Endpoint], historyID: String?, limit: Int,
        gaveUp: @escaping (String) -> Void
    ) {
        unanswered = Set(replicas)
        interests = replicas.map { replica in
            context.observers.observe(replica, .replication) { [weak self, weak arbiter] event in
                guard let self, let arbiter else { return }
                switch event {
                case .answered(let report, _): if report.information.sample.id == historyID { isWorthwhile = true }
                case .lost, .overdue: break
                case .interrupted: return
                }
                unanswered.remove(replica)
                request(from: arbiter)
            }
        }
        for interest in interests { interest.ask() }
        let deadline = context.loop.nowMilliseconds + limit
        timer = LoopTimer(context.loop, milliseconds: Self.retryMilliseconds, repeating: true) { [weak self, weak arbiter] in
            guard let self, let arbiter else { return }
            if unanswered.isEmpty, !isWorthwhile { return gaveUp("no replica has the former data") }
            if context.loop.nowMilliseconds > deadline { return gaveUp("the sentinels have not replaced it in time") }
            request(from: arbiter)
        }
    }

    func cancel() {
        timer = nil
        for interest in interests { interest.cancel() }
    }

    private func request(from arbiter: any FailoverArbiter) {
        guard isWorthwhile, !exchange(&isRequested, with: true) else { return }
        // Another instance may have been quicker.
        arbiter.replaceMaster { [weak self] refusal in self?.isRequested = refusal.map { $0.contains("INPROG") } ?? true }
    }
}
