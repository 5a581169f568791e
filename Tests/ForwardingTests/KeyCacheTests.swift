import Bytes
import Cache
import Forwarding
import RESP
import Testing

/// The cache of a process with one loop, before a server that answers at once.
struct LoneCache {
    let versions = KeyVersions()
    let watched: WatchedKeys?
    var cache: KeyCache

    init(bytesMax: Int = 1 << 20, isStrict: Bool = false) {
        let keys = CachedKeys(patterns: ["*"], commands: ["get"], bytesMax: bytesMax, valueBytesMax: 1 << 20, ageMax: 10, isStrict: isStrict)
        watched = WatchedKeys([keys])
        cache = KeyCache(keys, loopCount: 1, versions, seed: 7)
        cache.watched = watched
        versions.loopWatches(watched, insteadOf: nil)
    }

    mutating func ask(_ key: String, _ state: SessionState = SessionState(), now: Int = 0) -> KeyCache.Answer {
        let request = CommandWriter.encode("GET", key)
        let place = (request.count - 2 - key.utf8.count)..<(request.count - 2)
        return cache.readAgain(request.span, key: place, state, now: now) ?? cache.read(request.span, key: place, state, for: .nobody, now: now)
    }

    /// Returns the remembered reply; without one, the server answers `reply`.
    @discardableResult
    mutating func read(_ key: String, _ state: SessionState = SessionState(), now: Int = 0, else reply: String = ":1\r\n") -> String? {
        switch ask(key, state, now: now) {
        case .reply(let bytes, _): return String(decoding: bytes, as: UTF8.self)
        case .fetch(let number): _ = cache.fetched(number, Array(reply.utf8), expiresIn: .never, now: now)
        case .ask, .wait: break
        }
        return nil
    }

    mutating func change(_ key: String) { cache.reportedChange(of: Array(key.utf8).span) }
}

@Suite("Remembered replies") struct KeyCacheTests {
    @Test("each that is dropped is counted once, with its reason") func reasons() {
        // Each half of the memory has room for one reply.
        var lone = LoneCache(bytesMax: 600)
        lone.read("a")
        lone.change("a")
        for now in [1, 2, 20, 40] { lone.read("a", now: now) }
        for other in 2...5 { lone.read("\(other)", now: 40) }
        lone.cache.forgetAll()
        #expect(lone.cache.dropped == [1, 2, 3, 2])
    }

    @Test("a read is one miss however long it waits, and so is each read of a reply that is too long") func misses() {
        var lone = LoneCache()
        #expect([lone.ask("k"), lone.ask("k")] == [.fetch(1), .wait])
        #expect(lone.cache.missCount == 1)
        _ = lone.cache.fetched(1, nil, expiresIn: .never, now: 0)
        #expect([lone.ask("k"), lone.ask("k")] == [.ask, .ask])
        #expect(lone.cache.missCount == 3 && lone.cache.hitCount == 0)
    }

    @Test("each belongs to its user, database and protocol") func states() {
        var lone = LoneCache()
        let states = [SessionState(), SessionState(identity: 1), SessionState(database: 1), SessionState(protocolVersion: 3)]
        for (number, state) in states.enumerated() { #expect(lone.read("k", state, else: ":\(number)\r\n") == nil) }
        for (number, state) in states.enumerated() { #expect(lone.read("k", state) == ":\(number)\r\n") }
    }

    @Test("values that grow and shrink never mix, and stay within the memory", arguments: [2000, 65536, 1 << 20])
    func changingSizes(bytesMax: Int) {
        var lone = LoneCache(bytesMax: bytesMax)
        var (values, hits, mostBytes) = ([Int: String](), 0, 0)
        for step in 0..<10_000 {
            let key = step * step / 7 % (step.isMultiple(of: 2) ? 3 : 500)
            if values[key] == nil || step.isMultiple(of: 5) {
                values[key] = "+\(step)" + String(repeating: "x", count: step * 31 % (step.isMultiple(of: 65) ? 70_000 : 300)) + "\r\n"
                lone.change("\(key)")
            }
            if let reply = lone.read("\(key)", else: values[key] ?? "") {
                hits += 1
                #expect(reply == values[key])
            }
            mostBytes = max(mostBytes, lone.cache.byteCount)
        }
        #expect(hits > 500 && mostBytes <= bytesMax && mostBytes > bytesMax / 2, "\(hits) hits, \(mostBytes) bytes")
    }

    @Test("a key that changes all the time displaces no others, and many keys are all kept") func churn() {
        var lone = LoneCache(bytesMax: 2 << 20)
        for key in 0..<5000 { lone.read("k\(key)") }
        for step in 0..<3000 {
            lone.change("busy")
            lone.read("busy", else: "+" + String(repeating: "x", count: step) + "\r\n")
        }
        #expect((0..<5000).count { lone.read("k\($0)") == nil } <= 1)
    }

    @Test("nothing is remembered while another loop does not count the writes to it") func otherLoops() {
        let keys = CachedKeys(patterns: ["k"], commands: ["get"], bytesMax: 1 << 20, valueBytesMax: 100, ageMax: 10, isStrict: false)
        var lone = LoneCache()
        lone.cache = KeyCache(keys, loopCount: 2, lone.versions, seed: 7)
        lone.cache.watched = lone.watched
        #expect(lone.ask("k") == .ask)
        lone.versions.loopWatches(lone.watched, insteadOf: nil)
        #expect([lone.read("k"), lone.read("k")] == [nil, ":1\r\n"])
        lone.versions.loopWatches(nil, insteadOf: lone.watched)
        #expect(lone.ask("k") == .ask)
    }

    @Test(
        "a write makes it outdated with the reply that tells of it, and in strict mode also when it is sent",
        arguments: [(["PING", "DEL k", "PING"], [false, true, false]), (["MULTI", "DEL k", "EXEC"], [false, false, true])], [false, true])
    func writes(sent: (lines: [String], outdates: [Bool]), isStrict: Bool) throws {
        var (lone, writes) = (LoneCache(isStrict: isStrict), WritesOnTheWay())
        lone.read("k")
        let (requests, watched) = (sent.lines.flatMap { request($0) }, try #require(lone.watched))
        writes.sent(requests.span, count: 3, after: 1, watched, lone.versions)
        #expect((lone.read("k") == nil) == isStrict)
        for outdates in [false] + sent.outdates {
            writes.answered(1, lone.versions)
            #expect((lone.read("k") == nil) == outdates)
        }
        #expect(writes.isEmpty)
    }

    @Test("commands that change what Redis does not report are noticed by their counts") func unreported() {
        var changes = UnreportedChanges()
        func noticed(_ text: String) -> Bool { changes.hasHappened(by: Array(text.utf8).span) }
        func counts(info: Int, swap: Int) -> String {
            "=99\r\ntxt:#\r\ncmdstat_info:calls=\(info),usec=1\r\ncmdstat_swapdb:calls=\(swap),usec=1\r\n\r\n"
        }
        _ = noticed(counts(info: 1, swap: 1))
        let replies = [counts(info: 9, swap: 1), "-BUSY a script\r\n", counts(info: 10, swap: 2), counts(info: 0, swap: 2), "-NOPERM no\r\n"]
        #expect(replies.map(noticed) == [false, false, true, true, true])
        for _ in 0..<20 {
            #expect(changes.question == CommandWriter.encode("PING"))
            #expect(!noticed("+PONG\r\n"))
        }
        // What has happened while the server did not tell is unknown.
        #expect(changes.question != CommandWriter.encode("PING"))
        #expect(noticed(counts(info: 1, swap: 2)))
    }
}
