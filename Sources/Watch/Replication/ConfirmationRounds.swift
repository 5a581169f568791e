import Bytes
import Durability
import EventLoop
import Forwarding
import RESP
import Sentinel

/// The rounds that confirm writes at one master, for all loops. Each sends:
///
///     (the markers of lost links) · a write · ROLE, for the master's offset · WAIT · ROLE, for the replicas' offsets
///
/// Only the offsets count. The write and the WAIT make the master ask its replicas at once: from 7.2 on, a WAIT without a write does nothing.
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
    }

    private static let waitMilliseconds = 100
    /// How long a replica is behind before anybody is asked about it.
    private static let suspicionMilliseconds = 200
    /// How often refused rights are tried again, so that a grant ends their report.
    private static let retrialMilliseconds = 2000
    private static let askedMax = 1 << 16

    private unowned let context: WatchContext
    private(set) var replicas = ReplicasInStep()
    /// In the order of their arrival. The first `takenCount` belong to the round in flight, or to earlier ones.
    private(set) var asked: [Asked] = []
    private var takenCount = 0
    private var (goal, offsets): (UInt64?, [Endpoint: UInt64]?) = (nil, nil)
    private var listedCount = 0
    private let name = "watch:" + String(UInt64.random(in: 0 ... .max), radix: 36)
    private var hasKey = false
    /// Ask silent replicas whether they have been promoted.
    private var probes: [Endpoint: (interest: ServerInterest, isMaster: Bool)] = [:]
    /// What the master has last refused for good, by command.
    private(set) var refusals: [String: String] = [:]
    private var triedAt = 0
    private(set) var isMaster = false

    init(_ context: WatchContext) { self.context = context }

    private var now: Int { context.loop.nowMilliseconds }
    private var needsReplica: Bool { context.settings.redis.writes.refusesWithoutReplica }

    /// How long until the next round, in milliseconds.
    var pauseMilliseconds: Int {
        if asked.count > takenCount { return 0 }
        // If the master has not waited, it would be asked without a break.
        if !asked.isEmpty || replicas.isBehind { return replicas.areAsked && isMaster && replicas.count > 0 ? 1 : 20 }
        return listedCount > replicas.count || replicas.count == 0 ? Self.waitMilliseconds : 1000
    }

    func add(_ more: [Asked]) {
        asked += more.prefix(max(0, Self.askedMax - asked.count)).map { Asked(request: $0.request, loop: $0.loop, pool: $0.pool, at: $0.at) }
    }

    /// Begins anew, on another connection. Returns what has not been answered.
    func takeAsked() -> [Asked] {
        (takenCount, isMaster) = (0, false)
        return exchange(&asked, with: [])
    }

    func forgetReplicas() {
        (replicas, listedCount, hasKey) = (ReplicasInStep(), 0, false)
        closeProbes { _ in true }
    }

    /// Returns the commands of the next round.
    ///
    /// - Parameter isSameProcess: whether a link of that generation was to the present server; nil if that is not known.
    func script(markerTag: String?, isSameProcess: (Asked, UInt64) -> Bool?) -> ScriptedQuestions.Script {
        (takenCount, goal, offsets) = (asked.count, nil, nil)
        let isRetrial = !refusals.isEmpty && now - triedAt >= Self.retrialMilliseconds
        var script: ScriptedQuestions.Script = isRetrial ? trial(markerTag: markerTag) : []
        for (index, one) in asked.enumerated() where one.goal == nil {
            guard case .settle(_, let marker, let linkID, let generation) = one.request, let isSame = isSameProcess(one, generation) else { continue }
            // What the lost link has sent could still run here.
            if isSame, linkID == nil { continue }
            script += reading(marker, for: index, killing: isSame ? linkID : nil)
        }
        replicas.areAsked = markerTag != nil && refusals["SET"] == nil && refusals["PEXPIRE"] == nil && refusals["WAIT"] == nil
        if let key = markerTag.map({ Marker(name: name, tag: $0, database: 0).key }) {
            let name = hasKey ? "PEXPIRE" : "SET"
            let answered: ScriptedQuestions.Question = { [unowned self] in
                note($0, to: name)
                hasKey = $0.errorText == nil && $0 != .integer(0)
            }
            script.append(
                hasKey
                    ? ScriptedQuestions.line(name, key, "60000", answered: answered)
                    : ScriptedQuestions.line(name, key, "1", "PX", "60000", answered: answered))
        }
        script.append(
            ScriptedQuestions.line("ROLE") { [unowned self] in
                note($0, to: "ROLE")
                if case .master(let offset, _) = ServerRole($0) { goal = offset }
            })
        let limit = min(Self.waitMilliseconds, max(1, context.settings.redis.probeTimeoutMilliseconds / 2))
        if replicas.count > 0 {
            script.append(ScriptedQuestions.line("WAIT", "\(replicas.count)", "\(limit)") { [unowned self] in note($0, to: "WAIT") })
        }
        script.append(ScriptedQuestions.line("ROLE") { [unowned self] in if case .master(_, let listed) = ServerRole($0) { offsets = listed } })
        return isRetrial || refusals.isEmpty ? script : script.filter { !awaitsRetrial($0.command[0].uppercased()) }
    }

    /// Returns whether a command of every round is left out, because each refusal would count in the master's errors.
    private func awaitsRetrial(_ name: String) -> Bool {
        guard ["SET", "ROLE", "WAIT"].contains(name), let error = refusals[name] else { return false }
        return error.hasPrefix("NOPERM") || error.hasPrefix("ERR unknown command")
    }

    private func reading(_ marker: Marker, for index: Int, killing linkID: Int?) -> ScriptedQuestions.Script {
        var isSound = true
        let check: ScriptedQuestions.Question = { if $0.errorText != nil { isSound = false } }
        let read = ScriptedQuestions.line("PEXPIRETIME", marker.key) { [unowned self] in
            if case .integer(let time) = $0, time > 0, isSound { asked[index].time = Int(time) }
        }
        let kill = linkID.map { [ScriptedQuestions.line("CLIENT", "KILL", "ID", "\($0)", answered: check)] } ?? []
        guard marker.database != 0 else { return kill + [read] }
        return kill + [ScriptedQuestions.line("SELECT", "\(marker.database)", answered: check), read, ScriptedQuestions.line("SELECT", "0")]
    }

    /// Commands that change nothing, and show whether the watch may settle lost links.
    func trial(markerTag: String?) -> ScriptedQuestions.Script {
        triedAt = now
        let key = markerTag.map { Marker(name: name, tag: $0, database: 0).key }
        let commands = [["CLIENT", "KILL", "ID", "\(Int64.max)"], ["SELECT", "0"]] + (key.map { [["PEXPIRETIME", $0]] } ?? [])
        return commands.map { command in
            // A server that lacks a command is reported by its version.
            let answered: ScriptedQuestions.Question = { [unowned self] in
                if $0.errorText?.hasPrefix("ERR unknown") != true || command[0] == "CLIENT" {
                    note($0, to: command[0] == "CLIENT" ? "CLIENT KILL" : command[0])
                }
            }
            return (answered, [OwnCommand.spelled(command[0])] + command.dropFirst())
        }
    }

    private func note(_ reply: ReplyValue, to name: String) {
        if reply.errorText != nil || !refusals.isEmpty { refusals[name] = reply.isWithheld ? reply.errorText : nil }
    }

    /// Draws the conclusions of a round that began at `beganAt`. Returns the offset up to which writes are acknowledged now; nil for none.
    func ended(beganAt: Int, _ arbiter: any FailoverArbiter, limit: Int) -> UInt64? {
        isMaster = goal != nil && offsets != nil
        if let goal, let offsets {
            listedCount = offsets.count
            // A master that has stood still could not have sent its replicas anything.
            replicas.roundEnded(goal: goal, at: max(beganAt, now - Self.waitMilliseconds), offsets: offsets, now: now)
            for index in 0..<takenCount where asked[index].goal == nil { asked[index].goal = goal }
            if replicas.isBehind || !probes.isEmpty { dropSilent(arbiter, limit: limit) }
        } else if refusals["ROLE"] != nil, !needsReplica {
            for index in 0..<takenCount { asked[index].goal = 0 }
        }
        let confirmed = replicas.confirmedOffset ?? (needsReplica ? nil : .max)
        var acknowledged: UInt64?
        asked.removeAll { one in
            guard let goal = one.goal, goal <= confirmed ?? 0, confirmed != nil else {
                // Its loop has given up.
                guard case .settle = one.request, now - one.at > limit else { return false }
                takenCount = max(0, takenCount - 1)
                return true
            }
            switch one.request {
            case .round(let ticket, let generation):
                acknowledged = goal
                context.events.tell(loop: one.loop, .confirmed(ticket: ticket, generation: generation), ofPool: one.pool)
            case .settle(let ticket, _, _, _): context.events.tell(loop: one.loop, .settled(ticket: ticket, time: one.time), ofPool: one.pool)
            case .acknowledged, .markerRefused: break
            }
            takenCount -= 1
            return true
        }
        return acknowledged
    }

    private func dropSilent(_ arbiter: any FailoverArbiter, limit: Int) {
        let silent = replicas.silent(for: Self.suspicionMilliseconds, now: now).map(\.replica)
        closeProbes { !silent.contains($0) }
        guard !silent.isEmpty else { return }
        arbiter.askArbiters()
        for replica in silent {
            probes[replica] = probes[replica] ?? (probe(replica), false)
            probes[replica]?.interest.ask()
        }
        let dropped = replicas.dropSilent(now: now, limit: limit) { replica, since in
            if arbiter.isStranger(replica) { return ReplicasInStep.Evidence(callsItselfMaster: false, isMasterBacked: true) }
            return ReplicasInStep.Evidence(
                callsItselfMaster: probes[replica]?.isMaster == true, isMasterBacked: arbiter.backsMaster(of: context, since: since, against: replica)
            )
        }
        for replica in dropped {
            context.log.warning(
                "writes no longer wait for a replica that has fallen behind", metadata: ["replica": "\(replica)", "in_step": "\(replicas.count)"])
        }
    }

    private func probe(_ replica: Endpoint) -> ServerInterest {
        context.observers.observe(replica, .role) { [weak self] event in
            guard case .answered(let report, _) = event else { return }
            switch report.role {
            case .master: self?.probes[replica]?.isMaster = true
            case .replica: self?.probes[replica]?.isMaster = false
            case .sentinel, .undisclosed, .refused: break
            }
        }
    }

    func closeProbes(where isDone: (Endpoint) -> Bool) {
        for replica in probes.keys where isDone(replica) { probes.removeValue(forKey: replica)?.interest.cancel() }
    }
}
