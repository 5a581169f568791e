import Bytes
import Diagnosis
import Observability
import RESP

/// What confirmed writes need at one master, and do not have.
struct WriteConcerns {
    /// How long a refused marker is remembered, and how long replicas may take to show up, in milliseconds.
    private static let (memoryMilliseconds, graceMilliseconds) = (15_000, 1000)
    private static let oldServer = "writes in flight end as -UNKNOWN before Redis 7"
    private static let singleReplica = "only one replica is in sync"

    private(set) var all: [String] = []
    private(set) var lacksRights = false
    /// Whether the watch may not call INFO.
    var isBlind = false
    /// Whether the master's INFO names neither a master nor a replica.
    var isInformationUnreadable = false
    private var hastySync: [String] = []
    private var markerRefusal: (error: String, at: Int)?
    /// When each concern was first seen, and whether it has been logged.
    private var seen: [String: (at: Int, isTold: Bool)] = [:]

    mutating func markerRefused(_ error: String, now: Int) {
        // The others pass by themselves.
        if error.hasPrefix("NOPERM") || error.hasPrefix("ERR") || error.hasPrefix("OOM") { markerRefusal = (String(error.prefix { $0 != " " }), now) }
    }

    /// Reads the reply to `CONFIG GET repl-diskless-sync*`.
    mutating func syncSettingsRead(_ reply: ReplyValue) { hastySync = Self.hastySync(by: reply.fields ?? [:]) }

    /// Returns a concern if replicas copy a master the moment that they connect.
    private static func hastySync(by configuration: [String: String]) -> [String] {
        [("repl-diskless-sync", "no"), ("repl-diskless-sync-delay", "0")].filter { configuration[$0.0] == $0.1 }.prefix(1).map { name, value in
            "with \(name) \(value), the replicas may copy a restarted master before it can be replaced: "
                + "set repl-diskless-sync yes and repl-diskless-sync-delay 5"
        }
    }

    /// Returns what can be told without a write; nil if the master refuses INFO.
    static func forecast(for group: PoolEvidence.Group, _ arbiter: any FailoverArbiter) -> WriteFacts? {
        guard let vitals = group.master.vitals else { return nil }
        var concerns = arbiter.concerns + hastySync(by: group.master.configuration)
        if vitals.majorVersion < 7 { concerns.append(oldServer) }
        if vitals.replicas.count == 1 { concerns.append(singleReplica) }
        return WriteFacts(master: group.master.address, replicasInStep: vitals.replicas, concerns: concerns)
    }

    /// Returns those that are to be logged now.
    mutating func update(_ rounds: ConfirmationRounds, majorVersion: Int, arbiter: any FailoverArbiter, now: Int) -> [String] {
        all = rounds.refusals.sorted { $0.key < $1.key }.map { "Redis refuses \($0.key) to Mastergate's user: \($0.value)" } + arbiter.concerns
        lacksRights = isBlind || !rounds.refusals.isEmpty
        if isBlind { all.append("Redis refuses INFO to Mastergate's user, so losses are not seen and writes in flight end as -UNKNOWN") }
        if !isBlind, !isInformationUnreadable, majorVersion < 7 { all.append(Self.oldServer) }
        if let markerRefusal, now - markerRefusal.at < Self.memoryMilliseconds {
            all.append("Redis refuses a marker key (\(markerRefusal.error)), so those writes in flight end as -UNKNOWN")
        }
        all += hastySync
        if rounds.isRoleUnreadable || isInformationUnreadable {
            let command = isInformationUnreadable ? "INFO" : "ROLE"
            all.insert("no write can be confirmed: the server's reply to \(command) is not that of a Redis master; set writes.confirm: none", at: 0)
        }
        let count = rounds.roster.inStep.count
        if count < 2 || !rounds.roster.hasSuccessor { all = rounds.roster.census.remarks + all }
        if count < 2 { all.insert(count == 0 ? "no replica is in sync" : Self.singleReplica, at: 0) }
        seen = Dictionary(all.map { ($0, seen[$0] ?? (now, false)) }) { first, _ in first }
        let due = all.filter { seen[$0].map { !$0.isTold && now - $0.at >= Self.graceMilliseconds } == true }
        for words in due { seen[words]?.isTold = true }
        return due
    }
}
