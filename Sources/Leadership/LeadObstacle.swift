/// Why Mastergate does not lead a failover, or not yet.
package struct LeadObstacle: Error, Sendable, Equatable, CustomStringConvertible {
    /// The raw values are labels of a metric, so they never change.
    package enum Kind: String, Sendable {
        case noSign = "no_sign"
        case masterReached = "master_reached"
        case heldByOperator = "held_by_operator"
        case noMajority = "no_majority"
        case unknownKind = "unknown_kind"
        case commandRefused = "command_refused"
        case decidersBusy = "deciders_busy"
        case otherLeader = "other_leader"
        case notElected = "not_elected"
        case replicaSilent = "replica_silent"
        case noReplica = "no_replica"
        case replicasBehind = "replicas_behind"
        case tooSlow = "too_slow"
        case rolesForgotten = "roles_forgotten"
        case recentFailover = "recent_failover"
    }

    package static let noSign = LeadObstacle(.noSign, "the master's process was not seen to end")
    package static let otherLeader = LeadObstacle(.otherLeader, "another instance or a sentinel was quicker")
    package static let unknownStep = LeadObstacle(.unknownKind, "a step was asked for that does not exist for this kind of master")
    package static let rolesForgotten = LeadObstacle(
        .rolesForgotten, "a server has no configuration file, so its next restart would undo its new role")
    static let masterLives = LeadObstacle(.masterReached, "the master answers")
    static let noPosition = LeadObstacle(.commandRefused, "the master has not answered INFO with its offset, or has refused CLIENT PAUSE")

    package let kind: Kind
    /// For messages only.
    package let description: String

    package init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }

    /// Whether the next attempt may succeed although nothing else changes.
    var isPassing: Bool { [.otherLeader, .notElected, .replicasBehind, .tooSlow].contains(kind) }
}
