import Bytes
import RESP

/// The owners of the awaited replies on a shared link, in order, and their requests until they are answered.
///
/// An owner is a slot of the loop's connection table with the slot's generation. So a reply for a client that has left is
/// recognized and discarded, even if another client has its slot. Consecutive requests of one owner share an entry of the ring;
/// the bytes of all requests are in one buffer. Once both have grown, requests cause no allocations.
///
///     ring    [A ×1][B ×3][A ×2]            head: next to be answered
///     bytes   [a1   ][b1 b2 b3][a2 a3]      unsent bytes are at the end
public struct RequestLedger: ~Copyable {
    /// A client connection of the loop.
    public struct Owner: Sendable, Hashable {
        public var slot: UInt32
        public var generation: UInt32

        /// No connection: its replies are discarded.
        public static let nobody = Owner(slot: .max, generation: .max)

        /// Both numbers in one word. Never 0, because no generation is.
        public var key: UInt64 { UInt64(generation) << 32 | UInt64(slot) }

        public init(slot: UInt32, generation: UInt32) {
            self.slot = slot
            self.generation = generation
        }
    }

    private struct Entry {
        var owner: Owner
        /// Unanswered requests.
        var left: UInt32
        /// Answered requests before them whose bytes are still kept.
        var answered: UInt32
        var byteCount: UInt32
        /// When the first of them was sent: the low 32 bits of the clock's milliseconds.
        var sentAt: UInt32
        /// Number of replies if the entry is a transaction, which counts as one request; otherwise 0.
        var transactionReplies: UInt16 = 0
        /// Whether all of these have arrived but the last.
        var awaitsResult = false
    }

    /// Size from which on the owner's next request gets a new entry, so that answered requests can be freed; in bytes.
    private static let entryBytesMax = 16 << 10

    /// Memory that an idle link keeps, so that the next requests need no allocation; in bytes.
    private static let retainedBytesMax = 256 << 10

    // Bare memory: an array would check for every reply whether it is shared.
    private var ring: UnsafeMutablePointer<Entry>
    /// The ring's capacity, a power of two, less one.
    private var mask = 15
    private var head = 0
    private var used = 0
    private var requests = KeptBytes()
    /// An owner that does not mind waiting for others.
    public var bystander: Owner?
    /// Number of awaited replies.
    public private(set) var count = 0
    private var addedCount = 0
    /// Number of requests that were ever answered or removed.
    public var answeredCount: Int { addedCount &- count }

    public init() { ring = .allocate(capacity: mask + 1) }

    deinit { ring.deallocate() }

    public var isEmpty: Bool { count == 0 }

    /// Whether the counts are the sums of the entries. It is for assertions, which must not walk a long ledger for each reply.
    public var isConsistent: Bool {
        guard used <= 16 else { return count >= used }
        var (index, replyCount, byteCount) = (0, 0, 0)
        while index < used {
            replyCount += Int(ring[(head + index) & mask].left)
            byteCount += Int(ring[(head + index) & mask].byteCount)
            index += 1
        }
        return replyCount == count && byteCount == requests.count
    }

    public var keptBytes: Int { requests.count }

    /// Frees the memory that was kept for the next requests, unless some are unanswered.
    public mutating func releaseSpareMemory() { if requests.count == 0 { requests.removeAll() } }

