import Bytes

/// The latest messages of some channels, each with a number, for clients that reconnect and name the last message they received.
///
/// Limits the messages per channel and the bytes of all messages. The oldest are dropped first.
public struct ChannelHistory {
    private struct Message {
        let number: UInt64
        let bytes: [UInt8]
    }

    /// Approximate overhead per message, in bytes.
    private static let entryBytes = 64

    private let countMax: Int
    private let bytesMax: Int
    private var messages: [ChannelTopic: [Message]] = [:]
    /// The channel of each message, oldest first. Entries of dropped messages are skipped.
    private var order = FirstInFirstOut<(topic: ChannelTopic, number: UInt64)>()
    private var keptCount = 0
    /// Memory that they take, in bytes.
    public private(set) var bytes = 0
    public private(set) var lastNumber: UInt64 = 0

    /// - Parameters:
    ///   - countMax: messages kept per channel.
    ///   - bytesMax: bytes kept of all messages together.
    public init(countMax: Int, bytesMax: Int) {
        self.countMax = countMax
        self.bytesMax = bytesMax
    }

    /// Adds a message and returns its number.
    public mutating func note(_ message: [UInt8], on topic: ChannelTopic) -> UInt64 {
        lastNumber += 1
        guard message.count + Self.entryBytes <= bytesMax, countMax > 0 else {
            // Older messages of this channel are useless without it.
            forget(topic)
            return lastNumber
        }
        messages[topic, default: []].append(Message(number: lastNumber, bytes: message))
        order.append((topic, lastNumber))
        keptCount += 1
        bytes += message.count + Self.entryBytes
        if let count = messages[topic]?.count, count > countMax { dropFirst(of: topic) }
        while bytes > bytesMax, let oldest = order.first {
            order.dropFirst()
            if messages[oldest.topic]?.first?.number == oldest.number { dropFirst(of: oldest.topic) }
        }
        // Entries of dropped messages must not accumulate.
        if order.count > 2 * keptCount + 1024 { rebuildOrder() }
        return lastNumber
    }

    /// Returns the messages on `topics` after `number`, in the order received.
    public func messages(on topics: [ChannelTopic], after number: UInt64) -> [(number: UInt64, topic: ChannelTopic, bytes: [UInt8])] {
        let found: [(number: UInt64, topic: ChannelTopic, bytes: [UInt8])] = Set(topics).flatMap { topic in
            messages[topic, default: []].filter { $0.number > number }.map { (number: $0.number, topic: topic, bytes: $0.bytes) }
        }
        return found.sorted { $0.number < $1.number }
    }

    /// Drops all messages of a channel.
    public mutating func forget(_ topic: ChannelTopic) {
        guard let gone = messages.removeValue(forKey: topic) else { return }
        keptCount -= gone.count
        bytes -= gone.reduce(0) { $0 + $1.bytes.count + Self.entryBytes }
    }

    private mutating func dropFirst(of topic: ChannelTopic) {
        guard let gone = messages[topic]?.removeFirst() else { return }
        keptCount -= 1
        bytes -= gone.bytes.count + Self.entryBytes
        if messages[topic]?.isEmpty == true { messages[topic] = nil }
    }

    private mutating func rebuildOrder() {
        let all = messages.flatMap { topic, kept in kept.map { (topic: topic, number: $0.number) } }
        order = FirstInFirstOut()
        order.putFirst(all.sorted { $0.number < $1.number })
    }
}
