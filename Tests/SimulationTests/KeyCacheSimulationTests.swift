import Bytes
import Forwarding
import RESP
import TestSupport
import Testing

/// Two loops that remember what one server has replied, clients of theirs and of others that write, and reports of changes that are late or
/// lost. All writes are numbered, and the value of a key is the number of its last write.
private struct CacheWorld {
    private struct Stored {
        var number = 0
        var expiresAt = Int.max
    }

    private enum Event {
        /// The server runs a read of a loop, or a write.
        case runRead(loop: Int, fetch: Int, key: Int)
        case runWrite(key: Int, isOurs: Bool, lifetime: Int?)
        case readReply(loop: Int, fetch: Int, reply: [UInt8], KeyCache.Expiry)
        case writeReply(key: Int, number: Int)
        case report(loop: Int, link: Int, key: Int, number: Int)
        case listenAgain(loop: Int)
    }

    private struct Loop {
        var cache: KeyCache
        /// The number of the link for reports, and whether it stands.
        var link = 0
        var isInformed = true
        /// When the last report on its way arrives: reports keep their order.
        var lastReportAt = 0
        var reported = [Int](repeating: 0, count: CacheWorld.keyCount)
        /// What each waiting client may not get anything older than.
        var waiting: [RequestLedger.Owner: (key: Int, oldest: Int)] = [:]
    }

    private static let keyCount = 3
    private let versions = KeyVersions()
    private let keys = CachedKeys(patterns: ["k*"], commands: ["get"], bytesMax: 4000, valueBytesMax: 100, ageMax: 400, isStrict: false)
    private var generator: SeededGenerator
    private var now = 1000
    private var events = EventQueue<Event>()
    private var server = [Stored](repeating: Stored(), count: keyCount)
    private var writeCount = 0
    /// The last answered write of our own clients, and the last time that the key has ceased to exist, by key.
    private var answered = [Int](repeating: 0, count: keyCount)
    private var gone = [Int](repeating: 0, count: keyCount)
    private var expiries: [Int: Int] = [:]
    private var loops: [Loop]
    private var clientCount: UInt32 = 0
    private(set) var hits = 0
    private(set) var violation: String?

    init(seed: UInt64) {
        generator = SeededGenerator(seed: seed)
        let (keys, versions) = (keys, versions)
        loops = (0..<2).map { _ in Loop(cache: KeyCache(keys, share: 2, versions)) }
    }

    mutating func run(steps: Int) {
        for _ in 0..<steps where violation == nil {
            switch generator.number(0...9) {
            case 0...4: read()
            case 5, 6: write()
            case 7: if generator.chance(20) { loseLink() }
            default: break
            }
            let until = now + generator.number(0...8)
            while let (time, event) = events.take() {
                guard time <= until else {
                    events.put(event, at: time)
                    break
                }
                now = max(now, time)
                handle(event)
            }
            now = max(now, until)
        }
    }

    private func request(_ key: Int) -> [UInt8] { CommandWriter.encode("GET", "k\(key)") }

    private mutating func read() {
        let (loop, key) = (generator.number(0...1), generator.number(0...(Self.keyCount - 1)))
        guard loops[loop].isInformed else { return }
        clientCount += 1
        read(RequestLedger.Owner(slot: clientCount, generation: 1), key, loop, oldest: max(answered[key], loops[loop].reported[key]))
    }

