import RESP

package struct StreamGroup {
    /// An entry that is not yet acknowledged.
    struct Delivery {
        /// Servers tell how long ago it was, and their clocks may differ.
        private static let toleranceMilliseconds = 2000

        /// Empty after XNACK.
        let consumer: [UInt8]
        let count: Int
        /// In milliseconds since 1970.
        let time: Int

        func matches(_ other: Delivery?) -> Bool {
            guard let other else { return false }
            return consumer == other.consumer && count == other.count && abs(time - other.time) <= Self.toleranceMilliseconds
        }
    }

    package let name: [UInt8]
    let position: [UInt8]
    let readCount: Int?
    private(set) var consumers: Set<[UInt8]>
    private(set) var pending: [StreamID: Delivery] = [:]

    /// - Parameters:
    ///   - summary: its part of the reply to XINFO GROUPS.
    ///   - consumers: the reply to XINFO CONSUMERS.
    package init(summary: ReplyValue, consumers: ReplyValue) {
        name = summary["name"].argument
        position = summary["last-delivered-id"].argument
        readCount = summary["entries-read"].wholeNumber
        self.consumers = Set(consumers.items.map { $0["name"].argument }).subtracting([[]])
    }

    /// Takes one reply to XPENDING, which the server gave at `now`.
    package mutating func addPending(_ page: ReplyValue, now: Int) {
        for entry in page.items.map(\.items) where entry.count >= 4 {
            guard let id = StreamID(entry[0]), let idle = entry[2].wholeNumber else { continue }
            // All deliveries to one consumer share the bytes of its name.
            let consumer = entry[1].argument.isEmpty ? [] : consumers.insert(entry[1].argument).memberAfterInsert
            pending[id] = Delivery(consumer: consumer, count: entry[3].wholeNumber ?? 0, time: idle < 0 ? 0 : max(0, now &- idle))
        }
    }
}
