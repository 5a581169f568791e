import Bytes
import Forwarding

/// The replies that one loop remembers of reads from one master, and the reads that are under way to fill it. Pure.
///
///     read ──remembered, and still true──▶ reply
///       ├────the same read is under way──▶ wait ──▶ its reply, for all that wait
///       └────else────────────────────────▶ fetch ─┘
///
/// Each reply carries the version that its key had before Redis was asked. It counts for as long as the key has that version, so nobody
/// has to look for what a write makes outdated. Nothing is remembered unless all loops count the writes to the key.
public struct KeyCache {
    public enum Answer: Equatable {
        /// This is the reply, and how long ago Redis was asked for it, in milliseconds; nil if it was asked for this client.
        case reply(ArraySlice<UInt8>, age: Int?)
        /// The client must ask Redis itself.
        case ask
        /// The client must wait for a reply to another client's read.
        case wait
        /// The same, but Redis must be asked first; with the number for ``fetched(_:_:expiresIn:now:)``.
        case fetch(Int)
    }

    /// How long a key lives, as PTTL tells.
    public enum Expiry: Equatable {
        case never, gone
        /// Redis does not tell this user, so nothing is remembered for it.
        case refused
        case milliseconds(Int)
    }

    fileprivate struct Question {
        let request: [UInt8]
        let state: SessionState

        func isSame(_ request: Span<UInt8>, _ state: SessionState) -> Bool {
            self.state.agrees(with: state) && self.request.span.isEqual(to: request)
        }
    }

    private struct Fetch {
        let question: Question
        let hash: UInt32
        let place: Int
        let version: UInt32
        let sentAt: Int
        /// The clients that wait for it, and whether each has waited for another one before.
        var waiting: [RequestLedger.Owner: Bool]
    }

    /// What a client gets that has waited.
    private struct Handed {
        let client: RequestLedger.Owner
        /// Nil once it has been asked.
        var question: Question?
        /// Without a reply, the client may wait again or must ask Redis itself.
        let reply: [UInt8]?
        let mayWait: Bool
    }

    /// More reads are not under way at a time. Other clients ask Redis themselves.
    private static let fetchesMax = 1024

    public let keys: CachedKeys
    /// The keys whose writes this loop counts. They include the cache's own.
    public var watched: WatchedKeys?
    private let loopCount: Int
    private let versions: KeyVersions
    private let seed: UInt64
    /// What Redis has reported to this loop, like ``KeyVersions``.
    private var reported = [UInt32](repeating: 0, count: KeyVersions.count)
    private var reportedAll: UInt32 = 0
    /// Used since the other half was full. Then what was not used for long is in ``older``, and goes.
    private var recent: ReplyTable
    private var older: ReplyTable
    private let empty: ReplyTable
    private var fetches: [Int: Fetch] = [:]
    /// The newest fetch for each question.
    private var latest: [UInt32: Int] = [:]
    private var lastFetch = 0
    private var handed: Handed?

    public private(set) var hitCount = 0
    public private(set) var missCount = 0
    /// Replies that were no longer true when they were wanted, because of a write or their age.
    public private(set) var outdatedCount = 0
    /// Number of replies that were dropped, for each ``Drop``. One that is outdated is dropped when it is wanted next.
    public private(set) var dropped = Drop.allCases.map { _ in 0 }

    /// Why a reply is dropped: its key has changed, its time is over, there is no room, or changes may have been missed.
    public enum Drop: Int, CaseIterable { case changed, expired, memory, doubt }

    /// - Parameters:
    ///   - loopCount: the number of loops, which share the memory evenly.
    ///   - seed: a secret, so that clients cannot choose keys that displace each other.
    public init(_ keys: CachedKeys, loopCount: Int, _ versions: KeyVersions, seed: UInt64) {
        (self.keys, self.loopCount, self.versions, self.seed) = (keys, loopCount, versions, seed)
        empty = ReplyTable(bytesMax: keys.bytesMax / max(1, loopCount) / 2)
        (recent, older) = (empty, empty)
    }

    /// Memory held, in bytes.
    public var byteCount: Int { recent.byteCount + older.byteCount }

    @inline(__always) private func version(at place: Int) -> UInt32 { versions.version(at: place) &+ reported[place] &+ reportedAll }

