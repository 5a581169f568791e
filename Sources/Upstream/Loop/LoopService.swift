import Cache
import Forwarding

/// A service that clients of one loop connect to: the master for their commands, and the rules.
public struct LoopService {
    public let pool: UpstreamPool
    public let sessionRules: SessionRules
    let hotKeys: HotKeys?
    /// The name by which clients have chosen it; nil for the service of a port.
    package let chosenName: String?

    package init(pool: UpstreamPool, sessionRules: SessionRules, cache: CachedKeys?, chosenName: String? = nil) {
        self.pool = pool
        self.sessionRules = sessionRules
        sessionRules.hasRoomForLinks = { [unowned pool] in pool.links.allowOptionalLink(as: $0) }
        sessionRules.hasRoomForCopies = { [unowned pool] in pool.context.memory.isPlentiful }
        sessionRules.scriptsDeclareKeys = { [unowned pool] in pool.settings.redis.reading.scriptsDeclareKeys }
        sessionRules.leadsToMaster = { [unowned pool] in pool.context.replicationTargets.leadsToMaster($0, of: pool) }
        hotKeys = pool.caches.all.first { $0.keys == cache }
        self.chosenName = chosenName
    }
}

/// The services that clients of a loop can choose by name, at ports without a name.
public struct ChoosableServices {
    /// Returns the number of the service that goes by a server name of TLS, over Redis's protocol; nil if none does.
    package let number: (_ serverName: String) -> Int?
    /// Makes a service by its number in the names; returns nil if there is none.
    let make: (Int) -> LoopService?
    /// The indices of those that were chosen, by their numbers.
    var indices: [Int: Int]

    package init(
        indices: [Int: Int] = [:], number: @escaping (String) -> Int? = { _ in nil }, make: @escaping (Int) -> LoopService? = { _ in nil }
    ) {
        (self.number, self.indices, self.make) = (number, indices, make)
    }
}

extension LoopContext {
    /// Most services of a loop. Connections keep a number of two bytes.
    private static var servicesMax: Int { 1 << 16 }

    /// Returns the index of the service that clients choose by `number`, and makes it if it is the first time; nil if it is closed. Without a
    /// number, this is the service of ports without a name.
    package func service(chosen number: Int?) -> Int? {
        guard let number else { return 0 }
        if let known = choosable.indices[number] { return known }
        guard services.count < Self.servicesMax, let made = choosable.make(number) else { return nil }
        choosable.indices[number] = services.count
        services.append(made)
        return services.count - 1
    }

    /// Counts a client for another master.
    package func moveClient(from former: UpstreamPool, to pool: UpstreamPool) {
        former.countClients(-1)
        pool.countClients(1)
    }
}
