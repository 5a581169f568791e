import Bytes
import Durability
import EventLoop
import Forwarding
import Observability
import Servers

/// Withholds its clearance until a master has shown its data, and carries out what ``MasterRescue`` decides (`failover.empty_master: replace`).
///
/// The master's reports drive it. Without them, it only keeps the holders from copying a stale master, and only until the rescue's time limit.
final class MasterAdmission {
    /// A master that is not served yet.
    struct Applicant {
        let endpoint: Endpoint
        let address: SocketAddress
        let survey: ServerInformation
        let sample: ReplicationHistory.Sample
        /// When the survey came, in monotonic milliseconds.
        let at: Int
        /// The replicas that were in step before it restarted, or else the last master. The arbiter may not list them, or not yet.
        let formerHolders: [Endpoint]
        /// Whether the last master was another server.
        let hasPredecessor: Bool
    }

    /// With confirmed writes, a rescue may outlast `failover.hold`: an error is better than a loss. A failed election takes 10 s.
    private static let limitMillisecondsMin = 20_000
    /// The limit while no sentinel answers.
    private static let lonelyLimitMilliseconds = 3000
    /// The time until a master that was not admitted is asked again. The replicas may copy it as soon as it has loaded.
    static let pauseMilliseconds = 20
    /// How old the master's report may be for an action. This process may have stood still since.
    private static let trustMilliseconds = 1000

    private unowned let context: WatchContext
    weak var replacer: (any MasterReplacer)?
    private var rescue = MasterRescue()
    /// Whether only the replicas may know how far the stream had come: no master has been served yet, or a reload has cut an examination short.
    var isStarting = true
    /// The servers of an examination that a reload has cut short. The next watch does not know them at once.
    private var inherited: Set<Endpoint> = []
    private var search: OrphanSearch?
    private var applicant: Applicant?
    /// What the applicant has told besides its survey.
    private var testimony: DataInquiry.Testimony?
    private var attempt: RescueAttempt?
    /// Looks for the process that was served, while the watch's own connection is lost.
    private var witness: ServerInterest?
    private var permit: PermitWitness?
    /// The term in which the master has last shown its data; nil while another process may answer, or a rescue is under way.
    private var admittedTerm: Int? = 0 { didSet { context.routes.update() } }

    init(_ context: WatchContext) { self.context = context }

    private var now: Int { context.loop.nowMilliseconds }
    private var confirms: Bool { context.settings.redis.writes.areConfirmed }

    var isOn: Bool { replacer != nil && context.settings.redis.replacesEmptyMaster }
    var hasPosition: Bool { rescue.hasPosition }

    /// Whether the master of this term has shown its data, or need not.
    var isMasterAdmitted: Bool { !isOn || admittedTerm == context.routes.term && attempt == nil }

    /// Without confirmed writes, the master of a failover is served while it is being examined.
    var clearance: RoutePublisher.Access.Clearance {
        guard let admittedTerm else { return isOn ? .pending : .unneeded }
        return isOn && (confirms && rescue.hasPosition || isStarting) ? .granted(term: admittedTerm) : .unneeded
    }

    private func admit() { admittedTerm = context.routes.term }

    func streamAdvanced(to offset: UInt64, of streamID: String?) {
        guard let streamID else { return }
        rescue.streamAdvanced(to: offset, of: streamID, now: now)
        if !inherited.isEmpty { inherited = [] }
        context.events.masterReached(isOn ? offset : 0, ofPool: context.pool)
    }

    func forgetStream() {
        rescue = MasterRescue()
        inherited = []
        watchPermit(at: nil)
    }

    func takeStream(from other: MasterAdmission) { if !rescue.hasPosition { rescue = exchange(&other.rescue, with: MasterRescue()) } }

    /// Lets the next watch begin an examination anew, because other sentinels may well name the same master.
    func watchEnded() {
        if !isMasterAdmitted { isStarting = true }
        inherited.formUnion(rescue.abandonAttempt())
    }

    func routeClosed() {
        search = nil
        applicant = nil
        witness.take()?.cancel()
    }

