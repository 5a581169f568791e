import Bytes
import Durability
import Testing

@Suite("The rescue of confirmed writes") struct MasterRescueTests {
    /// Has confirmed offset 100 of the stream `a`, at the time 0.
    private final class Instance {
        private let other = Endpoint(host: "other", port: 1)
        private var rescue = MasterRescue()

        init() { rescue.streamAdvanced(to: 100, of: "a", isReplicated: true, now: 0) }

        func meets(_ id: String, from former: (String, UInt64)?, hasReplica: Bool = false, at now: Int = 0) -> MasterRescue.Action {
            var sample = ReplicationHistory.Sample()
            sample.id = id
            sample.former = former
            let master = MasterRescue.Master(sample, isLoading: false, hasReplica: hasReplica)
            return rescue.masterReported(master, servers: [other], limitMilliseconds: 20_000, now: now)
        }

        /// Returns whether a server with that offset is to be promoted.
        func prefers(_ offset: UInt64) -> Bool {
            var sample = ReplicationHistory.Sample()
            sample.id = "a"
            sample.offset = offset
            rescue.serverReported(other, sample)
            return rescue.holders == [other]
        }
    }

    @Test("a master with the confirmed offset is served, also after failovers that were missed") func whole() {
        #expect(Instance().meets("b", from: ("a", 100)) == .serve)
        #expect(Instance().meets("c", from: ("b", 500)) == .serve)
    }

    @Test("a copy of a stale master is stale, whatever its offset") func copy() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 99)) == .hold)
        #expect(instance.meets("c", from: ("b", 500)) == .hold)
    }

    @Test("a master is replaced only by a server that is known to have more") func successor() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 50)) == .hold)
        #expect(instance.prefers(51) && !instance.prefers(50))
        #expect(instance.meets("b", from: ("a", 50)) == .giveUp("no replica that can take over has the former data"))
        let afterAppendOnlyFile = Instance()
        #expect(afterAppendOnlyFile.meets("b", from: nil) == .hold)
        #expect(afterAppendOnlyFile.prefers(100) && !afterAppendOnlyFile.prefers(99))
    }

    @Test("a new instance believes only replicas that have lost the master's former process") func orphans() {
        var sample = ReplicationHistory.Sample()
        let servers = (0..<5).map { Endpoint(host: "replica", port: $0) }
        let master = MasterRescue.Master(sample, isLoading: false, hasReplica: false)
        var search = OrphanSearch(master, uptimeSeconds: 10, servers: Set(servers), now: 0)
        for (server, linkDownSeconds) in zip(servers, [500, 10, 5, -1, nil]) {
            #expect(search?.isOver(now: 0) == false)
            sample.offset += 100
            search?.serverReported(server, sample, linkDownSeconds: linkDownSeconds)
        }
        #expect(search?.isOver(now: 0) == true && search?.best?.offset == 200)
        #expect(OrphanSearch(master, uptimeSeconds: 61, servers: [], now: 0) == nil)
        #expect(OrphanSearch(MasterRescue.Master(sample, isLoading: false, hasReplica: true), uptimeSeconds: 1, servers: [], now: 0) == nil)
    }

    @Test("a rescue ends in time") func bound() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 50)) == .hold && instance.prefers(100))
        #expect(instance.meets("b", from: ("a", 50), at: 19_999) == .hold)
        #expect(instance.meets("b", from: ("a", 50), at: 20_000) == .giveUp("it was not replaced in time"))
    }

    @Test("an instance undoes neither a master that may be in use, nor the rescue of another") func severalInstances() {
        let late = Instance().meets("b", from: ("a", 50), hasReplica: true, at: 60_000)
        #expect(late == .giveUp("it has a replica, so it may have confirmed writes of its own"))
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 50)) == .hold && instance.prefers(100))
        #expect(instance.meets("c", from: ("a", 100)) == .serve)
        #expect(instance.meets("b", from: ("a", 50)) == .giveUp("the last replacement was undone"))
    }
}
