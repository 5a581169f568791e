import Bytes
import RESP
import Sentinel
import Servers
import Testing

@testable import Leadership

/// A ``MasterChange`` with its group: a master, and three replicas that follow it.
private final class Change {
    var machine = MasterChange()
    var group = GroupState(now: 0)

    init(canLead: Bool = false) {
        group.master = master
        group.isServed = true
        group.hasAnsweringSentinel = true
        group.canLead = canLead
        group.earlyHoldMilliseconds = 4000
        sentinelReports { _ in }
    }

    func sentinelReports(_ change: (inout SentinelReport) -> Void) {
        var report = Witness(number: 0).testimony.report
        for index in report.replicas.indices {
            report.replicas[index].isLinkUp = true
            report.replicas[index].isIdentified = true
            report.replicas[index].offset = 100
        }
        change(&report)
        group.prospects.reported(report, by: SentinelID("s0"), askedAt: group.now)
        group.replicas.update(for: master.endpoint, by: group.prospects, isKnown: { _ in true }, now: group.now)
    }

    func ask(isForced: Bool = false) -> [MasterChange.Action] { machine.operatorAsked(toReplace: master, isForced: isForced, in: group) }

    func rescue() -> [MasterChange.Action] { machine.rescueAsked(toReplace: master.endpoint, by: replicas, in: group) }

    func sign(_ cause: FailoverCause) -> [MasterChange.Action] { machine.signSeen(cause, at: master.endpoint, in: group) }

    func wait(_ milliseconds: Int) -> [MasterChange.Action] {
        group.now += milliseconds
        return machine.timePassed(in: group)
    }

    func sentinelAnswers(_ error: String?) -> [MasterChange.Action] {
        machine.sentinelAnswered(refusal: error.map { ServerFailure(reply: $0) }, in: group)
    }

    func answers(_ number: Int, asMaster: Bool, offset: UInt64?, askedAt: Int? = nil) -> [MasterChange.Action] {
        let text = asMaster ? "role:master" : "role:slave\nmaster_link_status:up\nslave_repl_offset:\(offset ?? 0)"
        let role: ServerRole = asMaster ? .master(offset: offset, replicas: [:]) : .replica(of: master.endpoint)
        let reply = RoleReply(role, ServerInformation(.bulkString(Array(text.utf8))), askedAt: askedAt ?? group.now)
        return machine.serverAnswered(endpoint(number), reply, in: group)
    }

    /// Goes from `draining` to `comparing`.
    func pause() {
        _ = machine.inFlightCounted(0, in: group)
        _ = machine.writesPaused(in: group)
    }

    /// Returns what follows when the last replica has caught up.
    func catchUp() -> [MasterChange.Action] {
        pause()
        return answers(1, asMaster: true, offset: 100) + (2...4).flatMap { answers($0, asMaster: false, offset: 100) }
    }
}

private let replicas = (2...4).map(endpoint)
private let successor = MasterClaim(endpoint(2), epoch: 5)
private let restored = MasterChange.Action.finish(master.endpoint, demotingTo: nil)
private let demoted = MasterChange.Action.finish(master.endpoint, demotingTo: successor.endpoint)

private func failure(_ reason: String) -> [MasterChange.Action] { [restored, .releaseCommands, .answerOperator(.failed(reason))] }

@Suite("The steps of a change of master") struct MasterChangeTests {
    @Test("a planned failover drains, pauses, compares, asks a sentinel and demotes the master") func planned() {
        let change = Change()
        #expect(change.ask() == [.holdCommands(milliseconds: 6000)])
        #expect(change.machine.refusal(isForced: false, in: change.group) == FailoverOutcome.inProgress)
        #expect(change.wait(10) == [.countInFlight])
        #expect(change.machine.inFlightCounted(1, in: change.group) == [])
        #expect(change.machine.inFlightCounted(0, in: change.group) == [.pauseWrites(milliseconds: 6000)])
        #expect(change.machine.writesPaused(in: change.group) == [.askOffsets([master.endpoint] + replicas)])
        #expect(change.answers(1, asMaster: true, offset: 90, askedAt: 9) == [], "that offset is from before the pause")
        #expect(change.answers(1, asMaster: true, offset: 100) == [])
        #expect(change.answers(2, asMaster: false, offset: 100) + change.answers(3, asMaster: false, offset: 100) == [])
        #expect(change.answers(4, asMaster: false, offset: 90) == [])
        #expect(change.wait(10) == [.askOffsets([master.endpoint, endpoint(4)])])
        #expect(change.answers(4, asMaster: false, offset: 100) == [.askSentinel])
        #expect(change.sentinelAnswers(nil) == [.askRoles(replicas)])
        #expect(change.answers(3, asMaster: true, offset: 1) == [], "it was never seen as a replica")
        #expect(change.answers(2, asMaster: false, offset: 100) == [])
        #expect(change.wait(10) == [.askRoles(replicas)])
        #expect(change.answers(2, asMaster: true, offset: 100) == [demoted])
        #expect(change.machine.masterAdopted(successor, now: 40) == [.answerOperator(.switched(from: master, to: successor, milliseconds: 40))])
        #expect(change.machine.needsTime == false)
    }

