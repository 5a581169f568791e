import RESP
import Sentinel
import Testing

@testable import Leadership

@Suite("The steps of a failover that Mastergate leads") struct FailoverLeadTests {
    private final class Instance {
        var lead = FailoverLead(random: 0)
        var scene = Scene()
        var now = 0

        func begin(_ cause: FailoverCause = .processEnded) -> String {
            if cause != .processEnded { scene.probe = .unasked }
            return lead.began(cause, at: position, isCluster: false, now: now).summary
        }

        func examine() -> String { lead.examined(scene.evidence, now: now).summary }
        func stopWrites(at offset: UInt64?) -> String { lead.writesStopped(at: offset, now: now).summary }
        func changeRoles(_ areObeyed: Bool = true) -> String { lead.rolesChanged(areObeyed: areObeyed, now: now).summary }

        func vote(of number: Int, in epoch: UInt64 = 5, before: Int = 4, after: Int = 5) -> String? {
            lead.voteAnswered(by: SentinelID("s\(number)"), in: epoch, [voteReply(before), voteReply(after)], now: now)?.summary
        }

        /// Returns the action after the last vote.
        func win() -> String? {
            #expect(examine() == "vote s0 in 5")
            #expect(vote(of: 0) == "vote s1 s2 in 5")
            return vote(of: 2)
        }
    }

    private let instance = Instance()

    @Test("after a crash: votes, a second look, the roles, the hello") func crash() {
        instance.scene.replicas += [replica(4, offset: 99), replica(5, offset: 98)]
        #expect(instance.begin() == "examine everybody")
        #expect(instance.win() == "examine servers")
        #expect(instance.vote(of: 1) == nil)
        // Only laggards follow at once, and with `parallel-syncs 1` only one.
        #expect(instance.examine() == "promote 10.0.1.2 10.0.1.4")
        #expect(instance.changeRoles() == "announce 10.0.1.2:6379 (epoch 5)")
    }

    @Test("a planned failover stops the writes after the votes, and waits for the last one") func planned() {
        _ = instance.begin(.planned)
        #expect(instance.win() == "stop writes")
        #expect(instance.stopWrites(at: 101) == "examine servers")
        #expect(instance.examine() == "examine everybody")
        #expect(instance.lead.obstacle?.kind == .replicasBehind)
    }

    @Test("a master that shuts down is paused first, and keeps its replicas until the successor has obeyed") func shutdown() {
        #expect(instance.begin(.shutdown) == "stop writes")
        #expect(instance.stopWrites(at: 100) == "examine everybody")
        #expect(instance.win() == "examine servers")
        #expect(instance.examine() == "promote 10.0.1.2")
        _ = instance.begin(.shutdown)
        #expect(instance.stopWrites(at: nil) == "leave command_refused")
    }

    @Test("the sentinels lead if writes need a replica that is away", arguments: [FailoverCause.processEnded, .shutdown, .planned], [1, 2])
    func absentReplica(cause: FailoverCause, replicaCountForWrites: Int) {
        for isLoading in [false, true] {
            let instance = Instance()
            instance.scene.replicaCountForWrites = replicaCountForWrites
            if isLoading {
                instance.scene.replicas.append(replica(4))
                instance.scene.replicas[2].isLoading = true
            } else {
                instance.scene.silent = [endpoint(4)]
                instance.scene.sentinels = (0..<3).map { Witness(number: $0, missed: [4]) }
            }
            if instance.begin(cause) == "stop writes" {
                _ = instance.stopWrites(at: 100)
            }
            let isLed = instance.examine() == "vote s0 in 5"
            #expect(isLed == (cause == .planned || replicaCountForWrites == 1))
            #expect(instance.lead.obstacle?.kind == (isLed ? nil : .replicaSilent))
        }
    }

    @Test("a rescue chooses among the servers that have the writes") func rescue() {
        instance.scene.replicas = [replica(2, offset: 900, history: "stale"), replica(3)]
        _ = instance.begin(.rescue([endpoint(3)]))
        _ = instance.win()
        #expect(instance.examine() == "promote 10.0.1.3")
    }

