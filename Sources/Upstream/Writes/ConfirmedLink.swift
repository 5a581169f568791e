import Bytes
import Durability
import EventLoop
import Forwarding

/// Carries out what the ``LinkJournal`` of one ``UpstreamLink`` decides.
final class ConfirmedLink: TurnEndWorker {
    let generation: UInt64
    /// False if it only keeps writes from a master that is cut off.
    let confirms: Bool
    private var link: UpstreamLink?
    private let pool: UpstreamPool
    private var journal: LinkJournal
    private var output = ByteBuffer()
    private let name = String(Chance.number(), radix: 36)
    /// One for each database that the link has written to.
    private var markers: [PlacedMarker] = []
    private var isDue = false
    private var isListed = false
    /// Since when the journal has kept requests from being sent, in monotonic milliseconds.
    private var blockedSince: Int?
    /// Whether the owner waits to hear that its bytes are sent.
    var reportsWhenSent = false
    /// Reads that have passed the journal by, and are unanswered. It cannot tell their replies from others, so it waits for them.
    private var bypassedCount = 0
    /// When the journal last got anything but such reads.
    private var usedAt = 0
    private static let bypassPauseMilliseconds = 1000
    var isPausedByOwner = false { didSet { balanceReading() } }
    private var isPaused = false
    /// Filtering a reply takes up to this many times its size in memory.
    private static let filterOverhead = 4
    /// Once the socket has ended: what it had not sent, since when its replies wait, and what follows.
    private var ending: (socketBytes: Int, since: Int, done: () -> Void)?
    private var settledUnsentBytes: Int?

    init(_ link: UpstreamLink, confirms: Bool, version: ServerVersion?) {
        self.link = link
        self.confirms = confirms
        pool = link.pool
        generation = link.generation
        journal = LinkJournal(
            pool.context.kinds, confirms: confirms, holdsReads: confirms && pool.settings.redis.writes.holdsReads, database: link.carried.database,
            nestingDepthMax: pool.settings.nestingDepthMax, version: version,
            filteredBytesMax: (pool.context.memory.maxBytes ?? .max) / Self.filterOverhead)
    }

    private var confirmation: WriteConfirmation { pool.confirmation }
    private var now: Int { pool.loop.nowMilliseconds }

    private var mayWrite: Bool { !pool.isCutOff && (!confirms || confirmation.hasReplica(generation)) }

    var isIdle: Bool { journal.isIdle && !isPausedByOwner }
    /// Whether received bytes need no reading.
    var isBypassed: Bool { bypassedCount > 0 }
    var isSettling: Bool { ending != nil }
    var isWaiting: Bool { journal.isWaiting }
    /// Whether replies wait for a round that can still come.
    var awaitsRound: Bool { journal.heldSince != nil && generation == pool.generation && !pool.isFenced }
    var isLate: Bool { isLongAgo(blockedSince) || isLongAgo(journal.heldSince) }
    var isUncountable: Bool { journal.isUncountable }
    var expectsReplies: Bool { journal.expectsReplies }

    /// Returns whether clients may have given up since `time`.
    private func isLongAgo(_ time: Int?) -> Bool { time.map { now - $0 > pool.pace.graceMilliseconds } ?? false }

    func unsentBytes(socketBytes: Int) -> Int { settledUnsentBytes ?? journal.unsentBytes(socketBytes: socketBytes) }

    // MARK: Requests

    /// Returns whether `count` reads may go straight to the socket. A link that only reads costs little more that way.
    @inline(__always) func bypasses(_ reads: UnsafeRawBufferPointer, count: Int) -> Bool {
        guard now - usedAt > Self.bypassPauseMilliseconds, journal.isIdle, ending == nil, !pool.settings.redis.writes.holdsReads else { return false }
        guard !KeyspaceCommand.isAmong(reads.bindMemory(to: UInt8.self).span) else { return false }
        bypassedCount &+= count
        return true
    }

    /// Notes that the owner has got `count` whole replies.
    @inline(__always) func answered(_ count: Int) {
        guard bypassedCount > 0 else { return }
        bypassedCount &-= count
        if bypassedCount <= 0, journal.pendingBytes > 0 { proceed() }
    }

    func send(_ bytes: UnsafeRawBufferPointer) {
        journal.submit(bytes)
        settledUnsentBytes? += bytes.count
        usedAt = now
        if journal.pendingBytes > pool.settings.redis.linkBufferBytes { reportsWhenSent = true }
        proceed()
    }

    /// Sends what may be sent, at the end of the turn: all requests of one turn are one batch.
    func proceed() { if !exchange(&isDue, with: true) { pool.loop.atTurnEnd(self) } }

