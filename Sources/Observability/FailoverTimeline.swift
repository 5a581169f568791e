/// A failover as seen by this process, from the first sign of trouble until its clients had resumed.
package struct FailoverRecord: Sendable, Equatable {
    /// An event or a decision.
    package struct Entry: Sendable, Equatable {
        /// Time since the first sign.
        package let milliseconds: Int
        /// The source: the address of a sentinel or server, or `mastergate`.
        package let source: String
        package let text: String
    }

    /// Whether this instance has led a failover, with `failover.leader: mastergate`.
    package enum Lead: Sendable, Equatable {
        case taken
        /// - Parameter reason: one of a few fixed words.
        case left(reason: String, text: String)

        package var leader: String { self == .taken ? "mastergate" : "other" }
        package var reason: String? { if case .left(let reason, _) = self { reason } else { nil } }

        package var summary: String {
            guard case .left(_, let text) = self else { return "led by this instance" }
            return "not led by this instance: \(text)"
        }
    }

    /// Number of the failover, starting from 1 for each master.
    package let number: Int
    /// Wall-clock time of the first sign, in milliseconds since 1970.
    package let beganAtMilliseconds: Int
    package internal(set) var oldMaster: String?
    /// The slots of the master, if it is one of a Redis Cluster.
    package internal(set) var slots: String?
    /// Nil if the old master stayed.
    package internal(set) var newMaster: String?
    /// Nil with `failover.leader: redis`.
    package internal(set) var lead: Lead?
    package internal(set) var entries: [Entry] = []
    /// Number of entries dropped beyond the limit.
    package internal(set) var droppedEntries = 0
    /// Time from the first sign to the decision for the new master; nil if there was none.
    package internal(set) var switchedAfterMilliseconds: Int?
    /// What happened to links and commands in the meantime.
    package internal(set) var linksCut = 0
    package internal(set) var clientsHeld = 0
    /// Time from the first sign until commands were seen to be refused; nil if none were.
    var failingAfterMilliseconds: Int?
    package internal(set) var requestsRunAgain = 0
    /// The heading. If the master stayed, for example after a pause of the process, it was an interruption and not a failover.
    package var title: String { "\(newMaster == nil ? "Interruption" : "Failover") \(number)" + (slots.map { " of slots \($0)" } ?? "") }
    package internal(set) var requestsRefused = 0
    package internal(set) var outcomesUnknown = 0
    /// Bytes of acknowledged writes that the next master lacks.
    package internal(set) var lostBytes = 0
    /// Time from the first sign to the last one, or to the last entry.
    package internal(set) var troubleMilliseconds = 0

    /// Whether the master stayed, no command failed, and nobody has waited for long.
    var isHiccup: Bool { newMaster == nil && requestsRefused + outcomesUnknown + lostBytes == 0 && troubleMilliseconds < Self.hiccupMilliseconds }
    private static let hiccupMilliseconds = 2000

    fileprivate mutating func append(_ entry: Entry, max: Int) {
        troubleMilliseconds = entry.milliseconds
        if entries.count < max { entries.append(entry) } else { droppedEntries += 1 }
    }

    /// Says what has become of the old master, if there is no new one.
    package static func fate(isUnderWay: Bool, isDown: Bool) -> String {
        !isUnderWay ? "stayed" : isDown ? "is in trouble" : "was in trouble, and answers again"
    }

    /// All entries in one line: `0 ms sentinel 127.0.0.1:26379: +sdown …; …`.
    package var story: String { Self.story(of: entries) }
    /// The same with only the first sign and the decisions of this process.
    package var shortStory: String { Self.story(of: entries.prefix(1) + entries.dropFirst().filter { $0.source == "mastergate" }) }

    private static func story(of entries: [Entry]) -> String {
        entries.map { "\($0.milliseconds) ms \($0.source): \($0.text)" }.joined(separator: "; ")
    }
}

