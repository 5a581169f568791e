import Bytes

/// Decides that a master which lacks confirmed writes is not served while another server has them. Pure: it receives the time.
///
///     serving ──a master does not show the confirmed position──▶ searching ──a ``LossProof``──▶ replacing
///        ▲                                                          ▲─────the next master lacks it too──┤
///        └──a master has the position; or there is no proof, no safe failover, or the time is over──────┘
///
/// Every instance decides alone. A master that may have writes of its own is left alone, because a replacement would discard them.
public struct MasterRescue: ~Copyable {
    public enum Action: Equatable {
        case serve
        /// Keep the clients waiting, ask the other servers, and have one of ``MasterRescue/holders`` promoted.
        case hold
        /// Serve the master although it lacks writes, for this reason.
        case giveUp(String)
        /// Serve the master, because an operator has allowed the restoration of a backup.
        case acceptBackup
    }

    public enum Answer {
        case told(LossProof.Server)
        /// The server has the key by which an operator allows the restoration of a backup.
        case allowsRestore
        /// It is gone, or cannot be promoted.
        case unfit
        /// It may answer later.
        case silent
    }

    private struct Attempt {
        var master: LossProof.Master
        var servers: Set<Endpoint> = []
        var answers: [Endpoint: Answer] = [:]
        /// Nil while the master loads: it could not be served anyway.
        var beganAt: Int?
        var obstacle: String?
        var lastRefusal: String?
        var isRestoreAllowed = false
        var isLate = false
        var isLossNew = false
    }

    /// How long a master may have been writable unseen, or may have had a replica. After that its own writes count.
    private static let unseenMillisecondsMax = 5000
    /// How long clients wait while no loss is shown. A restarted node of a cluster refuses to read its markers for 2 s.
    private static let examinationMillisecondsMax = 3000

    private var position: ConfirmedPosition?
    private var attempt: Attempt?
    /// When it was last certain that no other master is in use.
    private var certainAt = Int.min / 2
    /// When the position has last moved, in monotonic milliseconds.
    public private(set) var advancedAt = Int.min
    /// Whether nothing has been confirmed since the last rescue. Two instances with different positions must not undo each other for ever.
    private var hasJustRescued = false

    public init() {}

    public var hasPosition: Bool { position != nil }

    /// The servers that have writes which the master lacks, the best first; empty unless one of them is to be promoted.
    public var holders: [Endpoint] { attempt?.obstacle == nil && attempt?.isRestoreAllowed == false ? serversAhead : [] }

    /// Whether half of the time is over. A failover that the sentinels may undo is then better than none.
    public var isLate: Bool { attempt?.isLate == true }

    /// Whether each server has answered, or is known to be gone.
    public var haveAllReported: Bool {
        guard let attempt else { return false }
        return attempt.servers.allSatisfy { server in if case .silent? = attempt.answers[server] { false } else { attempt.answers[server] != nil } }
    }

    /// Whether the master was just shown to lack writes that a slow server may have. One that stays silent may be gone for good.
    public var awaitsHolder: Bool { attempt?.isLossNew == true && !haveAllReported }

    private var serversAhead: [Endpoint] {
        guard let attempt, let position else { return [] }
        let proof = LossProof(position: position, master: attempt.master)
        let leads = attempt.servers.compactMap { server -> (server: Endpoint, offset: UInt64)? in
            guard case .told(let data)? = attempt.answers[server] else { return nil }
            return proof.lead(of: data).map { (server, $0) }
        }
        return leads.sorted { ($1.offset, $0.server.description) < ($0.offset, $1.server.description) }.map(\.server)
    }

    /// Records that clients may have been told of the writes before `offset`, at the master that is served.
    public mutating func streamAdvanced(to offset: UInt64, of streamID: String, now: Int) {
        guard offset > 0 else { return }
        if position?.streamID != streamID || offset > position?.offset ?? 0 { advancedAt = now }
        position = position ?? ConfirmedPosition(offset, of: streamID)
        position?.advance(to: offset, of: streamID)
        position?.isWitnessed = true
        certainAt = now
        hasJustRescued = false
    }

    /// Takes the position of a replica that has lost the master's former process; see ``OrphanSearch``.
    public mutating func orphanFound(_ orphan: ReplicationHistory.Sample) {
        position = ConfirmedPosition(orphan.offset, of: orphan.id)
        position?.isWitnessed = false
    }

