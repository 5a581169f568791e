import Bytes
import Leadership
import RESP
import Sentinel
import Servers

/// Asks the members of a group after a change of its master, and gives them their roles as ``Convergence`` decides.
///
/// With `failover.leader: mastergate` that is done for all members, whoever has led the change. Without it, it is done only for a master that this
/// instance has demoted.
final class ChangeFinisher {
    private struct Line {
        let interest: ServerInterest
        var connectionNumber: Int = 0
    }

    /// How long the other sentinels are awaited once a majority has answered.
    private static let patienceMilliseconds: Int = 100
    /// Sentinels try once a second to connect to a server that was away.
    private static let reconnectionMilliseconds: Int = 1500

    private unowned let watch: MasterWatch
    private let context: WatchContext
    private let change: SeenChange
    private var lines: [Endpoint: Line] = [:]
    private var masterInterest: ServerInterest?
    /// When the sentinels and the master were last asked for a member that is astray.
    private var askedAt: Int = .min / 2

    init(_ watch: MasterWatch, _ change: SeenChange) {
        self.watch = watch
        self.change = change
        context = watch.context
    }

    private var now: Int { context.loop.nowMilliseconds }
    private var master: Endpoint { change.master.endpoint }
    private var former: Endpoint { change.former }

    var isOver: Bool { change.convergence.isOver(now: now) }

    func stop() {
        masterInterest.take()?.cancel()
        for (member, line) in exchange(&lines, with: [:]) {
            line.interest.cancel()
            change.convergence.connectionEnded(to: member, isLost: false)
        }
    }

    /// Acts on all that is known. Call it after each report of a sentinel, and from time to time.
    func review() {
        adaptMembers()
        if masterInterest == nil, !lines.isEmpty {
            observeMaster()
        }
        for (member, line) in lines { line.interest.intervalMilliseconds = change.convergence.pollMilliseconds(for: member) }
        guard let strayedAt = change.convergence.strayedAt else { return }
        let situation: Convergence.Situation? = situation
        for member in situation.map({ change.convergence.orders(in: $0) }) ?? [] { order(member) }
        let isConfirmed: Bool = situation.map { $0.confirmedSince > strayedAt } ?? false
        if !isConfirmed || change.convergence.strayedAt != nil && now - strayedAt < Self.reconnectionMilliseconds {
            askDeciders(about: strayedAt)
        }
    }

    private func adaptMembers() {
        let all: Set<Endpoint> = Set(watch.replicas.listed.map(\.endpoint))
        let listed: Set<Endpoint> = context.settings.redis.leadsFailovers ? all : all.filter { change.isDemoted && $0 == former }
        change.convergence.membersListed(listed, calledDown: Set(watch.replicas.all.filter(\.isDown).map(\.endpoint)))
        for member in lines.keys where !listed.contains(member) { lines.removeValue(forKey: member)?.interest.cancel() }
        for member in listed where lines[member] == nil {
            let interest: ServerInterest = context.observers.observe(member, [.replication, .process]) { [weak self] in self?.observed(member, $0) }
            lines[member] = Line(interest: interest)
            interest.ask()
        }
    }

    /// Nil while nothing may be done. A member that follows a master drops its own data, so that master must be beyond doubt.
    private var situation: Convergence.Situation? {
        guard let claim = watch.topology.master, !watch.prospects.isContested(claim), !watch.changes.isChangingMaster, !watch.topology.isPaused else {
            return nil
        }
        guard context.routes.isOpen, context.routes.holds.isEmpty, context.replication.isMasterAdmitted, watch.isAnswering else { return nil }
        guard let report = masterInterest?.record?.report(on: .replication), report.information.isUsableMaster,
            let replication = report.information.replication, let byMajority = watch.agreement.confirmedAt
        else { return nil }
        // Any one sentinel can have been told to fail over.
        let byAll: Int = max(watch.prospects.allAskedSince ?? .min, now - Self.patienceMilliseconds)
        return Convergence.Situation(
            confirmedSince: min(byMajority, byAll, report.askedAt), master: replication, monitoredProcesses: watch.prospects.processes(at: former),
            parallelSyncs: watch.prospects.parallelSyncs, hasLeadingSentinel: watch.prospects.isFailoverUnderWay)
    }

