import Bytes
import Cache
import Forwarding
import RESP
import TestSupport
import Testing

/// Two loops that remember what one server has replied, clients of theirs and of others that write, reports of changes that are late or
/// lost, and failovers and reloads that reach the loops one after the other. All writes are numbered, and the value of a key is the number of
/// its last write.
private struct CacheWorld {
    private struct Stored {
        var number = 0
        var expiresAt = Int.max
    }

    private enum Event {
        /// The server runs a read of a loop's cache, or a write: of a loop's client if it has a link.
        case runRead(loop: Int, cache: Int, fetch: Int, key: Int)
        case runWrite(key: Int, by: (loop: Int, link: Int)?, lifetime: Int?)
        case readReply(loop: Int, cache: Int, fetch: Int, reply: [UInt8], KeyCache.Expiry)
        case writeReply(loop: Int, link: Int, key: Int, number: Int)
        case report(loop: Int, link: Int, key: Int, number: Int)
        case listenAgain(loop: Int, link: Int)
        case reload(loop: Int, patterns: [String])
        case fence(loop: Int)
        case promote
    }

    private struct Loop {
        var cache: KeyCache?
        var cacheNumber = 0
        var watched: WatchedKeys?
        /// The number of the link for reports, and whether it stands.
        var link = 0
        var isInformed = false
        var isFenced = false
        /// The shared link: its number, and the writes on it.
        var sharedLink = 0
        var writes = WritesOnTheWay()
        var inFlight = 0
        /// When the last of each kind on its way arrives: they keep their order.
        var last = (report: 0, write: 0, writeReply: 0, reload: 0)
        var reported = [Int](repeating: 0, count: CacheWorld.keyCount)
        /// What each waiting client may not get anything older than.
        var waiting: [RequestLedger.Owner: (key: Int, oldest: Int)] = [:]
    }

    private static let keyCount = 3
    private let versions: KeyVersions
    private var generator: SeededGenerator
    private var now = 1000
    private var events = EventQueue<Event>()
    private var server = [Stored](repeating: Stored(), count: keyCount)
    private var writeCount = 0
    /// The last answered write of our own clients, and the last time that the key has ceased to exist, by key.
    private var answered = [Int](repeating: 0, count: keyCount)
    private var gone = [Int](repeating: 0, count: keyCount)
    private var expiries: [Int: Int] = [:]
    private var loops = [Loop(), Loop()]
    private var clientCount: UInt32 = 0
    private var isFailingOver = false
    private(set) var seen = (hits: 0, failovers: 0, reloads: 0)
    private(set) var violation: String?

    init(seed: UInt64, _ versions: KeyVersions) { (generator, self.versions) = (SeededGenerator(seed: seed), versions) }

    mutating func run(steps: Int) {
        reload(["k*"])
        defer { for loop in loops.indices { apply([], at: loop) } }
        for _ in 0..<steps where violation == nil {
            switch generator.number(0...9) {
            case 0...4: read()
            case 5, 6: write()
            case 7: if generator.chance(15) { loseLink(generator.number(0...1)) }
            case 8: if generator.chance(8) { reload([[], ["k0"], ["k*"], ["k*"], ["k*"]][generator.number(0...4)]) }
            default: if generator.chance(4) { failOver() }
            }
            let until = now + generator.number(0...8)
            while let (time, event) = events.take(until: until) {
                now = max(now, time)
                handle(event)
            }
            now = max(now, until)
        }
    }

    /// Returns a time after `last`, up to `delayMax` from now.
    private mutating func time(after last: Int, delayMax: Int) -> Int { max(last, now + generator.number(1...delayMax)) }

    private func request(_ key: Int) -> [UInt8] { CommandWriter.encode("GET", "k\(key)") }

    private mutating func read() {
        let (loop, key) = (generator.number(0...1), generator.number(0...(Self.keyCount - 1)))
        guard loops[loop].isInformed else { return }
        clientCount += 1
        read(RequestLedger.Owner(slot: clientCount, generation: 1), key, loop, oldest: max(answered[key], loops[loop].reported[key]))
    }

