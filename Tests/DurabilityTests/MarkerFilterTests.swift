import Testing

@testable import Durability

@Suite("Hiding markers") struct MarkerFilterTests {
    private let listed = "*3\r\n$14\r\n__mastergate:a\r\n$1\r\nk\r\n$14\r\n__mastergate:b\r\n"
    private let shown = "*1\r\n$1\r\nk\r\n"

    @Test("lists of keys are filtered in whatever pieces they come, and values are not") func lists() {
        let link = JournalDriver()
        link.send("keys *", "LRANGE l 0 -1", "SCAN 0", "SCAN x")
        let page = "*2\r\n$1\r\n7\r\n"
        let replies = "\(listed)\(listed)\(page)\(listed)-ERR no\r\n".utf8.map { link.receive(String(UnicodeScalar($0))) }
        #expect(replies.joined() == "\(shown)\(listed)\(page)\(shown)-ERR no\r\n")
    }

    @Test("a list is collected only if its pattern may match a marker", arguments: [("user:*", false), ("__m?s*", true), ("[_]*", true)])
    func patterns(pattern: String, isCollected: Bool) {
        let link = JournalDriver()
        link.send("KEYS \(pattern)")
        #expect(link.receive("*2\r\n").isEmpty == isCollected)
    }

    @Test("a list above the limit is passed on as it comes") func limit() {
        let link = JournalDriver()
        link.journal = LinkJournal(.standard, holdsReads: false, filteredBytesMax: listed.utf8.count)
        link.send("KEYS *", "KEYS *")
        let beginning = "*21\r\n" + String(repeating: "$1\r\nk\r\n", count: 20)
        #expect(link.receive(beginning) == beginning)
        #expect(link.receive("$1\r\nk\r\n" + listed) == "$1\r\nk\r\n" + shown)
    }

    @Test("a script's count is taken if both it and DBSIZE succeed", arguments: [(":1", ":3", ":1"), ("-NOPERM", ":3", ":3"), (":1", "-NO", "-NO")])
    func size(script: String, original: String, result: String) {
        let link = JournalDriver()
        #expect(link.send("DBSIZE") == ["Eval_rO", "DBSIZE"])
        #expect(link.receive("\(script)\r\n\(original)\r\n") == result + "\r\n")
    }

    @Test("a transaction gets a script only after its trial", arguments: [(":3", "Eval_rO"), ("-NOPERM", "DBSIZE")])
    func trial(reply: String, queued: String) {
        let link = JournalDriver()
        #expect(link.send("MULTI", "DBSIZE", "EXEC") == ["Eval_rO", "MULTI"])
        #expect(link.receive("\(reply)\r\n+OK\r\n") == "+OK\r\n")
        #expect(link.send() == [queued, "EXEC"])
    }

    @Test("only what a transaction has queued counts for the position of a list") func positions() {
        let link = JournalDriver()
        link.send("MULTI", "KEYS *", "DISCARD", "MULTI", "WATCH k", "LRANGE l 0 -1", "KEYS *", "EXEC")
        link.receive("+OK\r\n+QUEUED\r\n+OK\r\n+OK\r\n-ERR no\r\n+QUEUED\r\n+QUEUED\r\n")
        #expect(link.receive("*2\r\n" + listed + listed) == "*2\r\n" + listed + shown)
    }
}
