import Bytes
import Durability
import Testing

@Suite("The rescue of confirmed writes") struct MasterRescueTests {
    /// Has confirmed offset 100 of the stream `a`, at the time 0.
    private final class Instance {
        let other = Endpoint(host: "other", port: 1)
        var rescue = MasterRescue()

        init() { rescue.streamAdvanced(to: 100, of: "a", now: 0) }

        func meets(
            _ id: String, from former: (String, UInt64)?, at now: Int = 0, _ change: (inout LossProof.Master) -> Void = { _ in }
        ) -> MasterRescue.Action {
            var master = LossProof.Master(ReplicationHistory.Sample())
            master.sample.id = id
            master.sample.former = former
            change(&master)
            return rescue.masterReported(master, servers: [other], limitMilliseconds: 20_000, now: now)
        }

        /// Returns whether a server with that offset is to be promoted.
        func prefers(_ offset: UInt64, _ change: (inout LossProof.Server) -> Void = { _ in }) -> Bool {
            var server = LossProof.Server(ReplicationHistory.Sample())
            server.sample.id = "a"
            server.sample.offset = offset
            server.sample.hasKeys = true
            change(&server)
            rescue.serverAnswered(other, .told(server))
            return rescue.holders == [other]
        }
    }

    @Test("a master with the confirmed offset is served, also after failovers that were missed") func whole() {
        #expect(Instance().meets("b", from: ("a", 100)) == .serve)
        #expect(Instance().meets("c", from: ("b", 500)) == .serve)
    }

