import Certificates
import Diagnosis
import EventLoop
import Logging
import Observability
import Settings
import Watch

/// Runs the watches of a configuration just long enough for one checkup. No port is opened, and nothing is written to Redis.
package final class Examination {
    /// How long finding the servers may take, and how long their checkup may.
    private static let patienceMilliseconds = 4000
    private static let pollMilliseconds = 50

    private let loop: EventLoop
    private let mailbox: Mailbox<Examination>
    private let log = Logger(label: "mastergate") { _ in SwiftLogNoOpLogHandler() }
    private var timer: LoopTimer?
    private var moves: [MoveWatch] = []
    private lazy var lookups: NameLookups = NameLookups(loop) { [mailbox] work in
        mailbox.post { work($0.lookups) }
    } nameFailed: { _, _ in
    }
    private lazy var checkups: Checkups = Checkups(of: pools, isThorough: true) { [unowned self] in inspector }
    private lazy var workers: AbsentWorkers = AbsentWorkers(pools)
    private lazy var pools: WatchedPools = WatchedPools { [unowned self] index, _, settings, tls in
        let context = WatchContext(loop, log, pool: index, settings, tls, lookups, workers, workers)
        context.isReadOnly = true
        return context
    }

    package init() throws {
        loop = try EventLoop()
        mailbox = try Mailbox<Examination>()
    }

    /// `finish` ends the process, because the timers and name lookups of the watches must not outlive their loop.
    package func run(_ settings: Settings, finish: ([PoolEvidence]) -> Never) throws {
        SystemLimits.ignoreBrokenPipes()
        let delivery = mailbox.deliver(to: self, on: loop)
        pools.apply(settings, try TLSContexts(settings)) { _ in }
        moves = MoveWatch.all(settings.plannedMoves, among: pools.current) { _ in }
        wait(until: { [self] in examined.allSatisfy(isDiscovered) }, then: beginCheckup)
        withExtendedLifetime(delivery) {
            loop.run()
            finish(examined.map { evidence(of: $0, listeners: settings.listenEndpoints.flatMap(SocketAddress.bindings)) })
        }
    }

    private var inspector: PoolInspector { PoolInspector(pools, moves: moves) }

    /// After its cutover, a pool's own servers no longer matter.
    private var examined: [WatchedPool] {
        pools.current.filter { pool in !moves.contains { $0.hasMoved && $0.move.source.name == pool.settings.move?.origin } }
    }

    private func isDiscovered(_ pool: WatchedPool) -> Bool {
        let topology = pool.watch.topology
        return inspector.outage(of: pool) == nil && pool.finder?.cluster?.isComplete != false && topology.sentinels.allSatisfy(topology.isAgreed)
    }

    private func beginCheckup() {
        for pool in examined { checkups.ask(pool, .everything, listsClients: true) }
        wait(until: { [self] in !examined.contains(where: checkups.isWaiting) }, then: loop.stop)
    }

    private func wait(until isDone: @escaping () -> Bool, then next: @escaping () -> Void) {
        let deadline = loop.refreshNow() + Self.patienceMilliseconds
        timer = LoopTimer(loop, milliseconds: Self.pollMilliseconds, repeating: true) { [unowned self] in
            guard isDone() || loop.nowMilliseconds >= deadline else { return }
            timer = nil
            next()
        }
    }

    /// - Parameter listeners: where an instance would listen. A server there is examined all the same, because it answers now.
    private func evidence(of pool: WatchedPool, listeners: [SocketAddress]) -> PoolEvidence {
        var evidence = checkups.evidence(of: pool, isFinal: true)
        evidence.ownPorts = inspector.ownPorts(of: pool, among: listeners)
        // The sentinels have had the whole discovery to agree.
        let topology = evidence.topology
        for (index, sentinel) in topology.sentinels.enumerated() where topology.master != nil && sentinel.claim != nil {
            evidence.topology.sentinels[index].isContradicting = !topology.isAgreed(by: sentinel)
        }
        guard pool.settings.redis.writes.areConfirmed else { return evidence }
        evidence.writes = evidence.groups.compactMap { WriteConcerns.forecast(for: $0, beside: pool.finder?.concerns ?? []) }
        return evidence
    }
}
