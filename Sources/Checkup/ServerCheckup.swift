import Bytes
import Diagnosis
import RESP
import Servers
import Watch

/// Gathers the evidence of one server through its observer: INFO in every round, an audit and the logins in some.
final class ServerCheckup {
    private let context: ServerContext
    private let endpoint: Endpoint
    private let triesRights: Bool
    private var interest: ServerInterest?
    private var known: ServerEvidence
    private var accounts: [ServerAudit.Account] = []
    private var runningAudit: ServerAudit?
    private var lastAudit: ServerAudit?
    private var trials: [LoginTrial] = []
    private var accessAudit: AccessAudit?
    /// Whether a failover would involve other servers, so that the access of sentinels, replicas and users matters.
    var hasPeers = false
    var listsClients = false
    private var refusedLogins: Set<LoginSettings> = []
    private var onceAcceptedLogins: Set<LoginSettings> = []
    private(set) var hasRestoreKey: Bool = false
    private var memoryErrorCount: Int?
    private var memoryErrorAt: Int?
    private var connectionNumber: Int?
    /// Whether a round has ended, if only by a timeout.
    private(set) var hasResult = false

    init(_ context: ServerContext, _ endpoint: Endpoint, triesRights: Bool) {
        self.context = context
        self.endpoint = endpoint
        self.triesRights = triesRights
        known = ServerEvidence(address: "\(endpoint)")
        known.awaitsCheckup = true
        interest = context.observers.observe(endpoint, [.information, .role]) { [weak self] in self?.received($0) }
    }

    var isWaiting: Bool { interest?.isWaiting == true || trials.contains { !$0.isOver } || accessAudit?.isOver == false }

    /// The last one that was seen: once it has ended, no connection shows it.
    var certificate: CertificateTerm? { trials.first?.certificate ?? known.certificate }

    var evidence: ServerEvidence {
        var evidence = known
        evidence.state = interest?.observer.state ?? .unknown
        evidence.silentMilliseconds = context.loop.nowMilliseconds - (interest?.observer.answeredAt ?? 0)
        evidence.hasEverAnswered = interest?.observer.address != nil
        evidence.fault = fault(isUnproven: !evidence.hasEverAnswered)
        if let accessAudit, accessAudit.isComplete || accessAudit.isOver && known.access == nil { evidence.access = accessAudit.evidence }
        evidence.certificate = certificate
        let usesFormer = context.redisLogin.shown != context.redisLogin.configured
        // The observer learns of a changed password long before the next trial.
        let isLockedOut: Bool = interest?.observer.failure?.isAboutPassword == true
        let refused: [ServerAudit.Account] = accounts.filter { account in
            refusedLogins.contains(account.settings) || isLockedOut && account.login.password != nil && account.login == context.redisLogin.configured
        }
        evidence.refusedLogins = refused.map { account in
            let hasWorked: Bool = !isLockedOut && (usesFormer || onceAcceptedLogins.contains(account.settings))
            return ServerEvidence.RefusedLogin(settings: account.settings, hasUser: account.login.user != nil, hasWorked: hasWorked)
        }
        return evidence
    }

    /// Returns why connections to the server fail, if a setting may be the cause. The logins have trials of their own.
    private func fault(isUnproven: Bool) -> ContactFault? {
        guard let observer = interest?.observer, let failure = observer.failure ?? (isUnproven && observer.isOverdue ? .silence : nil) else {
            return nil
        }
        guard !failure.isAboutPassword, failure.isRejection || isUnproven else { return nil }
        return ContactFault(failure, context.serverContact.unproven(isUnproven, isAnnounced: !context.isConfigured(endpoint)))
    }

    /// - Parameter restoreKey: a key to look for; nil for none.
    func ask(_ accounts: [ServerAudit.Account], depth: Checkup.Depth, restoreKey: String?) {
        let hasChanged = exchange(&self.accounts, with: accounts) != accounts
        if hasChanged || depth == .everything || hasPeers && accessAudit == nil { lastAudit = nil }
        if lastAudit == nil || depth != .vitals {
            tryLogins()
            runningAudit = ServerAudit(accounts, after: lastAudit)
            interest?.commands = []
        }
        if let restoreKey {
            interest?.commands.append(ScriptedQuestions.line("EXISTS", restoreKey) { [weak self] in self?.hasRestoreKey = $0 == .integer(1) })
        } else {
            hasRestoreKey = false
        }
        interest?.askAfresh()
    }

    func stop() {
        interest.take()?.cancel()
        accessAudit?.stop()
        for trial in trials { trial.close() }
    }

