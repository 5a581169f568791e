import Forwarding
import Testing

@Suite("Whether a subscriber has missed messages") struct GapCheckTests {
    struct Row {
        var address = "a:1"
        var watched: String? = "old"
        var linkID = 9
        var openedAt = 200
        /// The reply to INFO.
        var told: String?
        let hasGap: Bool
    }

    static let rows = [
        Row(told: "old", hasGap: true),
        Row(told: "new", hasGap: false),
        Row(hasGap: true),
        Row(watched: "new", hasGap: false),
        Row(watched: nil, hasGap: true),
        Row(watched: nil, linkID: 3, hasGap: false),
        Row(linkID: 3, openedAt: 50, told: "old", hasGap: true),
        Row(linkID: 3, openedAt: 100, told: "old", hasGap: true),
        Row(address: "b:1", watched: nil, hasGap: false),
        Row(address: "b:1", told: "old", hasGap: true),
    ]

    @Test("it stays only if something shows another process", arguments: rows) func process(row: Row) {
        let former = ServerTrace(address: "a:1", process: "old", linkID: 7, lifetime: 60...100)
        let present = ServerTrace(address: row.address, process: row.watched, linkID: row.linkID, lifetime: row.openedAt...300)
        let check = GapCheck([], from: former, to: present)
        let reply = Array((row.told.map { "$12\r\nrun_id:\($0)\r\n\r\n" } ?? "-NOPERM no\r\n").utf8)
        let ends = reply.map { byte in
            let piece = [byte]
            return check?.read(piece.span)
        }
        #expect(check == nil || ends == Array(repeating: nil, count: reply.count - 1) + [1])
        #expect((check?.hasGap ?? false) == row.hasGap)
    }
}
