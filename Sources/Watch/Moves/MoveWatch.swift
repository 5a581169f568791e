import Bytes
import EventLoop
import Forwarding
import Logging
import Migration
import RESP
import Sentinel
import Settings

/// Looks out for the cutover of one `moves_to`: for the fence at the source, and for the record at the target.
///
/// A master that is new to this instance may be a leftover of the old servers, so it gets no command until the target has denied the move.
/// After the move, the watch only restores a record that gets lost.
package final class MoveWatch {
    package let move: Settings.PlannedMove
    /// The pool and the services' copies of it; empty after the move.
    private let sources: [WatchedPool]
    private let target: WatchedPool
    private let moved: () -> Void
    private lazy var records = TargetRecords(target, MoveRecord(identity: move.identity)) { [unowned self] in decide() }
    private var roles: [Endpoint: ServerInterest] = [:]
    private var fenced: Set<Endpoint> = []
    private var lostMaster: Endpoint?
    private var timer: LoopTimer?
    private var loggedProblem: String?
    package private(set) var hasMoved: Bool

    package init(_ move: Settings.PlannedMove, sources: [WatchedPool], target: WatchedPool, moved: @escaping () -> Void) {
        self.move = move
        self.sources = sources
        self.target = target
        self.moved = moved
        hasMoved = sources.isEmpty
        for routes in sources.map(\.context.routes) {
            routes.move = self
            // The master in use is not new to this instance.
            if routes.facts.move == .unneeded { routes.facts.move = .granted(term: routes.term) }
        }
        let interval = move.source.redis.probeIntervalMilliseconds
        timer = LoopTimer(target.context.loop, milliseconds: interval, repeating: true) { [unowned self] in ask() }
        ask()
    }

    /// Why this instance cannot tell where the clients belong; nil if it can.
    package var problem: String? {
        guard !hasMoved else { return nil }
        if verdict == .nowhere { return "a migration has fenced the master, but the pool \(target.name) has no complete copy; check moves_to" }
        return records.problem.map {
            "the record of moves_to in the pool \(target.name) is out of reach (\($0)); make that pool reachable, or remove moves_to"
        }
    }

    package func stop() {
        timer = nil
        records.close()
        for question in roles.values { question.cancel() }
        for source in sources { source.context.routes.move = nil }
    }

    package func ask() {
        records.read()
        guard let source = sources.first else { return }
        // An instance that starts after the fence adopts no master, so the sentinels' claims count.
        let topology = source.watch.topology
        let claims = topology.master.map { [$0] } ?? topology.sentinels.compactMap(\.claim)
        let servers = Set(source.settings.source.servers + claims.map(\.endpoint))
        for server in roles.keys where !servers.contains(server) { roles.removeValue(forKey: server)?.cancel() }
        fenced.formIntersection(servers)
        for server in servers {
            roles[server] = roles[server] ?? source.context.observers.observe(server, .role) { [unowned self] in observed(server, $0) }
            roles[server]?.ask()
        }
    }

    private var verdict: MoveVerdict {
        MoveVerdict(isSourceFenced: !fenced.isEmpty, records: records.states, haveAllAnswered: records.haveAllAnswered)
    }

    private func observed(_ server: Endpoint, _ event: ServerInterest.Event) {
        switch event {
        case .answered(let report, _):
            if let reply = report.roleReply, reply.errorText == nil { roleAnswered(reply, by: server) }
        case .interrupted, .lost:
            // A master that restarts from a fresh configuration file has no fence.
            let isInUse = sources.first?.context.replication.master == server
            if isInUse, exchange(&lostMaster, with: server) != server { askTargetAnew() }
        case .overdue: break
        }
    }

    private func roleAnswered(_ reply: ReplyValue, by server: Endpoint) {
        if lostMaster == server { lostMaster = nil }
        if !SourceFence.isShown(byRole: reply) {
            fenced.remove(server)
        } else if fenced.insert(server).inserted {
            askTargetAnew()
        }
    }

    /// The clients wait until the target has answered.
    func askTargetAnew() {
        withdrawClearance()
        records.forgetAnswers()
        records.read()
    }

    private func withdrawClearance() { for source in sources { source.context.routes.facts.move = .pending } }

    private func releaseHeldReplies() {
        for replication in sources.map(\.context.replication) where replication.master.map(fenced.contains) == true { replication.dataMoved() }
    }

    private func recordMove() { if !target.context.isReadOnly { records.writeMoved() } }

    private func decide() {
        if verdict == .target { releaseHeldReplies() }
        guard !hasMoved else { return recordMove() }
        if exchange(&loggedProblem, with: problem) == nil, let problem { sources.first?.context.log.warning("\(problem)") }
        switch verdict {
        case .source: for routes in sources.map(\.context.routes) { routes.facts.move = .granted(term: routes.term) }
        case .targetOnceRecorded: recordMove()
        case .target:
            hasMoved = true
            withdrawClearance()
            ask()
            moved()
        case .unknown, .nowhere: break
        }
    }

    /// Starts a watch for each of `moves`.
    package static func all(_ moves: [Settings.PlannedMove], among pools: [WatchedPool], moved: @escaping (Settings.PlannedMove) -> Void)
        -> [MoveWatch]
    {
        moves.compactMap { move in
            guard let target = pools.first(where: { $0.name == move.target.name }) else { return nil }
            return MoveWatch(move, sources: pools.filter { $0.settings.move?.origin == move.source.name }, target: target) { moved(move) }
        }
    }
}
