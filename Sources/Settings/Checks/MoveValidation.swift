/// Checks each `moves_to` against the pools and routes.
struct MoveValidation {
    let settings: Settings
    let resolved: ResolvedSettings

    var errors: [SettingsError] {
        var errors: [SettingsError] = []
        if resolved.isSet(.movesTo), settings.pools.count(where: { !$0.isDescribed }) != 1 {
            let message = "needs exactly one master at the top of the file; describe the master under pools, and set pools.NAME.moves_to"
            return [SettingsError(resolved.source(of: .movesTo), key: SettingKey.movesTo.path, message)]
        }
        for pool in settings.pools {
            guard let move = pool.move, move.origin == pool.name else { continue }
            let values = pool.isDescribed ? resolved.ofPool(pool.name) : resolved
            let place = values.source(of: .movesTo)
            if let problem = problem(of: move, pool) {
                errors.append(SettingsError(place, key: values.path(of: .movesTo), problem))
            } else if ([values] + services(using: pool)).contains(where: Self.sparesMaster) {
                let message = "the master of \(pool.name) answers all reads until the cutover, because the cache and replicas would miss that moment"
                errors.append(.warning(place, key: values.path(of: .movesTo), message))
            }
        }
        return errors
    }

    private static func sparesMaster(_ values: ResolvedSettings) -> Bool {
        !values[.cacheKeys].texts.isEmpty || values[.redisReadPolicy].text != "master"
    }

    private func services(using pool: Settings.Pool) -> [ResolvedSettings] {
        resolved.names(.services).map(resolved.ofService).filter { $0[.routes].routes.contains { $0.pool == pool.name } }
    }

    /// A run removes the target's keys as a former run's copy, so they must be nobody else's.
    private func sharesKeys(_ move: Settings.Move) -> Bool {
        let written = ([resolved] + resolved.names(.services).map(resolved.ofService)).flatMap { $0[.routes].routes }
        let others = written + settings.plannedMoves.filter { $0.source.name != move.origin }.map(\.route)
        return others.contains { $0.pool == move.route.pool && (move.route.hashTag.isEmpty || $0.hashTag == move.route.hashTag) }
    }

    private func problem(of move: Settings.Move, _ pool: Settings.Pool) -> String? {
        let name = move.route.pool
        guard let target = settings.pools.first(where: { $0.name == name && $0.routes.isEmpty }) else { return "there is no pool \(name)" }
        if pool.source.isCombined { return "a cluster cannot be moved, only a single master" }
        if target.hasServers(of: pool) { return "the pool \(name) has the same servers; name another one" }
        if target.move != nil { return "the pool \(name) has a moves_to itself; finish one move before the next" }
        let routes = settings.pools.flatMap(\.routes)
        if let mirror = routes.flatMap(\.mirrors).first(where: { $0.pool == name || $0.pool == pool.name }) {
            return "the pool \(mirror.pool) is a mirror, whose writes would mix with the copy; remove the mirror first"
        }
        if sharesKeys(move) { return "a route or another move uses the same keys of the pool \(name); give this move a hash_tag of its own" }
        let moving = Set(settings.pools.filter { $0.move == move }.map(\.name))
        if !move.route.hashTag.isEmpty, routes.contains(where: { moving.contains($0.pool) && !$0.hashTag.isEmpty }) {
            return "a route to \(pool.name) has a hash_tag already, which its keys keep; give only the pool's name"
        }
        return nil
    }
}
