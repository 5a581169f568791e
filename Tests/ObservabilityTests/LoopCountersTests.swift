import Observability
import Testing

@Suite("Loop counters") struct LoopCountersTests {
    /// Returns every number in the counters by field name, including those in arrays and pools.
    private func numbers(_ counters: Any) -> [String: Int] {
        var found: [String: Int] = [:]
        for child in Mirror(reflecting: counters).children {
            let name = child.label ?? ""
            if let number = child.value as? Int {
                found[name] = number
            } else if let list = child.value as? [Int] {
                for (index, number) in list.enumerated() { found["\(name)[\(index)]"] = number }
            } else if let table = child.value as? [AnyHashable: Int] {
                for (key, number) in table { found["\(name)[\(key)]"] = number }
            } else if let fronts = child.value as? FrontCounts {
                for front in Front.allCases { found["\(name)[\(front)]"] = fronts[front] }
            } else if let pools = child.value as? [PoolCounters] {
                for (index, pool) in pools.enumerated() { for (field, number) in numbers(pool) { found["\(name)[\(index)].\(field)"] = number } }
            } else if let durations = child.value as? DurationCounts {
                found["\(name).sum"] = durations.sumMicroseconds
                found["\(name).count"] = durations.count
            } else {
                Issue.record("\(name) is neither a number nor a list of numbers")
            }
        }
        return found
    }

    /// Counters with a different value in every field.
    private var filled: LoopCounters {
        var counters = LoopCounters()
        counters.connections[.resp] = 1
        counters.connections[.http] = 2
        counters.connectionsTotal[.resp] = 3
        counters.connectionsTotal[.http] = 4
        counters.commands = 5
        counters.bytesFromClients = 6
        counters.bytesToClients = 7
        counters.authenticationFailures = 14
        counters.protocolErrors = 15
        counters.surplusReplies = 151
        counters.countClose(.resp, reason: "killed")
        counters.countClose(.http, reason: "requested")
        counters.outputLimitDisconnects = 24
        for hundreds in 0...5 { for format in LoopCounters.HTTPFormat.allCases { counters.countResponse(status: 100 * hundreds, format) } }
        counters.httpLatencies.record(38)
        counters.memoryEvictions = 44
        counters.memoryRefusals = 45
        counters.handshakesFailed[.resp] = 22
        counters.handshakesFailed[.http] = 23
        counters.http2Connections = 47
        counters.http2ConnectionsTotal = 48
        counters.http2Streams = 49
        counters.clientBufferBytes = 30
        counters.httpForbidden = 32
        counters.httpMisdirected = 33
        counters.countHTTPCommands(34)
        counters.turns.record(36)
        counters.pools = [pool, pool]
        return counters
    }

    /// Counters of a pool with a different value in every field.
    private var pool: PoolCounters {
        var pool = PoolCounters()
        pool.cacheCount = 50
        pool.clients = 51
        pool.clientsWaiting = 52
        pool.clientsHeld = 53
        pool.refusedNoMaster = 55
        pool.unknownOutcomes = 56
        pool.requestsRunAgain = 57
        pool.scansRestarted = 58
        pool.readOnlyReplies = 59
        pool.blockingPops = 86
        pool.links = 60
        pool.linksShared = 61
        pool.linksIdle = 62
        pool.linksSettling = 63
        pool.linksOpened = 64
        pool.linksPrepared = 80
        pool.linksFailed = 65
        pool.linksFenced = 66
        pool.linksUnclean = 67
        pool.mirrored = 74
        pool.mirrorDropped = 75
        pool.mirrorErrors = 76
        pool.mirrorCompared = 77
        pool.mirrorDiffering = 78
        pool.hitsByFault = [0: 79]
        pool.keysByRoute = [[]: 85]
        pool.cacheHits = 81
        pool.cacheMisses = 82
        pool.cacheOutdated = 83
        pool.cacheDrops = [0: 85]
        pool.cacheBytes = 84
        pool.linkBufferBytes = 68
        pool.commandsByClass = [69, 70]
        pool.errorsByClass = [71, 72]
        pool.latencies.record(73)
        return pool
    }

    @Test("adding sums up every field")
    func add() {
        let before = numbers(filled)
        #expect(before.count == 140)
        // A field that this test does not fill could be missing from the sum without being noticed.
        #expect(before.values.allSatisfy { $0 > 0 }, "not filled: \(before.filter { $0.value == 0 }.keys)")
        var sum = filled
        sum.add(filled)
        sum.add(LoopCounters())
        for (name, number) in numbers(sum) { #expect(number == 2 * (before[name] ?? 0), "\(name)") }
    }

    @Test("responses are counted by the first digit of their status", arguments: [(100, 1), (200, 2), (204, 2), (304, 3), (404, 4), (599, 5)])
    func responses(status: Int, index: Int) {
        var counters = LoopCounters()
        counters.countResponse(status: status, .text)
        for hundreds in 0...5 {
            for format in LoopCounters.HTTPFormat.allCases {
                #expect(counters.httpResponses(hundreds: hundreds, format) == (hundreds == index && format == .text ? 1 : 0))
            }
        }
    }

    @Test("refusals by the gateway are counted separately from those by Redis")
    func refusals() {
        var counters = LoopCounters()
        counters.countResponse(status: 403, .json)
        #expect(counters.httpForbidden == 0)
        counters.countResponse(status: 403, .own)
        counters.countResponse(status: 421, .own)
        #expect(counters.httpForbidden == 1)
        #expect(counters.httpMisdirected == 1)
    }

    @Test("an invalid status is not counted and does not cause a trap", arguments: [600, 999, -100, -1000, Int.max, Int.min])
    func odd(status: Int) {
        var counters = LoopCounters()
        counters.countResponse(status: status, .json)
        #expect(counters == LoopCounters())
    }
}
