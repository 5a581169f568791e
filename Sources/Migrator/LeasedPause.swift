import Durability
import EventLoop
import Migration
import RESP
import Servers

/// A pause of the source's writes, with a proof that it has lasted: a watched key, the lease.
///
/// The lease expires before the pause ends. If somebody lifts the pause early, a DEL that the pause has held back removes the lease. Either
/// way the server refuses the fence's transaction, however long this process has stalled.
final class LeasedPause {
    private let source: Source
    private var link: ServerLink { source.link }
    private let tripwire: ServerLink
    private let budget: PauseBudget
    private let lease = "\(Marker.prefix)lease:\(UInt64.random(in: 0...UInt64.max))"
    private var startedAt = 0

    init(_ source: Source, _ budget: PauseBudget) throws {
        self.source = source
        tripwire = try source.openLink()
        self.budget = budget
    }

    /// When the lease expires, in monotonic milliseconds.
    var deadline: Int { startedAt + budget.leaseMilliseconds }

    /// Returns false if the lease is over already.
    func begin() throws -> Bool {
        let tripwireID = try tripwire.call("CLIENT", "ID").wholeNumber ?? 0
        try link.select(0)
        startedAt = MonotonicClock.nowMilliseconds()
        let pause = ["CLIENT", "PAUSE", "\(budget.pauseMilliseconds)", "WRITE"]
        let replies = try source.transaction([["SET", lease, "1", "PX", "\(budget.leaseMilliseconds)"], pause]).get()
        if let text = replies.items.compactMap(\.errorText).first { throw Obstacle("\(link.title) refuses the pause: \(text)") }
        tripwire.queue(["DEL", lease])
        try tripwire.flush()
        try link.call("WATCH", lease)
        guard try link.call("EXISTS", lease) == .integer(1) else { return false }
        while MonotonicClock.nowMilliseconds() < deadline {
            if ClientListEntry.all(in: try link.call("CLIENT", "LIST", "ID", "\(tripwireID)"))?.first?.isBlocked == true { return true }
        }
        return false
    }

    /// Returns false if the lease is over or the server refuses the transaction, so that nothing has happened.
    func fence() throws -> Bool {
        let result = try source.transaction(SourceFence.commands + [["CLIENT", "UNPAUSE"]])
        if case .failure(let refusal) = result { Progress.say("warning: \(refusal)") }
        guard let replies = (try? result.get())?.elements else { return false }
        if let text = replies.first?.errorText { throw Obstacle("\(link.title) refuses REPLICAOF: \(text)") }
        Progress.say("fenced \(link.endpoint) after a pause of \(MonotonicClock.nowMilliseconds() - startedAt) ms")
        for text in replies.compactMap(\.errorText) { Progress.say("warning: a restart may lift the fence, so stop that server for good: \(text)") }
        return true
    }

    func end() throws {
        try link.call("UNWATCH")
        try link.call("CLIENT", "UNPAUSE")
    }
}
