import Migration
import RESP
import Testing

@Suite("Long streams") struct StreamTests {
    /// Returns a page of three entries at most. The entry `odd` has another value.
    private func page(_ numbers: [Int], odd: Int = 0) -> StreamPage {
        let entries = numbers.map { "*2\r\n$3\r\n\($0)-0\r\n*2\r\n$1\r\nf\r\n$1\r\n\($0 == odd ? "x" : "v")\r\n" }
        return StreamPage(Array("*\(numbers.count)\r\n\(entries.joined())".utf8), size: 3)
    }

    private func surplus(_ original: StreamPage, _ copy: StreamPage) -> String? {
        original.surplus(of: copy).map { "\($0.ids) up to \($0.end?.description ?? "the end")" }
    }

    private func outline(position: String, consumers: [String], pending: ReplyValue, now: Int) -> StreamOutline {
        var group = StreamGroup(summary: ["name", "g", "last-delivered-id", "\(position)"], consumers: .array(consumers.map { ["name", "\($0)"] }))
        group.addPending(pending, now: now)
        return StreamOutline(summary: ["length", 9, "last-generated-id", "9-0"], groups: [group], expiry: -1)
    }

    private func texts(_ commands: [KeyCommand]) -> [String] {
        commands.map { $0.words(for: Array("s".utf8)).map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ") }
    }

    @Test("pages are compared as far as both reach")
    func pages() {
        #expect(surplus(page([1, 2, 3]), page([1, 2, 3])) == "[] up to 3-0")
        #expect(surplus(page([1, 3, 4]), page([1, 2, 3])) == "[2-0] up to 3-0")
        #expect(surplus(page([1]), page([1, 2])) == "[2-0] up to the end")
        #expect(surplus(page([1, 2, 3]), page([1, 3, 4])) == nil)
        #expect(surplus(page([1, 2, 3]), page([1, 2, 3], odd: 2)) == nil)
    }

    @Test("only what has changed in a group is written")
    func groups() {
        let pending: ReplyValue = [["1-0", "a", 100, 1], ["2-0", "a", 100, 1], ["3-0", "b", 100, 1]]
        let copy = outline(position: "3-0", consumers: ["a", "b"], pending: pending, now: 50_000)
        let original = outline(position: "4-0", consumers: ["a"], pending: [["2-0", "a", 10_100, 1], ["3-0", "a", 5, 2]], now: 60_000)
        let changes = GroupChanges(from: copy, to: original)
        #expect(texts(changes.preparation) == ["XGROUP SETID s g 4-0", "XACK s g 1-0"])
        #expect(texts(changes.claims.map(\.command)) == ["XCLAIM s g a 0 3-0 TIME 59995 RETRYCOUNT 2 FORCE JUSTID"])
        #expect(texts(changes.dismissals) == ["XGROUP DELCONSUMER s g b"])
        #expect(!original.matches(copy))
        #expect(copy.matches(outline(position: "3-0", consumers: ["a", "b"], pending: pending, now: 50_900)))
    }

    @Test("the highest ID has no successor")
    func lastID() {
        #expect(StreamID("1-\(UInt64.max)")?.next == StreamID("2-0"))
        #expect(StreamID("\(UInt64.max)-\(UInt64.max)").map { $0.next == nil } == true)
    }
}
