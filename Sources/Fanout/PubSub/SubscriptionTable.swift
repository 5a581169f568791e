import Forwarding
import Routing

/// The subscriptions that one client wants from several servers. A client may have many thousands, so each is found at once, also by the
/// name that a pool has for it.
public struct SubscriptionTable {
    /// Each topic with its number in the order of the client's requests.
    private var numbers: [ChannelTopic: Int] = [:]
    private var lastNumber = 0
    public private(set) var counts = SubscriptionCounts()
    public private(set) var routes: KeyRoutes?
    /// Of the pools that know keys by other names.
    public private(set) var keyNames: [Int: KeyEventNames] = [:]
    /// For each of these pools, the client's topics by what the pool is asked for.
    private var aliases: [Int: [ChannelTopic: Set<ChannelTopic>]] = [:]

    public init(_ routes: KeyRoutes?) { use(routes) }

    public var isEmpty: Bool { numbers.isEmpty }
    public var inOrder: [ChannelTopic] { numbers.sorted { $0.value < $1.value }.map(\.key) }

    /// Returns the number that a server gives in a confirmation: shard channels count apart.
    public func count(like kind: SubscriptionKind) -> Int { kind == .shard ? counts.shards : counts.channels + counts.patterns }

    /// Returns false if the client has the topic already.
    @discardableResult public mutating func insert(_ topic: ChannelTopic) -> Bool {
        guard numbers[topic] == nil else { return false }
        lastNumber += 1
        numbers[topic] = lastNumber
        counts[topic.kind] += 1
        addAliases(of: topic)
        return true
    }

    public mutating func remove(_ topic: ChannelTopic) {
        guard numbers.removeValue(forKey: topic) != nil else { return }
        counts[topic.kind] -= 1
        for pool in keyNames.keys {
            let heard = serverTopic(topic, in: pool)
            aliases[pool]?[heard]?.remove(topic)
            if aliases[pool]?[heard]?.isEmpty == true { aliases[pool]?[heard] = nil }
        }
    }

    public mutating func use(_ routes: KeyRoutes?) {
        self.routes = routes
        keyNames = [:]
        aliases = [:]
        for pool in routes?.pools ?? [] { keyNames[pool] = KeyEventNames(routes, pool: pool) }
        for topic in numbers.keys { addAliases(of: topic) }
    }

    /// Returns what `pool` is asked for, so that the client hears `topic`.
    public func serverTopic(_ topic: ChannelTopic, in pool: Int) -> ChannelTopic {
        guard topic.kind != .shard, let names = keyNames[pool] else { return topic }
        return ChannelTopic(kind: topic.kind, name: topic.isPattern ? names.serverPattern(for: topic.name) : names.serverChannel(for: topic.name))
    }

    /// Returns the client's topics for which `pool` is asked for `heard`.
    public func topics(heardAs heard: ChannelTopic, in pool: Int) -> Set<ChannelTopic> {
        guard keyNames[pool] == nil else { return aliases[pool]?[heard] ?? [] }
        return numbers[heard] == nil ? [] : [heard]
    }

    private mutating func addAliases(of topic: ChannelTopic) {
        for pool in keyNames.keys {
            let heard = serverTopic(topic, in: pool)
            aliases[pool, default: [:]][heard, default: []].insert(topic)
        }
    }
}