    private mutating func read(_ client: RequestLedger.Owner, _ key: Int, _ loop: Int, oldest: Int) {
        let request = request(key)
        guard let frame = RequestScanner.wholeRequest(request.span, limits: RESPLimits()), let place = keys.key(of: request.span, frame) else {
            return
        }
        let again = loops[loop].cache.readAgain(request.span, SessionState(), now: now).map { KeyCache.Answer.reply($0, age: $1) }
        switch again ?? loops[loop].cache.read(request.span, key: place, SessionState(), for: client, now: now) {
        case .reply(let reply, _):
            hits += 1
            check(reply, key, oldest: oldest)
        case .ask: break
        case .wait: loops[loop].waiting[client] = (key, oldest)
        case .fetch(let fetch):
            loops[loop].waiting[client] = (key, oldest)
            events.put(.runRead(loop: loop, fetch: fetch, key: key), at: now + generator.number(1...10))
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
        let lifetime = generator.chance(30) ? generator.number(1...60) : nil
        events.put(
            .runWrite(key: generator.number(0...(Self.keyCount - 1)), isOurs: generator.chance(50), lifetime: lifetime),
            at: now + generator.number(1...10))
    }

    private mutating func loseLink() {
        let loop = generator.number(0...1)
        guard loops[loop].isInformed else { return }
        loops[loop].isInformed = false
        loops[loop].link += 1
        loops[loop].cache.forgetAll()
        events.put(.listenAgain(loop: loop), at: now + generator.number(1...30))
    }

    private mutating func expire(_ key: Int) {
        guard server[key].expiresAt <= now else { return }
        writeCount += 1
        gone[key] = writeCount
        server[key] = Stored()
    }

    private mutating func handle(_ event: Event) {
        switch event {
        case .runRead(let loop, let fetch, let key):
            expire(key)
            let stored = server[key]
            let text = "\(stored.number)"
            let reply = Array((stored.number == 0 ? "$-1\r\n" : "$\(text.utf8.count)\r\n\(text)\r\n").utf8)
            let expiry: KeyCache.Expiry =
                stored.number == 0 ? .gone : stored.expiresAt == .max ? .never : .milliseconds(stored.expiresAt - now)
            events.put(.readReply(loop: loop, fetch: fetch, reply: reply, expiry), at: now + generator.number(1...10))
        case .runWrite(let key, let isOurs, let lifetime):
            writeCount += 1
            server[key] = Stored(number: writeCount, expiresAt: lifetime.map { now + $0 } ?? .max)
            if let lifetime { expiries[writeCount] = now + lifetime }
            for loop in loops.indices where loops[loop].isInformed {
                loops[loop].lastReportAt = max(loops[loop].lastReportAt, now + generator.number(1...25))
                events.put(.report(loop: loop, link: loops[loop].link, key: key, number: writeCount), at: loops[loop].lastReportAt)
            }
            if isOurs { events.put(.writeReply(key: key, number: writeCount), at: now + generator.number(1...10)) }
        case .readReply(let loop, let fetch, let reply, let expiry): readReply(loop, fetch, reply, expiry)
        case .writeReply(let key, let number):
            versions.changed(keys.touched(by: CommandWriter.encode("SET", "k\(key)", "\(number)").span))
            answered[key] = max(answered[key], number)
        case .report(let loop, let link, let key, let number):
            guard loops[loop].link == link else { return }
            loops[loop].cache.reportedChange(of: Array("k\(key)".utf8).span)
            loops[loop].reported[key] = max(loops[loop].reported[key], number)
        case .listenAgain(let loop):
            loops[loop].cache.forgetAll()
            loops[loop].isInformed = true
        }
    }

    private mutating func readReply(_ loop: Int, _ fetch: Int, _ reply: [UInt8], _ expiry: KeyCache.Expiry) {
        guard let fetched = loops[loop].cache.fetched(fetch, reply, expiresIn: expiry, now: now) else { return }
        for client in fetched.clients {
            guard let (key, oldest) = loops[loop].waiting.removeValue(forKey: client) else { continue }
            loops[loop].cache.hand(fetched, to: client)
            // An expired value is no lie: the client has asked before.
            let expiries = expiries
            self.expiries = [:]
            read(client, key, loop, oldest: oldest)
            self.expiries = expiries
            loops[loop].cache.handedOver()
        }
    }
}

@Suite("Replies from memory, simulated") struct KeyCacheSimulationTests {
    @Test("nothing is older than an answered write of ours, a reported change or its time to live")
    func nothingIsOutdated() {
        var hits = 0
        for seed in 0..<2000 as Range<UInt64> {
            var world = CacheWorld(seed: seed)
            world.run(steps: 300)
            hits += world.hits
            if let violation = world.violation {
                Issue.record("seed \(seed): \(violation)")
                return
            }
        }
        #expect(hits > 100_000)
    }
}