    /// - Parameter servers: the other servers that could be promoted.
    public mutating func masterReported(_ master: LossProof.Master, servers: Set<Endpoint>, limitMilliseconds: Int, now: Int) -> Action {
        guard let position else { return .serve }
        var master = master
        // The uptime is in whole seconds, so a later report of the same process may not show this any more.
        if let former = attempt?.master, former.sample.id == master.sample.id, former.ranBesidePredecessor { master.ranBesidePredecessor = true }
        let proof = LossProof(position: position, master: master)
        guard !proof.isMasterWhole else {
            if let shared = position.provenOffset(of: master.sample) { self.position?.noteBranch(master.sample.id, having: shared) }
            masterAccepted()
            return .serve
        }
        var next = attempt ?? Attempt(master: master, obstacle: hasJustRescued ? "the last replacement was undone" : nil)
        next.master = master
        next.servers = servers
        next.beganAt = master.isLoading ? nil : next.beganAt ?? now
        next.isLate = now - (next.beganAt ?? now) >= limitMilliseconds / 2
        next.isLossNew = proof.isEvident && now - (next.beganAt ?? now) < Self.examinationMillisecondsMax
        if mayBeInUse(master, now: now) { next.obstacle = "it may have been in use for more than 5 s, and a replacement would discard those writes" }
        attempt = next
        guard let beganAt = next.beganAt else { return .hold }
        if next.isRestoreAllowed {
            self = MasterRescue()
            return .acceptBackup
        }
        guard proof.isEvident || !serversAhead.isEmpty else { return examine(next, waited: now - beganAt) }
        self.position?.noteBranch(master.sample.id, having: position.possibleOffset(of: master.sample) ?? 0)
        guard let reason = reasonToGiveUp(next, isOverdue: now - beganAt >= limitMilliseconds) else { return .hold }
        self = MasterRescue()
        return .giveUp(reason)
    }

    /// Lets the time limit count from now if a successor is known, because no failover could have begun yet.
    public mutating func restartClock(now: Int) { if !holders.isEmpty { attempt?.beganAt = now } }

    /// Records that a master is served which needs no rescue.
    public mutating func masterAccepted() {
        if !holders.isEmpty { hasJustRescued = true }
        attempt = nil
    }

    /// Ends the attempt without a verdict, and returns the servers that it has asked.
    public mutating func abandonAttempt() -> Set<Endpoint> { attempt.take()?.servers ?? [] }

    public mutating func serverAnswered(_ server: Endpoint, _ answer: Answer) {
        attempt?.answers[server] = answer
        if case .allowsRestore = answer { attempt?.isRestoreAllowed = true }
    }

    /// Records why no failover has begun.
    ///
    /// - Parameter isFinal: whether none will, however often it is asked for.
    public mutating func failoverRefused(_ error: String, isFinal: Bool) {
        attempt?.lastRefusal = error
        if isFinal { attempt?.obstacle = "the failover is refused, so allow it to Mastergate's user: \(error)" }
    }

    private mutating func mayBeInUse(_ master: LossProof.Master, now: Int) -> Bool {
        certainAt = max(certainAt, master.isLoading ? now : master.writableSince ?? now)
        guard now - certainAt <= Self.unseenMillisecondsMax else { return true }
        // With a replica, another instance may have given up, and confirmed writes there.
        if !master.hasReplica || master.isFenced { certainAt = now }
        return false
    }

    /// Without a sign of a loss, clients wait only for the servers that answer at once.
    private mutating func examine(_ attempt: Attempt, waited: Int) -> Action {
        let isOver = !attempt.master.awaitsMarkers && attempt.servers.isSubset(of: attempt.answers.keys)
        guard isOver || waited >= Self.examinationMillisecondsMax else { return .hold }
        self.attempt = nil
        return .serve
    }

    private func reasonToGiveUp(_ attempt: Attempt, isOverdue: Bool) -> String? {
        if let obstacle = attempt.obstacle { return obstacle }
        if holders.isEmpty, haveAllReported { return "no replica that can take over has the former data" }
        guard isOverdue else { return nil }
        guard !holders.isEmpty else { return "no server with the former data has answered in time" }
        return "it was not replaced in time" + (attempt.lastRefusal.map { ": \($0)" } ?? "")
    }
}
