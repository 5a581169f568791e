import Forwarding
import Routing

/// The subscriptions of one client behind routes or a cluster, and which masters have them. A client may have many thousands, so each is found
/// at once, also by the name that a server has for it.
public struct SubscriptionTable {
    public struct Topic: Hashable, Sendable {
        public let kind: SubscriptionKind
        public let name: [UInt8]

        public init(kind: SubscriptionKind, name: [UInt8]) { (self.kind, self.name) = (kind, name) }
    }

    public struct Subscription {
        public let topic: Topic
        fileprivate let number: Int
        /// The masters that have confirmed it.
        public var confirmed: Set<ClusterMap.Node> = []
        /// The masters that have not confirmed its end.
        public var leaving: Set<ClusterMap.Node> = []
    }

    private var entries: [Topic: Subscription] = [:]
    private var counts: [SubscriptionKind: Int] = [:]
    private var lastNumber = 0
    /// The routes for which the subscriptions are made.
    public private(set) var routes: KeyRoutes?
    /// Of the pools that know keys by other names.
    public private(set) var keyNames: [ClusterMap.Node: KeyEventNames] = [:]
    /// For each of these pools, the client's topics by what the pool is asked for.
    private var aliases: [ClusterMap.Node: [Topic: Set<Topic>]] = [:]

    public init(_ routes: KeyRoutes?) { use(routes) }

    public var count: Int { entries.count }
    public func count(of kind: SubscriptionKind) -> Int { counts[kind] ?? 0 }
    /// Returns the number that a server gives in a confirmation: shard channels count apart.
    public func count(like kind: SubscriptionKind) -> Int { kind == .shard ? count(of: .shard) : count - count(of: .shard) }

    public var all: some Collection<Subscription> { entries.values }
    /// In the order in which the client has asked for them.
    public var inOrder: [Subscription] { entries.values.sorted { $0.number < $1.number } }
    public subscript(topic: Topic) -> Subscription? { entries[topic] }

    /// Returns false if the client has it already.
    public mutating func insert(_ topic: Topic) -> Bool {
        guard entries[topic] == nil else { return false }
        lastNumber += 1
        entries[topic] = Subscription(topic: topic, number: lastNumber)
        counts[topic.kind, default: 0] += 1
        addAliases(of: topic)
        return true
    }

    @discardableResult public mutating func remove(_ topic: Topic) -> Subscription? {
        guard let removed = entries.removeValue(forKey: topic) else { return nil }
        counts[topic.kind, default: 0] -= 1
        for node in keyNames.keys {
            let heard = serverTopic(topic, at: node)
            aliases[node]?[heard]?.remove(topic)
            if aliases[node]?[heard]?.isEmpty == true { aliases[node]?[heard] = nil }
        }
        return removed
    }

    public mutating func confirmed(_ topic: Topic, by node: ClusterMap.Node) { entries[topic]?.confirmed.insert(node) }
    public mutating func leave(_ topic: Topic, at node: ClusterMap.Node) { entries[topic]?.leaving.insert(node) }

    /// Notes that `node` has the subscription no longer. Returns whether the client has asked for that.
    @discardableResult public mutating func ended(_ topic: Topic, at node: ClusterMap.Node) -> Bool {
        entries[topic]?.confirmed.remove(node)
        return entries[topic]?.leaving.remove(node) != nil
    }

    public mutating func use(_ routes: KeyRoutes?) {
        (self.routes, keyNames, aliases) = (routes, [:], [:])
        for pool in routes?.pools ?? [] { keyNames[pool] = KeyEventNames(routes, pool: pool) }
        for topic in entries.keys { addAliases(of: topic) }
    }

    /// Returns what `node` is asked for, so that the client hears `topic`.
    public func serverTopic(_ topic: Topic, at node: ClusterMap.Node) -> Topic {
        guard topic.kind != .shard, let names = keyNames[node] else { return topic }
        return Topic(kind: topic.kind, name: topic.kind == .pattern ? names.serverPattern(for: topic.name) : names.serverChannel(for: topic.name))
    }

    /// Returns the client's topics for which `node` is asked for `heard`.
    public func topics(heardAs heard: Topic, at node: ClusterMap.Node) -> Set<Topic> {
        guard keyNames[node] == nil else { return aliases[node]?[heard] ?? [] }
        return entries[heard] == nil ? [] : [heard]
    }

    private mutating func addAliases(of topic: Topic) {
        for node in keyNames.keys {
            let heard = serverTopic(topic, at: node)
            aliases[node, default: [:]][heard, default: []].insert(topic)
        }
    }
}