    private mutating func read(_ client: RequestLedger.Owner, _ key: Int, _ loop: Int, oldest: Int) {
        let request = request(key)
        guard loops[loop].isInformed, let frame = RequestScanner.wholeRequest(request.span, limits: RESPLimits()),
            let place = loops[loop].cache?.keys.key(of: request.span, frame)
        else { return }
        let again = loops[loop].cache?.readAgain(request.span, key: place, SessionState(), now: now)
        switch again ?? loops[loop].cache?.read(request.span, key: place, SessionState(), for: client, now: now) {
        case .reply(let reply, _):
            seen.hits += 1
            check(Array(reply), key, oldest: oldest)
        case .ask, nil: break
        case .wait: loops[loop].waiting[client] = (key, oldest)
        case .fetch(let fetch):
            loops[loop].waiting[client] = (key, oldest)
            events.put(.runRead(loop: loop, cache: loops[loop].cacheNumber, fetch: fetch, key: key), at: now + generator.number(1...10))
        }
    }

    private mutating func check(_ reply: [UInt8], _ key: Int, oldest: Int) {
        var reader = ReplyReader()
        guard let text = reader.nextBulkString(in: reply.span), let number = Int(String(decoding: reply[text], as: UTF8.self)) else {
            if gone[key] < oldest { violation = "k\(key) is said to be gone since \(gone[key]), but was written by \(oldest)" }
            return
        }
        if number < oldest { violation = "k\(key) is \(number), but \(oldest) was known" }
        if let expiry = expiries[number], now >= expiry + 1 { violation = "k\(key) is \(number), which has expired" }
    }

    private mutating func write() {
        let (key, loop) = (generator.number(0...(Self.keyCount - 1)), generator.number(0...1))
        let lifetime = generator.chance(30) ? generator.number(1...60) : nil
        guard generator.chance(50), !loops[loop].isFenced else {
            return events.put(.runWrite(key: key, by: nil, lifetime: lifetime), at: now + generator.number(1...10))
        }
        if let watched = loops[loop].watched {
            let before = loops[loop].inFlight
            loops[loop].writes.sent(CommandWriter.encode("SET", "k\(key)", "v").span, count: 1, after: before, watched, versions)
        }
        loops[loop].inFlight += 1
        loops[loop].last.write = time(after: loops[loop].last.write, delayMax: 40)
        events.put(.runWrite(key: key, by: (loop, loops[loop].sharedLink), lifetime: lifetime), at: loops[loop].last.write)
    }

    private mutating func loseLink(_ loop: Int) {
        loops[loop].isInformed = false
        loops[loop].link += 1
        loops[loop].cache?.forgetAll()
        events.put(.listenAgain(loop: loop, link: loops[loop].link), at: now + generator.number(1...20))
    }

    private mutating func reload(_ patterns: [String]) {
        for loop in loops.indices {
            loops[loop].last.reload = time(after: loops[loop].last.reload, delayMax: 80)
            events.put(.reload(loop: loop, patterns: patterns), at: loops[loop].last.reload)
        }
    }

    private mutating func apply(_ patterns: [String], at loop: Int) {
        let keys = CachedKeys(patterns: patterns, commands: ["get"], bytesMax: 1600, valueBytesMax: 100, ageMax: 400, isStrict: false)
        guard loops[loop].cache?.keys != keys else { return }
        let watched = WatchedKeys(patterns.isEmpty ? [] : [keys])
        versions.loopWatches(watched, insteadOf: loops[loop].watched)
        loops[loop].cache = patterns.isEmpty ? nil : KeyCache(keys, loopCount: loops.count, versions, seed: generator.next())
        loops[loop].cache?.watched = watched
        let inFlight = loops[loop].inFlight
        loops[loop].writes.overlooked(inFlight)
        loops[loop].watched = watched
        loops[loop].cacheNumber += 1
        loseLink(loop)
    }

    private mutating func failOver() {
        guard !isFailingOver else { return }
        isFailingOver = true
        for loop in loops.indices { events.put(.fence(loop: loop), at: now + generator.number(1...10)) }
        events.put(.promote, at: now + generator.number(11...30))
    }

    /// The next master has other values, and reports none of them.
    private mutating func promote() {
        (isFailingOver, seen.failovers) = (false, seen.failovers + 1)
        for key in server.indices {
            writeCount += 1
            (server[key], answered[key]) = (Stored(number: writeCount), writeCount)
        }
        for loop in loops.indices {
            loops[loop].isFenced = false
            events.put(.listenAgain(loop: loop, link: loops[loop].link), at: now + generator.number(1...5))
        }
    }

    private mutating func expire(_ key: Int) {
        guard server[key].expiresAt <= now else { return }
        writeCount += 1
        gone[key] = writeCount
        server[key] = Stored()
    }

