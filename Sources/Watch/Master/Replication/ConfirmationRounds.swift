import Bytes
import Durability
import EventLoop
import RESP
import Servers

/// The rounds that confirm writes at one master, for all loops. Each sends:
///
///     (the markers of lost links) · a write · ROLE, for the master's offset · WAIT · ROLE, for the replicas' offsets
///
/// Only the offsets count. The write and the WAIT make the master ask its replicas at once. While no reply waits, a round sends only
/// one ROLE, so that an idle proxy changes no data.
final class ConfirmationRounds {
    struct Asked {
        let request: ConfirmationRequest
        let loop: Int
        let pool: Int
        let at: Int
        /// The offset that the replicas must reach; nil until a round has begun for it.
        var goal: UInt64?
        /// The expiry time of its marker.
        var time: Int?
        /// Whether the master could not read the marker in this round, and will be able to later.
        var isPostponed = false

        /// Tells its loop that the round is confirmed, or that the marker expires at `time`.
        func answer(time: Int?, through events: any WatchEvents) {
            switch request {
            case .round(let ticket, let generation): events.tell(loop: loop, .confirmed(ticket: ticket, generation: generation), ofPool: pool)
            case .settle(let ticket, _, _, _): events.tell(loop: loop, .settled(ticket: ticket, time: time), ofPool: pool)
            case .acknowledged, .markerRefused: break
            }
        }
    }

    private static let waitMilliseconds = 100
    /// How often refused rights are tried again, so that a grant ends their report.
    private static let retrialMilliseconds = 2000
    private static let askedMax = 1 << 16

    private unowned let context: WatchContext
    let roster: ReplicaRoster
    /// In the order of their arrival. The first `takenCount` belong to the round in flight, or to earlier ones.
    private(set) var asked: [Asked] = []
    private var takenCount = 0
    private var goal: UInt64?
    private var offsets: MasterOffsets?
    /// The timeout of the WAIT in flight; nil if the round has none.
    private var waitLimit: Int?
    private let name = "watch:" + String(Chance.number(), radix: 36)
    private var prompt = AcknowledgementPrompt()
    /// Whether the commands that confirm writes have been sent to this master, so that missing rights are known.
    private var hasRehearsed = false
    /// Whether the master's reply to ROLE has no offsets in the form that Redis gives.
    private(set) var isRoleUnreadable = false
    /// What the master has last refused for good, by command.
    private(set) var refusals: [String: String] = [:]
    private var triedAt = 0
    private(set) var isMaster = false

    init(_ context: WatchContext) {
        self.context = context
        roster = ReplicaRoster(context)
    }

    private var now: Int { context.loop.nowMilliseconds }
    private var needsReplica: Bool { context.settings.redis.writes.refusesWithoutReplica }

    /// How long until the next round, in milliseconds.
    var pauseMilliseconds: Int {
        if asked.count > takenCount { return 0 }
        // If the master has not waited, it would be asked without a break.
        if !asked.isEmpty { return areReplicasAsked && isMaster && asked.contains { $0.goal != nil } ? 1 : 20 }
        if roster.census.isAwaitingAnswers { return 20 }
        return roster.inStep.areCalm(now: now) || cannotConfirm ? Pace.slow : Pace.information
    }

    /// When the WAIT in flight is over, if that is before an idle master looks at its timeouts.
    var shortWaitMilliseconds: Int? { waitLimit.flatMap { $0 < Self.waitMilliseconds ? $0 : nil } }

    /// Whether no reply waits for the round in flight.
    var isIdle: Bool { takenCount == 0 }

    private var areReplicasAsked: Bool { waitLimit != nil && refusals["WAIT"] == nil }
    /// A write that this master lacks cannot be sent again before a hold ends. By then a server that has it may be the master, and stay it.
    private var verdictsWait: Bool { !context.settings.redis.replacesEmptyMaster && !context.routes.holds.isEmpty }
    private var cannotConfirm: Bool { refusals["ROLE"] != nil || isRoleUnreadable }