    @Test("commands that stay in flight are cut off") func stuckCommands() {
        let change = Change()
        _ = change.ask()
        #expect(change.wait(501) == [.cutLinks, .countInFlight])
        #expect(change.machine.inFlightCounted(3, in: change.group) == [.pauseWrites(milliseconds: 6000)])
    }

    @Test("a replica that stays behind ends a planned failover, also a forced one") func laggingReplica() {
        let change = Change()
        _ = change.ask(isForced: true)
        change.pause()
        _ = change.answers(1, asMaster: true, offset: 100)
        #expect(change.wait(2001) == failure(FailoverOutcome.reason(lagging: endpoint(2))))
    }

    @Test("without the master's offset only a forced failover goes on", arguments: [false, true])
    func unknownOffset(isForced: Bool) {
        let change = Change()
        _ = change.ask(isForced: isForced)
        change.pause()
        let expected = isForced ? [.warnOfUnknownOffset, .askSentinel] : failure(FailoverOutcome.reason(noOffsetAt: master.endpoint))
        #expect(change.answers(1, asMaster: true, offset: nil) == expected)
    }

    @Test("if the master falls silent, its last reply counts") func silentMaster() {
        let change = Change()
        let acknowledged = Dictionary(uniqueKeysWithValues: replicas.map { ($0, UInt64(70)) })
        change.group.lastReply = RoleReply(.master(offset: 70, replicas: acknowledged), ServerInformation(), askedAt: 0)
        _ = change.ask()
        #expect(change.wait(2001) == [.askSentinel])
    }

    @Test("without a hold nothing is awaited, and a refusal ends the failover") func noHold() {
        let change = Change()
        change.group.earlyHoldMilliseconds = 0
        #expect(change.ask() == [.askSentinel])
        #expect(change.sentinelAnswers("NOPERM no") == failure("the sentinel refuses: NOPERM no"))
    }

    @Test("with the votes, the replicas catch up in the middle of the attempt") func plannedAndLed() {
        let change = Change(canLead: true)
        #expect(change.ask() == [.lead(.planned)])
        #expect(change.machine.writeStopRequested(in: change.group) == [.holdCommands(milliseconds: change.group.handoverMilliseconds ?? 0)])
        #expect(change.catchUp() == [.resumeLead(offset: 100)])
        #expect(change.machine.leadSucceeded(with: successor.endpoint) == [demoted])
        #expect(change.wait(30_000) == [.releaseCommands, .answerOperator(.failed("no other master within 30 s"))])
    }

    @Test("without the votes, a planned failover is left to a sentinel") func plannedAndNotLed() {
        let change = Change(canLead: true)
        _ = change.ask()
        _ = change.machine.leadFailed(in: change.group)
        #expect(change.catchUp() == [.askSentinel])
        #expect(change.machine.sentinelAborted() == failure(FailoverOutcome.aborted))
    }

    @Test("for a dead master, a sentinel is asked again for 12 s") func deadMaster() {
        let change = Change(canLead: true)
        change.group.isMasterSilent = true
        #expect(change.ask(isForced: true) == [.cancelLead, .askSentinel])
        #expect(change.sentinelAnswers("NOGOODSLAVE none") + change.wait(499) == [])
        #expect(change.wait(11_501) == [.askSentinel])
        #expect(change.sentinelAnswers("NOGOODSLAVE none") == failure(FailoverOutcome.reason(for: ServerFailure(reply: "NOGOODSLAVE none"))))
    }