    private func askDeciders(about strayedAt: Int) {
        guard now > strayedAt, askedAt <= strayedAt || now - askedAt >= Self.patienceMilliseconds else { return }
        askedAt = now
        masterInterest?.ask()
        watch.askArbiters()
    }

    /// The master is asked at once, because it tells whose history it has taken over only until its next restart.
    private func observeMaster() {
        masterInterest = context.observers.observe(master, .replication) { [weak self] event in
            guard let self, case .answered(let report, _) = event else { return }
            if report.information.isUsableMaster, let replication = report.information.replication {
                change.convergence.masterReported(replication)
            }
            review()
        }
        masterInterest?.ask()
    }

    private func observed(_ member: Endpoint, _ event: ServerInterest.Event) {
        switch event {
        case .answered(let report, _): answered(member, report)
        case .interrupted: change.convergence.connectionEnded(to: member, isLost: false)
        case .lost, .overdue:
            lines[member]?.interest.commands = []
            change.convergence.connectionEnded(to: member, isLost: true)
        }
        review()
    }

    private func answered(_ member: Endpoint, _ report: ServerReport) {
        if lines[member]?.connectionNumber != report.connectionNumber { change.convergence.connectionEnded(to: member, isLost: false) }
        lines[member]?.connectionNumber = report.connectionNumber
        // The master may be listed under a second address.
        guard let testimony = ReplicaTestimony(member, report), report.identity?.processID != context.observers[master]?.record.id else {
            return change.convergence.connectionEnded(to: member, isLost: true)
        }
        // Only a master's shutdown matters.
        lines[member]?.interest.topics = testimony.replication.isMaster ? [.replication, .process] : .replication
        guard let source = source(of: testimony) else { return change.convergence.connectionEnded(to: member, isLost: true) }
        change.convergence.testified(testimony, following: source, askedAt: report.askedAt)
    }

    /// Returns nil while the name of its master is not resolved.
    private func source(of member: ReplicaTestimony) -> Convergence.Source? {
        guard let spelling = member.replication.master else { return .nobody }
        let isListedByMaster: Bool = context.observers[master]?.record.role?.replicaOffsets[member.endpoint] != nil
        guard watch.aliases[spelling] != master, !(isListedByMaster && member.replication.isConnected) else { return .master }
        if watch.aliases[spelling] == former || change.formerSpellings.contains(spelling) || context.isName(spelling, of: former) {
            return .formerMaster
        }
        return former.address != nil && context.knownAddresses(of: spelling).isEmpty ? nil : .other
    }

    /// A former master may still be paused for its failover.
    private func order(_ member: Endpoint) {
        let unpause: ScriptedQuestions.Script = [ScriptedQuestions.line("CLIENT", "UNPAUSE")]
        guard !change.convergence.follows(member) else {
            return send(ScriptedQuestions.lines(SentinelProtocol.afterRoleChange) + unpause, to: member)
        }
        // If MULTI were refused, the commands behind it would run one by one.
        transact(SentinelProtocol.emptyTransaction, at: member) { [unowned self] _ in
            transact(SentinelProtocol.roleChange(following: master), at: member) { [unowned self] result in
                guard SentinelProtocol.isRoleChanged(by: result) else { return }
                context.log.info("a server was made to follow the master", metadata: ["server": "\(member)", "master": "\(master)"])
                send(unpause, to: member)
            }
        }
    }

    /// - Parameter done: gets the result of EXEC, unless the transaction is refused.
    private func transact(_ commands: [[String]], at member: Endpoint, _ done: @escaping (ReplyValue) -> Void) {
        let script: ScriptedQuestions.Script = ScriptedQuestions.lines(commands) { [weak self] reply in
            guard let self else { return }
            if reply.isWithheld {
                noteRefusal(by: member, reply)
            } else if reply.elements != nil {
                done(reply)
            }
        }
        send(script, to: member)
    }

    private func send(_ script: ScriptedQuestions.Script, to member: Endpoint) {
        guard let line = lines[member] else { return }
        line.interest.commands = script
        line.interest.connectionNumber = line.connectionNumber
        line.interest.askAfresh()
    }

    private func noteRefusal(by member: Endpoint, _ reply: ReplyValue) {
        change.convergence.refused(by: member)
        context.log.warning(
            "a server refuses its new role, and is left to the sentinels; `mastergate doctor` names the missing right or command",
            metadata: ["server": "\(member)", "error": "\(reply.errorText ?? "")"])
    }
}