    @Test("nothing follows from votes that have expired", arguments: [false, true]) func lease(isPromoted: Bool) {
        _ = instance.begin()
        _ = instance.win()
        if isPromoted { _ = instance.examine() }
        instance.now = VoteLedger.leaseMilliseconds
        #expect((isPromoted ? instance.changeRoles() : instance.examine()) == "examine everybody")
    }

    @Test("the sentinels hear of no successor that a replica has not followed") func disobeyed() {
        _ = instance.begin()
        _ = instance.win()
        _ = instance.examine()
        #expect(instance.changeRoles(false) == "examine everybody")
    }

    @Test("whoever loses at the first sentinel asks no other, and waits for the winner's lease") func rival() {
        _ = instance.begin()
        _ = instance.examine()
        #expect(instance.vote(of: 0, before: 5) == "examine everybody")
        instance.now = VoteLedger.leaseMilliseconds
        #expect(instance.examine() == "examine everybody")
        instance.now += 200
        #expect(instance.examine() == "vote s0 in 6")
    }

    @Test("votes from long ago delay nothing", arguments: [false, true]) func oldVotes(areKnown: Bool) {
        instance.scene.sentinels[1].vote = voteReply(7)
        if areKnown { instance.lead.sentinelsTestified(instance.scene.panel, now: -5000) }
        _ = instance.begin()
        #expect(instance.examine() == (areKnown ? "vote s0 in 8" : "examine everybody"))
    }

    @Test("an epoch that other masters have used up is passed over") func raisedEpoch() {
        instance.lead.epochHeard(20)
        _ = instance.begin()
        #expect(instance.examine() == "vote s0 in 21")
        #expect(instance.vote(of: 0, in: 21, after: 4) == "examine everybody")
        #expect(instance.examine() == "vote s0 in 22")
    }

    @Test("an epoch that no group reaches is not passed on to the sentinels") func forgedEpoch() {
        instance.lead.epochHeard(20)
        instance.lead.epochHeard(.max)
        _ = instance.begin()
        #expect(instance.examine() == "vote s0 in 21")
    }

    @Test("a master that is back is not replaced, and is served when nobody else has votes", arguments: [false, true])
    func masterIsBack(hasRival: Bool) {
        _ = instance.begin()
        _ = instance.win()
        instance.scene.probe = .answers
        #expect(instance.examine() == "examine deciders")
        instance.scene.sentinels[0].vote = voteReply(hasRival ? 6 : 5)
        #expect(instance.examine() == (hasRival ? "examine deciders" : "leave master_reached"))
        instance.now = VoteLedger.leaseMilliseconds + 200
        if hasRival { #expect(instance.examine() == "leave master_reached") }
    }

    @Test("an obstacle ends a planned attempt at once, and one after a crash in 3 s") func givingUp() {
        instance.scene.sentinels.removeLast(2)
        _ = instance.begin()
        instance.now = 2999
        #expect(instance.examine() == "examine everybody")
        instance.now = 3000
        #expect(instance.examine() == "leave no_majority")
        _ = instance.begin(.planned)
        #expect(instance.examine() == "leave no_majority")
    }

    @Test("a hello comes from a peer that the sentinel knows, and a vote goes to the sentinel itself") func words() {
        let sentinel = Witness(number: 0).testimony
        let hello = "10.0.2.1,26379,s1,5,mymaster,10.0.1.2,6379,5"
        #expect(sentinel.announcement(of: MasterClaim(endpoint(2), epoch: 5)) == ["PUBLISH", "__sentinel__:hello", hello])
        #expect(sentinel.voteRequest(in: 5).map { $0.suffix(4).joined(separator: " ") } == ["10.0.1.1 6379 0 s0", "10.0.1.1 6379 5 s0"])
    }

    @Test("an answer that no step awaits ends the attempt with a reason") func unawaitedAnswer() {
        #expect([instance.examine(), instance.stopWrites(at: 100), instance.changeRoles()] == Array(repeating: "leave too_slow", count: 3))
    }
}