    func add(_ more: [Asked]) {
        asked += more.prefix(max(0, Self.askedMax - asked.count)).map { Asked(request: $0.request, loop: $0.loop, pool: $0.pool, at: $0.at) }
    }

    /// Begins anew, on another connection. Returns what has not been answered.
    func takeAsked() -> [Asked] {
        (takenCount, isMaster) = (0, false)
        return exchange(&asked, with: [])
    }

    func forgetReplicas() {
        roster.forgetReplicas()
        prompt = AcknowledgementPrompt()
        hasRehearsed = false
    }

    /// Returns the commands of the next round.
    ///
    /// - Parameter isSameProcess: whether a link of that generation was to the present server; nil if that is not known.
    func script(markerTag: String?, isSameProcess: (Asked, UInt64) -> Bool?) -> ScriptedQuestions.Script {
        (takenCount, goal, offsets) = (asked.count, nil, nil)
        waitLimit = nil
        let isRetrial = !refusals.isEmpty && now - triedAt >= Self.retrialMilliseconds
        var script: ScriptedQuestions.Script = isRetrial ? trial(markerTag: markerTag) : []
        for (index, one) in asked.enumerated() where one.goal == nil {
            guard case .settle(_, let marker, let linkID, let generation) = one.request, let isSame = isSameProcess(one, generation) else { continue }
            // What the lost link has sent could still run here.
            if isSame, linkID == nil { continue }
            script += reading(marker, for: index, killing: isSame ? linkID : nil)
        }
        let rehearses = !hasRehearsed && roster.inStep.count > 0 || isRetrial && refusals["SET"] != nil
        if !asked.isEmpty || rehearses { script += askingReplicas(markerTag: markerTag) }
        script.append(ScriptedQuestions.line("ROLE") { [unowned self] in roleAnswered($0) })
        return isRetrial || refusals.isEmpty ? script : script.filter { !awaitsRetrial($0.command[0].uppercased()) }
    }

    private func askingReplicas(markerTag: String?) -> ScriptedQuestions.Script {
        guard roster.inStep.count > 0 else { return [] }
        hasRehearsed = true
        let key = refusals["WAIT"] == nil ? markerTag.map { Marker(name: name, tag: $0, database: 0).key } : nil
        let write = key.map { prompt.commands(key: $0, now: now) } ?? []
        let patience = roster.inStep.hasSlowMember ? ReplicasInStep.shortPatienceMilliseconds / 2 : Self.waitMilliseconds
        // Without a write, only a WAIT that cannot succeed asks the replicas.
        let count = write.isEmpty ? Int(Int32.max) : roster.inStep.count
        let limit = write.isEmpty ? 1 : min(patience, max(1, context.settings.redis.probeTimeoutMilliseconds / 2))
        waitLimit = limit
        let lines: ScriptedQuestions.Script = write.flatMap { command in
            ScriptedQuestions.lines([command]) { [unowned self] in
                prompt.answered($0, now: now)
                if command[0] != "EVAL" { note($0, to: command[0]) }
            }
        }
        return lines + [
            ScriptedQuestions.line("ROLE") { [unowned self] in goal = MasterOffsets.offset(in: $0) },
            ScriptedQuestions.line("WAIT", "\(count)", "\(limit)") { [unowned self] in note($0, to: "WAIT") },
        ]
    }

    private func roleAnswered(_ reply: ReplyValue) {
        note(reply, to: "ROLE")
        offsets = MasterOffsets(reply)
        if waitLimit == nil { goal = offsets?.offset }
        isRoleUnreadable = offsets == nil && MasterOffsets.isUnreadable(reply)
    }

    /// Returns whether a command of every round is left out, because each refusal would count in the master's errors.
    private func awaitsRetrial(_ name: String) -> Bool {
        guard ["ROLE", "WAIT"].contains(name), let error = refusals[name] else { return false }
        return [.forbidden, .unknownCommand].contains(ServerFailure(reply: error).kind)
    }

