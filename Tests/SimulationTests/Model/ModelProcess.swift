/// Runs the work of one process or thread, which may stand still or end.
final class ModelProcess {
    private let timeline: Timeline
    private(set) var isAlive = true
    private var frozenUntil = Int.min
    private var postponed: [() -> Void] = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    var isRunning: Bool { isAlive && timeline.now >= frozenUntil }

    /// Does `work` now, or when the process goes on; never after its end.
    func perform(_ work: @escaping () -> Void) {
        guard isAlive else { return }
        postponed.append(work)
        catchUp()
    }

    func after(_ milliseconds: Int, _ work: @escaping () -> Void) { timeline.after(milliseconds) { self.perform(work) } }

    func every(_ milliseconds: Int, _ work: @escaping () -> Void) {
        after(milliseconds) {
            work()
            self.every(milliseconds, work)
        }
    }

    /// Stops the process for a while, as SIGSTOP does. The kernel still takes its connections and their bytes.
    func freeze(for milliseconds: Int) {
        frozenUntil = max(frozenUntil, timeline.now + milliseconds)
        timeline.after(milliseconds) { self.catchUp() }
    }

    func end() {
        isAlive = false
        postponed = []
    }

    private func catchUp() {
        while isRunning, !postponed.isEmpty { postponed.removeFirst()() }
    }
}
