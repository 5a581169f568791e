/// The number of subscriptions of each kind.
public struct SubscriptionCounts: Equatable, Sendable {
    public var channels = 0
    public var patterns = 0
    public var shards = 0

    public init() {}

    public var isEmpty: Bool { channels | patterns | shards == 0 }

    public subscript(kind: SubscriptionKind) -> Int {
        get {
            switch kind {
            case .channel: channels
            case .pattern: patterns
            case .shard: shards
            }
        }
        set {
            switch kind {
            case .channel: channels = newValue
            case .pattern: patterns = newValue
            case .shard: shards = newValue
            }
        }
    }
}