    private func reading(_ marker: Marker, for index: Int, killing linkID: Int?) -> ScriptedQuestions.Script {
        var isSound = true
        asked[index].isPostponed = false
        asked[index].time = nil
        let check: ScriptedQuestions.Question = { [unowned self] reply in
            guard reply.errorText != nil else { return }
            isSound = false
            if reply.errorCode?.isPassing == true { asked[index].isPostponed = true }
        }
        let read = ScriptedQuestions.line("PEXPIRETIME", marker.key) { [unowned self] in
            check($0)
            if case .integer(let time) = $0, time > 0, isSound { asked[index].time = Int(time) }
        }
        let kill = linkID.map { [ScriptedQuestions.line("CLIENT", "KILL", "ID", "\($0)", answered: check)] } ?? []
        guard marker.database != 0 else { return kill + [read] }
        return kill + [ScriptedQuestions.line("SELECT", "\(marker.database)", answered: check), read, ScriptedQuestions.line("SELECT", "0")]
    }

    /// Commands that change nothing, and show whether the watch may wait for replicas and settle lost links.
    func trial(markerTag: String?) -> ScriptedQuestions.Script {
        triedAt = now
        let key = markerTag.map { Marker(name: name, tag: $0, database: 0).key }
        let commands =
            [["CLIENT", "KILL", "ID", "\(Int64.max)"], ["SELECT", "0"], ["WAIT", "0", "1"]] + (key.map { [["PEXPIRETIME", $0]] } ?? [])
        return commands.flatMap { command in
            // A server that lacks a command is reported by its version.
            ScriptedQuestions.lines([command]) { [unowned self] in
                if $0.errorText?.hasPrefix("ERR unknown") != true || command[0] == "CLIENT" || command[0] == "WAIT" {
                    note($0, to: command[0] == "CLIENT" ? "CLIENT KILL" : command[0])
                }
            }
        }
    }

    private func note(_ reply: ReplyValue, to name: String) {
        if reply.errorText != nil || !refusals.isEmpty { refusals[name] = reply.isWithheld ? reply.errorText : nil }
    }

    /// Draws the conclusions of a round that began at `beganAt`. Returns the offset up to which writes are acknowledged now; nil for none.
    ///
    /// - Parameter silent: the replicas that the master has not heard from.
    func ended(beganAt: Int, silent: Set<Endpoint>, _ arbiter: any FailoverArbiter, limit: Int) -> UInt64? {
        isMaster = goal != nil && offsets != nil
        if let goal, let offsets {
            // A master that has stood still could not have sent its replicas anything.
            var round = ReplicasInStep.Round(goal: goal, at: max(beganAt, now - (waitLimit ?? 0)), offsets: offsets.replicas)
            round.areAsked = areReplicasAsked
            round.silent = silent
            roster.roundEnded(round, arbiter, limit: limit)
            // An offset that stays 0 is not kept by this server, and must confirm nothing.
            for index in 0..<takenCount where asked[index].goal == nil && !asked[index].isPostponed { asked[index].goal = max(1, goal) }
        } else if cannotConfirm {
            roster.forgetReplicas()
            for index in 0..<takenCount where !needsReplica { asked[index].goal = 0 }
        }
        if verdictsWait {
            for index in asked.indices { if case .settle = asked[index].request { asked[index].goal = nil } }
        }
        let confirmed = roster.inStep.confirmedOffset ?? (needsReplica ? nil : .max)
        var acknowledged: UInt64?
        asked.removeAll { one in
            guard let goal = one.goal, goal <= confirmed ?? 0, confirmed != nil else {
                // Its loop has given up.
                guard case .settle = one.request, now - one.at > limit else { return false }
                takenCount = max(0, takenCount - 1)
                return true
            }
            if case .round = one.request { acknowledged = goal }
            one.answer(time: one.time, through: context.events)
            takenCount -= 1
            return true
        }
        return acknowledged
    }
}
