import Bytes
import Durability
import EventLoop
import Forwarding

/// Withholds its clearance until a master has shown its data, and carries out what ``MasterRescue`` decides (`failover.empty_master: replace`).
///
/// The master's reports drive it, so all its traffic ends when they do.
final class MasterAdmission {
    /// A master that is not served yet.
    struct Applicant {
        let endpoint: Endpoint
        let address: SocketAddress
        let report: MasterRescue.Master
        let uptimeSeconds: Int?
        /// The replicas that were in step before it restarted. Sentinels do not list those with `replica-announced no`.
        let formerReplicas: [Endpoint]
    }

    /// With confirmed writes, a rescue may outlast `failover.hold`: an error is better than a loss. A failed election takes 10 s.
    private static let limitMillisecondsMin = 20_000
    private static let urgentMilliseconds = 50
    /// How long a better successor may take to answer after the first.
    private static let searchMilliseconds = 500
    /// How long a failover that has begun may take to show.
    private static let requestPauseMilliseconds = 1000

    private unowned let context: WatchContext
    weak var replacer: (any MasterReplacer)?
    private var rescue = MasterRescue()
    /// Whether no master has been served yet, so that only the replicas know how far the stream had come.
    private var isStarting = true
    private var search: OrphanSearch?
    private var applicant: Applicant?
    private var servers: [Endpoint: ServerInterest] = [:]
    private var fences: [SocketAddress: SyncFence] = [:]
    /// Looks for the process that was served, while the watch's own connection is lost.
    private var witness: ServerInterest?
    private var nextRequestAt = 0
    /// When the first server with the writes was found.
    private var foundAt: Int?
    /// The term in which the master has last shown its data; nil while another process may answer, or a rescue is under way.
    private var admittedTerm: Int? = 0 { didSet { context.routes.update() } }

    init(_ context: WatchContext) { self.context = context }

    private var now: Int { context.loop.nowMilliseconds }
    private var confirms: Bool { context.settings.redis.writes.areConfirmed }

    var isOn: Bool { replacer != nil && context.settings.redis.writes.replacesEmptyMaster }
    /// The time until a master that was not admitted is asked again.
    var pauseMilliseconds: Int {
        rescue.holders.isEmpty && search == nil ? context.settings.redis.probeIntervalMilliseconds : Self.urgentMilliseconds
    }

    /// Without confirmed writes, a new master is served while it is being examined.
    var clearance: RoutePublisher.Access.Clearance {
        guard let admittedTerm else { return isOn ? .pending : .unneeded }
        return isOn && confirms && (rescue.hasPosition || isStarting) ? .granted(term: admittedTerm) : .unneeded
    }

    private func admit() { admittedTerm = context.routes.term }

    func streamAdvanced(to offset: UInt64, of streamID: String?) {
        if let streamID { rescue.streamAdvanced(to: offset, of: streamID, isReplicated: confirms, now: now) }
    }

    func forgetStream() {
        rescue = MasterRescue()
        isStarting = false
    }

