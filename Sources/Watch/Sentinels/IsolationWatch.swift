import Bytes
import Sentinel
import Servers

/// Passes the master's list of replicas to ``Isolation``, and stops the writes of a master that is cut off.
///
/// While a majority of the sentinels answers, it only reads the reports that others ask for.
final class IsolationWatch {
    private let context: WatchContext
    private let name: String
    private var isolation: Isolation = Isolation()
    private var interest: ServerInterest?
    private var isBacked: Bool = true
    /// When the master began to answer without a break; nil while it does not.
    private var steadySince: Int?

    init(_ context: WatchContext, masterName: String) {
        self.context = context
        name = masterName
    }

    private var now: Int { context.loop.nowMilliseconds }
    private var isOn: Bool { context.settings.sentinel.onQuorumLoss == .protect }

    /// The replicas for which writes are stopped.
    var lostReplicas: [Endpoint] { isOn ? isolation.lostReplicas : [] }

    /// A master that stalls is silent to everybody, which is no partition.
    var answeringSince: Int { steadySince ?? now }

    func follow(_ master: Endpoint) {
        steadySince = nil
        interest.take()?.cancel()
        isolation.masterChanged()
        interest = context.observers.observe(master, .replication) { [unowned self] in masterObserved($0) }
    }

    func stop() { interest.take()?.cancel() }

    func sentinelReported(_ report: SentinelReport, by sentinel: SentinelID) { isolation.sentinelReported(report, by: sentinel) }
    func keep(_ sentinels: Set<SentinelID>) { isolation.keep(sentinels) }

    /// See ``Isolation/review(hasMajority:isBacked:now:)``.
    func review(hasMajority: Bool, isBacked: Bool) {
        // Until it has a master, the verdict of the former watch stands.
        guard let interest else { return stopWrites(context.replication.isCutOff && isOn) }
        self.isBacked = isBacked
        isolation.review(hasMajority: hasMajority, isBacked: isBacked, now: now)
        let needsReports: Bool = isOn && (!hasMajority || isolation.isCutOff)
        interest.intervalMilliseconds = !needsReports ? nil : isolation.hasSilentReplica ? Pace.information : Pace.calm
        stopWrites(isOn && isolation.isCutOff)
    }

    private func masterObserved(_ event: ServerInterest.Event) {
        guard case .answered(let report, _) = event else {
            steadySince = nil
            return
        }
        steadySince = steadySince ?? now
        guard let replication = report.information.replication, replication.isMaster else { return }
        let listed: Set<Endpoint> = Set(report.information.attachedReplicas.compactMap(\.endpoint))
        isolation.masterListed(listed, silent: replication.silentReplicas, isBacked: isBacked, now: now)
    }

    private func stopWrites(_ isCutOff: Bool) {
        guard context.replication.isCutOff != isCutOff else { return }
        context.replication.isCutOff = isCutOff
        guard isCutOff else { return context.log.notice("writes go on", metadata: ["master": "\(name)"]) }
        context.log.error(
            "writes wait: the master is cut off from a replica and from most sentinels; if they are dead, set sentinel.on_quorum_loss: serve and reload",
            metadata: ["master": "\(name)", "replicas": "\(lostReplicas.map(\.description).joined(separator: ", "))"])
    }
}
