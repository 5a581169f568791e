import TestSupport

/// Virtual time, the work that is due in it, and the one source of chance. Nothing here looks at a real clock.
final class Timeline {
    /// It is the wall clock too, whose digits the markers of confirmed writes count on.
    private static let originMicroseconds = 1_800_000_000_000_000

    var random: SeededGenerator
    private(set) var nowMicroseconds = originMicroseconds
    /// What has happened, for a failed test and for the comparison of two runs.
    private(set) var trace: [String] = []
    /// The trace takes a tenth of the time.
    var isTracing = true
    private var queue = EventQueue<() -> Void>()

    init(seed: UInt64) { random = SeededGenerator(seed: seed) }

    /// Milliseconds since the start of the world.
    var now: Int { (nowMicroseconds - Self.originMicroseconds) / 1000 }

    func after(microseconds: Int, _ work: @escaping () -> Void) { queue.put(work, at: nowMicroseconds + microseconds) }

    func after(_ milliseconds: Int, _ work: @escaping () -> Void) { after(microseconds: milliseconds * 1000, work) }

    func run(for milliseconds: Int) {
        let end = nowMicroseconds + milliseconds * 1000
        while let (time, work) = queue.take(until: end) {
            nowMicroseconds = time
            work()
        }
        nowMicroseconds = end
    }

    /// Runs until `condition` holds, and returns whether it did so in time.
    func run(atMost milliseconds: Int, until condition: () -> Bool) -> Bool {
        let end = now + milliseconds
        while !condition() {
            guard now < end else { return false }
            run(for: 5)
        }
        return true
    }

    func note(_ text: @autoclosure () -> String) { if isTracing { trace.append("\(now) \(text())") } }

    /// Returns 40 hexadecimal digits, as Redis has them in its ids.
    func newID() -> String { (0..<5).map { _ in String(random.next() >> 32 | 0x1000_0000, radix: 16) }.joined() }

    func dropPendingWork() { queue = EventQueue() }
}
