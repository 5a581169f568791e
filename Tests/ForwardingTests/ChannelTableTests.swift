import Bytes
import RESP
import Testing

@testable import Forwarding

private func topic(_ name: String, isPattern: Bool = false) -> ChannelTopic { ChannelTopic(isPattern: isPattern, name: Array(name.utf8)) }

@Suite("Channel table") struct ChannelTableTests {
    @Test("a topic ends with its last listener")
    func life() {
        var table = ChannelTable()
        for listener in [1, 2, 1, 3] as [UInt64] { table.add(listener, topic("a")) }
        #expect(table.listeners(to: topic("a")) == [1, 2, 3])
        let removals = [1, 1, 2, 3].map { table.remove($0, topic("a")) }
        #expect(removals == [false, false, false, true])
        #expect(table.isEmpty)
    }

    @Test("nobody listens to a topic that the server refuses")
    func refused() {
        var table = ChannelTable()
        table.add(1, topic("a"))
        table.add(2, topic("a"))
        table.add(1, topic("b"))
        let refused = [table.refused(topic("a")), table.refused(topic("a"))]
        #expect(refused == [[1, 2], []])
        #expect(table.listeners(to: topic("b")) == [1])
    }

    @Test("listeners are added and removed in order, each once, however many there are", arguments: [3, 8, 9, 40, 1000] as [UInt64])
    func many(count: UInt64) {
        var list = ListenerList(0)
        for listener in 0..<count { list.insert(listener) }
        #expect(list.all == Array(0..<count))
        for listener in stride(from: 0, to: count, by: 2) {
            let removals = (list.remove(listener), list.remove(listener))
            #expect(removals == (true, false))
        }
        #expect(list.all == Array(stride(from: 1, to: count, by: 2)))
        list.insert(0)
        list.insert(1)
        #expect(list.all == Array(stride(from: 1, to: count, by: 2)) + [0])
        for listener in list.all { _ = list.remove(listener) }
        #expect(list.isEmpty && list.all.isEmpty)
    }

    @Test("100,000 listeners of one topic leave in linear time")
    func quickly() {
        var table = ChannelTable()
        let count: UInt64 = 100_000
        let clock = ContinuousClock()
        let time = clock.measure {
            for listener in 0..<count { table.add(listener, topic("a")) }
            for listener in 0..<count { _ = table.remove(listener, topic("a")) }
        }
        #expect(table.isEmpty)
        // Quadratic time would be many minutes.
        #expect(time < .seconds(20))
    }

    @Test("a topic takes little more memory than its name")
    func memory() {
        #expect(TopicMemory.bytes(ofRequest: CommandWriter.encode("SUBSCRIBE", "abc", "").span) == 3 + 2 * 32)
        #expect(TopicMemory.bytes(of: topic("abc")) == 35)
        #expect(TopicMemory.bytes(ofRequest: CommandWriter.encode("SUBSCRIBE").span) == 0)
    }
}
