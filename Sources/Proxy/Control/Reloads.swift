/// Runs one ``Reload`` at a time. All requests that arrive meanwhile share the next one.
final class Reloads {
    private unowned let control: ControlPlane
    private var waiting: [(Reload.Outcome) -> Void] = []
    private var isRunning = false
    private var isCutoverDue = false

    init(_ control: ControlPlane) { self.control = control }

    /// Reads the configuration and the TLS files again. `done` is called when every loop has them.
    func request(_ done: @escaping (Reload.Outcome) -> Void = { _ in }) {
        waiting.append(done)
        runNext()
    }

    /// Does the same for an operator, who says that the files are as they should be. A reading in doubt is confirmed at once.
    func demand(_ done: @escaping (Reload.Outcome) -> Void = { _ in }) {
        request { [self] outcome in
            if control.configuration.current.isInDoubt { request(done) } else { done(outcome) }
        }
    }

    /// Leads the clients of pools that have moved to their targets.
    func followCutovers() {
        isCutoverDue = true
        runNext()
    }

    private func runNext() {
        guard !isRunning, isCutoverDue || !waiting.isEmpty else { return }
        isRunning = true
        let isCutover = exchange(&isCutoverDue, with: false)
        let served = isCutover ? [] : exchange(&waiting, with: [])
        let reload = Reload(control) { [self] outcome in
            for done in served { done(outcome) }
            isRunning = false
            runNext()
        }
        if isCutover { reload.beginCutover() } else { reload.begin() }
    }
}
