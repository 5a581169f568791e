import Bytes
import Forwarding
import RESP

/// Where one request goes: first its route decides, then its slot. The plan follows from the request and the ``ShardMap`` alone, and is the
/// same inside a transaction.
public enum Plan: Equatable {
    public enum Refusal: Equatable {
        case noRoute, crossRoute, beyondHashTag
        /// With the whole error reply.
        case command(String)
    }

    /// The master of this slot, or a replica of it.
    case slot(Int)
    /// A part in the slot of each key, to which so many arguments belong.
    case split(step: Int, MergePolicy)
    /// The keys are in several slots of this cluster. Only a read can be put together from parts.
    case acrossSlots(pool: Int)
    /// Always the same master of the first pool.
    case oneMaster
    /// Any master of the first pool, because all answer alike.
    case anyMaster
    /// The master of the first pool through which channels go.
    case channelMaster
    /// In each of these pools, the master, or those nodes of a cluster that the route names.
    case every(CommandRoute, pools: [Int])
    /// One master after another, as the cursor says.
    case scan
    /// Page by page through the keys of these standalone servers' slots.
    case sweep(slots: [Int])
    case refused(Refusal)

    /// - Parameter commands: those of `map`, or the same with what the servers have described.
    public init(_ bytes: Span<UInt8>, _ request: Request, _ map: ShardMap, _ commands: CommandRoutes) {
        let (route, traits) = commands.route(at: request.row)
        let argumentCount = request.frame.argumentCount
        // A server knows the right words for a wrong number of arguments.
        guard traits.accepts(argumentCount: argumentCount) || route.followsKeys && argumentCount > 1 else {
            self = .oneMaster
            return
        }
        let name = bytes.extracting(request.frame.name)
        if map.hasStandaloneRoutes, let plan = Plan(atStandaloneServers: bytes, request, map, commands) {
            self = plan
            return
        }
        let inCluster = (commands.withinPool ?? commands).route(at: request.row).route
        switch route {
        case .firstArgument: self.init(slot: map.slot(of: bytes.extracting(request.frame.second)))
        case .keys: self.init(keysOf: bytes, traits, map, commands)
        case .split(let merge): self = .split(step: traits.keyStep, merge)
        case .refused(let reply) where map.pools.count > 1: self = .refused(.command(reply.description))
        case .refused where map.routes?.hasHashTags == true: self = .refused(.beyondHashTag)
        case .everyMaster:
            let matching = ASCII.equalsIgnoringCase(name, "KEYS") ? map.routes?.pools(matching: [UInt8](bytes.extracting(request.frame.second))) : nil
            self.init(map.hasClusters && inCluster.isSpread ? inCluster : route, in: matching ?? map.pools.map(\.index), map)
        case _ where ASCII.equalsIgnoringCase(name, "SCAN"): self = .scan
        default: self.init(inFirstPool: inCluster, bytes, request, map)
        }
    }

    @inline(__always) public init(slot: Int) { self = slot == ShardMap.noSlot ? .refused(.noRoute) : .slot(slot) }

    private init(_ route: CommandRoute, in pools: [Int], _ map: ShardMap) {
        self = pools.count == 1 && map.cluster(ofPool: pools[0]) == nil ? .slot(ShardMap.slot(inPool: pools[0])) : .every(route, pools: pools)
    }

    /// Plans a request that names no key and is about the keys of standalone routes. Returns nil for any other.
    private init?(atStandaloneServers bytes: Span<UInt8>, _ request: Request, _ map: ShardMap, _ commands: CommandRoutes) {
        guard let routes = map.routes else { return nil }
        switch StandaloneCommand(bytes.extracting(request.frame.name)) {
        case .eval, .evalByDigest, .function:
            guard let server = routes.mainStandaloneServer, commands.keys(of: bytes)?.isEmpty == true else { return nil }
            self = .slot(server.slot(in: map))
        case .script where ASCII.equalsIgnoringCase(bytes.extracting(request.frame.second), "EXISTS"), .listing:
            guard let server = routes.soleStandaloneServer else { return nil }
            self = .slot(server.slot(in: map))
        case .size, .randomKey, .flush:
            guard routes.areAllStandalone else { return nil }
            self = .sweep(slots: routes.standaloneServers.map { $0.slot(in: map) })
        default: return nil
        }
    }

    /// Plans a request whose keys must stay together.
    public init(keysOf bytes: Span<UInt8>, _ traits: CommandTraits, _ map: ShardMap, _ commands: CommandRoutes) {
        guard let keys = commands.keys(of: bytes, in: .patterns) else {
            // The command's own syntax tells its keys, but the first of them has a fixed place.
            guard traits.firstKey > 0, let key = RequestArguments.all(of: bytes).dropFirst(traits.firstKey).first else {
                self = .oneMaster
                return
            }
            self.init(slot: map.slot(of: key.span))
            return
        }
        let slots = keys.map { map.slot(of: bytes.extracting($0)) }
        guard let first = slots.first else {
            self = .oneMaster
            return
        }
        if slots.allSatisfy({ $0 == first }) {
            self.init(slot: first)
        } else if slots.contains(where: { $0 < 0 || map.pool(ofSlot: $0) != map.pool(ofSlot: first) }) {
            self = .refused(.crossRoute)
        } else {
            // A node judges the patterns of SORT itself.
            let isOneSlot = commands.keys(of: bytes)?.allSatisfy { map.slot(of: bytes.extracting($0)) == first } == true
            self = isOneSlot ? .slot(first) : .acrossSlots(pool: map.pool(ofSlot: first))
        }
    }

    /// Plans a request that no route decides.
    private init(inFirstPool route: CommandRoute, _ bytes: Span<UInt8>, _ request: Request, _ map: ShardMap) {
        guard let pool = map.pools.first, pool.cluster != nil else {
            self = .oneMaster
            return
        }
        let name = bytes.extracting(request.frame.name)
        switch route {
        // A shard channel has a slot, and no route.
        case .firstArgument: self = .slot(ShardMap.slot(HashSlot.of(bytes.extracting(request.frame.second)), inPool: pool.index))
        case .channelMaster: self = .channelMaster
        case .refused(let reply): self = .refused(.command(Self.isMalformedShutdown(bytes, name) ? "-ERR syntax error\r\n" : reply.description))
        case _ where route.isSpread: self = .every(route, pools: [pool.index])
        // Another master would answer PING while the one with all keys is busy or dead.
        case _ where map.routes?.soleStandaloneServer != nil: self = .oneMaster
        default: self = Self.answeredAlike.contains { ASCII.equalsIgnoringCase(name, $0) } ? .anyMaster : .oneMaster
        }
    }

    private static let answeredAlike: [StaticString] = ["PING", "ECHO", "TIME"]

    /// A server reads the words of SHUTDOWN first.
    private static func isMalformedShutdown(_ bytes: Span<UInt8>, _ name: Span<UInt8>) -> Bool {
        guard ASCII.equalsIgnoringCase(name, "SHUTDOWN") else { return false }
        let known: [StaticString] = ["NOSAVE", "SAVE", "NOW", "FORCE", "ABORT"]
        return !RequestArguments.all(of: bytes).dropFirst().allSatisfy { word in known.contains { CommandWord.equals(word, $0) } }
    }
}
