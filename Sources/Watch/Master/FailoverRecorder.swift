import EventLoop
import Leadership
import Logging
import Observability

/// Records each failover of one pool, and logs it as a single record when it is over.
package final class FailoverRecorder {
    private let context: WatchContext
    private let masterName: String
    /// By the id of a shard's master. A pool with one master has the empty one.
    private var timelines: [String: FailoverTimeline] = [:]
    private var isEnding = false
    /// The last two samples of the counters taken while there was no trouble. A record counts from the earlier one, because clients may
    /// have begun to wait before the first sign.
    private var quietCounters: (before: PoolCounters, last: PoolCounters) = (PoolCounters(), PoolCounters())
    private var quietAt = 0
    private static let quietMilliseconds = 1000
    private var sampledInTroubleAt: Int = 0
    private static let troubleMilliseconds: Int = 500
    /// How long switches took, from the first sign to the decision.
    package private(set) var durations = DurationCounts()
    /// When the last switch began, in milliseconds since 1970.
    package private(set) var lastBeganAtMilliseconds: Int?

    /// With `failover.leader: mastergate`, the switches that this instance has led, and the others by the reason.
    package private(set) var ledCount = 0
    package private(set) var unledCounts: [String: Int] = [:]
    package var leads: Bool { context.settings.redis.leadsFailovers }

    init(_ context: WatchContext, masterName: String) {
        self.context = context
        self.masterName = masterName
    }

    /// The last failovers, oldest first, followed by those in progress.
    var records: [FailoverRecord] {
        let isEarlier = { (one: FailoverRecord, other: FailoverRecord) in one.beganAtMilliseconds < other.beganAtMilliseconds }
        return timelines.values.flatMap(\.records).sorted(by: isEarlier) + timelines.values.compactMap(\.current).sorted(by: isEarlier)
    }

    var underWayCount: Int { timelines.values.count { $0.current != nil } }

    /// Records a sign that a master is in trouble. The first sign begins a record.
    ///
    /// - Parameters:
    ///   - shard: the master's id in a Redis Cluster.
    ///   - slots: returns its slots there, as text.
    func noteTrouble(_ text: String, from source: String = "mastergate", master: String?, shard: String = "", slots: () -> String? = { nil }) {
        let isFirst = timelines[shard, default: FailoverTimeline()].sign(
            text, from: source, master: master, now: context.loop.nowMilliseconds, wallMilliseconds: MonotonicClock.wallMilliseconds())
        if isFirst { timelines[shard]?.began(with: quietCounters.before, slots: slots()) }
    }

    /// Adds an event to the record in progress, if there is one.
    func note(_ text: String, from source: String = "mastergate", shard: String = "") {
        timelines[shard]?.note(text, from: source, now: context.loop.nowMilliseconds)
    }

    func lost(_ loss: WriteLoss, shard: String = "") {
        if timelines[shard]?.current == nil {
            noteTrouble("the new master has another replication history than the former one", master: loss.master, shard: shard)
        }
        timelines[shard]?.lost(loss, now: context.loop.nowMilliseconds)
    }

    /// - Parameters:
    ///   - obstacle: why this instance does not lead the failover; nil if it does.
    ///   - isExpected: whether that holds only if the master changes before the next call.
    func leadDecided(_ obstacle: LeadObstacle?, shard: String, isExpected: Bool = false) {
        let lead: FailoverRecord.Lead = obstacle.map { .left(reason: $0.kind.rawValue, text: $0.description) } ?? .taken
        timelines[shard]?.leadDecided(lead, isExpected: isExpected, now: context.loop.nowMilliseconds)
    }

    /// - Parameter successor: the id of the new master, which is that of the shard from now on.
    func switched(to master: String, shard: String = "", successor: String = "") {
        if leads { countLead(shard: shard) }
        var timeline = timelines.removeValue(forKey: shard)
        timeline?.switched(to: master, now: context.loop.nowMilliseconds)
        timelines[successor] = timeline
    }

    private func countLead(shard: String) {
        if timelines[shard]?.current?.lead == nil { leadDecided(.noSign, shard: shard, isExpected: true) }
        if let reason = timelines[shard]?.current?.lead?.reason { unledCounts[reason, default: 0] += 1 } else { ledCount += 1 }
    }

    /// Forgets the shards that no longer exist.
    func keep(shards: Set<String>) { timelines = timelines.filter { shards.contains($0.key) } }

    /// Completes a record when the trouble is over. Samples the counters from time to time while there is no trouble.
    ///
    /// - Parameter isSilent: whether the master of a shard still gives no answer, which keeps the shard's record open.
    func timePassed(isSilent: (_ shard: String) -> Bool) {
        let now = context.loop.nowMilliseconds
        for (shard, timeline) in timelines where timeline.current != nil && isSilent(shard) { timelines[shard]?.troubleLasts(now: now) }
        if underWayCount == 0, now - quietAt >= Self.quietMilliseconds {
            quietAt = now
            context.events.collectCounters(ofPool: context.pool) { [weak self] counters in
                guard let self, underWayCount == 0 else { return }
                quietCounters = (quietCounters.last, counters)
            }
        }
        lookForFailures(now: now)
        guard !isEnding, let shard = timelines.first(where: { $0.value.isOver(now: now) })?.key else { return }
        isEnding = true
        context.events.collectCounters(ofPool: context.pool) { [weak self] counters in
            guard let self else { return }
            isEnding = false
            // The next trouble may begin before a quiet sample, and must not count this one's commands again.
            quietCounters = (counters, counters)
            guard let record = timelines[shard]?.ended(with: counters) else { return }
            if let duration = record.switchedAfterMilliseconds {
                durations.record(duration * 1000)
                lastBeganAtMilliseconds = record.beganAtMilliseconds
            }
            log(record)
        }
    }

    private func lookForFailures(now: Int) {
        guard timelines.values.contains(where: \.awaitsFailures), now - sampledInTroubleAt >= Self.troubleMilliseconds else { return }
        sampledInTroubleAt = now
        context.events.collectCounters(ofPool: context.pool) { [weak self] counters in
            guard let self else { return }
            let failing: [String] = timelines.keys.filter { self.timelines[$0]?.sampled(counters, now: now) ?? false }
            guard !failing.isEmpty else { return }
            context.log.warning(
                "commands begin to fail, because no master has come within failover.hold or their library's default timeout",
                metadata: ["master": "\(masterName)"])
        }
    }

    private func log(_ record: FailoverRecord) {
        let story: String = context.log.logLevel <= .debug ? record.story : record.shortStory
        let lead: Logger.Metadata = record.lead.map { ["leader": "\($0.leader)", "not_led_because": "\($0.reason ?? "none")"] } ?? [:]
        context.log.notice(
            record.newMaster == nil ? "the master was in trouble and stayed" : "failover",
            metadata: [
                "master": "\(masterName)", "number": "\(record.number)", "old": "\(record.oldMaster ?? "none")",
                "new": "\(record.newMaster ?? "none")", "switched_after_ms": "\(record.switchedAfterMilliseconds.map(String.init) ?? "none")",
                "links_cut": "\(record.linksCut)", "clients_held": "\(record.clientsHeld)", "run_again": "\(record.requestsRunAgain)",
                "refused": "\(record.requestsRefused)", "unknown": "\(record.outcomesUnknown)",
                "lost_bytes": "\(record.lostBytes)", "dropped_entries": "\(record.droppedEntries)", "story": "\(story)",
            ].merging(lead) { own, _ in own })
    }
}
