import Bytes
import Forwarding
import RESP

/// Keeps the writes on one link in ``RecentWrites``, from when they are sent until the master has run them.
///
///     sent ──▶ open, while the request or its transaction is incomplete ──▶ in a batch ──its last reply──▶ ended
///
/// Times are monotonic milliseconds, and must be read after the replies have arrived.
public final class LinkWrites {
    /// Writes that have run when ``answeredCount`` reaches `dueAt`.
    private struct Batch {
        let subjectCount: Int
        let dueAt: Int
    }

    /// More keys in flight count as all keys of the server.
    static let subjectsMax = 16384
    /// How long a write is taken to last whose reply will not come, in milliseconds.
    static let unansweredMilliseconds = 1000

    private let table: RecentWrites
    private let server: RecentWrites.Server
    private let catalog: CommandCatalog
    private var boundaries = RequestBoundaries()
    private var isInTransaction = false
    /// Those of the batches, and then the open ones.
    private var subjects = FirstInFirstOut<RecentWrites.Subject>()
    private var batches = FirstInFirstOut<Batch>()
    private var openCount = 0
    /// When the last write to unknown keys has run: as ``Batch/dueAt``, `.max` while it is open, and nil without one.
    private var allKeysDueAt: Int?
    private var answeredCount = 0
    private var awaitedCount = 0

    public init(to server: RecentWrites.Server, _ table: RecentWrites, _ catalog: CommandCatalog) {
        self.server = server
        self.table = table
        self.catalog = catalog
    }

    /// Notes the next bytes of requests.
    ///
    /// - Parameter awaited: how many replies the link awaits, those to `bytes` included; 0 if these get none.
    public func sent(_ bytes: Span<UInt8>, awaited: Int, scriptsDeclareKeys: Bool, now: Int) {
        var start = 0
        while start < bytes.count {
            let isBeginning = boundaries.isBetweenRequests
            let end = boundaries.skipRequest(in: bytes, from: start)
            if isBeginning { note(bytes.extracting(start..<end), scriptsDeclareKeys: scriptsDeclareKeys) }
            start = end
        }
        awaitedCount = awaited
        guard boundaries.isBetweenRequests, !isInTransaction else { return }
        if awaited > 0 { closeBatch() } else { abandoned(now: now) }
    }

    /// Notes that replies have arrived, and `awaited` are left.
    public func answered(awaited: Int, now: @autoclosure () -> Int) {
        answeredCount += max(0, awaitedCount - awaited)
        awaitedCount = awaited
        endWrites(dueBy: awaited == 0 ? .max - 1 : answeredCount, at: now)
    }

    /// Notes that nothing will tell when the writes in flight have run.
    public func abandoned(now: Int) {
        isInTransaction = false
        closeBatch()
        endWrites(dueBy: .max) { now + Self.unansweredMilliseconds }
    }

    /// Notes that any key may have been written before the link was followed.
    public func overlookedWrites(until now: Int) {
        table.began(server.allKeys)
        table.ended(server.allKeys, at: now)
    }

    private func note(_ request: Span<UInt8>, scriptsDeclareKeys: Bool) {
        guard let reach = KeyReach(request, catalog.table) else { return openAllKeys() }
        guard reach.mayWrite else { return followTransaction(request.extracting(reach.name)) }
        if openCount == 0 { open(server.someKey) }
        let isComplete = reach.forEachSubject(in: request, scriptsDeclareKeys: scriptsDeclareKeys) { open($0) }
        if !isComplete { openAllKeys() }
    }

    private func followTransaction(_ name: Span<UInt8>) {
        if !isInTransaction {
            isInTransaction = ASCII.equalsIgnoringCase(name, "MULTI")
        } else if ASCII.equalsIgnoringCase(name, "EXEC") || ASCII.equalsIgnoringCase(name, "DISCARD") || ASCII.equalsIgnoringCase(name, "RESET") {
            isInTransaction = false
        }
    }

    private func open(_ subject: RecentWrites.Subject) {
        guard subjects.count < Self.subjectsMax else { return openAllKeys() }
        table.began(subject)
        subjects.append(subject)
        openCount += 1
    }

    private func openAllKeys() {
        if allKeysDueAt == nil { table.began(server.allKeys) }
        allKeysDueAt = .max
    }

    private func closeBatch() {
        let dueAt = answeredCount + awaitedCount
        if allKeysDueAt == .max { allKeysDueAt = dueAt }
        if openCount > 0 { batches.append(Batch(subjectCount: openCount, dueAt: dueAt)) }
        openCount = 0
    }

    private func endWrites(dueBy count: Int, at clock: () -> Int) {
        while let batch = batches.first, batch.dueAt <= count {
            let time = clock()
            for _ in 0..<batch.subjectCount { table.ended(subjects.removeFirst(), at: time) }
            batches.dropFirst()
        }
        guard let dueAt = allKeysDueAt, dueAt <= count else { return }
        table.ended(server.allKeys, at: clock())
        allKeysDueAt = nil
    }
}

extension KeyReach {
    /// Calls `body` with the subject of each key. Returns false if the request may use other keys as well.
    @inline(__always) func forEachSubject(in bytes: Span<UInt8>, scriptsDeclareKeys: Bool, _ body: (RecentWrites.Subject) -> Void) -> Bool {
        var hasAbsentKey: Bool = false
        let isComplete: Bool = forEachKey(in: bytes, scriptsDeclareKeys: scriptsDeclareKeys) { key in
            // Such a key only ties the call to a slot. The call may stand for FLUSHDB.
            if isScript, AbsentKey.matches(key) {
                hasAbsentKey = true
            } else {
                body(RecentWrites.Subject(key: key))
            }
        }
        return isComplete && !hasAbsentKey
    }
}
