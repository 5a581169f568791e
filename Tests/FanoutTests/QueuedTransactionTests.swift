import Forwarding
import Routing
import Testing

@testable import Fanout

@Suite("A queued transaction") struct QueuedTransactionTests {
    private func queue(_ lines: [String], _ map: ShardMap, splits: Bool = false) -> (QueuedTransaction, QueuedTransaction.Verdict?) {
        var transaction = QueuedTransaction(multi: encoded("MULTI"))
        let rules = QueuedTransaction.Rules(map: map, commands: map.commands, splits: { _ in splits })
        var verdict: QueuedTransaction.Verdict?
        for bytes in lines.map(encoded) {
            if let request = Request(in: bytes.span, .standard) { verdict = transaction.add(bytes.span, request, rules) }
        }
        return (transaction, verdict)
    }

    @Test("One pool takes commands about all of its keys", arguments: ["FLUSHDB", "DBSIZE", "SCAN 0", "KEYS *", "RANDOMKEY"])
    func onePool(line: String) {
        let (transaction, _) = queue([line, "SET k v"], shardMap(route("", to: 1, mirror: 2)))
        #expect(!transaction.isAborted)
        #expect(transaction.commands == encoded(line) + encoded("SET k v"))
    }

    @Test("It stays in one pool")
    func severalPools() {
        let map = shardMap(route("", to: 1), route("b:", to: 2))
        #expect(queue(["GET a", "GET b:1"], map, splits: true).1 == .refused(ClusterReply.crossRoute))
        #expect(queue(["KEYS *"], map).1 == .refused(ClusterReply.poolsInMulti))
        #expect(queue(["GET b:1", "KEYS b:*"], map).1 == .queued(.slot(ShardMap.slot(inPool: 2))))
        #expect(queue(["GET"], map).1 == .doubtful(.anywhere))
    }

    @Test("The servers' names decide the slots")
    func slots() {
        #expect(!queue(["GET a", "GET b"], shardMap(route("", to: 5, tag: "{t}"))).0.isAborted)
        #expect(queue(["GET a", "GET b"], shardMap(route("", to: 5))).1 == .refused(ClusterReply.crossSlot))
        #expect(queue(["GET a", "GET b"], shardMap(route("", to: 5)), splits: true).0.isSplit)
    }
}