    /// Holds the clients, because another process may answer next. A master that only refuses new connections is served on.
    func connectionClosed(to master: Endpoint, processID: String?) {
        guard isOn, rescue.hasPosition else { return admit() }
        guard witness == nil else { return }
        admittedTerm = nil
        witness = context.observers.observe(master, .information, every: context.settings.redis.probeIntervalMilliseconds) { [unowned self] event in
            switch event {
            case .answered(let report, _):
                if let processID, report.identity?.processID == processID, applicant == nil { admit() }
            // A full master cannot show its process, and may stay full for good.
            case .lost(let failure) where failure.kind == .tooManyClients && !context.settings.redis.insistsOnReplacement:
                if applicant == nil { admit() }
            case .interrupted, .lost: admittedTerm = nil
            case .overdue: break
            }
        }
    }

    /// Returns whether the master may be served. Call ``open()`` then.
    func admits(_ master: Applicant, holdMilliseconds: Int) -> Bool {
        guard isOn, let replacer else { return true }
        let candidates = replacer.shard(at: context)?.replicas.filter(\.isCandidate).map(\.endpoint) ?? []
        // A server that has shown the missing writes stays, also while the arbiter does not list it.
        let others = Set(candidates + master.formerHolders + rescue.holders).union(inherited).subtracting([master.endpoint])
        let report = report(of: master, to: replacer)
        let limit = replacer.canBeAsked ? max(holdMilliseconds / 4 * 3, confirms ? Self.limitMillisecondsMin : 0) : Self.lonelyLimitMilliseconds
        if confirms, replacer.isFinishingFailover { rescue.restartClock(now: now) }
        let isSearching = isSearching(for: report, uptimeSeconds: master.survey.number("uptime_in_seconds:"), among: others)
        switch isSearching ? .hold : rescue.masterReported(report, servers: others, limitMilliseconds: limit, now: now) {
        case .serve: return true
        case .acceptBackup:
            attempt.take()?.close()
            context.log.notice(
                "the master is served with older data, as `mastergate allow-restore` has allowed", metadata: ["master": "\(master.endpoint)"])
            return true
        case .giveUp(let reason):
            attempt.take()?.close()
            context.log.error("the master is served without its data", metadata: ["master": "\(master.endpoint)", "reason": "\(reason)"])
            replacer.rescueEnded(RescueOutcome(master: "\(master.endpoint)", obstacle: reason, atMilliseconds: MonotonicClock.wallMilliseconds()))
            return true
        case .hold:
            applicant = master
            admittedTerm = nil
            // A server that is slow to tell its data could copy the master meanwhile. The first report has no attempt yet, and fences nothing.
            if rescue.awaitsHolder { attempt?.fence(master.endpoint, at: master.address) }
            attempt = attempt ?? RescueAttempt(context, limitMilliseconds: limit)
            attempt?.ask(others.union([master.endpoint]), isLoading: report.isLoading, of: replacer) { [unowned self] in observed($0, $1) }
            replace(master)
            return false
        }
    }

    /// Looks after the ``RestorePermit`` at the process that is served; at none for nil.
    func watchPermit(at master: (endpoint: Endpoint, processID: String)?) {
        permit.take()?.close()
        guard isOn, let master else { return }
        permit = PermitWitness(context, master.endpoint, processID: master.processID, awaitsChanges: !confirms) { [weak self] in
            self.flatMap { $0.replacer?.commonTag(at: $0.context) } ?? ""
        }
    }

    /// Ends a rescue, and lets the clients go on.
    func open() {
        if let stale = attempt?.stale?.master, stale != context.replication.master || context.replication.hasEnded {
            replacer?.rescueEnded(RescueOutcome(master: "\(stale)", obstacle: nil, atMilliseconds: MonotonicClock.wallMilliseconds()))
        }
        rescue.masterAccepted()
        routeClosed()
        testimony = nil
        attempt.take()?.close()
        admit()
    }

