import EventLoop
import Leadership
import Observability
import Watch

/// The operator's commands from the admin port. Each holds for the clients of former processes too.
extension ControlPlane {
    /// How long a pause or a reload waits for the commands in flight to be answered.
    static let quietLimitMilliseconds = 10_000
    /// The same for a former process before a planned failover.
    private static let handoverLimitMilliseconds = 500

    /// Moves the master of `pool` to a replica.
    func planFailover(_ pool: WatchedPool, isForced: Bool, _ done: @escaping (FailoverOutcome) -> Void) {
        pool.context.log.notice("an operator asks for a failover", metadata: ["master": "\(pool.name)"])
        // The refusal of a second request must not end the hold for the first.
        guard plannedFailovers.insert(pool.name).inserted else { return done(.failed(FailoverOutcome.inProgress)) }
        let end = { [self] (outcome: FailoverOutcome) in
            plannedFailovers.remove(pool.name)
            if case .failed = outcome { former.give(.release, pool: pool.name) }
            done(outcome)
        }
        let begin = { [self] in
            former.give(.hold, pool: pool.name) { answer in
                if let problem = answer.problem { end(.failed(problem)) } else { pool.watch.failOver(isForced: isForced, end) }
            }
        }
        guard !isForced, pool.settings.source == .sentinels else { return begin() }
        health.vetFailover(of: pool) { finding in
            guard !pool.isGone else { return end(.failed("a reload has removed the pool")) }
            guard let finding else { return begin() }
            end(.failed("\(finding.problem). \(finding.fix.text) To move the master anyway, run `mastergate failover --force`."))
        }
    }

    /// Holds the pool `name` while the successor moves its master, or ends that hold.
    func holdForFailover(_ name: String?, isHeld: Bool, _ done: @escaping FormerProcess.Done) {
        let named = pools.current.filter { $0.name == name }
        for pool in named { pool.watch.expectFailover(isHeld) }
        guard isHeld else { return former.give(.release, pool: name, done) }
        let deadline = loop.nowMilliseconds + Self.handoverLimitMilliseconds
        former.give(.hold, pool: name) { [self] answer in
            awaitReplies(from: named, until: deadline) { _ in done(answer) }
        }
    }

    /// Pauses the pool `name`, or all pools, here and in the former processes at the same time.
    func pauseAllProcesses(_ name: String?, _ done: @escaping FormerProcess.Done) {
        var first: ProcessOrder.Answer?
        let collect: FormerProcess.Done = { answer in
            guard let other = exchange(&first, with: answer) else { return }
            done(ProcessOrder.Answer(inFlight: other.inFlight + answer.inFlight, problem: other.problem ?? answer.problem))
        }
        former.give(.pause, pool: name, collect)
        pause(name) { collect(ProcessOrder.Answer(inFlight: $0)) }
    }

    /// Holds back all commands for the pool `name`, or for all pools. Once those in flight are answered, or after a timeout, `done`
    /// receives the number still in flight.
    private func pause(_ name: String?, _ done: @escaping (Int) -> Void) {
        log.notice("paused", metadata: ["master": "\(name ?? masterNames)"])
        let deadline = loop.nowMilliseconds + Self.quietLimitMilliseconds
        guard let name else { return pauseAll(until: deadline, done) }
        pools.pauses.pause(name)
        guard let pool = pools.current.first(where: { $0.name == name }) else { return done(0) }
        guard !pool.settings.routes.isEmpty else {
            // Their other routes may keep the mirrors busy, so copies are waited for, but not reported.
            let mirroring = pools.current.filter { $0.settings.routes.contains { $0.pool == name && !$0.mirrors.isEmpty } }
            return awaitReplies(from: [pool], until: deadline) { [self] owed in awaitReplies(from: mirroring, until: deadline) { _ in done(owed) } }
        }
        // Routes share their links with other services, so only their clients know what is in flight.
        let inFlight: Polls.Count = { [self] in countInFlight(atHeldPool: pool.context.pool, $0) }
        polls.awaitZero(until: deadline, of: inFlight) { [self] owed in awaitReplies(from: [pool], until: deadline) { copies in done(owed + copies) }
        }
    }

    /// Mirrors are paused last, so that they get the copies of the commands in flight.
    private func pauseAll(until deadline: Int, _ done: @escaping (Int) -> Void) {
        let routes = settings.pools.flatMap(\.routes)
        let mirrors = Set(routes.flatMap(\.mirrors).map(\.pool)).subtracting(routes.map(\.pool))
        pools.pauses.pauseAll(except: mirrors)
        awaitReplies(from: pools.current.filter { !mirrors.contains($0.name) }, until: deadline) { [self] _ in
            pools.pauses.endExceptions()
            awaitReplies(from: pools.current, until: deadline, done)
        }
    }

    /// Lets the commands for the pool `name` go on, or all commands.
    func resume(_ name: String?, _ done: @escaping FormerProcess.Done) {
        log.notice("resumed", metadata: ["master": "\(name ?? masterNames)"])
        if let name { pools.pauses.resume(name, among: settings.pools) } else { pools.pauses.resumeAll() }
        former.give(.resume, pool: name, done)
    }

    /// The names of all pools that have servers, for a message.
    var masterNames: String { settings.pools.filter(\.routes.isEmpty).map(\.name).joined(separator: ", ") }

    /// Injects the faults of all services, or leaves them out. `done` receives the names of those that have any.
    func injectFaults(_ isOn: Bool, _ done: @escaping ([String], ProcessOrder.Answer) -> Void) {
        let pools = pools.current.filter { $0.watch.injectFaults(isOn) }.map(\.name)
        log.notice("faults", metadata: ["injected": "\(isOn)", "pools": "\(pools.joined(separator: ","))"])
        former.give(isOn ? .faultsOn : .faultsOff) { done(pools, $0) }
    }

    /// Waits until the masters of the `held` pools have answered what was sent to them. `done` receives how many replies are missing.
    func awaitReplies(from held: [WatchedPool], until deadline: Int, _ done: @escaping (Int) -> Void) {
        guard !held.isEmpty else { return done(0) }
        let masters = pools.masterIndices(of: held)
        let question: @Sendable (Worker) -> Int = { $0.owedReplyCount(at: masters) }
        let owed: Polls.Count = { [self] counted in askLoops(question) { counted($0.reduce(0, +)) } }
        polls.awaitZero(until: deadline, of: owed, done)
    }
}
