import Cluster
import Testing

@Suite("Unanswered requests about subscriptions") struct AskedTopicsTests {
    private let one = AskedTopics.Topic(kind: .shard, name: [1])
    private let other = AskedTopics.Topic(kind: .shard, name: [2])

    @Test("an error is about the oldest one, and none is on its way twice") func order() {
        var topics = AskedTopics()
        let sent = [one, other, one].map { topics.ask($0, isNew: true) }
        let unasked = topics.confirmed(other, isNew: false)
        let answered = (0..<3).map { _ in topics.answered()?.topic }
        #expect(sent == [true, true, false] && unasked && answered == [one, other, nil])
    }

    @Test("only the answer to the last one about a topic counts") func outdated() {
        var topics = AskedTopics()
        let sent = [true, false, true].map { topics.ask(one, isNew: $0) }
        let counted = [true, false, true].map { topics.confirmed(one, isNew: $0) }
        #expect(sent == [true, true, true] && counted == [false, false, true])
    }
}
