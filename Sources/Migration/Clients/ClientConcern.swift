/// A reason why clients may fail after the cutover.
package struct ClientConcern: Hashable, Sendable {
    /// Each has a flag that overrides its refusals.
    package enum Topic: String, CaseIterable, Sendable {
        case followers, pools, users, databases, modules
        case keyEvents = "key-events"

        package var flag: String { "ignore-\(rawValue)" }
    }

    package let topic: Topic
    /// The cause and the cure.
    package let text: String
    /// Whether clients use what the target lacks. Otherwise only a client that comes later might.
    package let stopsCutover: Bool

    package init(_ topic: Topic, _ text: String, stopsCutover: Bool = true) {
        self.topic = topic
        self.text = text
        self.stopsCutover = stopsCutover
    }
}
