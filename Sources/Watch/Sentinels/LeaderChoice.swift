import EventLoop
import Sentinel

/// Chooses the sentinel that is asked for a failover. A sentinel in TILT mode would say OK and do nothing for up to 30 s.
///
/// The lowest id is preferred, so that all instances ask the same sentinel and only one failover begins.
final class LeaderChoice {
    /// How long a preferred sentinel is awaited. The wait for any answer ends with `sentinel.silence_timeout`.
    private static let preferenceMilliseconds = 500

    /// Those that may be fit, the preferred one first.
    private var candidates: [SentinelConnection]
    private var fit: Set<SentinelID> = []
    private var preference: LoopTimer?
    private var done: ((SentinelConnection?) -> Void)?

    init(among sentinels: [SentinelConnection], _ done: @escaping (SentinelConnection?) -> Void) {
        candidates = sentinels.sorted { $0.id < $1.id }
        self.done = done
    }

    /// Asks all candidates. Their open questions keep this object alive.
    func start(_ loop: EventLoop) {
        preference = LoopTimer(loop, milliseconds: Self.preferenceMilliseconds) { [weak self] in
            self?.preference = nil
            self?.decide()
        }
        for sentinel in candidates {
            sentinel.checkFitness { [self] isFit in
                if isFit { fit.insert(sentinel.id) } else { candidates.removeAll { $0 === sentinel } }
                decide()
            }
        }
    }

    private func decide() {
        let leader = candidates.prefix(preference == nil ? candidates.count : 1).first { fit.contains($0.id) }
        if leader != nil || candidates.isEmpty { done.take()?(leader) }
    }
}
