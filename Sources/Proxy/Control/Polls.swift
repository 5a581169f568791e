import EventLoop

/// The control loop's bounded waits for a count to reach 0.
final class Polls {
    typealias Count = (_ counted: @escaping (Int) -> Void) -> Void

    private static let intervalMilliseconds = 5

    private let loop: EventLoop
    private var timers: [Int: LoopTimer] = [:]
    private var lastNumber = 0

    init(_ loop: EventLoop) { self.loop = loop }

    /// Repeats `count` until it gives 0 or the `deadline` has passed. `done` receives the last result.
    func awaitZero(until deadline: Int, of count: @escaping Count, _ done: @escaping (Int) -> Void) {
        count { [self] left in
            guard left > 0, loop.nowMilliseconds < deadline else { return done(left) }
            lastNumber += 1
            timers[lastNumber] = LoopTimer(loop, milliseconds: Self.intervalMilliseconds) { [unowned self, number = lastNumber] in
                timers[number] = nil
                awaitZero(until: deadline, of: count, done)
            }
        }
    }
}
