/// The listeners of each topic that share one connection to the server.
public struct ChannelTable {
    public typealias Listener = UInt64

    private var entries: [ChannelTopic: ListenerList] = [:]

    public init() {}

    public var isEmpty: Bool { entries.isEmpty }

    /// Adds a listener to `topic`. Adding it twice has no effect.
    public mutating func add(_ listener: Listener, _ topic: ChannelTopic) { entries[topic, default: ListenerList(listener)].insert(listener) }

    /// Removes a listener from `topic`. Returns whether it was the last one.
    public mutating func remove(_ listener: Listener, _ topic: ChannelTopic) -> Bool {
        guard let place = entries.index(forKey: topic), entries.values[place].remove(listener), entries.values[place].isEmpty else { return false }
        entries.remove(at: place)
        return true
    }

    /// Removes a topic that the server refused, and returns its listeners.
    public mutating func refused(_ topic: ChannelTopic) -> [Listener] { entries.removeValue(forKey: topic)?.all ?? [] }

    /// Returns the listeners of `topic`, in the order added.
    public func listeners(to topic: ChannelTopic) -> [Listener] { entries[topic]?.all ?? [] }
}
