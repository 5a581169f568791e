import Forwarding
import RESP
import Testing

@Suite("Recent commands") struct RecentCommandsTests {
    @Test("a command has the row and the kind of the table, whatever came before it") func sameAsTable() throws {
        var lines: [[String]] = [["GET\0", "k"], ["\0GET", "k"], ["PUBLISH", "__sentinel__:hello", "m"], ["CONFIG", "NONSENSE"], ["COMMAND"]]
        CommandTable.standard.forEachRow { name, _ in
            let words = name.split(separator: "|").map(String.init)
            lines.append(words + ["k"])
            lines.append(words.map { $0.uppercased() } + ["k"])
        }
        let kinds = CommandKinds()
        for words in lines + lines.flatMap({ [$0, $0] }) {
            let bytes = CommandWriter.encode(words.map { Array($0.utf8) })
            let parsed = Request(in: bytes.span, kinds)
            let request = try #require(parsed)
            let name = Array(words[0].utf8)
            let second = Array((words.dropFirst().first ?? "").utf8)
            let row = CommandTable.standard.place(of: name.span, second: second.span)
            let kind = kinds.kind(of: name.span, second: second.span)
            #expect(request.row == row && request.kind == kind, "\(words)")
        }
    }

    @Test("the same name has another kind with other arguments") func alternating() {
        let kinds = CommandKinds()
        let lines = [["PUBLISH", "news", "m"], ["PUBLISH", "__sentinel__:hello", "m"], ["CONFIG", "GET", "a"], ["CONFIG", "SET", "a", "b"]]
        let found = lines.map { words in
            let bytes = CommandWriter.encode(words.map { Array($0.utf8) })
            return KeptRequest.kind(of: bytes.span, kinds)
        }
        #expect(found == [.plain, .sentinelHello, .plain, .reconfigures])
    }
}