    @inline(__always) private func hash(_ request: Span<UInt8>, _ state: borrowing SessionState) -> UInt32 {
        let asker = state.identity &<< 32 &+ state.database &* 4 &+ state.protocolVersion
        return UInt32(truncatingIfNeeded: QuickHash.hash(request, seed: seed &+ UInt64(truncatingIfNeeded: asker)))
    }

    // MARK: Reads

    /// Returns the reply to a request that ``read(_:key:_:for:now:)`` has answered lately, if it is still true. Any command may be passed.
    @inline(__always)
    public mutating func readAgain(_ request: Span<UInt8>, key: Range<Int>, _ state: borrowing SessionState, now: Int) -> Answer? {
        // The record names the counter as well. But the processor can fetch both at once only if it need not wait for that.
        let current = version(at: KeyVersions.place(of: request.extracting(key)))
        guard handed?.question == nil, let record = recent.find(hash(request, state), request, state), record.stamp.version == current,
            now < record.stamp.validUntil
        else { return nil }
        return answer(recent.reply(of: record), record.stamp, now: now)
    }

    @inline(__always) private func isTrue(_ stamp: ReplyTable.Stamp, now: Int) -> Bool {
        now < stamp.validUntil && stamp.version == version(at: Int(stamp.place))
    }

    /// An empty reply stands for an error, or for one that is too long.
    @inline(__always) private mutating func answer(_ reply: ArraySlice<UInt8>, _ stamp: ReplyTable.Stamp, now: Int) -> Answer {
        guard !reply.isEmpty else {
            missCount &+= 1
            return .ask
        }
        hitCount &+= 1
        return .reply(reply, age: now &- stamp.askedAt)
    }

    /// Returns how the read of `client` is answered.
    ///
    /// A pipeline waits for one key only. At the next one that is missing it goes to Redis, where its reads take one round trip together.
    ///
    /// - Parameters:
    ///   - key: where the key is in the request.
    ///   - now: monotonic milliseconds.
    public mutating func read(_ request: Span<UInt8>, key: Range<Int>, _ state: SessionState, for client: RequestLedger.Owner, now: Int) -> Answer {
        let hasWaited = handed?.client == client
        let isAwaited = hasWaited && handed?.question.take()?.isSame(request, state) == true
        if isAwaited, let handed, !handed.mayWait { return handed.reply.map { .reply($0[...], age: nil) } ?? .ask }
        let hash = hash(request, state)
        if let answer = remembered(hash, request, state, now: now) { return answer }
        // A client that waits reads again whenever a link may have become ready.
        let isWaiting = latest[hash].flatMap { fetches[$0]?.waiting[client] } != nil
        if !isAwaited, !isWaiting { missCount += 1 }
        if hasWaited, !isAwaited { return .ask }
        if let number = latest[hash], fetches[number].map({ $0.question.isSame(request, state) && $0.version == version(at: $0.place) }) == true {
            if fetches[number]?.waiting[client] != true { fetches[number]?.waiting[client] = hasWaited }
            return .wait
        }
        let place = KeyVersions.place(of: request.extracting(key))
        // First the version: a loop that stops counting after the check below makes it outdated.
        let before = version(at: place)
        guard fetches.count < Self.fetchesMax, let watched, versions.isWatched(watched, byAll: loopCount) else { return .ask }
        lastFetch += 1
        fetches[lastFetch] = Fetch(
            question: Question(request: [UInt8](request), state: state.shared), hash: hash, place: place, version: before, sentAt: now,
            waiting: [client: hasWaited])
        latest[hash] = lastFetch
        return .fetch(lastFetch)
    }

    /// Returns the answer that either half has. One that was not used lately is kept for longer; one that is no longer true is dropped.
    private mutating func remembered(_ hash: UInt32, _ request: Span<UInt8>, _ state: SessionState, now: Int) -> Answer? {
        if let record = recent.find(hash, request, state) {
            if isTrue(record.stamp, now: now) { return answer(recent.reply(of: record), record.stamp, now: now) }
            recent.drop(record)
            noteOutdated(record.stamp)
        } else if let record = older.find(hash, request, state) {
            older.drop(record)
            if isTrue(record.stamp, now: now) {
                let reply = older.reply(of: record)
                store(hash, request, state, reply: reply.span, record.stamp)
                return answer(reply, record.stamp, now: now)
            }
            noteOutdated(record.stamp)
        }
        return nil
    }

    private mutating func noteOutdated(_ stamp: ReplyTable.Stamp) {
        guard !stamp.isDropped else { return }
        outdatedCount += 1
        dropped[stamp.version == version(at: Int(stamp.place)) ? Drop.expired.rawValue : Drop.changed.rawValue] += 1
    }

