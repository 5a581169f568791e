/// The pools of a configuration in their order, which are found by name at once. There may be thousands.
struct PoolList {
    private(set) var all: [Settings.Pool] = []
    private var indices: [String: Int] = [:]
    /// The moves of the pools that are left out because their cutover has happened.
    private var cutovers: [String: Settings.Move] = [:]
    /// The names in the configuration, with those of moved pools.
    let givenNames: [String]

    init(_ pools: [Settings.Pool], moved: Set<String> = []) {
        givenNames = pools.map(\.name)
        for pool in pools {
            if moved.contains(pool.name) { cutovers[pool.name] = pool.move } else { append(pool) }
        }
    }

    func redirected(_ route: Settings.Route) -> Settings.Route { cutovers[route.pool]?.redirect(route) ?? route }

    func redirected(_ fault: Settings.Fault) -> Settings.Fault {
        var next = fault
        next.pool = fault.pool.map { cutovers[$0]?.route.pool ?? $0 }
        return next
    }

    /// Returns whether keys of the pool at `index` await a cutover.
    func isMoving(_ index: Int) -> Bool {
        all.indices.contains(index) && (all[index].move != nil || all[index].routes.contains { self[$0.pool]?.move != nil })
    }

    func index(of name: String) -> Int? { indices[name] }

    subscript(name: String) -> Settings.Pool? { indices[name].map { all[$0] } }

    mutating func append(_ pool: Settings.Pool) {
        if indices[pool.name] == nil { indices[pool.name] = all.count }
        all.append(pool)
    }
}
