import Testing

@testable import Fanout
@testable import Routing

@Suite("Which server answers a read") struct ReadServersTests {
    private static let connected = [
        ReadServers.Replica(node: 1, isConnected: true, coveredUntil: 100), ReadServers.Replica(node: 2, isConnected: true, coveredUntil: 100),
    ]

    /// The servers that many new clients get.
    private func answering(
        _ policy: ReadServers.Policy, _ replicas: [ReadServers.Replica] = connected, hasMaster: Bool = true, dead: Set<Int> = []
    ) -> [ReadServers.Choice: Int] {
        let servers = ReadServers(policy, isConsistent: true, replicas: replicas)
        var counts: [ReadServers.Choice: Int] = [:]
        for turn in 0..<60 {
            var history = ReadServers.History()
            let first = servers.choose(&history, turn: turn, now: 200, isMasterServing: hasMaster) { !dead.contains($0) }
            let second = servers.choose(&history, turn: turn + 1, now: 201, isMasterServing: hasMaster) { !dead.contains($0) }
            #expect(first == second || first == .nobody || (policy == .replica && dead.count == 2), "a client keeps its server")
            counts[first, default: 0] += 1
        }
        return counts
    }

    @Test("with any, the master is in a zone like the replicas") func zoneOfMaster() {
        func answering(isMasterNear: Bool, nearReplica: Int?) -> Set<ReadServers.Choice> {
            let replicas = [1, 2].map { ReadServers.Replica(node: $0, isConnected: true, coveredUntil: 100, isNear: $0 == nearReplica) }
            var servers = ReadServers(.any, isConsistent: true, replicas: replicas)
            servers.isMasterNear = isMasterNear
            return Set(
                (0..<6).map { turn in
                    var history = ReadServers.History()
                    return servers.choose(&history, turn: turn, now: 200, isMasterServing: true) { _ in true }
                })
        }
        #expect(answering(isMasterNear: true, nearReplica: nil) == [.master])
        #expect(answering(isMasterNear: true, nearReplica: 1) == [.master, .replica(1)])
        #expect(answering(isMasterNear: false, nearReplica: 1) == [.replica(1)])
        #expect(answering(isMasterNear: false, nearReplica: nil) == [.master, .replica(1), .replica(2)])
    }

    @Test("each policy spreads clients evenly over its servers")
    func evenly() {
        #expect(answering(.master) == [.master: 60])
        #expect(answering(.preferMaster) == [.master: 60])
        #expect(answering(.replica) == [.replica(1): 30, .replica(2): 30])
        #expect(answering(.preferReplica) == [.replica(1): 30, .replica(2): 30])
        #expect(answering(.any) == [.replica(1): 20, .replica(2): 20, .master: 20])
    }

    @Test("a replica whose links fail is left, and only the policy replica has no other way out")
    func dead() {
        #expect(answering(.preferReplica, dead: [1]) == [.replica(2): 60])
        #expect(answering(.preferReplica, dead: [1, 2]) == [.master: 60])
        #expect(answering(.replica, []) == [.nobody: 60])
        #expect(answering(.replica, dead: [1, 2]).keys.allSatisfy { $0 != .master && $0 != .nobody }, "links may just have been cut")
    }

    @Test("without a master, replicas that are cut off answer, and one that still follows is preferred to them")
    func withoutMaster() {
        let cutOff = Self.connected.map { ReadServers.Replica(node: $0.node, isConnected: false, coveredUntil: $0.coveredUntil) }
        #expect(answering(.preferMaster, cutOff, hasMaster: false).keys.contains(.master) == false)
        #expect(answering(.preferReplica, cutOff, hasMaster: false) == [.replica(1): 30, .replica(2): 30])
        #expect(answering(.replica, [cutOff[0], Self.connected[1]]) == [.replica(2): 60])
    }

    @Test("while the master answers, a replica that does not follow it is not asked, as it may be empty")
    func cutOff() {
        let cutOff = [ReadServers.Replica(node: 1, isConnected: false, coveredUntil: 100)]
        #expect(answering(.preferReplica, cutOff) == [.master: 60])
        #expect(answering(.any, cutOff) == [.master: 60])
        #expect(answering(.replica, cutOff) == [.replica(1): 60], "better than no answer")
    }

    @Test("a near replica is preferred while it answers")
    func near() {
        let far = ReadServers.Replica(node: 3, isConnected: true, coveredUntil: 100, isNear: false)
        #expect(answering(.preferReplica, [far, Self.connected[0]]) == [.replica(1): 60])
        #expect(answering(.preferReplica, [far, Self.connected[0]], dead: [1]) == [.replica(3): 60])
    }

    @Test("after a write, the master answers until the client's replica has it")
    func ownWrites() {
        var history = ReadServers.History()
        let choose = { (history: inout ReadServers.History, covered: Int, isConsistent: Bool) in
            ReadServers(.preferReplica, isConsistent: isConsistent, replicas: [.init(node: 1, isConnected: true, coveredUntil: covered)])
                .choose(&history, turn: 0, now: 500, isMasterServing: true) { _ in true }
        }
        #expect(choose(&history, 100, true) == .replica(1))
        history.wroteAt = 150
        #expect(choose(&history, 100, true) == .master)
        #expect(choose(&history, 150, true) == .master, "the master may have been asked before the write, in the same millisecond")
        #expect(choose(&history, 100, false) == .replica(1))
        #expect(choose(&history, 151, true) == .replica(1))
    }

    @Test("a client whose replica is lost does not get an older one")
    func monotonic() {
        var history = ReadServers.History()
        let servers = { (covered: Int) in
            ReadServers(
                .preferReplica, isConsistent: true,
                replicas: [.init(node: 1, isConnected: true, coveredUntil: 400), .init(node: 2, isConnected: true, coveredUntil: covered)])
        }
        #expect(servers(100).choose(&history, turn: 0, now: 500, isMasterServing: true) { _ in true } == .replica(1))
        #expect(servers(450).choose(&history, turn: 0, now: 500, isMasterServing: true) { $0 != 1 } == .master)
        #expect(servers(501).choose(&history, turn: 0, now: 600, isMasterServing: true) { $0 != 1 } == .replica(2))
    }
}
