import Bytes
import EventLoop
import Leadership

/// What an attempt to lead a failover needs to know of one master, whoever decides there.
protocol LedShard: AnyObject {
    var lead: FailoverLead { get set }
    var signs: MasterSigns? { get }
    var replicas: [Endpoint] { get }
    /// The hash tag of the ``RestorePermit`` in a cluster; nil behind sentinels.
    var clusterTag: String? { get }
    var isPaused: Bool { get }
    /// Returns the deciders before any has answered, and passes them to `heard` after each answer, in a later turn.
    func askDeciders(_ heard: @escaping (FailoverEvidence.Deciders, _ isComplete: Bool) -> Void) -> FailoverEvidence.Deciders
    /// Carries out any action but an examination.
    func perform(_ action: FailoverLead.Action, in attempt: LeadAttempt)
    /// Notes what stands in the way for now.
    func attemptIsHeldUp(by obstacle: LeadObstacle)
}

/// One attempt to lead a failover. It gathers the evidence that ``FailoverLead`` asks for, and passes all other actions to its shard.
final class LeadAttempt {
    let cause: FailoverCause
    private let context: WatchContext
    /// Nil when the attempt is over.
    private weak var shard: (any LedShard)?
    /// That of the master at the beginning.
    private let place: (address: SocketAddress, serverName: String)?
    private var inquiries: [Endpoint: ReplicaInquiry] = [:]
    private var round: EvidenceRound?
    private var lastEvidence: FailoverEvidence?
    private var pause: LoopTimer?

    init(_ context: WatchContext, _ cause: FailoverCause, for shard: any LedShard) {
        self.context = context
        self.cause = cause
        self.shard = shard
        place = shard.signs?.place
    }

    func begin() {
        let (position, isCluster) = (shard?.signs?.position, shard?.clusterTag != nil)
        advance { lead, now in lead.began(cause, at: position, isCluster: isCluster, now: now) }
    }

    /// Passes an input to the state machine and carries out its action, unless the attempt is over.
    func advance(_ input: (inout FailoverLead, _ now: Int) -> FailoverLead.Action?) {
        // The lease must be judged by the present time, also after the process has stood still.
        let now = context.loop.refreshNow()
        guard let shard, let action = input(&shard.lead, now) else { return }
        guard case .examine(let scope, let milliseconds) = action else { return shard.perform(action, in: self) }
        if let obstacle = shard.lead.obstacle { shard.attemptIsHeldUp(by: obstacle) }
        guard milliseconds > 0 else { return examine(scope) }
        pause = LoopTimer(context.loop, milliseconds: milliseconds) { [weak self] in self?.examine(scope) }
    }

    subscript(replica: Endpoint) -> ReplicaInquiry? { inquiries[replica] }

    /// Returns the inquiries of `replicas`, which then outlast the attempt.
    func handOver(_ replicas: [Endpoint]) -> [ReplicaInquiry] { replicas.compactMap { inquiries.removeValue(forKey: $0) } }

    func end() {
        shard?.lead.cancelled()
        shard = nil
        pause = nil
        round.take()?.cancel()
        for inquiry in exchange(&inquiries, with: [:]).values { inquiry.close() }
    }

    private func examine(_ scope: FailoverLead.Scope) {
        guard let shard else { return }
        weak var begun: EvidenceRound?
        let former = scope == .servers ? lastEvidence : nil
        var evidence = FailoverEvidence(former?.deciders ?? shard.askDeciders { begun?.heard($0, isComplete: $1) })
        evidence.awaitsDeciders = former == nil
        evidence.silentReplicas = former?.silentReplicas ?? []
        evidence.isPaused = shard.isPaused
        evidence.masterAllowedRestore = shard.signs?.permit.isGiven
        evidence.masterKeepsRole = shard.signs?.hasConfigurationFile ?? true
        evidence.replicaCountForWrites = context.replication.replicaCountForWrites
        let next = EvidenceRound(context, from: evidence) { [weak self] result in
            self?.lastEvidence = result
            self?.advance { lead, now in lead.examined(result, now: now) }
        }
        round = next
        begun = next
        guard scope != .deciders else { return }
        if cause == .processEnded, let place { next.askMaster(at: place.address, serverName: place.serverName) }
        for replica in former?.replicas.map(\.endpoint) ?? shard.replicas {
            let inquiry = inquiries[replica] ?? ReplicaInquiry(context, replica, clusterTag: shard.clusterTag)
            inquiries[replica] = inquiry
            next.ask(inquiry)
        }
    }
}
