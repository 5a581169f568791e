import Bytes

/// The invalidations that have overtaken replies on their way to one client, and so are told once more behind those replies.
///
/// Redis sends a value before the message that invalidates it, and the caches of libraries rely on that. Here a value can wait for an earlier
/// reply of another master. The message must not wait with it, or the cache would stay stale for as long as that master is down.
struct RepeatedInvalidations {
    typealias Delivery = ([UInt8]) -> Void

    private final class Repetition {
        /// The place of the last reply that the messages have overtaken.
        let place: Int
        var messages: [UInt8] = []
        /// Nil if the messages are for the client itself.
        let delivery: Delivery?
        var held: HeldBytes = HeldBytes()

        init(place: Int, _ delivery: Delivery?) {
            self.place = place
            self.delivery = delivery
        }
    }

    /// The highest place of which a part of the reply has come before its turn, or was gathered.
    private var lastArrivedPlace: Int = -1
    private var repetitions: FirstInFirstOut<Repetition> = FirstInFirstOut<Repetition>()
    private(set) var byteCount: Int = 0

    var isEmpty: Bool { repetitions.isEmpty }

    @inline(__always) mutating func replyArrived(at place: Int) { lastArrivedPlace = max(lastArrivedPlace, place) }

    /// Keeps a copy of `message` if a reply has arrived whose place is `firstOvertaken` or later.
    mutating func add(_ message: Span<UInt8>, overtaking firstOvertaken: Int, by delivery: Delivery?) {
        guard lastArrivedPlace >= firstOvertaken else { return }
        let joinsLast: Bool = repetitions.last.map { $0.place == lastArrivedPlace && $0.delivery == nil && delivery == nil } ?? false
        if !joinsLast { repetitions.append(Repetition(place: lastArrivedPlace, delivery)) }
        guard let last = repetitions.last else { return }
        last.messages.append(message)
        last.held.change(to: last.messages.count)
        byteCount += message.count
    }

    /// Passes on the messages that belong before the reply at `place`.
    mutating func passOn(before place: Int, to answers: any ClusterAnswers) {
        while let first = repetitions.first, first.place < place {
            repetitions.dropFirst()
            byteCount -= first.messages.count
            if let delivery = first.delivery {
                delivery(first.messages)
            } else {
                first.messages.withUnsafeBytes { answers.push($0) }
            }
        }
    }
}
