import Bytes
import EventLoop
import Observability
import Servers

/// The work at the servers while a master is not admitted: it asks them for their data, keeps the replicas from copying the master, and asks
/// for the failover. ``MasterRescue`` decides.
final class RescueAttempt {
    /// How long a better successor may take to answer after the first.
    private static let searchMilliseconds = 500
    /// How long a failover that has begun may take to show.
    private static let requestPauseMilliseconds = 1000
    /// The same after a refusal.
    private static let retryMilliseconds = 50
    /// How often the servers are asked whom they follow, once a loss is shown.
    private static let vigilMilliseconds = 100

    private unowned let context: WatchContext
    private var inquiries: [Endpoint: DataInquiry] = [:]
    private var fences: [SocketAddress: SyncFence] = [:]
    /// What each server has last told of its role.
    private var roles: [Endpoint: ReplicationReport] = [:]
    private let limitMilliseconds: Int
    /// Goes on asking while no master reports, as when the route is closed.
    private var vigil: LoopTimer?
    private var nextRequestAt = 0
    /// The first master that was shown to lack writes, and when.
    private(set) var stale: (master: Endpoint, at: Int)?

    init(_ context: WatchContext, limitMilliseconds: Int) {
        self.context = context
        self.limitMilliseconds = limitMilliseconds
    }

    private var now: Int { context.loop.nowMilliseconds }

    func isFenced(_ address: SocketAddress) -> Bool { fences[address]?.isRefused == false }

    func close() {
        vigil = nil
        for inquiry in exchange(&inquiries, with: [:]).values { inquiry.close() }
        for fence in exchange(&fences, with: [:]).values { fence.close() }
    }

    /// - Parameter isLoading: whether the master loads. That may take minutes, in which the data of the other servers do not change.
    func ask(_ servers: Set<Endpoint>, isLoading: Bool, of replacer: any MasterReplacer, _ handler: @escaping (Endpoint, DataInquiry.Event) -> Void) {
        let pause = isLoading ? context.settings.redis.probeIntervalMilliseconds : 0
        let permitTag = replacer.commonTag(at: context) ?? ""
        let markerTag = context.settings.redis.writes.areConfirmed ? context.replication.markerTag : nil
        for server in servers where inquiries[server] == nil {
            inquiries[server] = DataInquiry(context, server) { [weak self] event in
                self?.roles[server] = event.testimony?.information.replication
                handler(server, event)
            }
        }
        for server in servers { inquiries[server]?.ask(atMostEvery: pause, permitTag: permitTag, markerTag: markerTag) }
    }

    /// Has `master` replaced by one of `holders`.
    ///
    /// - Parameter refused: gets why no failover has begun.
    func replace(
        _ master: MasterAdmission.Applicant, byOneOf holders: [Endpoint], haveAllReported: Bool, isLate: Bool, through replacer: any MasterReplacer,
        refused: @escaping (ServerFailure) -> Void
    ) {
        fence(master.endpoint, at: master.address)
        for fence in fences.values { fence.extend() }
        if stale == nil {
            stale = (master.endpoint, now)
            vigil = LoopTimer(context.loop, milliseconds: Self.vigilMilliseconds, repeating: true) { [weak self] in self?.keepVigil() }
            context.log.warning(
                "the master lacks writes that another server has, and is being replaced (failover.empty_master); \(RescueOutcome.restoreHint)",
                metadata: ["master": "\(master.endpoint)", "writes_at": "\(holders.map(\.description).joined(separator: ", "))"])
        }
        guard now >= nextRequestAt, haveAllReported || now - (stale?.at ?? now) >= Self.searchMilliseconds else { return }
        nextRequestAt = now + Self.requestPauseMilliseconds
        replacer.replace(master.endpoint, byOneOf: holders, isLate: isLate) { [weak self] refusal in
            guard let self, let refusal else { return }
            nextRequestAt = now + Self.retryMilliseconds
            refused(refusal)
        }
    }

    /// Somebody else's failover may give the holders another master that lacks the writes, before this instance has adopted it.
    func fenceSources(of holders: [Endpoint]) {
        guard stale != nil else { return }
        for source in holders.compactMap({ roles[$0]?.master }) where roles[source]?.isMaster == true && !holders.contains(source) {
            if let address = context.observers[source]?.address { fence(source, at: address) }
        }
    }

    func fence(_ master: Endpoint, at address: SocketAddress) {
        fences[address] = fences[address] ?? SyncFence(context, master: master, at: address)
        fences[address]?.extend()
    }

    private func keepVigil() {
        if now - (stale?.at ?? now) >= limitMilliseconds { vigil = nil }
        for inquiry in inquiries.values { inquiry.askAgain(atMostEvery: Self.vigilMilliseconds) }
    }
}