    /// Adds `added` requests of `owner` that were sent. `bytes` contains all of them.
    ///
    /// - Parameter now: monotonic milliseconds.
    public mutating func append(
        _ owner: Owner, _ bytes: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0), count added: Int = 1, at now: Int = 0
    ) {
        requests.append(bytes)
        note(owner, byteCount: bytes.count, added, now)
    }

    /// Adds `added` requests of `owner` that are being sent. `bytes` is not copied if nothing else is kept.
    public mutating func adopt(_ owner: Owner, _ bytes: [UInt8], count added: Int, at now: Int = 0) {
        requests.adopt(bytes)
        note(owner, byteCount: bytes.count, added, now)
    }

    /// Adds a transaction of `owner` that was sent whole, from MULTI to EXEC. It counts as one request, with `replyCount` replies.
    public mutating func append(_ owner: Owner, transaction: UnsafeRawBufferPointer, replyCount: Int, at now: Int = 0) {
        requests.append(transaction)
        note(owner, byteCount: transaction.count, 1, now, transactionReplies: UInt16(clamping: replyCount))
    }

    @inline(__always)
    private mutating func note(_ owner: Owner, byteCount: Int, _ added: Int, _ now: Int, transactionReplies: UInt16 = 0) {
        precondition(added > 0 && added <= Int(UInt32.max) / 2, "Cannot note \(added) requests")
        count &+= added
        addedCount &+= added
        let byteCount = UInt32(clamping: byteCount)
        if used > 0, transactionReplies == 0 {
            let tail = (head &+ used &- 1) & mask
            // If its replies did not end an entry, the requests of a client that never pauses would all have the age of its first one.
            let isOpen: Bool = ring[tail].answered == 0 && ring[tail].left < .max / 2 && ring[tail].byteCount < Self.entryBytesMax
            if ring[tail].owner == owner, ring[tail].transactionReplies == 0, isOpen {
                ring[tail].left &+= UInt32(truncatingIfNeeded: added)
                ring[tail].byteCount &+= byteCount
                return
            }
        }
        if used > mask { grow() }
        (ring + ((head &+ used) & mask)).initialize(
            to: Entry(
                owner: owner, left: UInt32(truncatingIfNeeded: added), answered: 0, byteCount: byteCount, sentAt: UInt32(truncatingIfNeeded: now),
                transactionReplies: transactionReplies))
        used &+= 1
    }

    /// The key of the next reply's owner, 0 if none is awaited: cheap to compare for every reply.
    public var nextKey: UInt64 { used > 0 ? ring[head].owner.key : 0 }

    /// How many replies after the next one are known to have the same owner. None of them belongs to a transaction.
    var followingCount: Int { used > 0 ? Int(ring[head].left) &- 1 : 0 }

    /// Number of replies to the next request if it is a transaction of which none was passed on; otherwise 0.
    var nextTransactionReplies: Int { used > 0 && !ring[head].awaitsResult ? Int(ring[head].transactionReplies) : 0 }

    /// Notes that all replies to the next request have arrived but the last, which is read like any other.
    mutating func transactionHasRun() { if used > 0 { ring[head].awaitsResult = true } }

    /// Notes that the next reply is complete. Returns false if none was awaited.
    public mutating func completeFirst() -> Bool {
        guard used > 0 else { return false }
        ring[head].left &-= 1
        ring[head].answered &+= 1
        count &-= 1
        if ring[head].left == 0 { dropHead() }
        return true
    }

    private mutating func dropHead() {
        requests.consume(min(Int(ring[head].byteCount), requests.count), retainedBytesMax: Self.retainedBytesMax)
        head = (head &+ 1) & mask
        used &-= 1
    }

    /// The owner of the next reply; nil if none is awaited.
    public var next: Owner? { used > 0 ? ring[head].owner : nil }

    /// Returns whether all awaited replies are for `owner`.
    public func isOnly(_ owner: Owner) -> Bool {
        for index in 0..<used where ring[(head &+ index) & mask].owner != owner && ring[(head &+ index) & mask].owner != bystander { return false }
        return true
    }

    /// Returns the first request that waits behind those of the next reply's owner: whose it is, and when it was sent.
    ///
    /// - Parameter now: monotonic milliseconds.
    public func firstBehindNext(now: Int) -> (owner: Owner, sentAt: Int)? {
        for index in 0..<used {
            let entry = ring[(head &+ index) & mask]
            guard entry.owner != next, entry.owner != bystander, entry.owner != .nobody else { continue }
            return (entry.owner, now - Int(UInt32(truncatingIfNeeded: now) &- entry.sentAt))
        }
        return nil
    }

    /// Whether the next reply is the only one that its owner awaits.
    public var isNextAlone: Bool {
        guard used > 0, ring[head].left == 1 else { return false }
        let owner = ring[head].owner
        for index in 1..<max(1, used) where ring[(head &+ index) & mask].owner == owner { return false }
        return true
    }

    /// Returns the owner of the kept byte that is `byteCount` bytes before the end, and its age in milliseconds; nil if fewer are kept.
    public func sender(ofLast byteCount: Int, now: Int) -> (owner: Owner, waited: Int)? {
        var left: Int = byteCount
        for index in (0..<used).reversed() {
            let entry: Entry = ring[(head + index) & mask]
            left -= Int(entry.byteCount)
            if left <= 0 { return (entry.owner, Int(UInt32(truncatingIfNeeded: now) &- entry.sentAt)) }
        }
        return nil
    }

    /// Returns how many replies `owner` awaits. A transaction has one for each command.
    public func replyCount(of owner: Owner) -> Int {
        var count: Int = 0
        for index in 0..<used where ring[(head + index) & mask].owner == owner {
            let entry = ring[(head + index) & mask]
            count += entry.transactionReplies > 0 && !entry.awaitsResult ? Int(entry.transactionReplies) : Int(entry.left)
        }
        return count
    }

    public func awaits(_ owner: Owner) -> Bool {
        for index in 0..<used where ring[(head &+ index) & mask].owner == owner { return true }
        return false
    }

    /// Returns the kind of the command that is answered next; ``CommandKind/unknown`` if there is none. Meant for errors,
    /// which are few, because it may have to skip answered requests.
    public func nextKind(_ kinds: CommandKinds) -> CommandKind {
        guard used > 0 else { return .unknown }
        let (available, answered) = (Int(ring[head].byteCount), Int(ring[head].answered))
        return requests.withSpan { KeptRequest.kind(in: $0.extracting(0..<min(available, $0.count)), after: answered, kinds) }
    }

    /// Passes the first unanswered requests to `body`, as far as they are kept.
    public func forEachRequest(countMax: Int, _ body: (Owner, Span<UInt8>, RequestFrame) -> Void) {
        var (offset, left) = (0, countMax)
        requests.withSpan { span in
            for index in 0..<used where left > 0 {
                let entry = ring[(head + index) & mask]
                let end = min(offset + Int(entry.byteCount), span.count)
                var answered = Int(entry.answered)
                KeptRequest.forEachFrame(in: span.extracting(min(offset, end)..<end), countMax: answered + left) { request, frame in
                    answered -= 1
                    guard answered < 0 else { return }
                    left -= 1
                    body(entry.owner, request, frame)
                }
                offset = end
            }
        }
    }

    /// Removes and returns the requests of owners that have only reads in flight, in the order sent. The replies to them will be
    /// discarded.
    ///
    /// For a link that one command holds up while the server answers on others.
    ///
    /// - Parameters:
    ///   - ownersMax: limits it to the last ones, who would wait longest.
    ///   - isWanted: whether to do this for an owner.
    public mutating func handOverReads(
        _ kinds: CommandKinds, ownersMax: Int = .max, where isWanted: (Owner) -> Bool = { _ in true }
    ) -> [(owner: Owner, requests: [[UInt8]])] {
        var owners: [Owner] = []
        var otherCounts: [Owner: Int] = [:]
        for index in 0..<used {
            let entry = ring[(head + index) & mask]
            if otherCounts[entry.owner] == nil {
                owners.append(entry.owner)
            }
            // A transaction has more commands than it counts as, so it must never come down to 0.
            otherCounts[entry.owner, default: 0] += Int(entry.left) + Int(entry.transactionReplies)
        }
        forEachRequest(countMax: .max / 2) { owner, request, frame in
            let kind = Request(frame, in: request, kinds).kind
            if kind == .read || kind == .scan {
                otherCounts[owner]? -= 1
            }
        }
        let readers = owners.filter { $0 != .nobody && otherCounts[$0] == 0 && isWanted($0) }.suffix(ownersMax)
        var reads: [Owner: [[UInt8]]] = Dictionary(uniqueKeysWithValues: readers.map { ($0, []) })
        forEachRequest(countMax: .max / 2) { owner, request, _ in reads[owner]?.append([UInt8](request)) }
        for index in 0..<used where reads[ring[(head + index) & mask].owner] != nil {
            ring[(head + index) & mask].owner = .nobody
        }
        return readers.map { ($0, reads[$0] ?? []) }
    }

    /// Returns whether only reads are in flight, and `isThere` is false for all their owners.
    ///
    /// - Parameter dropsWrites: whether other requests than reads may be given up too.
    public func isAbandoned(_ kinds: CommandKinds, dropsWrites: Bool = false, _ isThere: (Owner) -> Bool) -> Bool {
        guard used > 0 else { return false }
        for index in 0..<used where isThere(ring[(head + index) & mask].owner) { return false }
        guard !dropsWrites else { return true }
        var offset = 0
        return requests.withSpan { span in
            for index in 0..<used {
                let entry = ring[(head + index) & mask]
                let end = min(offset + Int(entry.byteCount), span.count)
                let kept = KeptRequest.all(in: span.extracting(min(offset, end)..<end)).dropFirst(Int(entry.answered))
                guard kept.count == Int(entry.left), kept.allSatisfy({ KeptRequest.kind(of: $0.span, kinds) == .read }) else { return false }
                offset = end
            }
            return true
        }
    }

    // MARK: Returned requests

    /// Removes and returns the request that is answered next, and its owner. Returns nil if none is awaited.
    public mutating func takeFirst() -> (owner: Owner, request: [UInt8])? {
        guard used > 0 else { return nil }
        let owner = ring[head].owner
        dropAnswered()
        let request = takeRequest()
        ring[head].left &-= 1
        count &-= 1
        if ring[head].left == 0 { dropHead() }
        return (owner, request)
    }

    /// Returns whether a reply can be expected: whether all of the next request reached the kernel, given that the last
    /// `unsentBytes` did not.
    public mutating func expectsReply(unsentBytes: Int) -> Bool {
        guard used > 0 else { return false }
        dropAnswered()
        let available = min(Int(ring[head].byteCount), requests.count)
        let isTransaction = ring[head].transactionReplies > 0
        let length = isTransaction ? available : requests.withSpan { KeptRequest.firstLength(in: $0.extracting(0..<available)) }
        return requests.count - unsentBytes >= length
    }

    private mutating func dropAnswered() {
        while ring[head].answered > 0 {
            _ = takeRequest()
            ring[head].answered &-= 1
        }
    }

    /// Returns a copy of the unanswered requests of `owner`.
    public func requests(of owner: Owner) -> [UInt8] {
        var (own, start): ([UInt8], Int) = ([], 0)
        for index in 0..<used {
            let entry: Entry = ring[(head + index) & mask]
            let end: Int = start + Int(entry.byteCount)
            defer { start = end }
            guard entry.owner == owner else { continue }
            own += requests.withSpan { KeptRequest.all(in: $0.extracting(start..<end)) }.dropFirst(Int(entry.answered)).joined()
        }
        return own
    }

    /// Removes and returns the first kept request of the first entry.
    private mutating func takeRequest() -> [UInt8] {
        let request = requests.takeFirst(available: Int(ring[head].byteCount), isAll: ring[head].transactionReplies > 0)
        ring[head].byteCount &-= UInt32(truncatingIfNeeded: request.count)
        return request
    }

    /// Removes all requests, because the link is lost, and judges them. The last `unsentBytes` never reached the kernel. A
    /// request whose last byte is among them has not run, because Redis runs only complete requests.
    ///
    /// - Parameters:
    ///   - now: monotonic milliseconds.
    ///   - ageMax: the longest time in flight of a request that may run again, in milliseconds.
    ///   - judged: gets each request with its verdict.
    /// - Returns: the verdicts on each owner's requests, in the order sent.
    public mutating func removeAll(
        unsentBytes: Int, kinds: CommandKinds, now: Int = 0, ageMax: Int = .max, scriptsDeclareKeys: Bool = false,
        judged: (Owner, [UInt8], ReturnedRequest) -> Void = { _, _, _ in }
    ) -> [(owner: Owner, requests: [ReturnedRequest])] {
        var lost: [Lost] = takeAll(unsentBytes: unsentBytes, kinds: kinds, now: now, ageMax: ageMax)
        var later: [Owner: LaterWrites] = [:]
        for (index, each) in lost.enumerated().reversed() {
            lost[index].verdict = later[each.owner, default: LaterWrites(kinds, scriptsDeclareKeys: scriptsDeclareKeys)].revised(
                each.verdict, on: each.request)
        }
        var places: [Owner: Int] = [:]
        var all: [(owner: Owner, requests: [ReturnedRequest])] = []
        for (owner, request, verdict, replyCount) in lost {
            judged(owner, request, verdict)
            let returned: [ReturnedRequest] = replyCount > 1 ? ReturnedRequest.transaction(commandCount: replyCount, endingIn: verdict) : [verdict]
            if let place = places[owner] {
                all[place].requests += returned
            } else {
                places[owner] = all.count
                all.append((owner, returned))
            }
        }
        return all
    }

    /// A transaction that may have run counts as one request, with a reply for each of its commands.
    private typealias Lost = (owner: Owner, request: [UInt8], verdict: ReturnedRequest, replyCount: Int)

    /// Removes all requests, and judges each by itself.
    private mutating func takeAll(unsentBytes: Int, kinds: CommandKinds, now: Int, ageMax: Int) -> [Lost] {
        var handedOver = max(0, requests.count - unsentBytes)
        var lost: [Lost] = []
        while used > 0 {
            let before = requests.count
            let age = Int(UInt32(truncatingIfNeeded: now) &- ring[head].sentAt)
            let replyCount = Int(ring[head].transactionReplies)
            guard let (owner, request) = takeFirst() else { break }
            handedOver -= before - requests.count
            let wasHandedOver = handedOver >= 0
            if replyCount > 0, wasHandedOver {
                lost.append((owner, request, .unknown, replyCount))
            } else {
                let verdict = RecoveryPolicy.verdict(on: request, wasHandedOver: wasHandedOver, kinds: kinds, age: age, ageMax: ageMax)
                lost.append((owner, request, verdict, 1))
            }
        }
        requests.removeAll()
        return lost
    }

    @inline(never) private mutating func grow() {
        let larger = UnsafeMutablePointer<Entry>.allocate(capacity: 2 * (mask + 1))
        for index in 0..<used { (larger + index).initialize(to: ring[(head + index) & mask]) }
        ring.deallocate()
        mask = 2 * mask + 1
        ring = larger
        head = 0
    }
}
