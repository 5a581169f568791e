import Forwarding
import Logging
import Settings
import Watch

/// Keeps a watch for each `moves_to`, and turns a cutover into a reload.
final class Moves {
    private unowned let control: ControlPlane
    private(set) var watches: [MoveWatch] = []

    init(_ control: ControlPlane) { self.control = control }

    /// Watches the moves of the configuration in force. Clearances outlast the former watches.
    func start() {
        let pools = control.pools.current
        for pool in pools where pool.settings.move == nil { pool.context.routes.facts.move = .unneeded }
        watches = MoveWatch.all(control.configuration.written.settings.plannedMoves, among: pools) { [unowned self] in follow($0) }
    }

    func stop() { for watch in exchange(&watches, with: []) { watch.stop() } }

    /// Asks ahead of the timer, so that clients wait no longer than they must.
    func ask() { for watch in watches where !watch.hasMoved { watch.ask() } }

    private func follow(_ move: Settings.PlannedMove) {
        control.log.notice("the pool has moved", metadata: ["pool": "\(move.source.name)", "to": "\(move.target.name)"])
        control.configuration.noteCutover(of: move)
        control.reloads.followCutovers()
    }
}
