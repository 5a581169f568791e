/// The routes, mirrors and faults of one service, and what each has done since the start.
package struct RuleFigures: Sendable {
    /// The prefix is empty for the route of all other keys.
    package var routes: [(prefix: String, pool: String, keyCount: Int)] = []
    package var mirrors: [(pool: String, counters: PoolCounters)] = []
    /// In the order of the configuration, each with its type and its whole text.
    package var faults: [(type: String, text: String, hitCount: Int)] = []

    package init() {}
}
