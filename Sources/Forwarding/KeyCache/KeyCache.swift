import Bytes

/// The replies that one loop remembers of reads from one master, and the reads that are under way to fill it. Pure.
///
///     read ──remembered, and still true──▶ reply
///       ├────the same read is under way──▶ wait ──▶ its reply, for all that wait
///       └────else────────────────────────▶ fetch ─┘
///
/// Each reply carries the version that its key had before Redis was asked. It counts for as long as the key has that version, so nobody
/// has to look for what a write makes outdated.
public struct KeyCache {
    public enum Answer: Equatable {
        /// This is the reply, and how long ago Redis was asked for it, in milliseconds; nil if it was asked for this client.
        case reply([UInt8], age: Int?)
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

    private struct Question {
        let request: [UInt8]
        let state: SessionState

        func isSame(_ request: Span<UInt8>, _ state: SessionState) -> Bool {
            self.state.agrees(with: state) && self.request.span.isEqual(to: request)
        }
    }

    private final class Entry {
        let question: Question
        /// Nil if clients must ask Redis themselves, because the reply is an error or too long.
        let reply: [UInt8]?
        let place: Int
        let version: UInt64
        let askedAt: Int
        let validUntil: Int

        init(_ fetch: Fetch, reply: [UInt8]?, validUntil: Int) {
            (question, place, version, askedAt) = (fetch.question, fetch.place, fetch.version, fetch.sentAt)
            (self.reply, self.validUntil) = (reply, validUntil)
        }

        /// Memory in bytes, including that of the table.
        var byteCount: Int { question.request.count + (reply?.count ?? 0) + 200 }
    }

    private struct Fetch {
        let question: Question
        let hash: Int
        let place: Int
        let version: UInt64
        let sentAt: Int
        /// The clients that wait for it, and whether each has waited for another one before.
        var waiting: [RequestLedger.Owner: Bool]
    }

    /// More reads are not under way at a time. Other clients ask Redis themselves.
    private static let fetchesMax = 1024
    private static let seatCount = 256

    public let keys: CachedKeys
    private let bytesMax: Int
    private let versions: KeyVersions
    /// What Redis has reported to this loop, like ``KeyVersions``.
    private var reported = [UInt64](repeating: 0, count: KeyVersions.count)
    private var reportedAll: UInt64 = 0
    /// Used since the other half was full. Then what was not used for long is in ``older``, and goes.
    private var recent: [Int: Entry] = [:]
    private var older: [Int: Entry] = [:]
    /// Some entries of ``recent``, by ``seat(of:)``. Whoever makes requests collide here only loses this shortcut.
    private var seats = [Entry?](repeating: nil, count: seatCount)
    private var recentBytes = 0
    private var olderBytes = 0
    private var fetches: [Int: Fetch] = [:]
    /// The newest fetch for each question.
    private var latest: [Int: Int] = [:]
    private var lastFetch = 0
    /// The reply that a client is getting right now; without one, it may wait again or must ask Redis itself.
    private var handed: (client: RequestLedger.Owner, hash: Int, reply: [UInt8]?, mayWait: Bool)?

    public private(set) var hitCount = 0
    public private(set) var missCount = 0
    /// Replies that were no longer true when they were wanted, because of a write or their age.
    public private(set) var outdatedCount = 0
    /// Number of replies that were dropped, for each ``Drop``. One that is outdated is dropped when it is wanted next.
    public private(set) var dropped = Drop.allCases.map { _ in 0 }

    /// Why a reply is dropped: its key has changed, its time is over, there is no room, or changes may have been missed.
    public enum Drop: Int, CaseIterable { case changed, expired, memory, doubt }

    /// - Parameter share: the part of the memory that this loop may use, as a divisor.
    public init(_ keys: CachedKeys, share: Int, _ versions: KeyVersions) {
        self.keys = keys
        bytesMax = keys.bytesMax / max(1, share)
        self.versions = versions
    }

    /// Memory held, in bytes.
    public var byteCount: Int { recentBytes + olderBytes }

    private func version(at place: Int) -> UInt64 { versions.version(at: place) &+ reported[place] &+ reportedAll }

    private static func hash(_ request: Span<UInt8>, _ state: SessionState) -> Int {
        var hasher = Hasher()
        hasher.combine(state.identity)
        hasher.combine(state.database &* 8 &+ state.protocolVersion)
        request.withUnsafeBytes { hasher.combine(bytes: $0) }
        return hasher.finalize()
    }

    /// Returns a cheap hash of a request's length and its last 16 bytes.
    private static func seat(of request: Span<UInt8>) -> Int {
        guard request.count >= 16 else { return 0 }
        let last = request.bytes.unsafeLoadUnaligned(fromByteOffset: request.count &- 8, as: UInt64.self)
        let before = request.bytes.unsafeLoadUnaligned(fromByteOffset: request.count &- 16, as: UInt64.self)
        let mixed = (before &* 0x9E37_79B9_7F4A_7C15 &+ last &+ UInt64(request.count)) &* 0xFF51_AFD7_ED55_8CCD
        return Int(mixed &>> 56) % seatCount
    }

    // MARK: Reads