    @Test("a copy of a stale master is stale, whatever its offset") func copy() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 90)) == .hold)
        #expect(instance.meets("c", from: ("b", 500)) == .hold)
        #expect(instance.prefers(91) && !instance.prefers(90))
    }

    @Test("a master is replaced only by a server that is known to have more") func successor() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 50)) == .hold)
        #expect(instance.prefers(51) && !instance.prefers(50))
        #expect(instance.meets("b", from: ("a", 50)) == .giveUp("no replica that can take over has the former data"))
    }

    @Test("a snapshot of an unknown stream is outdated only if the replica continues that stream") func olderStream() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("z", 20)) == .hold)
        #expect(instance.prefers(100) { $0.sample.former = ("z", 30) })
        #expect(!instance.prefers(100) { $0.sample.former = ("y", 30) })
        #expect(instance.meets("b", from: ("z", 20)) == .serve)
    }

    @Test("a master without an offset waits only for its markers and for the servers that answer") func noOffset() {
        let instance = Instance()
        #expect(instance.meets("b", from: nil) == .hold && !instance.prefers(100))
        #expect(instance.meets("b", from: nil) { $0.awaitsMarkers = true } == .hold)
        instance.rescue.serverAnswered(instance.other, .silent)
        #expect(instance.meets("b", from: nil) == .serve)
    }

    @Test("markers show who has come further") func markers() {
        func replaces(_ own: [String: Int], by theirs: [String: Int], at offset: UInt64 = 100, hasReplica: Bool = false) -> Bool {
            let instance = Instance()
            _ = instance.meets("b", from: nil) {
                $0.markers = MarkerTimes(own)
                $0.hasReplica = hasReplica
            }
            return instance.prefers(offset) { $0.markers = MarkerTimes(theirs) }
        }
        #expect(replaces(["x": 4], by: ["x": 6]))
        #expect(replaces(["x": 1 << 20 - 2], by: ["x": 2]), "the counter wraps around")
        #expect(!replaces(["x": 4], by: ["x": 4]))
        #expect(!replaces(["x": 6], by: ["x": 4, "y": 2]))
        #expect(replaces(["x": 4], by: ["x": 4, "y": 2]))
        #expect(!replaces(["x": 4], by: ["x": 4, "y": 2], at: 99), "the replica may have missed the removal")
        #expect(!replaces(["x": 4], by: ["x": 4, "y": 2], hasReplica: true), "another instance may have removed it")
        #expect(!replaces(["x": 4], by: ["y": 2]))
    }

    @Test("an empty master yields to any replica with keys, unless its append-only file may have emptied it") func empty() {
        let instance = Instance()
        #expect(instance.meets("b", from: nil) { $0.sample.hasStartedEmpty = true } == .hold)
        #expect(instance.prefers(1) && !instance.prefers(100) { $0.sample.hasKeys = false })
        let logging = Instance()
        _ = logging.meets("b", from: nil) {
            $0.sample.hasStartedEmpty = true
            $0.hasAppendOnlyFile = true
        }
        #expect(logging.prefers(100) && !logging.prefers(99))
    }

    @Test("nothing replaces a master while it loads") func loading() {
        let instance = Instance()
        #expect(instance.meets("b", from: nil) { $0.isLoading = true } == .hold)
        #expect(!instance.prefers(100))
    }

    @Test("a new instance believes only replicas that have lost the master's former process") func orphans() {
        var sample = ReplicationHistory.Sample()
        let servers = (0..<5).map { Endpoint(host: "replica", port: $0) }
        var master = LossProof.Master(sample)
        var search = OrphanSearch(master, uptimeSeconds: 10, servers: Set(servers), now: 0)
        for (server, linkDownSeconds) in zip(servers, [500, 10, 5, -1, nil]) {
            #expect(search?.isOver(now: 0) == false)
            sample.offset += 100
            search?.serverReported(server, sample, linkDownSeconds: linkDownSeconds)
        }
        #expect(search?.isOver(now: 0) == true && search?.best?.offset == 200)
        #expect(OrphanSearch(master, uptimeSeconds: 61, servers: [], now: 0) == nil)
        master.hasReplica = true
        #expect(OrphanSearch(master, uptimeSeconds: 1, servers: [], now: 0) == nil)
    }

    @Test("a rescue ends in time") func bound() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 50)) == .hold && instance.prefers(100))
        #expect(instance.meets("b", from: ("a", 50), at: 19_999) == .hold)
        instance.rescue.failoverRefused("NOGOODSLAVE", isFinal: false)
        #expect(instance.meets("b", from: ("a", 50), at: 20_000) == .giveUp("it was not replaced in time: NOGOODSLAVE"))
    }

    @Test("an instance with an old position replaces no master that may have writes of its own") func oldPosition() {
        let late = Instance().meets("b", from: ("a", 50), at: 60_000) { $0.writableSince = 54_000 }
        #expect(late == .giveUp("it may have been in use for more than 5 s, and a replacement would discard those writes"))
        #expect(Instance().meets("b", from: ("a", 50), at: 60_000) { $0.writableSince = 56_000 } == .hold)
        #expect(Instance().meets("b", from: ("a", 50), at: 60_000) { $0.writableSince = nil } == .hold)
    }

    @Test("a replica is no sign of use while the master is fenced", arguments: [false, true]) func fencedMaster(isFenced: Bool) {
        let instance = Instance()
        let actions = [1000, 4000, 7000].map { now in
            instance.meets("b", from: ("a", 50), at: now) {
                $0.writableSince = 0
                $0.hasReplica = true
                $0.isFenced = isFenced
            }
        }
        #expect((actions.last == .hold) == isFenced)
    }

    @Test("a server that was promoted twice shows its writes by the stream in between") func twoPromotions() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 100)) == .serve)
        #expect(instance.meets("d", from: ("a", 50)) == .hold)
        #expect(instance.prefers(300) { ($0.sample.id, $0.sample.former) = ("c", ("b", 200)) })
        #expect(!instance.prefers(300) { ($0.sample.id, $0.sample.former) = ("c", ("b", 50)) })
    }

    @Test("a server that tells no offset has no proof") func hiddenOffset() {
        let instance = Instance()
        _ = instance.meets("b", from: nil) { $0.keepsOffset = true }
        #expect(instance.prefers(1) && !instance.prefers(0))
    }

    @Test("a proof by the uptime outlasts its rounding") func roundedUptime() {
        let instance = Instance()
        #expect(instance.meets("b", from: nil) { $0.ranBesidePredecessor = true } == .hold && instance.prefers(100))
        #expect(instance.meets("b", from: nil) == .hold && instance.prefers(100))
    }

    @Test("an instance does not undo the rescue of another") func severalInstances() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 50)) == .hold && instance.prefers(100))
        #expect(instance.meets("c", from: ("a", 100)) == .serve)
        #expect(instance.meets("b", from: ("a", 50)) == .giveUp("the last replacement was undone"))
    }

    @Test("a backup is served if a replica has the operator's permit") func restore() {
        let instance = Instance()
        #expect(instance.meets("b", from: ("a", 50)) == .hold)
        instance.rescue.serverAnswered(instance.other, .allowsRestore)
        #expect(!instance.prefers(100))
        #expect(instance.meets("b", from: ("a", 50)) == .acceptBackup)
    }
}
