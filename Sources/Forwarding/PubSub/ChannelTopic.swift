/// A channel or a pattern that can be subscribed to.
public struct ChannelTopic: Hashable, Sendable {
    public let kind: SubscriptionKind
    public let name: [UInt8]

    public init(kind: SubscriptionKind, name: [UInt8]) {
        self.kind = kind
        self.name = name
    }

    public init(isPattern: Bool, name: [UInt8]) { self.init(kind: isPattern ? .pattern : .channel, name: name) }

    public var isPattern: Bool { kind == .pattern }
}