    /// Returns the reply to a request that ``read(_:key:_:for:now:)`` has answered lately, if it is still true. Any request may be passed.
    @inline(__always) public mutating func readAgain(_ request: Span<UInt8>, _ state: borrowing SessionState, now: Int) -> (reply: [UInt8], age: Int)?
    {
        guard handed == nil, let entry = seats[Self.seat(of: request)], entry.question.isSame(request, state), isTrue(entry, now: now),
            let reply = entry.reply
        else { return nil }
        hitCount += 1
        return (reply, now - entry.askedAt)
    }

    private func isTrue(_ entry: Entry, now: Int) -> Bool { entry.version == version(at: entry.place) && now < entry.validUntil }

    /// Returns how the read of `client` is answered.
    ///
    /// - Parameters:
    ///   - key: where the key is in the request.
    ///   - now: monotonic milliseconds.
    public mutating func read(
        _ request: Span<UInt8>, key: Range<Int>, _ state: SessionState, for client: RequestLedger.Owner, now: Int
    ) -> Answer {
        let hash = Self.hash(request, state)
        var hasWaited = false
        if let handed, handed.client == client {
            self.handed = nil
            hasWaited = handed.hash == hash
            if hasWaited, !handed.mayWait { return handed.reply.map { .reply($0, age: nil) } ?? .ask }
        }
        if let entry = recent[hash] ?? olderEntry(hash), entry.question.isSame(request, state) {
            if isTrue(entry, now: now) {
                guard let reply = entry.reply else { return .ask }
                hitCount += 1
                seats[Self.seat(of: request)] = entry
                return .reply(reply, age: now - entry.askedAt)
            }
            outdatedCount += 1
            dropped[entry.version == version(at: entry.place) ? Drop.expired.rawValue : Drop.changed.rawValue] += 1
            if let former = recent.removeValue(forKey: hash) { noteRemoved(former) }
        }
        missCount += 1
        if let number = latest[hash], fetches[number].map({ $0.question.isSame(request, state) && $0.version == version(at: $0.place) }) == true {
            if fetches[number]?.waiting[client] != true { fetches[number]?.waiting[client] = hasWaited }
            return .wait
        }
        guard fetches.count < Self.fetchesMax else { return .ask }
        let place = KeyVersions.place(of: request.extracting(key))
        let copy = [UInt8](request)
        lastFetch += 1
        fetches[lastFetch] = Fetch(
            question: Question(request: copy, state: state.shared), hash: hash, place: place, version: version(at: place), sentAt: now,
            waiting: [client: hasWaited])
        latest[hash] = lastFetch
        return .fetch(lastFetch)
    }

    /// Returns an entry that was not used lately, and keeps it for longer.
    private mutating func olderEntry(_ hash: Int) -> Entry? {
        guard let entry = older.removeValue(forKey: hash) else { return nil }
        olderBytes -= entry.byteCount
        store(entry, hash)
        return entry
    }

    private mutating func store(_ entry: Entry, _ hash: Int) {
        if recentBytes + entry.byteCount > bytesMax / 2 {
            dropped[Drop.memory.rawValue] += older.count
            (older, olderBytes) = (recent, recentBytes)
            emptyRecent()
        }
        if let former = recent.updateValue(entry, forKey: hash) { noteRemoved(former) }
        recentBytes += entry.byteCount
    }

    private mutating func noteRemoved(_ entry: Entry) {
        recentBytes -= entry.byteCount
        let request = entry.question.request
        let seat = Self.seat(of: request.span)
        seats[seat] = nil
    }

    private mutating func emptyRecent() {
        if !recent.isEmpty { for seat in seats.indices { seats[seat] = nil } }
        (recent, recentBytes) = ([:], 0)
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
        let kept = expiry == .refused ? nil : reply
        if isTrue, let validUntil = validUntil(fetch.sentAt, expiry, kept) {
            let entry = Entry(fetch, reply: kept, validUntil: validUntil)
            if entry.byteCount <= bytesMax / 2 { store(entry, fetch.hash) }
        }
        return Fetched(waiting: fetch.waiting, hash: fetch.hash, reply: isTrue ? reply : nil, isWorthRepeating: wasHeldUp || !isTrue && reply != nil)
    }

    public struct Fetched {
        public var clients: Set<RequestLedger.Owner> { Set(waiting.keys) }
        fileprivate let waiting: [RequestLedger.Owner: Bool]
        fileprivate let hash: Int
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

    /// Lets `client` read again by `body`: it gets the reply that it has waited for.
    public mutating func hand(_ fetched: Fetched, to client: RequestLedger.Owner) {
        handed = (client, fetched.hash, fetched.reply, fetched.isWorthRepeating && fetched.waiting[client] == false)
    }

    /// Notes that the client has read again, or cannot.
    public mutating func handedOver() { handed = nil }

    // MARK: Changes

    /// Notes that Redis has reported a change of `key`.
    public mutating func reportedChange(of key: Span<UInt8>) { reported[KeyVersions.place(of: key)] &+= 1 }

    /// Forgets everything, because changes may not have been reported.
    public mutating func forgetAll() {
        reportedAll &+= 1
        dropped[Drop.doubt.rawValue] += recent.count + older.count
        (older, olderBytes) = ([:], 0)
        emptyRecent()
    }
}
