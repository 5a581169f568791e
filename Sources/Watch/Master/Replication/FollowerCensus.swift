import Bytes
import EventLoop
import Observability
import Servers

/// Finds out which of a master's followers could take over. The others neither confirm nor delay writes.
///
/// The arbiter is believed first. A follower that it does not know is asked itself: a migration tool follows by PSYNC too, but answers nothing.
final class FollowerCensus {
    private enum Standing {
        case asked
        case promotable
        case barred
        /// No replica answers at the address that it announces.
        case unproven
    }

    private static let reviewMilliseconds = 100
    private static let countMax = 256

    private unowned let context: WatchContext
    /// Kept after a follower has left, so that a replica which cannot be reached in a failover is not taken for a tool.
    private var standings: [Endpoint: Standing] = [:]
    private var probes: [Endpoint: ServerInterest] = [:]
    private var listed: Set<Endpoint> = []
    private var nextReviewAt = 0
    private var hasReplicaUnderOtherAddress = false
    /// The listed followers that do not count.
    private(set) var excluded: Set<Endpoint> = []

    init(_ context: WatchContext) { self.context = context }

    var isAwaitingAnswers: Bool { excluded.contains { standings[$0] == .asked } }

    func isKnownToBePromotable(_ follower: Endpoint) -> Bool { standings[follower] == .promotable || hasReplicaUnderOtherAddress }

    /// Why listed followers give no protection, in words.
    var remarks: [WriteConcern] {
        listed.compactMap { follower -> WriteConcern? in
            switch standings[follower] {
            case .barred: .barred(follower)
            case .unproven where excluded.contains(follower): .excluded(follower)
            case .unproven where !hasReplicaUnderOtherAddress: .unproven(follower)
            default: nil
            }
        }.sorted { $0.text < $1.text }
    }

    func review(_ followers: some Collection<Endpoint>, _ arbiter: any FailoverArbiter) {
        let now = context.loop.nowMilliseconds
        guard now >= nextReviewAt || !followers.allSatisfy(listed.contains) else { return }
        nextReviewAt = now + Self.reviewMilliseconds
        listed = Set(followers)
        if standings.count > Self.countMax { standings = standings.filter { listed.contains($0.key) } }
        for follower in probes.keys where !listed.contains(follower) { probes.removeValue(forKey: follower)?.cancel() }
        for follower in listed {
            if let mayPromote = arbiter.mayPromote(follower, at: context) {
                standings[follower] = mayPromote ? .promotable : .barred
                probes.removeValue(forKey: follower)?.cancel()
            } else if probes[follower] == nil, probes.count < Self.countMax {
                probe(follower)
            }
        }
        // Behind address translation, a real replica is listed under an address that nobody else knows or reaches.
        let known = arbiter.shard(at: context).flatMap { $0.source == .deciders ? $0.replicas.compactMap(\.successorAddress) : nil }
        let areAddressesInDoubt = !standings.values.contains { $0 == .promotable || $0 == .barred }
        hasReplicaUnderOtherAddress = known?.contains { standings[$0] == nil } == true
        let countsUnproven = known == nil ? areAddressesInDoubt : hasReplicaUnderOtherAddress
        excluded = listed.filter { standings[$0] != .promotable && !(standings[$0] == .unproven && countsUnproven) }
    }

    func closeProbes() {
        for probe in exchange(&probes, with: [:]).values { probe.cancel() }
        nextReviewAt = 0
    }

    private func probe(_ follower: Endpoint) {
        standings[follower] = standings[follower] ?? .asked
        probes[follower] = context.observers.observe(follower, .replication, every: Pace.follower) { [weak self] in
            self?.observed(follower, $0)
        }
        probes[follower]?.ask()
    }

    private func observed(_ follower: Endpoint, _ event: ServerInterest.Event) {
        nextReviewAt = 0
        switch event {
        case .interrupted: break
        case .answered(let report, _) where report.information.isReplica:
            standings[follower] = report.information.mayBePromoted ? .promotable : .barred
        case .answered(let report, _) where report.information.refusal != nil: noteSecretiveServer(follower)
        case .lost(let failure) where failure.isAboutCertificate || failure.isAboutPassword: noteSecretiveServer(follower)
        case .answered, .lost, .overdue: if standings[follower] == .asked { standings[follower] = .unproven }
        }
    }

    /// A server that refuses the watch is no tool, and keeps its priority to itself.
    private func noteSecretiveServer(_ follower: Endpoint) { if standings[follower] != .barred { standings[follower] = .promotable } }
}
