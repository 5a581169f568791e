import Forwarding
import RESP

/// Tells whether one replica has all that was written through this process to the keys of a read. Keys have the servers' names.
public struct ReadCheck {
    private let table: RecentWrites
    private let master: RecentWrites.Server?
    private let coveredUntil: Int
    private let scriptsDeclareKeys: Bool

    /// - Parameters:
    ///   - master: nil while there is none. Only keys that were written by name wait for the next one, or one script would stop all reads.
    ///   - coveredUntil: see ``ReadServers/Replica/coveredUntil``.
    public init(_ table: RecentWrites, master: RecentWrites.Server?, coveredUntil: Int, scriptsDeclareKeys: Bool) {
        self.table = table
        self.master = master
        self.coveredUntil = coveredUntil
        self.scriptsDeclareKeys = scriptsDeclareKeys
    }

    public func allows(key: Span<UInt8>) -> Bool { !lacksUnknownKeys && !lacks(RecentWrites.Subject(key: key)) }

    /// Returns whether the replica may answer all of the whole `reads`.
    public func allows(_ reads: Span<UInt8>, _ commands: CommandTable) -> Bool {
        guard !lacksUnknownKeys else { return false }
        var boundaries = RequestBoundaries()
        var start = 0
        while start < reads.count {
            let end = boundaries.skipRequest(in: reads, from: start)
            guard allows(read: reads.extracting(start..<end), commands) else { return false }
            start = end
        }
        return true
    }

    /// Does the same for reads that have a ``RunPlan``, without parsing them again.
    public func allows(_ reads: Span<UInt8>, _ run: RequestRun, _ unit: RunPlan.Unit, _ commands: CommandRoutes) -> Bool {
        !lacksUnknownKeys && RequestKeys.forEach(in: reads, run, unit, commands) { key, _ in !lacks(RecentWrites.Subject(key: key)) }
    }

    private func allows(read: Span<UInt8>, _ commands: CommandTable) -> Bool {
        guard let reach = KeyReach(read, commands) else { return false }
        var lacksKey = false
        let isComplete = reach.forEachSubject(in: read, scriptsDeclareKeys: scriptsDeclareKeys) { lacksKey = lacksKey || lacks($0) }
        if !isComplete, let master, lacks(master.someKey) { return false }
        return !lacksKey
    }

    private var lacksUnknownKeys: Bool {
        guard let master else { return false }
        // A replica that has not caught up with this master once may lack what a former master was sent.
        return coveredUntil == 0 ? table.includesUnknownKeys : lacks(master.allKeys)
    }

    private func lacks(_ subject: RecentWrites.Subject) -> Bool { table.isWritten(subject, since: coveredUntil) }
}
