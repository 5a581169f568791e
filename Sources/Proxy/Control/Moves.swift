import Forwarding
import Logging
import Settings
import Watch

/// Keeps a watch for each `moves_to`, and turns a cutover into a reload.
final class Moves {
    private unowned let control: ControlPlane
    private(set) var watches: [MoveWatch] = []

    init(_ control: ControlPlane) { self.control = control }

    /// Watches the moves of the configuration in force. Holds outlast the former watches.
    func start() {
        let pools = control.pools.current
        for pool in pools where pool.settings.move == nil { pool.context.routes.release(.move) }
        watches = control.configuration.written.settings.plannedMoves.compactMap { move in
            guard let target = pools.first(where: { $0.name == move.target.name }) else { return nil }
            let sources = pools.filter { $0.settings.move?.origin == move.source.name }
            return MoveWatch(move, sources: sources, target: target) { [unowned self] in follow(move) }
        }
    }

    func stop() { for watch in exchange(&watches, with: []) { watch.stop() } }

    /// Asks ahead of the timer, so that clients wait no longer than they must.
    func ask() { for watch in watches where !watch.hasMoved { watch.ask() } }

    func problem(of pool: WatchedPool) -> String? { watches.first { $0.move.source.name == pool.settings.move?.origin }?.problem }

    private func follow(_ move: Settings.PlannedMove) {
        control.log.notice("the pool has moved", metadata: ["pool": "\(move.source.name)", "to": "\(move.target.name)"])
        control.configuration.noteCutover(of: move)
        control.reloads.followCutovers()
    }
}
