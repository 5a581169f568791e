import Testing

@testable import Durability

@Suite("Whether a master continues the former one") struct ReplicationHistoryTests {
    private func sample(_ id: String, _ offset: UInt64, changes: Int = 0, former: UInt64? = nil, isEmpty: Bool? = nil) -> ReplicationHistory.Sample {
        var sample = ReplicationHistory.Sample()
        (sample.id, sample.offset, sample.changeCount, sample.former, sample.hasStartedEmpty) = (
            id, offset, changes, former.map { ("a", $0) }, isEmpty
        )
        return sample
    }

    /// Has writes up to 9000, seen at the times 2 and 3, and then greetings up to 9500.
    private var history: ReplicationHistory {
        var history = ReplicationHistory()
        for (index, (offset, changes)) in [(100, 0), (5000, 50), (9000, 90), (9500, 90)].enumerated() {
            _ = history.note(sample("a", UInt64(offset), changes: changes), areAcknowledged: true, wallMilliseconds: index + 1)
        }
        return history
    }

    @Test("missing greetings are no loss", arguments: [9500, 9000, 8800] as [UInt64]) func greetings(survived: UInt64) {
        #expect(history.verdict(on: sample("b", survived, former: survived, isEmpty: false)) == .continues)
    }

    @Test("missing writes are, from the first of them") func writes() {
        #expect(history.verdict(on: sample("b", 5000, former: 5000)) == .lost(bytes: 4000, since: 2))
        #expect(history.verdict(on: sample("b", 900, former: 900)) == .lost(bytes: 8100, since: 1))
    }

    @Test("one byte of a write whose offset is known counts") func exact() {
        var history = history
        history.acknowledged(upTo: 9600, wallMilliseconds: 5)
        #expect(history.verdict(on: sample("b", 9599, former: 9599, isEmpty: false)) == .lost(bytes: 1, since: 5))
        #expect(history.verdict(on: sample("b", 9600, former: 9600, isEmpty: false)) == .continues)
    }

    @Test("at the same process it counts only once a sample has shown its stream") func laterStream() {
        var history = history
        history.acknowledged(upTo: 9600, wallMilliseconds: 5)
        #expect(history.verdict(on: sample("b", 9600, former: 9500)) == .continues)
        _ = history.note(sample("a", 9600, changes: 90), areAcknowledged: false, wallMilliseconds: 6)
        #expect(history.verdict(on: sample("b", 9600, former: 9500)) == .lost(bytes: 100, since: 5))
    }

    @Test("a master with the stream of the one before last lacks what came after it") func ancestor() {
        var history = history
        _ = history.note(sample("b", 9500, former: 9500, isEmpty: false), areAcknowledged: true, wallMilliseconds: 5)
        #expect(history.verdict(on: sample("c", 9500, former: 9500, isEmpty: false)) == .continues)
        #expect(history.verdict(on: sample("c", 5000, former: 5000, isEmpty: false)) == .lost(bytes: 4000, since: 2))
        history.acknowledged(upTo: 9600, wallMilliseconds: 6)
        // The former master went on by itself.
        #expect(history.verdict(on: sample("c", 9900, former: 9900, isEmpty: false)) == .lost(bytes: 100, since: 6))
    }

    @Test("a former master that goes on with its own stream lacks only the writes of its successor") func formerMaster() {
        var history = history
        _ = history.note(sample("b", 9500, former: 9500, isEmpty: false), areAcknowledged: true, wallMilliseconds: 5)
        // It had no data at its start.
        let former = sample("a", 9900, isEmpty: true)
        #expect(history.verdict(on: former) == .continues)
        history.acknowledged(upTo: 9600, wallMilliseconds: 6)
        #expect(history.verdict(on: former) == .lost(bytes: 100, since: 6))
    }

    @Test("a stream that nobody has seen shows a loss by its offset") func unseen() {
        var next = sample("c", 5000)
        next.former = ("b", 5000)
        #expect(history.verdict(on: next) == .lost(bytes: 4000, since: 2))
        #expect(history.wasInterrupted(before: next) && !history.wasInterrupted(before: sample("c", 0)))
        (next.former, next.hasStartedEmpty) = (("b", 9900), false)
        #expect(history.verdict(on: next) == .unknown)
    }

    @Test("a loss is not found again at the next master") func once() {
        var history = history
        _ = history.note(sample("b", 5000, former: 5000, isEmpty: false), areAcknowledged: true, wallMilliseconds: 5)
        var next = sample("c", 5000, isEmpty: false)
        next.former = ("b", 5000)
        #expect(history.verdict(on: next) == .continues)
    }

    @Test("another id means a loss only after a start without data") func otherID() {
        #expect(history.verdict(on: sample("b", 0, isEmpty: true)) == .lost(bytes: 9500, since: 1))
        #expect(history.verdict(on: sample("b", 0, isEmpty: false)) == .unknown)
        #expect(history.verdict(on: sample("b", 0)) == .continues)
        var later = history
        later.acknowledged(upTo: 12000, wallMilliseconds: 5)
        #expect(later.verdict(on: sample("b", 0, isEmpty: true)) == .lost(bytes: 12000, since: 1))
    }
}
