/// Why a sentinel could not be elected to lead a failover.
package enum FailoverObstacle: Sendable, Comparable, CustomStringConvertible {
    case disarmed
    case tooFewVotes(answering: Int, known: Int, needed: Int)

    package var description: String {
        switch self {
        case .disarmed: "a migration has disarmed sentinels, so automatic failover is off; if none runs, undo that by `mastergate migrate --abort`"
        case .tooFewVotes(let answering, let known, let needed):
            "the sentinels have no quorum or majority for a failover: \(answering) of the \(known) that they know answer, "
                + "and \(needed) are needed; start the others"
        }
    }
}
