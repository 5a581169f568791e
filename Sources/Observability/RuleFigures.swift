/// The routes, mirrors and faults of one service, and what each has done since the start.
package struct RuleFigures: Sendable {
    /// The prefix is empty for the route of all other keys.
    package var routes: [(prefix: String, pool: String, keyCount: Int)] = []
    package var mirrors: [(pool: String, counters: PoolCounters)] = []
    /// In the order of the configuration, each with its type and its whole text.
    package var faults: [(type: String, text: String, hitCount: Int)] = []

    package init() {}
}

extension StatusDocument {
    static func rules(_ figures: RuleFigures) -> String {
        let routes = figures.routes.map { [$0.prefix.isEmpty ? "all other keys" : code($0.prefix), HTMLText.escaped($0.pool), "\($0.keyCount)"] }
        let mirrors = figures.mirrors.map { pool, counters in
            [HTMLText.escaped(pool)] + [counters.mirrored, counters.mirrorDropped, counters.mirrorErrors, counters.mirrorDiffering].map { "\($0)" }
        }
        let faults = figures.faults.enumerated().map { ["\($0 + 1)", code($1.text), "\($1.hitCount)"] }
        return card("Routes", ["prefix", "pool", "keys in commands"], routes)
            + card("Mirrors", ["pool", "sent", "dropped", "refused", "differing"], mirrors) + card("Faults", ["number", "fault", "injected"], faults)
    }
}