    func takeStream(from other: MasterAdmission) { if !rescue.hasPosition { rescue = exchange(&other.rescue, with: MasterRescue()) } }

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
            case .interrupted, .lost: admittedTerm = nil
            case .overdue: break
            }
        }
    }

    /// Returns whether the master may be served. Call ``open()`` then.
    func admits(_ master: Applicant, holdMilliseconds: Int) -> Bool {
        guard isOn else { return true }
        let candidates = replacer?.shard(at: context)?.replicas.filter(\.isCandidate).map(\.endpoint) ?? []
        let others = Set(candidates + master.formerReplicas)
        if isSearching(for: master, among: others) { return false }
        let limit = max(holdMilliseconds / 4 * 3, confirms ? Self.limitMillisecondsMin : 0)
        switch rescue.masterReported(master.report, servers: others, limitMilliseconds: limit, now: now) {
        case .serve: return true
        case .giveUp(let reason):
            // Data without an offset may be whole.
            let isCertain = master.report.sample.former != nil || master.report.sample.hasStartedEmpty == true
            context.log.log(
                level: isCertain ? .error : .warning, "the master is served \(isCertain ? "without its data" : "as it has restarted")",
                metadata: ["master": "\(master.endpoint)", "reason": "\(reason)"])
            return true
        case .hold:
            applicant = master
            admittedTerm = nil
            for server in others { ask(server) }
            replace(master)
            return false
        }
    }

    /// Ends a rescue, and lets the clients go on.
    func open() {
        rescue.masterAccepted()
        routeClosed()
        foundAt = nil
        for server in exchange(&servers, with: [:]).values { server.cancel() }
        for fence in exchange(&fences, with: [:]).values { fence.close() }
        admit()
    }

    /// Notes that the master shows no data, as a replica or a busy server. A script may have to be killed there, unless a rescue is under way.
    func masterWithheldData() { if !isOn || rescue.holders.isEmpty { admit() } }

    /// Returns whether the replicas are still being asked for the position that this instance lacks.
    private func isSearching(for master: Applicant, among others: Set<Endpoint>) -> Bool {
        if exchange(&isStarting, with: false), !rescue.hasPosition, let uptime = master.uptimeSeconds {
            search = OrphanSearch(master.report, uptimeSeconds: uptime, servers: others, now: now)
        }
        if search?.isOver(now: now) == false {
            admittedTerm = nil
            for server in others { ask(server) }
            return true
        }
        if let orphan = search.take()?.best { streamAdvanced(to: orphan.offset, of: orphan.id) }
        return false
    }

    private func ask(_ server: Endpoint) {
        servers[server] = servers[server] ?? context.observers.observe(server, .replication) { [unowned self] in observed(server, $0) }
        servers[server]?.ask()
    }

    private func observed(_ server: Endpoint, _ event: ServerInterest.Event) {
        let formerHolders = rescue.holders
        switch event {
        case .answered(let report, _):
            // A replica that loads a copy has dropped its data, and still shows their offset.
            let isUsable = !report.information.isLoading && report.information.mayBePromoted
            let sample = isUsable ? report.information.sample : nil
            search?.serverReported(server, sample, linkDownSeconds: report.information.number("master_link_down_since_seconds:"))
            rescue.serverReported(server, sample)
        case .lost, .overdue:
            if case .lost = event { search?.serverReported(server, nil, linkDownSeconds: nil) }
            // Confirmed writes are worth waiting for the end of a partition.
            if !confirms || servers[server]?.observer.isOverdue != true { rescue.serverReported(server, nil) }
        case .interrupted: break
        }
        if rescue.holders != formerHolders, let applicant { replace(applicant) }
    }

    private func replace(_ master: Applicant) {
        let holders = rescue.holders
        guard !holders.isEmpty, let replacer else { return }
        // A loading master refuses its replicas by itself, and would not end a pause.
        if fences[master.address] == nil, !master.report.isLoading {
            fences[master.address] = SyncFence(context, master: master.endpoint, at: master.address)
        }
        for fence in fences.values { fence.extend() }
        if foundAt == nil {
            foundAt = now
            context.log.warning(
                "the master may lack writes that another server has, and is being replaced",
                metadata: ["master": "\(master.endpoint)", "by": "\(holders.map(\.description).joined(separator: ", "))"])
        }
        guard now >= nextRequestAt, rescue.haveAllReported || now - (foundAt ?? now) >= Self.searchMilliseconds else { return }
        nextRequestAt = now + Self.requestPauseMilliseconds
        replacer.replace(master.endpoint, byOneOf: holders) { [weak self] refusal in
            guard let self, let refusal else { return }
            nextRequestAt = 0
            if refusal.kind == .forbidden || refusal.kind == .unknownCommand { rescue.failoverForbidden(refusal.description) }
        }
    }
}