    /// Notes that the master shows no data, as a replica or a busy server. A script may have to be killed there, unless a rescue is under way.
    func masterWithheldData() { if !isOn || rescue.holders.isEmpty { admit() } }

    private func report(of master: Applicant, to replacer: any MasterReplacer) -> LossProof.Master {
        let survey = master.survey
        let told = testimony?.information["run_id:"] == survey["run_id:"] ? testimony : nil
        var report = LossProof.Master(master.sample)
        report.isLoading = survey.isLoading
        report.hasReplica = survey.replication?.replicas.isEmpty == false
        report.isFenced = attempt?.isFenced(master.address) ?? false
        report.hasAppendOnlyFile = survey.number("aof_enabled:") == 1
        // The uptime is in whole seconds.
        let startedAt = survey.number("uptime_in_seconds:").map { now - (min(max(0, $0), 1 << 32) + 1) * 1000 } ?? .min
        report.keepsOffset = !report.hasAppendOnlyFile && survey.majorVersion >= 7
        // Sentinels that have been set up anew back no predecessor, although its replicas still confirm writes.
        let predecessorServedAt = max(replacer.predecessorBackedAt, master.hasPredecessor ? rescue.advancedAt : .min)
        report.ranBesidePredecessor = startedAt <= predecessorServedAt && startedAt > .min
        report.writableSince = survey.isUntouched ? nil : max(startedAt, replacer.predecessorBackedAt)
        report.markers = told?.markers
        report.awaitsMarkers = confirms && told?.areMarkersPostponed != false
        report.hasEvicted = told?.information.number("evicted_keys:") != 0
        return report
    }

    /// Returns whether the replicas are still being asked for the position that this instance lacks.
    private func isSearching(for master: LossProof.Master, uptimeSeconds: Int?, among others: Set<Endpoint>) -> Bool {
        if exchange(&isStarting, with: false), !rescue.hasPosition, let uptimeSeconds {
            search = OrphanSearch(master, uptimeSeconds: uptimeSeconds, servers: others, now: now)
        }
        if search?.isOver(now: now) == false { return true }
        if let orphan = search.take()?.best { rescue.orphanFound(orphan) }
        return false
    }

    private func observed(_ server: Endpoint, _ event: DataInquiry.Event) {
        guard server != context.replication.master else {
            testimony = event.testimony ?? testimony
            return
        }
        let answer = answer(for: event)
        let linkDownSeconds: Int? = event.testimony?.information.number("master_link_down_since_seconds:")
        switch answer {
        case .told(let data): search?.serverReported(server, data.sample, linkDownSeconds: linkDownSeconds)
        case .silent: break
        default: search?.serverReported(server, nil, linkDownSeconds: nil)
        }
        rescue.serverAnswered(server, answer)
        attempt?.fenceSources(of: rescue.holders)
        if let applicant, now - applicant.at < Self.trustMilliseconds { replace(applicant) }
    }

    private func answer(for event: DataInquiry.Event) -> MasterRescue.Answer {
        switch event {
        case .answered(let told):
            if told.allowsRestore ?? permit?.isGiven ?? false { return .allowsRestore }
            // A replica that loads a copy has dropped its data, and still shows their offset.
            guard !told.information.isLoading, told.information.mayBePromoted else { return .unfit }
            var data = LossProof.Server(told.information.sample)
            data.sample.hasKeys = told.information.hasKeys
            data.markers = told.markers
            return .told(data)
        // Confirmed writes are worth waiting for the end of a partition.
        case .silent: return confirms ? .silent : .unfit
        case .gone: return .unfit
        }
    }

    private func replace(_ master: Applicant) {
        let holders = rescue.holders
        guard !holders.isEmpty, let replacer else { return }
        attempt?.replace(master, byOneOf: holders, haveAllReported: rescue.haveAllReported, isLate: rescue.isLate, through: replacer) {
            [weak self] refusal in
            self?.rescue.failoverRefused(refusal.description, isFinal: refusal.kind == .forbidden || refusal.kind == .unknownCommand)
        }
    }
}