    private mutating func store(_ hash: UInt32, _ request: Span<UInt8>, _ state: SessionState, reply: Span<UInt8>, _ stamp: ReplyTable.Stamp) {
        guard !recent.store(hash, request, state, reply: reply, stamp) else { return }
        dropped[Drop.memory.rawValue] += older.count
        (older, recent) = (recent, empty)
        _ = recent.store(hash, request, state, reply: reply, stamp)
    }

    // MARK: Fetches

    /// Notes the result of a fetch. Returns the clients that wait for it: each is to read again, within ``hand(_:to:_:)``.
    ///
    /// If the key has changed meanwhile, they share one more fetch instead of all asking Redis. After that they do ask, so that a key that
    /// changes all the time starves nobody.
    ///
    /// - Parameters:
    ///   - reply: nil if Redis gave an error or a reply that is too long, or none.
    ///   - wasHeldUp: whether there is none because the link has stalled, which is worth one more fetch as well.
    public mutating func fetched(_ number: Int, _ reply: [UInt8]?, expiresIn expiry: Expiry?, wasHeldUp: Bool = false, now: Int) -> Fetched? {
        guard let fetch = fetches.removeValue(forKey: number) else { return nil }
        if latest[fetch.hash] == number { latest[fetch.hash] = nil }
        // A write may have been answered since. Those who wait may know of it.
        let isTrue = fetch.version == version(at: fetch.place)
        let (request, kept) = (fetch.question.request, expiry == .refused ? nil : reply)
        if isTrue, let validUntil = validUntil(fetch.sentAt, expiry, kept), empty.mayHold(request.count) {
            let stamp = ReplyTable.Stamp(place: UInt32(fetch.place), version: fetch.version, askedAt: fetch.sentAt, validUntil: validUntil)
            let stored = kept.flatMap { empty.mayHold(request.count + $0.count) ? $0 : nil } ?? []
            store(fetch.hash, request.span, fetch.question.state, reply: stored.span, stamp)
        }
        return Fetched(
            waiting: fetch.waiting, question: fetch.question, reply: isTrue ? reply : nil, isWorthRepeating: wasHeldUp || !isTrue && reply != nil)
    }

    public struct Fetched {
        public var clients: some Sequence<RequestLedger.Owner> { waiting.keys }
        fileprivate let waiting: [RequestLedger.Owner: Bool]
        fileprivate let question: Question
        fileprivate let reply: [UInt8]?
        fileprivate let isWorthRepeating: Bool
    }

    /// Returns until when a reply counts; nil if it must not be remembered.
    private func validUntil(_ sentAt: Int, _ expiry: Expiry?, _ reply: [UInt8]?) -> Int? {
        switch expiry {
        case .never: sentAt + keys.ageMax
        // The key expired later than the request was sent.
        case .milliseconds(let left): sentAt + min(keys.ageMax, left)
        // It may have expired between the two requests.
        case .gone: reply.map(Self.isOfNoKey) == true ? sentAt + keys.ageMax : nil
        case .refused: reply == nil ? sentAt + keys.ageMax : nil
        case nil: nil
        }
    }

    /// Returns whether a reply is what Redis says of a key that does not exist.
    private static func isOfNoKey(_ reply: [UInt8]) -> Bool {
        ["$-1\r\n", "_\r\n", "*-1\r\n", "*0\r\n", "%0\r\n", "~0\r\n", ":0\r\n", "$0\r\n\r\n", "+none\r\n"].contains { reply.span.spells($0) }
    }

    /// Lets `client` read again, until ``handedOver()``: it gets the reply that it has waited for.
    public mutating func hand(_ fetched: Fetched, to client: RequestLedger.Owner) {
        let mayWait = fetched.isWorthRepeating && fetched.waiting[client] == false
        handed = Handed(client: client, question: fetched.question, reply: fetched.reply, mayWait: mayWait)
    }

    /// Notes that the client has read again, or cannot.
    public mutating func handedOver() { handed = nil }

    // MARK: Changes

    public mutating func reportedChange(of key: Span<UInt8>) { reported[KeyVersions.place(of: key)] &+= 1 }

    /// Forgets everything, because changes may not have been reported.
    public mutating func forgetAll() {
        reportedAll &+= 1
        dropped[Drop.doubt.rawValue] += recent.count + older.count
        (older, recent) = (empty, empty)
    }
}