    private func tryLogins() {
        known.certificate = certificate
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
        // The observer's connection may be older than the certificate.
        if trials.isEmpty, context.tls.redis != nil {
            trials = [LoginTrial(context, endpoint, context.redisLogin.shown, commands: [["PING"]]) { _ in }]
        }
    }

    /// Finds missing rights without ACL DRYRUN, which the usual `-@dangerous` forbids.
    private func tryRights(of account: ServerAudit.Account) {
        let rights: [RedisRight] = account.rights.filter { (!$0.isOptional || $0.isForMonitoring) && !$0.isForHint && $0.harmlessWords != nil }
        guard !rights.isEmpty else { return }
        let trial = LoginTrial(context, endpoint, account.login, commands: rights.compactMap(\.harmlessWords)) { [unowned self] outcome in
            guard case .accepted(let replies) = outcome else { return }
            for (right, reply) in zip(rights, replies) {
                guard let error = reply.errorText else { continue }
                if ErrorCode(error: error) == .noPermission { known.missingRights[account.user, default: []].append(right.narrowed(to: error)) }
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
            read(report.information, role: report.roleReply)
            if report.condition == .busy { runningAudit = nil }
            continueAudit()
        case .interrupted:
            if runningAudit != nil { runningAudit = ServerAudit(accounts, after: nil) }
        case .lost:
            runningAudit = nil
            known.vitals = nil
            known.awaitsCheckup = true
            lastAudit = nil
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
        let isSequel = exchange(&lastAudit, with: audit) != nil
        known.awaitsCheckup = false
        known.configuration = audit.configuration
        known.missingRights = audit.missingRights.mapValues { $0.filter { !$0.isForHint } }.filter { !$0.value.isEmpty }
        known.hidesRights = audit.hidesRights
        known.unknownCommands = audit.unknownCommands.filter { !$0.isForHint }
        known.rightsMissingForHints = (audit.missingRights.values.joined() + audit.unknownCommands).filter { $0.isForHint && !$0.isOptional }
        if audit.hidesRights, triesRights { accounts.forEach(tryRights) }
        guard hasPeers, listsClients || accessAudit?.isOver != false else { return }
        known.access = evidence.access
        accessAudit?.stop()
        accessAudit = AccessAudit(
            context, endpoint, replicationUser: audit.configuration["masteruser"] ?? "", hidesRights: audit.hidesRights,
            listsClients: exchange(&listsClients, with: false),
            after: isSequel && accessAudit?.isComplete == true ? accessAudit : nil)
    }

    private func read(_ information: ServerInformation, role: ReplyValue?) {
        known.vitals = nil
        guard information.refusal == nil else { return }
        var vitals = ServerEvidence.Vitals()
        vitals.majorVersion = information.majorVersion
        vitals.memoryBytes = (information.number("used_memory:") ?? 0) &- (information.number("mem_not_counted_for_evict:") ?? 0)
        vitals.memoryBytesMax = information.number("maxmemory:") ?? 0
        vitals.evictionPolicy = information["maxmemory_policy:"] ?? ""
        vitals.hasExpiringKeys = information.hasExpiringKeys
        let errorCount = information.number("errorstat_OOM:count=") ?? 0
        if errorCount > exchange(&memoryErrorCount, with: errorCount) ?? errorCount { memoryErrorAt = context.loop.nowMilliseconds }
        vitals.hasRefusedForMemory = memoryErrorAt.map { context.loop.nowMilliseconds - $0 < Pace.checkup } ?? false
        vitals.hasFailedToSave = information["rdb_last_bgsave_status:"] == "err" || information["aof_last_write_status:"] == "err"
        vitals.hasAppendOnlyFile = information["aof_enabled:"] == "1"
        let replication = information.replication
        vitals.isLinkedToMaster = information.isReplica && replication?.isConnected == true
        vitals.isReplica = information.isReplica
        vitals.isSyncing = information.isSyncing
        vitals.master = replication?.master
        vitals.offset = information.streamOffset
        vitals.hasConfigurationFile = information.identity.hasConfigurationFile
        vitals.isContained = information["process_id:"] == "1"
        vitals.hasAbortedTransactions = information["errorstat_EXECABORT:"] != nil
        if role.map(MasterOffsets.isUnreadable) == true { vitals.unreadableCommand = "ROLE" }
        if !information.isMaster, !information.isReplica { vitals.unreadableCommand = "INFO" }
        vitals.isSentinel = information.identity.isSentinel
        vitals.isClusterNode = information["cluster_enabled:"] == "1"
        vitals.hasPriority = information.mayBePromoted
        vitals.goodReplicaCount = information.number("min_slaves_good_slaves:")
        vitals.replicas = information.replication?.replicas.map { "\($0)" } ?? []
        known.vitals = vitals
    }
}
