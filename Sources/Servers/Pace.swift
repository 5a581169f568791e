/// How often an instance repeats each question to a server, in milliseconds. A fleet multiplies each of them by its size.
///
/// Only what settings do not decide is here. ``ClusterPace`` says which of these apply to a node of a cluster.
package enum Pace {
    /// While a promotion or a new role may show at any moment.
    package static let quick: Int = 20
    /// For the sign of a shutdown, which a master shows for at least a tenth of a second.
    package static let shutdownSign: Int = 50
    /// For a server that may return as a second master, or that is changing its role.
    package static let returning: Int = 100
    package static let permit: Int = 100
    /// The shortest regular interval for INFO, which keeps it below ten a second.
    package static let information: Int = 110
    /// While a cluster is not known completely.
    package static let alert: Int = 200
    /// For a server of which no news is expected.
    package static let calm: Int = 500
    /// For a server that is gone, and for the signs of life of all others.
    package static let slow: Int = 1000
    /// For a replica of which its master or the sentinels will tell first if it matters.
    package static let follower: Int = 2000
    /// For the findings, and for a server's settings.
    package static let checkup: Int = 10_000
    /// Between two questions for a cluster's map, to whichever nodes. The map grows with the cluster, so each node is asked less often.
    package static let mapTurn: Int = 80

    /// Returns `milliseconds` with up to a tenth more, so that the instances of a fleet do not ask in step.
    package static func jittered(_ milliseconds: Int, by random: UInt64) -> Int { milliseconds + milliseconds * Int(random % 100) / 1000 }
}
