import Durability
import EventLoop
import Forwarding
import RESP

/// Removes the markers of one loop's links once these have ended and are settled. It uses links of its own: one that is blocked, subscribed,
/// within a transaction or cut can remove nothing. A marker that it gives up expires.
public final class MarkerCollector {
    private struct Orphan {
        let placed: PlacedMarker
        let since: Int
        var dueAt = 0
        var failureCount = 0
    }

    /// The markers that one link can remove have the same.
    private struct Destination: Hashable {
        let pool: Int
        let state: SessionState
    }

    /// Markers are gathered for this long, so that many short clients cost few links.
    private static let paceMilliseconds = 250
    private static let patienceMilliseconds = 600_000
    private static let shutdownMilliseconds = 500
    private static let failuresMax = 8
    private static let orphansMax = 1 << 16
    private static let linksMax = 32

    private unowned let context: LoopContext
    private var orphans: [Orphan] = []
    private var underWay: Set<Destination> = []
    private var collectedAt = 0
    private var shutdown: (deadline: LoopTimer, done: () -> Void)?

    init(_ context: LoopContext) { self.context = context }

    private var now: Int { context.loop.nowMilliseconds }

    var isEmpty: Bool { orphans.isEmpty && underWay.isEmpty }

    /// Returns whether the removal of a marker may need links of this user.
    func needs(identity: Int) -> Bool { orphans.contains { $0.placed.maker == identity } }

    func add(_ markers: [PlacedMarker]) {
        for placed in markers where orphans.count < Self.orphansMax { orphans.append(Orphan(placed: placed, since: now)) }
    }

    public func sweep(now: Int) { if !orphans.isEmpty, now - collectedAt >= Self.paceMilliseconds { collect() } }

    /// Removes the markers of the open links too, because the process ends. A master that does not answer delays `done` only briefly.
    public func removeAll(then done: @escaping () -> Void) {
        for pool in context.pools { for link in pool.links.all.values { link.confirmed?.giveUpMarkers() } }
        let deadline = LoopTimer(context.loop, milliseconds: Self.shutdownMilliseconds) { [unowned self] in shutdown.take()?.done() }
        shutdown = (deadline, done)
        collect()
    }

    private func collect() {
        collectedAt = now
        var due: [Destination: [Orphan]] = [:]
        for orphan in exchange(&orphans, with: []) where now - orphan.since < Self.patienceMilliseconds {
            if let destination = destination(of: orphan) { due[destination, default: []].append(orphan) } else { orphans.append(orphan) }
        }
        for (destination, batch) in due where !beginRemoval(of: batch, at: destination) { orphans += batch }
        if underWay.isEmpty { shutdown.take()?.done() }
    }

    /// Returns nil if it must wait. The proxy's own user needs the fewest links, but may lack the rights, so it takes turns with the maker.
    private func destination(of orphan: Orphan) -> Destination? {
        let server = orphan.placed.server
        // While a restarted master has no replica, another instance would take a missing marker for lost writes.
        guard server.hasRoute, !server.confirmation.holdsWrites, orphan.dueAt <= now else { return nil }
        let identity = server.access.mayServeOwnUser && orphan.failureCount.isMultiple(of: 2) ? 0 : orphan.placed.maker
        return Destination(pool: server.index, state: SessionState(identity: identity, database: orphan.placed.marker.database))
    }

    private func beginRemoval(of batch: [Orphan], at destination: Destination) -> Bool {
        guard underWay.count < Self.linksMax, !underWay.contains(destination) else { return false }
        let requests = batch.flatMap(\.placed.marker.removal)
        let question = ServerQuestion(requests, count: batch.count * Marker.removalReplyCount) { [unowned self] answered in
            answered?.link.releaseAnswered()
            underWay.remove(destination)
            if answered?.answer != .integer(0), answered?.answer != .integer(1) { retry(batch) }
            if shutdown != nil { context.loop.atTurnEnd { [self] in collect() } }
        }
        question.isConfirmed = false
        guard context.pools[destination.pool].links.open(carrying: destination.state, for: question) != nil else { return false }
        underWay.insert(destination)
        return true
    }

    private func retry(_ batch: [Orphan]) {
        for var orphan in batch where orphan.failureCount < Self.failuresMax {
            orphan.dueAt = orphan.failureCount == 0 ? now : now + Self.paceMilliseconds << orphan.failureCount
            orphan.failureCount += 1
            orphans.append(orphan)
        }
    }
}
