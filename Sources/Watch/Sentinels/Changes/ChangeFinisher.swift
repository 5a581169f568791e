import Bytes
import Leadership
import RESP
import Sentinel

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

    private unowned let watch: MasterWatch
    private let context: WatchContext
    private let master: Endpoint
    private let demoted: Endpoint?
    private var convergence: Convergence
    private var lines: [Endpoint: Line] = [:]
    private var masterInterest: ServerInterest?
    /// When the sentinels and the master were last asked for a member that is astray.
    private var askedAt: Int = .min / 2

    init(_ watch: MasterWatch, to master: Endpoint, from former: Endpoint, isDemoted: Bool) {
        self.watch = watch
        self.master = master
        context = watch.context
        demoted = isDemoted ? former : nil
        let timeout: Int = watch.prospects.failoverTimeoutMilliseconds
        convergence = Convergence(former: former, isDemoted: isDemoted, failoverTimeoutMilliseconds: timeout, now: context.loop.nowMilliseconds)
    }

    private var now: Int { context.loop.nowMilliseconds }

    var isOver: Bool { convergence.isOver(now: now) }

    func stop() {
        masterInterest.take()?.cancel()
        for line in exchange(&lines, with: [:]).values { line.interest.cancel() }
    }

    /// Acts on all that is known. Call it after each report of a sentinel, and from time to time.
    func review() {
        adaptMembers()
        for (member, line) in lines { line.interest.intervalMilliseconds = convergence.pollMilliseconds(for: member) }
        guard let strayedAt = convergence.strayedAt else { return }
        let situation: Situation? = situation
        if situation.map({ $0.confirmedSince <= strayedAt }) ?? true { askDeciders(about: strayedAt) }
        for member in situation.map({ convergence.orders(in: $0) }) ?? [] { order(member) }
    }

    private typealias Situation = Convergence.Situation

    private func adaptMembers() {
        let all: Set<Endpoint> = watch.prospects.servers(beside: master).filter(watch.agreement.knows)
        let listed: Set<Endpoint> = context.settings.redis.leadsFailovers ? all : all.filter { $0 == demoted }
        convergence.membersListed(listed, calledDown: Set(watch.replicas.filter(\.isDown).map(\.endpoint)))
        for member in lines.keys where !listed.contains(member) { lines.removeValue(forKey: member)?.interest.cancel() }
        for member in listed where lines[member] == nil {
            let interest: ServerInterest = context.observers.observe(member, [.replication, .process]) { [weak self] in self?.observed(member, $0) }
            lines[member] = Line(interest: interest)
            interest.ask()
        }
    }

    /// Nil while nothing may be done. A member that follows a master drops its own data, so that master must be beyond doubt.
    private var situation: Situation? {
        guard let claim = watch.topology.master, !watch.prospects.isContested(claim), !watch.changes.isChangingMaster, !watch.topology.isPaused else {
            return nil
        }
        guard context.routes.isOpen, context.routes.holds.isEmpty, context.replication.isMasterAdmitted, watch.isAnswering else { return nil }
        guard let report = masterInterest?.record?.report(on: .replication), report.information.isUsableMaster,
            let historyID = report.information.replication?.historyID, let byMajority = watch.agreement.confirmedAt
        else { return nil }
        // Any one sentinel can have been told to fail over.
        let byAll: Int = max(watch.prospects.allAskedSince ?? .min, now - Self.patienceMilliseconds)
        return Situation(
            confirmedSince: min(byMajority, byAll, report.askedAt), historyID: historyID, parallelSyncs: watch.prospects.parallelSyncs,
            hasLeadingSentinel: watch.prospects.isFailoverUnderWay)
    }

    private func askDeciders(about strayedAt: Int) {
        guard now > strayedAt, askedAt <= strayedAt || now - askedAt >= Self.patienceMilliseconds else { return }
        askedAt = now
        masterInterest =
            masterInterest ?? context.observers.observe(master, .replication) { [weak self] in if case .answered = $0 { self?.review() } }
        masterInterest?.ask()
        watch.askArbiters()
    }

    private func observed(_ member: Endpoint, _ event: ServerInterest.Event) {
        switch event {
        case .answered(let report, _): answered(member, report)
        case .interrupted: convergence.connectionEnded(to: member, isLost: false)
        case .lost, .overdue:
            lines[member]?.interest.commands = []
            convergence.connectionEnded(to: member, isLost: true)
        }
        review()
    }

    private func answered(_ member: Endpoint, _ report: ServerReport) {
        if lines[member]?.connectionNumber != report.connectionNumber { convergence.connectionEnded(to: member, isLost: false) }
        lines[member]?.connectionNumber = report.connectionNumber
        // The master may be listed under a second address.
        guard let testimony = ReplicaTestimony(member, report), report.identity?.processID != context.observers[master]?.record.id else {
            return convergence.connectionEnded(to: member, isLost: true)
        }
        // Only a master's shutdown matters.
        lines[member]?.interest.topics = testimony.replication.isMaster ? [.replication, .process] : .replication
        let isListedByMaster: Bool = context.observers[master]?.record.role?.replicaOffsets[member] != nil
        let follows: Bool =
            testimony.replication.master.map { watch.aliases[$0] == master || isListedByMaster && testimony.replication.isConnected } ?? false
        convergence.testified(testimony, follows: follows, askedAt: report.askedAt)
    }

    /// The commands are no transaction, so that the user needs no right but that to REPLICAOF.
    private func order(_ member: Endpoint) {
        guard let line = lines[member] else { return }
        let commands: [[String]] = SentinelProtocol.roleCommands(following: master)
        let role = ScriptedQuestions.lines(Array(commands.prefix(1))) { [weak self] in self?.roleAnswered(by: member, $0) }
        // A former master may still be paused for its failover.
        line.interest.commands = role + ScriptedQuestions.lines(commands.dropFirst() + [["CLIENT", "UNPAUSE"]])
        line.interest.connectionNumber = line.connectionNumber
        line.interest.askAfresh()
    }

    private func roleAnswered(by member: Endpoint, _ reply: ReplyValue) {
        guard let error = reply.errorText else {
            return context.log.info("a server was made to follow the master", metadata: ["server": "\(member)", "master": "\(master)"])
        }
        guard reply.isWithheld else { return }
        convergence.refused(by: member)
        context.log.warning(
            "a server keeps its role until the sentinels correct it: grant +replicaof to redis.watch_user, or else to redis.user",
            metadata: ["server": "\(member)", "error": "\(error)"])
    }
}