    @Test("a replica that is too old is detached once") func oldReplicas() {
        let change = Change()
        change.group.isMasterSilent = true
        change.sentinelReports { report in for index in report.replicas.indices { report.replicas[index].linkDownMilliseconds = 60_000 } }
        #expect(change.ask(isForced: true) == [.cancelLead, .detach(endpoint(2)), .askSentinel])
        #expect(change.sentinelAnswers("NOGOODSLAVE none") + change.wait(500) == [.askSentinel])
        change.machine.detachmentRefused(by: endpoint(2))
        #expect(change.sentinelAnswers("NOGOODSLAVE none") + change.wait(500) == failure(FailoverOutcome.reason(undetached: endpoint(2))))
    }

    @Test("commands wait while the end of a process is acted on, and go on if the attempt fails") func processEnded() {
        let change = Change(canLead: true)
        #expect(change.sign(.processEnded) == [.holdCommands(milliseconds: FailoverLead.limitMilliseconds), .lead(.processEnded)])
        #expect(change.machine.leadFailed(in: change.group) == [restored, .releaseCommands])
        _ = change.sign(.processEnded)
        #expect(change.machine.leadSucceeded(with: successor.endpoint) == [restored])
    }

    @Test("a replica that is out of sync prevents a planned failover only if it could be promoted", arguments: [true, false])
    func backupReplica(mayBePromoted: Bool) {
        let change = Change()
        change.sentinelReports {
            $0.replicas[0].isLinkUp = false
            $0.replicas[0].mayBePromoted = mayBePromoted
        }
        #expect((change.machine.refusal(isForced: false, in: change.group) != nil) == mayBePromoted)
    }

    @Test("a master that shuts down is frozen first, if a replica could take over") func shutdown() {
        let change = Change(canLead: true)
        #expect(change.sign(.shutdown) == [.lead(.shutdown)])
        #expect(change.machine.writeStopRequested(in: change.group) == [.freezeWrites])
        #expect(change.machine.masterFrozen(at: 7) == [.resumeLead(offset: 7)])
        #expect(change.machine.masterAdopted(successor, now: 0) == [restored])
        change.group.replicas = ReplicaView()
        #expect(change.sign(.shutdown) == [])
    }

    @Test("a rescue takes over from a sign, and no sign from a rescue") func takeover() {
        let change = Change(canLead: true)
        _ = change.sign(.processEnded)
        #expect(change.rescue() == [.releaseCommands, .lead(.rescue(replicas))])
        #expect(change.rescue() + change.sign(.processEnded) == [])
        #expect(change.machine.leadSucceeded(with: successor.endpoint) == [demoted, .answerRescue(refusal: nil)])
    }

    @Test("a rescue asks one sentinel at a time, and ends 30 s after its last request") func rescue() {
        let change = Change(canLead: true)
        _ = change.rescue()
        #expect(change.machine.leadFailed(in: change.group) == [.askSentinel])
        #expect(change.rescue() == [])
        #expect(change.sentinelAnswers("INPROG yes") == [.answerRescue(refusal: ServerFailure(reply: "INPROG yes"))])
        change.group.canLead = false
        #expect(change.rescue() == [.askSentinel])
        #expect(change.sentinelAnswers(nil) == [.askRoles(replicas), .answerRescue(refusal: nil)])
        change.sentinelReports { $0.flags.append("failover_in_progress") }
        #expect(!change.rescue().contains(.askSentinel))
        #expect(change.wait(30_000) == [restored])
    }

    @Test("a rescue asks no sentinel that would choose a server without the writes, and keeps the master's data from such a one")
    func wrongSuccessor() {
        let change = Change()
        let actions = change.machine.rescueAsked(toReplace: master.endpoint, by: [endpoint(4)], in: change.group)
        #expect("\(actions)".contains("would promote a replica that lacks the writes"))
        #expect(change.machine.masterAdopted(master, now: 0) == [])
        #expect(change.machine.masterAdopted(successor, now: 0) == [restored])
    }

    @Test("the end of the watch answers the operator") func watchEnded() {
        let change = Change()
        _ = change.ask()
        #expect(change.machine.watchEnded() == failure("this master is no longer watched"))
    }
}
