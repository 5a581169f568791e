import Bytes
import Forwarding

/// The ``Marker`` of one link. Writes wait until the replicas have the key: afterwards, one that is missing could not be told from one that
/// was evicted.
///
///     missing ──a write comes──▶ being made ──OK──▶ unconfirmed ──a round──▶ ready ──flushed, evicted, moved, or another user──▶ missing
///        ▲                           └──an error──▶ refused: writes go unmarked
///        └────────────────a moment later───────────────┘
///
/// The first error by which a server says that it is no master lets writes wait instead: the link is about to end, and unmarked writes would end
/// as unknown with it.
struct LinkMarker {
    enum State: Equatable {
        case missing, beingMade
        case unconfirmed(ticket: Int)
        case ready
        case refused(until: Int)
        case postponed(until: Int)
    }

    private static let (refusalMilliseconds, postponementMilliseconds) = (5000, 1000)
    /// A full server may evict each key at once, and making one costs a round. After this many short lives in a row, writes go unmarked for as
    /// long as such a life.
    private static let shortLivesMax = 3
    private static let shortLifeMilliseconds = 1000
    /// Redis writes last to the connection that it has queued a reply for first. A marker without a reply makes that the replicas, so a crash
    /// rarely leaves them with a write whose reply is lost.
    private static let (silence, speech) = (OwnCommand.encode("CLIENT", "REPLY", "OFF"), OwnCommand.encode("CLIENT", "REPLY", "ON"))

    private(set) var state = State.missing
    private(set) var marker: Marker?
    private var head: [UInt8] = []
    /// The last number that was sent.
    private(set) var number = 0
    /// The last one that the replicas are known to have.
    private var confirmed = 0
    private var madeAt = 0
    private var listedAt = 0
    private var shortLifeCount = 0
    private var wasPostponed = false
    var maySilence = true
    /// Whether the link has sent SELECT since the key was made, so that a script sets the marker.
    private(set) var isScripted = false
    /// Whether the link's user may run that script; nil until a reply has shown it.
    var mayScript: Bool?

    var mayBeginBatch: Bool { state == .ready && (!isScripted || mayScript == true) }
    var awaitsRound: Bool { if case .unconfirmed = state { true } else { false } }

    /// Notes a SELECT. Returns whether the key serves on. An untried script may only end a batch: a marker that fails unnoticed before one would
    /// make writes that have run look unsent.
    mutating func databaseChanges(inBatch: Bool) -> Bool {
        guard state == .ready, mayScript ?? inBatch, let marker else { return false }
        if !exchange(&isScripted, with: true) { head = marker.scriptedHead }
        return true
    }

    mutating func timePassed(now: Int) {
        if case .refused(let end) = state, now >= end { state = .missing }
        if case .postponed(let end) = state, now >= end { state = .missing }
        if state == .ready, now - listedAt > Marker.freshMilliseconds { state = .missing }
    }

    /// Returns the request that makes the key.
    mutating func make(_ marker: Marker, now: Int, wallMilliseconds: Int) -> [UInt8] {
        number += 2 - number & 1
        isScripted = false
        self.marker = marker
        head = marker.head
        state = .beingMade
        madeAt = now
        confirmed = number
        return marker.creation(at: Marker.time(of: number, wallMilliseconds: wallMilliseconds))
    }

    func isListingDue(now: Int) -> Bool { now - listedAt > MarkerIndex.renewalMilliseconds && state == .ready && !isScripted }

    /// Returns the requests that put the key into the ``MarkerIndex``.
    mutating func list(now: Int, wallMilliseconds: Int) -> [UInt8] {
        listedAt = now
        return marker.map { MarkerIndex(tag: $0.tag).listing($0, wallMilliseconds: wallMilliseconds) } ?? []
    }

    mutating func made(awaiting ticket: Int) { if state == .beingMade { (state, wasPostponed) = (.unconfirmed(ticket: ticket), false) } }
    mutating func lost() { state = .missing }

    /// Notes that the key is gone, or could not be set.
    mutating func failed(now: Int) {
        guard state == .ready else { return }
        shortLifeCount = now - madeAt < Self.shortLifeMilliseconds ? shortLifeCount + 1 : 0
        state = shortLifeCount < Self.shortLivesMax ? .missing : .refused(until: now + Self.shortLifeMilliseconds)
    }

    mutating func refused(isByNoMaster: Bool, now: Int) {
        let waits = isByNoMaster && !exchange(&wasPostponed, with: true)
        state = waits ? .postponed(until: now + Self.postponementMilliseconds) : .refused(until: now + Self.refusalMilliseconds)
    }

    /// - Parameter mark: the last number that the replicas have by that round.
    mutating func confirmed(_ ticket: Int, mark: Int) {
        if case .unconfirmed(let awaited) = state, awaited <= ticket { state = .ready }
        confirmed = max(confirmed, mark)
    }

    /// Appends the next marker.
    ///
    /// - Parameter isSilent: whether the server's only reply is an OK after it.
    mutating func append(to output: inout ByteBuffer, isSilent: Bool, wallMilliseconds: Int) {
        number += 1
        if isSilent { output.append(Self.silence) }
        output.append(head)
        let start = output.place(for: 32)
        var writer = RawWriter(start)
        writer.write(decimal: min(10 * Marker.timeMin - 1, max(Marker.timeMin, Marker.time(of: number, wallMilliseconds: wallMilliseconds))))
        writer.writeLineEnd()
        output.noteWritten(writer.next - start)
        if isSilent { output.append(Self.speech) }
    }

    /// Returns the last marker that the server has whose key expires at `time`; nil if that server lacks what was confirmed.
    func reached(at time: Int) -> Int? {
        let reached = Marker.number(of: time, last: number)
        return reached >= confirmed ? reached : nil
    }
}
