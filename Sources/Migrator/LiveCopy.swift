import EventLoop
import Migration
import Observability
import Servers

/// The copy of a dataset that is being written to: one pass over all keys, and then rounds over those that have changed.
final class LiveCopy {
    private static let checkIntervalMilliseconds = 1000

    private let source: Source
    private let target: Target
    private let records: RunRecords
    private let health: TargetHealth
    private let changes: ChangeFeed
    private let keys: KeyCopier
    private var functions: FunctionCopier
    private let swaps: [String]
    /// All databases in which the source has had keys.
    private var databases: Set<Int> = []
    private var checkedAt = 0
    /// What took the time of the last round.
    private(set) var lastRound = ""
    /// The source as it was in the last round.
    private(set) var stamp: SourceStamp?

    init(from source: Source, to target: Target, _ records: RunRecords, _ budget: PauseBudget) throws {
        self.source = source
        self.target = target
        self.records = records
        health = try TargetHealth(target)
        changes = try ChangeFeed(source)
        let fields = try source.link.information("commandstats")
        swaps = fields.statistics(of: ["swapdb"])
        keys = KeyCopier(from: source, to: target, records, budget, KnownStreams(fields))
        functions = FunctionCopier(source: source, target: target, records: records)
    }

    func copyAll() throws {
        try functions.copy()
        try visitAll("copied") { try keys.copy($0, in: $1) }
        if keys.hasRebuiltKeys { Progress.say("the target does not read the source's DUMP format, so keys are rebuilt by commands") }
    }

    func verifyAll() throws {
        try copyChanges()
        try visitAll("verified") { page, database in
            let sized = try source.sizes(of: page.filter { !changes.keys.contains($0) }, in: database)
            for batch in KeyBatches.forDumps(sized) { try verify(batch, in: database) }
        }
    }

    /// Copies all changes so far, and records `state`. Returns whether the target's replicas have confirmed both by the `deadline`.
    func round(recording state: MoveRecord.State, deadline: Int) throws -> Bool {
        try copyChanges()
        try functions.copy()
        try records.write(state, stamp)
        let lagging = try health.awaitReplicas(milliseconds: deadline - MonotonicClock.nowMilliseconds())
        if let lagging { lastRound += ", and the replicas of \(lagging.title) did not confirm it in time" }
        try checkServers()
        return lagging == nil
    }

    func copyChanges() throws {
        try changes.update()
        let changed = changes.take()
        // The survey follows the reports, so it shows every database that has a reported key.
        let streams = try keys.streams.takeOutdated(survey())
        keys.largestChange = nil
        for database in databases.sorted() {
            let unreported = streams[database]?.subtracting(changed) ?? []
            let due = changed + unreported
            for start in stride(from: 0, to: due.count, by: ServerLink.pageSize) {
                // Unread reports would pile up in the source's memory.
                if start > 0 { try changes.update() }
                try keys.update(Array(due[start...].prefix(ServerLink.pageSize)), in: database, unreported: unreported)
            }
        }
        lastRound = "changed keys in the last round: \(changed.count + streams.values.reduce(0) { $0 + $1.count })"
        if let largest = keys.largestChange { lastRound += ", the largest being \(largest.name) with \(DurationText.bytes(largest.bytes))" }
    }

    private func visitAll(_ verb: String, _ visit: ([Key], Int) throws -> Void) throws {
        var progress = Progress(verb: verb, total: try survey().keyCounts.values.reduce(0, +))
        for database in databases.sorted() {
            try source.link.scan(database: database) { page in
                try visit(page, database)
                progress.advance(by: page.count)
                try changes.update()
                if changes.hasBacklog { try copyChanges() }
                if MonotonicClock.nowMilliseconds() - checkedAt >= Self.checkIntervalMilliseconds { try checkServers() }
                return true
            }
        }
        try checkServers()
        progress.finish()
    }

    private func verify(_ batch: [SizedKey], in database: Int) throws {
        let differing = try KeyComparison(source: source, target: target, records: records).differences(among: batch, in: database)
        guard !differing.isEmpty else { return }
        try changes.update()
        let streams = try keys.streams.outdated(survey())[database] ?? []
        guard let key = differing.first(where: { !changes.keys.contains($0) && !streams.contains($0) }) else { return }
        try checkServers()
        throw Obstacle("the key \(Obstacle.name(key, in: database)) differs at \(target.title); keep other writers away from there, and run again")
    }

    /// Asks the source for what tracking does not report.
    private func survey() throws -> ServerInformation {
        let fields = try source.link.information("replication", "persistence", "keyspace", "commandstats")
        guard fields.isMaster else { throw Obstacle("\(source.title) is no longer the master; run again after its failover") }
        guard fields.statistics(of: ["swapdb"]) == swaps else { throw Obstacle("\(source.title) has run SWAPDB, so the copy is outdated; run again") }
        for database in fields.keyCounts.keys where databases.insert(database).inserted { try target.requireDatabase(database) }
        stamp = source.stamp(fields, target.placement)
        return fields
    }

    private func checkServers() throws {
        try source.sentinels?.requireNoFailover()
        try health.check()
        checkedAt = MonotonicClock.nowMilliseconds()
    }
}
