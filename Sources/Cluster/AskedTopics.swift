import Bytes

/// The requests about subscriptions that one master has not answered, each about one topic. An error does not name its topic.
public struct AskedTopics {
    public typealias Topic = SubscriptionTable.Topic

    private var asked = FirstInFirstOut<(topic: Topic, isNew: Bool, number: Int)>()
    /// The last of them about each topic. The answers to earlier ones say nothing of how it ends up.
    private var latest: [Topic: (isNew: Bool, number: Int)] = [:]
    private var lastNumber = 0

    public init() {}

    /// Notes a request. Returns false if the same is on its way already.
    public mutating func ask(_ topic: Topic, isNew: Bool) -> Bool {
        guard latest[topic]?.isNew != isNew else { return false }
        lastNumber += 1
        latest[topic] = (isNew, lastNumber)
        asked.append((topic, isNew, lastNumber))
        return true
    }

    /// Notes a confirmation, which may also come unasked. Returns false if a later request outdates it.
    public mutating func confirmed(_ topic: Topic, isNew: Bool) -> Bool {
        asked.first.map { $0.topic == topic && $0.isNew == isNew } != true || answered() != nil
    }

    /// Returns the request that an answer is for; nil if a later one outdates it.
    public mutating func answered() -> (topic: Topic, isNew: Bool)? {
        guard !asked.isEmpty, case let first = asked.removeFirst(), latest[first.topic]?.number == first.number else { return nil }
        latest[first.topic] = nil
        return (first.topic, first.isNew)
    }
}
