/// The changes to a configuration file after which each service leads where a cutover has led it, without `moves_to`.
package struct MovedConfiguration {
    /// The settings that describe the old pool.
    package let removals: [String]
    /// The routes that replace those at the same places.
    package private(set) var yaml: [String] = []
    /// What else names the old pool.
    package private(set) var notes: [String] = []

    package init(_ loaded: LoadedSettings, after move: Settings.PlannedMove) {
        let values = loaded.resolved
        let old = move.source.name
        let places = [SettingKey.upstream, .sentinelAddresses, .sentinelMasterNames, .movesTo]
        removals = move.source.isDescribed ? ["pools.\(old)"] : places.filter { values.isSet($0) }.map(\.path)

        let services = Self.services(loaded, after: move)
        if let routes = Self.defaultRoutes(loaded, after: move, addsService: services.contains { !values.names(.services).contains($0.name) }) {
            yaml += Self.lines(routes, after: move, indent: "")
        }
        if !services.isEmpty { yaml.append("services:") }
        for service in services { yaml += ["  \(QuotedText.yaml(service.name)):"] + Self.lines(service.routes, after: move, indent: "    ") }

        let faults = ([values] + values.names(.services).map(values.ofService)).flatMap { $0[.faults].faults }
        if faults.contains(where: { $0.pool == old }) { notes.append("in faults, write pool: \(move.target.name) for pool: \(old)") }
    }

    /// Returns the routes at the top of the file, for addresses without a name; nil if those stay as they are.
    private static func defaultRoutes(_ loaded: LoadedSettings, after move: Settings.PlannedMove, addsService: Bool) -> [Settings.Route]? {
        let given = loaded.resolved[.routes].routes
        guard given.isEmpty else { return given.contains { $0.pool == move.source.name } ? given : nil }
        guard let first = loaded.settings.services.first?.name, !loaded.resolved.names(.services).contains(first) else { return nil }
        // A new service would come before the one of the first pool.
        return first == move.source.name || addsService ? [Settings.Route(pool: first)] : nil
    }

    /// Returns the services that need other routes, with their present ones.
    private static func services(_ loaded: LoadedSettings, after move: Settings.PlannedMove) -> [(name: String, routes: [Settings.Route])] {
        let settings = loaded.settings
        let values = loaded.resolved
        let old = move.source.name
        var services = values.names(.services).compactMap { name in
            let given = values.ofService(name)[.routes].routes
            let routes = given.isEmpty ? settings.pools.prefix(1).map { Settings.Route(pool: $0.name) } : given
            return routes.contains { $0.pool == old } ? (name: name, routes: routes) : nil
        }
        // The service that is named after the old pool goes with it, unless it is described.
        let listeners = settings.listen.addresses + settings.listen.tlsAddresses + settings.http.addresses + settings.http.tlsAddresses
        let given = values[.routes].routes
        let isNamed = listeners.contains { $0.masterName == old }
        let isDefault = settings.services.first?.name == old
        let isRouted = isDefault || !services.isEmpty || given.contains { $0.pool == old }
        if !values.names(.services).contains(old), isNamed || !isRouted {
            services.append((old, isDefault && !given.isEmpty ? given : [Settings.Route(pool: old)]))
        }
        return services
    }

    private static func lines(_ routes: [Settings.Route], after move: Settings.PlannedMove, indent: String) -> [String] {
        let moved = routes.map { $0.pool == move.source.name ? move.source.move?.redirect($0) ?? $0 : $0 }
        return ["\(indent)routes:"] + moved.map { "\(indent)  - \($0.yaml)" }
    }
}
