extension Settings {
    /// A pool's `moves_to`.
    package struct Move: Sendable, Equatable {
        /// The pool that has the setting. A service's copy of that pool has another name.
        package let origin: String
        /// The target, and how keys are stored there.
        package let route: Route

        init?(_ values: ResolvedSettings, of pool: String) {
            guard let route = values[.movesTo].routes.first else { return nil }
            origin = pool
            self.route = route
        }

        /// Returns what a route to the origin becomes after the cutover.
        func redirect(_ former: Route) -> Route {
            var next = former
            next.pool = route.pool
            guard !route.hashTag.isEmpty else { return next }
            next.hashTag = route.hashTag
            next.isStandalone = route.isStandalone
            return next
        }
    }

    /// A move with both its pools.
    package struct PlannedMove: Sendable {
        package let source: Pool
        package let target: Pool
        package let route: Route

        /// Names the move in the target's record, so the text must never change. A pool's name would not do: many are called `mymaster`.
        package var identity: String {
            let places =
                source.source == .sentinels ? source.sentinel.addresses.map { "\($0)/\(source.masterName)" } : source.source.servers.map { "\($0)" }
            return "\(places.sorted().joined(separator: ",")) {\(route.hashTag)} \(route.isStandalone)"
        }

        /// Returns whether a reload has left the move what `former` was.
        package func continues(_ former: PlannedMove) -> Bool {
            source.hasServers(of: former.source) && target.hasServers(of: former.target) && route.hashTag == former.route.hashTag
        }
    }

    /// Returns whether clients of `pool` would use the keys of `move`, if that pool had the servers of its target.
    package func usesKeys(of move: PlannedMove, in pool: Pool) -> Bool {
        let routes = pools.flatMap(\.routes) + plannedMoves.map(\.route)
        return move.route.hashTag.isEmpty || routes.contains { $0.pool == pool.name && $0.hashTag == move.route.hashTag }
    }

    package var plannedMoves: [PlannedMove] {
        pools.compactMap { source in
            guard let move = source.move, move.origin == source.name else { return nil }
            return pools.first { $0.name == move.route.pool }.map { PlannedMove(source: source, target: $0, route: move.route) }
        }
    }
}

extension SettingKey {
    static let movesTo = SettingKey(
        "moves_to", .move, default: "", isReloadable: true, "The pool that takes over when `mastergate migrate --cutover` has copied the data")
}
