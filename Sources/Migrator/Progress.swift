import EventLoop
import Observability

/// Tells the operator how far a pass over the keys has come.
struct Progress {
    private static let intervalMilliseconds = 2000

    let verb: String
    let total: Int
    private let startedAt = MonotonicClock.nowMilliseconds()
    private(set) var shownAfterMilliseconds = 0
    private(set) var count = 0

    static func say(_ line: String) { StandardStreams.writeOutput(line + "\n") }

    private var elapsedMilliseconds: Int { max(1, MonotonicClock.nowMilliseconds() - startedAt) }
    private var rate: Int { count * 1000 / elapsedMilliseconds }

    mutating func advance(by keyCount: Int) {
        count += keyCount
        guard elapsedMilliseconds - shownAfterMilliseconds >= Self.intervalMilliseconds else { return }
        shownAfterMilliseconds = elapsedMilliseconds
        let expected = max(total, count, 1)
        let left = DurationText.text((expected - count) * 1000 / max(1, rate))
        Self.say("  \(verb) \(count) of \(expected) keys (\(count * 100 / expected) %), \(rate) keys/s, \(left) left")
    }

    func finish() { Self.say("\(verb) \(count) keys in \(DurationText.text(elapsedMilliseconds)), \(rate) keys/s") }
}
