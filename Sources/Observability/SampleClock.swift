/// Chooses the commands of a sample by counting them, with random gaps, so that each has the same chance wherever it stands in a pipeline or
/// after a pause. The gaps grow with the traffic, which bounds the cost. Pure.
package struct SampleClock: Sendable {
    /// The aim for the time between two samples, in milliseconds.
    private static let paceMilliseconds = 10
    /// The gaps are adapted after this many samples, or after ``roundMilliseconds``.
    private static let roundSamples = 64
    private static let roundMilliseconds = 500
    private static let strideMax = 1 << 20

    /// Commands up to and including the next sample.
    private var countdown = 1
    /// The mean gap, and so the number of commands that a sample stands for.
    private var stride = 1
    private var round = (began: 0, samples: 0)
    private var seed: UInt64

    package init(seed: UInt64) { self.seed = seed }

    /// Counts `count` commands, unless a sample is among them: then it returns true, and ``take(of:now:)`` must follow.
    @inline(__always) package mutating func isDue(among count: Int) -> Bool {
        guard count < countdown else { return true }
        countdown &-= count
        return false
    }

    /// Returns the samples among `count` commands: the index of each, and how many commands it stands for.
    package mutating func take(of count: Int, now: Int) -> [(index: Int, weight: Int)] {
        var taken: [(index: Int, weight: Int)] = []
        while countdown <= count {
            taken.append((countdown - 1, stride))
            round.samples += 1
            if round.samples >= Self.roundSamples { adapt(now: now) }
            countdown += gap()
        }
        countdown -= count
        return taken
    }

    /// Shortens the gaps once the traffic has become less.
    package mutating func timePassed(now: Int) {
        guard now - round.began >= Self.roundMilliseconds else { return }
        let former = stride
        adapt(now: now)
        if stride < former { countdown = gap() }
    }

    private mutating func adapt(now: Int) {
        let fitting = stride * round.samples * Self.paceMilliseconds / max(1, now - round.began)
        stride = max(1, stride / 8, min(fitting, stride * 2, Self.strideMax))
        round = (now, 0)
    }

    /// Returns a number from 1 to twice the stride less one, by the linear congruential generator of Knuth's MMIX.
    private mutating func gap() -> Int {
        seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return 1 + Int(seed >> 33) % (2 * stride - 1)
    }
}
