import Access
import Forwarding
import RESP
import TestSupport
import Testing

@testable import Fanout
@testable import Routing

func encoded(_ line: String) -> [UInt8] { CommandWriter.encode(line.split(separator: " ").map { Array($0.utf8) }) }

func route(_ prefix: String, to pool: Int, removes: Bool = false, tag: String = "", mirror: Int? = nil) -> KeyRoutes.Route {
    let mirrors = mirror.map { [KeyRoutes.Mirror(pool: $0, frequency: Dice.sides, excludesReads: false)] } ?? []
    return KeyRoutes.Route(prefix: Array(prefix.utf8), pool: pool, removesPrefix: removes, hashTag: Array(tag.utf8), mirrors: mirrors)
}

/// Pool 5 is a cluster of the masters 6 and 7.
func shardMap(_ routes: KeyRoutes.Route...) -> ShardMap {
    let cluster = ClusterMap(owners: (0..<HashSlot.count).map { $0 < 8192 ? 6 : 7 })
    return routes.isEmpty ? ShardMap(cluster, pool: 5) : ShardMap(RoutingRules(KeyRoutes(routes))) { $0 == 5 ? cluster : nil }
}

@Suite("Plans") struct PlanTests {
    private static let maps = [
        shardMap(), shardMap(route("", to: 1)), shardMap(route("", to: 1), route("1", to: 2)), shardMap(route("", to: 5, tag: "{t}")),
        shardMap(route("", to: 1), route("1", to: 5, removes: true)), shardMap(route("", to: 5), route("1", to: 2)),
    ]

    private func masters(of plan: Plan, _ map: ShardMap) -> Set<Int> {
        let key = Array("1".utf8)
        switch plan {
        case .slot(let slot): return [map.owner(of: slot) ?? -1]
        case .split, .acrossSlots: return [map.master(of: key.span) ?? -1]
        case .oneMaster, .anyMaster, .channelMaster, .scan: return [map.masters[0]]
        case .every(_, let pools): return Set(map.pools.filter { pools.contains($0.index) }.flatMap(\.masters))
        case .sweep(let slots): return Set(slots.compactMap(map.owner))
        case .refused: return []
        }
    }

    /// Returns the masters that get the command, and what the client is told.
    private func run(_ request: [UInt8], _ map: ShardMap, isQueued: Bool) -> (masters: Set<Int>, answers: String) {
        let links = RecordedLinks()
        let session = ClusterSession(links, links, map)
        var options = SubmitOptions()
        options.hasMoreInput = true
        for bytes in isQueued ? [encoded("MULTI"), request, encoded("EXEC")] : [request] {
            if let known = Request(in: bytes.span, .standard) { session.submit(bytes.span, known, options, now: 1) }
        }
        session.flush()
        if isQueued, let node = links.sent.keys.first {
            Array("+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n".utf8).withUnsafeBytes { session.received($0, ends: [5, 14, 23], from: node) }
            session.pump(now: 2)
        }
        return (Set(links.sent.keys), links.answers)
    }

    @Test("Every command reaches the masters of its plan, also inside MULTI, or aborts the transaction", arguments: maps.indices)
    func everyRow(index: Int) {
        let map = Self.maps[index]
        let table = CommandTable.standard
        var checkedCount = 0
        table.forEachRow { name, row in
            var words = name.split(separator: "|").map(String.init)
            words += Array(repeating: name == "scan" ? "0" : "1", count: max(0, abs(table[row].arity) - words.count))
            let bytes = encoded(words.joined(separator: " "))
            guard let request = Request(in: bytes.span, .standard), ![.multi, .exec, .discard, .watch, .waitsForReplicas].contains(request.kind)
            else { return }
            let expected = masters(of: Plan(bytes.span, request, map, map.commands), map)
            #expect(run(bytes, map, isQueued: false).masters == expected, "\(name)")
            let queued = run(bytes, map, isQueued: true)
            #expect(queued.masters == (queued.answers.contains("EXECABORT") ? [] : expected), "\(name) in MULTI")
            let requests = RequestRun()
            requests.set(request)
            if let shortcut = RunPlan(bytes.span, requests, .commands(1), map) { #expect([shortcut.master] == expected, "\(name) as a run") }
            checkedCount += 1
        }
        #expect(checkedCount > 300)
    }

    @Test("A pattern for the servers matches every key that the client's does", arguments: UInt64(1)...20)
    func patterns(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        func text(_ pieces: [String], _ count: ClosedRange<Int>) -> [UInt8] {
            (0..<random.number(count)).flatMap { _ in pieces[random.number(0...(pieces.count - 1))].utf8 }
        }
        let routes = KeyRoutes(
            ["", "a", "ab", "ba:"].map { route($0, to: random.number(1...2), removes: random.chance(50), tag: random.chance(40) ? "{[t}" : "") })
        for _ in 0..<1000 {
            let key = text(["a", "b", ":"], 1...4)
            let pattern = text(["a", "b", ":", "*", "*", "?", "[ab]", "\\a"], 1...4)
            guard GlobPattern.matches(pattern.span, key.span), let pool = routes.pool(of: key.span) else { continue }
            let sent = routes.serverPattern(for: pattern, in: pool)
            let name = routes.serverName(of: key.span)
            let matches = GlobPattern.matches(sent.span, name.span)
            #expect(matches && routes.pools(matching: pattern).contains(pool))
        }
    }
}
