import Bytes
import Diagnosis
import RESP
import Sentinel

/// Gathers the evidence of one server through its observer: INFO in every round, an audit and the logins in some.
final class ServerCheckup {
    private let context: WatchContext
    private let endpoint: Endpoint
    private let triesRights: Bool
    private var interest: ServerInterest?
    private var known: ServerEvidence
    private var accounts: [ServerAudit.Account] = []
    private var runningAudit: ServerAudit?
    private var lastAudit: ServerAudit?
    private var trials: [LoginTrial] = []
    private var accessAudit: AccessAudit?
    /// By the names of the settings.
    private var refusedLogins: Set<String> = []
    private var onceAcceptedLogins: Set<String> = []
    private var memoryErrorCount: Int?
    private var memoryErrorAt: Int?
    private var connectionNumber: Int?
    /// Whether a round has ended, if only by a timeout.
    private(set) var hasResult = false

    init(_ context: WatchContext, _ endpoint: Endpoint, triesRights: Bool) {
        self.context = context
        self.endpoint = endpoint
        self.triesRights = triesRights
        known = ServerEvidence(address: "\(endpoint)")
        interest = context.observers.observe(endpoint, .information) { [weak self] in self?.received($0) }
    }

    var isWaiting: Bool { interest?.isWaiting == true || trials.contains { !$0.isOver } || accessAudit?.isOver == false }

    var evidence: ServerEvidence {
        var evidence = known
        evidence.state = interest?.observer.state ?? .unknown
        evidence.silentMilliseconds = context.loop.nowMilliseconds - (interest?.observer.answeredAt ?? 0)
        evidence.hasEverAnswered = interest?.observer.address != nil
        if let failure = interest?.observer.failure, failure.isRejection {
            evidence.trouble = TroubleCause.words(failure, of: .redis, context.mannerTowardsServers)
        }
        evidence.access = accessAudit?.evidence
        let usesFormer = context.redisLogin.shown != context.redisLogin.configured
        evidence.refusedLogins = refusedLogins.sorted().map { .init(settings: $0, hasWorked: usesFormer || onceAcceptedLogins.contains($0)) }
        return evidence
    }

    func ask(_ accounts: [ServerAudit.Account], depth: Checkup.Depth) {
        let hasChanged = exchange(&self.accounts, with: accounts) != accounts
        if hasChanged || depth == .everything { lastAudit = nil }
        if lastAudit == nil || depth != .vitals {
            tryLogins()
            runningAudit = ServerAudit(accounts, after: lastAudit)
            interest?.commands = []
        }
        interest?.askAfresh()
    }

    func stop() {
        interest.take()?.cancel()
        accessAudit?.stop()
        for trial in trials { trial.close() }
    }

    private func tryLogins() {
        for trial in trials { trial.close() }
        let tried = accounts.filter { $0.login.password != nil }
        refusedLogins.formIntersection(tried.map(\.settings))
        trials = tried.map { account in
            LoginTrial(context, endpoint, account.login) { [unowned self] outcome in
                if case .accepted = outcome {
                    refusedLogins.remove(account.settings)
                    onceAcceptedLogins.insert(account.settings)
                } else {
                    refusedLogins.insert(account.settings)
                }
            }
        }
    }

    /// Finds missing rights without ACL DRYRUN, which the usual `-@dangerous` forbids.
    private func tryRights(of account: ServerAudit.Account) {
        let rights: [RedisRight] = account.rights.filter { !$0.isOptional && $0.harmlessWords != nil }
        guard !rights.isEmpty else { return }
        let trial = LoginTrial(context, endpoint, account.login, commands: rights.compactMap(\.harmlessWords)) { [unowned self] outcome in
            guard case .accepted(let replies) = outcome else { return }
            for (right, reply) in zip(rights, replies) {
                guard let error = reply.errorText else { continue }
                if error.hasPrefix("NOPERM") { known.missingRights[account.user, default: []].append(right.narrowed(to: error)) }
                if error.hasPrefix("ERR unknown command") { known.unknownCommands.append(right) }
            }
        }
        trials.append(trial)
    }

    private func received(_ event: ServerInterest.Event) {
        switch event {
        case .answered(let report, _):
            // A restarted server may have another configuration.
            if exchange(&connectionNumber, with: report.connectionNumber) != report.connectionNumber { lastAudit = nil }
            known.demandsPassword = report.information.refusal?.failure?.kind == .passwordRequired
            read(report.information)
            if report.condition == .busy { runningAudit = nil }
            continueAudit()
        case .interrupted:
            if runningAudit != nil { runningAudit = ServerAudit(accounts, after: nil) }
        case .lost:
            runningAudit = nil
            known.vitals = nil
            hasResult = true
        case .overdue: hasResult = true
        }
    }

    private func continueAudit() {
        if let questions = runningAudit?.takeQuestions(), !questions.isEmpty {
            interest?.commands = questions
            interest?.askAfresh()
            return
        }
        hasResult = true
        guard let audit = runningAudit.take() else { return }
        lastAudit = audit
        known.configuration = audit.configuration
        known.missingRights = audit.missingRights
        known.hidesRights = audit.hidesRights
        known.unknownCommands = audit.unknownCommands
        if audit.hidesRights, triesRights { accounts.forEach(tryRights) }
        if triesRights, accessAudit == nil { accessAudit = AccessAudit(context, endpoint, replicationUser: audit.configuration["masteruser"] ?? "") }
    }

    private func read(_ information: ServerInformation) {
        known.vitals = nil
        guard information.refusal == nil else { return }
        var vitals = ServerEvidence.Vitals()
        vitals.majorVersion = information.majorVersion
        vitals.memoryBytes = (information.number("used_memory:") ?? 0) &- (information.number("mem_not_counted_for_evict:") ?? 0)
        vitals.memoryBytesMax = information.number("maxmemory:") ?? 0
        vitals.evictionPolicy = information["maxmemory_policy:"] ?? ""
        let errorCount = information.number("errorstat_OOM:count=") ?? 0
        if errorCount > exchange(&memoryErrorCount, with: errorCount) ?? errorCount { memoryErrorAt = context.loop.nowMilliseconds }
        vitals.hasRefusedForMemory = memoryErrorAt.map { context.loop.nowMilliseconds - $0 < Checkup.roundMilliseconds } ?? false
        vitals.hasFailedToSave = information["rdb_last_bgsave_status:"] == "err" || information["aof_last_write_status:"] == "err"
        vitals.hasAppendOnlyFile = information["aof_enabled:"] == "1"
        vitals.isLinkedToMaster = information["master_link_status:"] == "up"
        vitals.isReplica = information.isReplica
        vitals.isSentinel = information.identity.isSentinel
        vitals.isClusterNode = information["cluster_enabled:"] == "1"
        vitals.hasPriority = information.mayBePromoted
        vitals.goodReplicaCount = information.number("min_slaves_good_slaves:")
        vitals.replicas = information.replication?.replicas.map { "\($0)" } ?? []
        known.vitals = vitals
    }
}