    func turnEnds() {
        isDue = false
        guard let link, let socket = link.socket else { return }
        // A write that waited in a held socket would run although its caller has given up meanwhile.
        guard bypassedCount <= 0, !socket.isWritingHeld else {
            blockedSince = journal.pendingBytes > 0 ? blockedSince ?? now : nil
            return
        }
        var conditions = LinkJournal.Conditions()
        (conditions.now, conditions.wallMilliseconds) = (now, MonotonicClock.wallMilliseconds())
        (conditions.mayWrite, conditions.holdMilliseconds) = (mayWrite, confirmation.holdMilliseconds)
        conditions.refusal = pool.isCutOff ? .cutOff : .noReplica
        conditions.lacksReplicasSince = pool.writesHeldSince
        conditions.marker = { [self] in nextMarker(database: $0) }
        conditions.markerTag = confirmation.protection.markerTag ?? ""
        if isLongAgo(blockedSince) {
            conditions.dropsWrite = { [self] in dropsWrite(ofLast: $0, mayBlock: $1) }
            conditions.hasGivenUp = { [self] in hasGivenUp(onLast: $0) }
        }
        journal.send(to: &output, conditions)
        pool.counters.refusedNoMaster += exchange(&journal.cutOffCount, with: 0)
        blockedSince = journal.isBlocked ? blockedSince ?? now : nil
        if !output.isEmpty { output.withUnsafeBytes { socket.send($0) } }
        output.consume(output.count, retainedBytesMax: ByteBufferReserve.blockBytesMax)
        if let failure = journal.failure { return link.abandon(failure) }
        noteWaiting()
        guard !journal.isBlocked, exchange(&reportsWhenSent, with: false) else { return }
        if socket.unsentBytes > 0 { socket.reportWhenSent() } else { link.streamDrained(socket) }
    }

    private func dropsWrite(ofLast byteCount: Int, mayBlock: Bool) -> Bool {
        // Libraries wait longer for a blocking command.
        guard link?.owner?.dropsWrite(ofLast: byteCount) == true else { return !mayBlock && hasGivenUp(onLast: byteCount) }
        pool.context.noteDropped(1, .leftInHold)
        return true
    }

    private func hasGivenUp(onLast byteCount: Int) -> Bool {
        guard let owner = link?.owner, let blockedSince else { return false }
        return owner.hasGivenUp(onLast: byteCount, blockedSince: blockedSince)
    }

    private func nextMarker(database: Int) -> Marker? {
        guard let link, let tag = confirmation.protection.markerTag else { return nil }
        // Its slot has left the node.
        if markers.last?.marker.tag != tag { giveUpMarkers() }
        let marker = Marker(name: name, tag: tag, database: database)
        if !markers.contains(where: { $0.marker == marker }) { markers.append(PlacedMarker(marker, by: link)) }
        return marker
    }

    // MARK: Replies

    func received(_ bytes: UnsafeRawBufferPointer) {
        journal.received(bytes, now: now) { [confirmation] in confirmation.ticket() }
        if let refusal = journal.markerRefusal.take() { confirmation.ask(.markerRefused(refusal)) }
        passOn()
        if isListed { confirmation.reconsider() }
        if let failure = journal.failure { link?.abandon(failure) }
    }

    func confirmed(_ ticket: Int) {
        journal.confirmed(ticket)
        passOn()
        if let link, link.isEndPostponed, let socket = link.socket {
            link.streamReachedEnd(socket)
        }
    }

    private func passOn() {
        let released = journal.takeReleased()
        if !released.isEmpty { released.withUnsafeBytes { link?.receivedReplies($0) } }
        if ending == nil { journal.forgetReleased() }
        if journal.isBlocked { proceed() }
        noteWaiting()
        balanceReading()
    }

    private func noteWaiting() {
        let isWaiting = journal.isWaiting && link != nil && ending == nil
        if exchange(&isListed, with: isWaiting) != isWaiting { confirmation.note(self, isWaiting: isWaiting) }
    }

    private func balanceReading() {
        let pauses = isPausedByOwner || journal.heldBytes > pool.settings.redis.linkBufferBytes
        guard exchange(&isPaused, with: pauses) != pauses else { return }
        if pauses { link?.socket?.pauseReading() } else { link?.socket?.resumeReading() }
    }

    func sweep(now: Int) {
        if let since = journal.heldSince, now - since > confirmation.holdMilliseconds {
            link?.abandon("the replicas have not confirmed its writes")
        } else if journal.isBlocked {
            proceed()
        }
    }

    // MARK: The end

    /// The last bytes for a link that is given up.
    var farewell: [UInt8] { journal.farewell(mayWrite: mayWrite && !isLongAgo(blockedSince)) }

    /// Finds out what has become of the requests in flight, passes on the replies that still count, and calls `done`.
    func settle(socketBytes: Int, _ done: @escaping () -> Void) {
        ending = (socketBytes, journal.heldSince ?? now, done)
        noteWaiting()
        guard let marker = journal.decisiveMarker, !isOverdue(now: now), !pool.context.isDraining else { return settled(time: nil) }
        confirmation.settle(self, marker, linkID: link?.serverID, generation: generation)
    }

    /// The present hold counts, because the longer one of a pause ends with that pause.
    func isOverdue(now: Int) -> Bool { ending.map { now - $0.since > confirmation.holdMilliseconds } ?? false }

    func settled(time: Int?) {
        guard let (socketBytes, since, done) = ending else { return }
        pool.context.settledLinkSince = since
        defer { pool.context.settledLinkSince = nil }
        var unsentBytes = 0
        let replies = journal.settle(time: time, socketBytes: socketBytes, unsentBytes: &unsentBytes)
        settledUnsentBytes = unsentBytes
        if !replies.isEmpty { replies.withUnsafeBytes { link?.receivedReplies($0) } }
        ending = nil
        done()
    }

    func giveUpMarkers() { pool.context.markers.add(exchange(&markers, with: [])) }

    func stop() {
        giveUpMarkers()
        link = nil
        noteWaiting()
    }
}
