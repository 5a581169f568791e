import Diagnosis
import Observability
import RESP
import Servers

/// What confirmed writes need at one master, and do not have.
package struct WriteConcerns {
    /// How long a refused marker is remembered, and how long replicas may take to show up, in milliseconds.
    private static let (memoryMilliseconds, graceMilliseconds) = (15_000, 1000)

    private(set) var all: [WriteConcern] = []
    /// Whether the watch may not call INFO.
    var isBlind = false
    /// Whether the master's INFO names neither a master nor a replica.
    var isInformationUnreadable = false
    private var hastySync: [WriteConcern] = []
    private var markerRefusal: (error: ErrorCode, at: Int)?
    /// When each concern was first seen, and whether it has been logged.
    private var seen: [String: (at: Int, isTold: Bool)] = [:]

    mutating func markerRefused(_ error: String, now: Int) {
        // The others pass by themselves.
        if let code = ErrorCode(error: error), [.noPermission, .generic, .outOfMemory].contains(code) { markerRefusal = (code, now) }
    }

    /// Reads the reply to `CONFIG GET repl-diskless-sync*`.
    mutating func syncSettingsRead(_ reply: ReplyValue) { hastySync = Self.hastySync(by: reply.fields ?? [:]) }

    /// Returns a concern if replicas copy a master the moment that they connect.
    private static func hastySync(by configuration: [String: String]) -> [WriteConcern] {
        [("repl-diskless-sync", "no"), ("repl-diskless-sync-delay", "0")].filter { configuration[$0.0] == $0.1 }.prefix(1).map(WriteConcern.hastySync)
    }

    /// Returns what can be told without a write; nil if the master refuses INFO.
    package static func forecast(for group: PoolEvidence.Group, beside known: [WriteConcern]) -> WriteFacts? {
        guard let vitals = group.master.vitals else { return nil }
        var concerns = known + hastySync(by: group.master.configuration)
        if let command = vitals.unreadableCommand { concerns.insert(.unreadableReply(to: command), at: 0) }
        if vitals.majorVersion < 7 { concerns.append(.oldServer) }
        if vitals.replicas.count == 1 { concerns.append(.singleReplica) }
        return WriteFacts(master: group.master.address, replicasInStep: vitals.replicas, concerns: concerns)
    }

    /// Returns those that are to be logged now.
    mutating func update(_ rounds: ConfirmationRounds, majorVersion: Int, arbiter: any FailoverArbiter, now: Int) -> [String] {
        all = rounds.refusals.sorted { $0.key < $1.key }.map { WriteConcern.refused($0.key, error: $0.value) } + arbiter.concerns
        if isBlind { all.append(.refusedInformation) }
        if !isBlind, !isInformationUnreadable, majorVersion < 7 { all.append(.oldServer) }
        if let markerRefusal, now - markerRefusal.at < Self.memoryMilliseconds {
            all.append(.refusedMarker(code: markerRefusal.error))
        }
        all += hastySync
        if rounds.isRoleUnreadable || isInformationUnreadable {
            all.insert(.unreadableReply(to: isInformationUnreadable ? "INFO" : "ROLE"), at: 0)
        }
        let count = rounds.roster.inStep.count
        if count < 2 || !rounds.roster.hasSuccessor { all = rounds.roster.census.remarks + all }
        if count < 2 { all.insert(count == 0 ? .noReplica : .singleReplica, at: 0) }
        let texts: [String] = all.map(\.text)
        seen = Dictionary(texts.map { ($0, seen[$0] ?? (now, false)) }) { first, _ in first }
        let due = texts.filter { seen[$0].map { !$0.isTold && now - $0.at >= Self.graceMilliseconds } == true }
        for words in due { seen[words]?.isTold = true }
        return due
    }
}