/// The recent failovers of one master, kept in memory. Pure: it receives the time.
///
///     quiet ──a sign of trouble──▶ recording ──a new master, and a moment for the clients──▶ quiet
///                                      └──nothing for a while──▶ quiet
package struct FailoverTimeline: Sendable {
    /// How long after the decision clients' commands are still counted.
    package static let settleMilliseconds = 1000
    /// How long after the end of a record late entries are still added to it.
    package static let afterwordMilliseconds = 5000
    /// Trouble is over after the master has answered for this long, without a further sign. A later failover counts from its own beginning.
    package static let quietMilliseconds = 5000

    private let recordsMax: Int
    private let entriesMax: Int
    /// The completed records, oldest first.
    package private(set) var records: [FailoverRecord] = []
    package private(set) var current: FailoverRecord?
    /// Start of the record in progress, or of the last one.
    private var beganAt = 0
    private var lastSignAt = 0
    private var switchedAt: Int?
    private var before = PoolCounters()
    /// The refusals at the first sample of the record in progress. Earlier ones may belong to former trouble.
    private var refusalsAtStart: Int?
    private var count = 0

    package init(recordsMax: Int = 16, entriesMax: Int = 200) {
        self.recordsMax = recordsMax
        self.entriesMax = entriesMax
    }

    /// Records a sign that the master is in trouble. Returns true for the first one; the caller should then pass the loops'
    /// counters to ``began(with:)``.
    package mutating func sign(_ text: String, from source: String, master: String?, now: Int, wallMilliseconds: Int) -> Bool {
        let isFirst = current == nil
        if isFirst {
            count += 1
            current = FailoverRecord(number: count, beganAtMilliseconds: wallMilliseconds)
            current?.oldMaster = master
            beganAt = now
            switchedAt = nil
            refusalsAtStart = nil
        }
        lastSignAt = now
        note(text, from: source, now: now)
        return isFirst
    }

    /// Sets what the loops had counted of the pool when the trouble began.
    package mutating func began(with counters: PoolCounters, slots: String? = nil) {
        before = counters
        current?.slots = slots
    }

    /// Whether the caller should pass the loops' counters to ``sampled(_:now:)`` from time to time.
    package var awaitsFailures: Bool { current != nil && switchedAt == nil && current?.failingAfterMilliseconds == nil }

    /// Returns whether commands have begun to fail since the last sample.
    package mutating func sampled(_ counters: PoolCounters, now: Int) -> Bool {
        guard awaitsFailures else { return false }
        let earlier: Int = refusalsAtStart ?? counters.refusedNoMaster
        refusalsAtStart = earlier
        guard counters.refusedNoMaster > earlier else { return false }
        current?.failingAfterMilliseconds = now - beganAt
        note("commands begin to fail", from: "mastergate", now: now)
        return true
    }

    /// Notes that the master is still in trouble, without an entry.
    package mutating func troubleLasts(now: Int) {
        lastSignAt = now
        current?.troubleMilliseconds = now - beganAt
    }

    /// Adds an entry to the record in progress or just completed: the last sentinel may report a switch up to two seconds after
    /// the first.
    package mutating func note(_ text: String, from source: String, now: Int) {
        let entry = FailoverRecord.Entry(milliseconds: now - beganAt, source: source, text: text)
        if current != nil {
            current?.append(entry, max: entriesMax)
        } else if let switchedAt, !records.isEmpty, now - switchedAt <= Self.settleMilliseconds + Self.afterwordMilliseconds {
            records[records.count - 1].append(entry, max: entriesMax)
        }
    }

    package mutating func lost(_ loss: WriteLoss, now: Int) {
        note(loss.text, from: "mastergate", now: now)
        current?.lostBytes += loss.bytes
    }

    /// Records who leads the failover in progress. What this instance has led stays so until the switch.
    ///
    /// - Parameter isExpected: whether it may still change, and so is worth no entry.
    package mutating func leadDecided(_ lead: FailoverRecord.Lead, isExpected: Bool, now: Int) {
        guard let record = current, record.lead != .taken || record.newMaster != nil else { return }
        current?.lead = lead
        if !isExpected { note(lead.summary, from: "mastergate", now: now) }
    }

    /// Records the decision for another master.
    package mutating func switched(to master: String, now: Int) {
        guard current != nil else { return }
        current?.newMaster = master
        current?.switchedAfterMilliseconds = now - beganAt
        switchedAt = now
    }

    /// Returns whether the trouble is over, so that the caller should pass the loops' counters to ``ended(with:)``.
    package func isOver(now: Int) -> Bool {
        guard current != nil else { return false }
        if let switchedAt { return now - switchedAt >= Self.settleMilliseconds }
        return now - lastSignAt >= Self.quietMilliseconds
    }

    /// Completes the record and returns it; nil if there was no master before or after, as when everything starts.
    package mutating func ended(with counters: PoolCounters) -> FailoverRecord? {
        guard var record = current else { return nil }
        guard record.oldMaster != nil || record.newMaster != nil else {
            current = nil
            count -= 1
            return nil
        }
        record.linksCut = counters.linksFenced - before.linksFenced
        record.clientsHeld = counters.clientsHeld - before.clientsHeld
        record.requestsRunAgain = counters.requestsRunAgain - before.requestsRunAgain
        record.requestsRefused = counters.refusedNoMaster - before.refusedNoMaster
        record.outcomesUnknown = counters.unknownOutcomes - before.unknownOutcomes
        records.append(record)
        if records.count > recordsMax { records.removeFirst() }
        current = nil
        return record
    }
}
