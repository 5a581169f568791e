/// The pools of a configuration in their order, which are found by name at once. There may be thousands.
struct PoolList {
    private(set) var all: [Settings.Pool] = []
    private var indices: [String: Int] = [:]

    init(_ pools: [Settings.Pool]) { for pool in pools { append(pool) } }

    func index(of name: String) -> Int? { indices[name] }

    subscript(name: String) -> Settings.Pool? { indices[name].map { all[$0] } }

    mutating func append(_ pool: Settings.Pool) {
        if indices[pool.name] == nil { indices[pool.name] = all.count }
        all.append(pool)
    }
}