    private mutating func handle(_ event: Event) {
        switch event {
        case .runRead(let loop, let cache, let fetch, let key):
            expire(key)
            let stored = server[key]
            let text = "\(stored.number)"
            let reply = Array((stored.number == 0 ? "$-1\r\n" : "$\(text.utf8.count)\r\n\(text)\r\n").utf8)
            let expiry: KeyCache.Expiry =
                stored.number == 0 ? .gone : stored.expiresAt == .max ? .never : .milliseconds(stored.expiresAt - now)
            events.put(.readReply(loop: loop, cache: cache, fetch: fetch, reply: reply, expiry), at: now + generator.number(1...10))
        case .runWrite(let key, let sender, let lifetime): runWrite(key, by: sender, lifetime: lifetime)
        case .readReply(let loop, let cache, let fetch, let reply, let expiry):
            if loops[loop].cacheNumber == cache { readReply(loop, fetch, reply, expiry) }
        case .writeReply(let loop, let link, let key, let number):
            guard loops[loop].sharedLink == link else { return }
            loops[loop].inFlight -= 1
            if !loops[loop].writes.isEmpty { loops[loop].writes.answered(1, versions) }
            answered[key] = max(answered[key], number)
        case .report(let loop, let link, let key, let number):
            guard loops[loop].link == link else { return }
            loops[loop].cache?.reportedChange(of: Array("k\(key)".utf8).span)
            loops[loop].reported[key] = max(loops[loop].reported[key], number)
        case .listenAgain(let loop, let link):
            guard loops[loop].link == link, !loops[loop].isFenced, !loops[loop].isInformed else { return }
            // What was written while the link was lost must be seen from now on.
            (loops[loop].isInformed, loops[loop].reported) = (true, server.map(\.number))
        case .reload(let loop, let patterns):
            seen.reloads += 1
            apply(patterns, at: loop)
        case .fence(let loop):
            (loops[loop].isFenced, loops[loop].inFlight) = (true, 0)
            loops[loop].sharedLink += 1
            loops[loop].writes.lost(versions)
            loseLink(loop)
        case .promote: promote()
        }
    }

    private mutating func runWrite(_ key: Int, by sender: (loop: Int, link: Int)?, lifetime: Int?) {
        writeCount += 1
        server[key] = Stored(number: writeCount, expiresAt: lifetime.map { now + $0 } ?? .max)
        if let lifetime { expiries[writeCount] = now + lifetime }
        for loop in loops.indices where loops[loop].isInformed {
            loops[loop].last.report = time(after: loops[loop].last.report, delayMax: 25)
            events.put(.report(loop: loop, link: loops[loop].link, key: key, number: writeCount), at: loops[loop].last.report)
        }
        guard let (loop, link) = sender else { return }
        loops[loop].last.writeReply = time(after: loops[loop].last.writeReply, delayMax: 10)
        events.put(.writeReply(loop: loop, link: link, key: key, number: writeCount), at: loops[loop].last.writeReply)
    }

    private mutating func readReply(_ loop: Int, _ fetch: Int, _ reply: [UInt8], _ expiry: KeyCache.Expiry) {
        guard let fetched = loops[loop].cache?.fetched(fetch, reply, expiresIn: expiry, now: now) else { return }
        for client in fetched.clients {
            guard let (key, oldest) = loops[loop].waiting.removeValue(forKey: client) else { continue }
            loops[loop].cache?.hand(fetched, to: client)
            // An expired value is no lie: the client has asked before.
            let expiries = expiries
            self.expiries = [:]
            read(client, key, loop, oldest: oldest)
            self.expiries = expiries
            loops[loop].cache?.handedOver()
        }
    }
}

@Suite("Replies from memory, simulated") struct KeyCacheSimulationTests {
    @Test("nothing is older than an answered write of ours, a reported change, a lost link, a failover or its time to live")
    func nothingIsOutdated() {
        let versions = KeyVersions()
        var (hits, failovers, reloads) = (0, 0, 0)
        for seed in 0..<UInt64(Soak.share(of: 2000)) {
            var world = CacheWorld(seed: seed, versions)
            world.run(steps: 300)
            (hits, failovers, reloads) = (hits + world.seen.hits, failovers + world.seen.failovers, reloads + world.seen.reloads)
            if let violation = world.violation {
                Issue.record("seed \(seed): \(violation)")
                return
            }
        }
        #expect(
            hits > Soak.share(of: 100_000) && failovers > Soak.share(of: 1000) && reloads > Soak.share(of: 10_000),
            "\(hits) hits, \(failovers) failovers, \(reloads) reloads")
    }
}
