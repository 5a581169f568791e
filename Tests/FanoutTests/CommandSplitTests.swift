import Bytes
import RESP
import Testing

@testable import Fanout

@Suite("Commands that are divided") struct CommandSplitTests {
    private func split(_ words: [String], step: Int) -> [(keys: [Int], words: [String])] {
        CommandSplit(words.map { Array($0.utf8) }, step: step).parts.map { part in
            let request = part.request
            return (part.keyPlaces, RequestArguments.all(of: request.span).map { String(decoding: $0, as: UTF8.self) })
        }
    }

    @Test("there is one part for each slot, with its keys in their order") func bySlot() {
        let parts = split(["MGET", "{a}1", "{b}1", "{a}2", "{a}1"], step: 1)
        #expect(parts.map(\.keys) == [[0, 2, 3], [1]] && parts.map(\.words) == [["MGET", "{a}1", "{a}2", "{a}1"], ["MGET", "{b}1"]])
    }

    @Test("a value stays with its key, so the last one wins as on one server") func pairs() {
        let parts = split(["MSET", "{a}", "1", "{b}", "2", "{a}", "3"], step: 2)
        #expect(parts.map(\.words) == [["MSET", "{a}", "1", "{a}", "3"], ["MSET", "{b}", "2"]])
    }

    @Test("each part is a whole request") func request() {
        let part = CommandSplit(["DEL", "k"].map { Array($0.utf8) }, step: 1).parts[0]
        #expect(part.request == CommandWriter.encode("DEL", "k"))
    }
}

@Suite("SCAN over all masters") struct ClusterScanTests {
    private func scan(_ words: String..., masters: Int) -> ClusterScan? {
        var request: [UInt8] = []
        CommandWriter.append(words.map { Array($0.utf8) }, to: &request)
        return ClusterScan(request.span, masterCount: masters)
    }

    /// Returns the cursor that the client gets for a master's own.
    private func cursor(_ own: Int, master: Int, of count: Int) -> String {
        let reply = "*2\r\n$\("\(own)".count)\r\n\(own)\r\n*1\r\n$1\r\nk\r\n"
        let text = String(decoding: ClusterScan.marked(Array(reply.utf8), master: master, of: count), as: UTF8.self)
        #expect(text.hasSuffix("\r\n*1\r\n$1\r\nk\r\n"))
        return String(text.split(separator: "\r\n")[2])
    }

    @Test("the cursors lead through each master once, and end with 0") func wholeScan() throws {
        // Each master has the cursors 0, 5 and 9.
        var (text, seen) = ("0", [String]())
        repeat {
            let page = try #require(scan("SCAN", text, "COUNT", "7", masters: 3))
            let own = try #require(Int(String(decoding: RequestArguments.all(of: page.request.span)[1], as: UTF8.self)))
            seen.append("\(page.master):\(own)")
            text = cursor(own == 0 ? 5 : own == 5 ? 9 : 0, master: page.master, of: 3)
        } while text != "0" && seen.count < 20
        #expect(seen == ["0:0", "0:5", "0:9", "1:0", "1:5", "1:9", "2:0", "2:5", "2:9"])
    }

    @Test("other arguments stay as they are") func arguments() {
        #expect(scan("SCAN", "0", "MATCH", "a*", masters: 3)?.request == CommandWriter.encode("SCAN", "0", "MATCH", "a*"))
    }

    @Test("what is no cursor is left to a server to refuse") func refused() {
        #expect(scan("SCAN", "x", masters: 3) == nil && scan("SCAN", "-1", masters: 3) == nil && scan("SCAN", "0", masters: 0) == nil)
        #expect(ClusterScan.marked(Array("-ERR no\r\n".utf8), master: 0, of: 3) == Array("-ERR no\r\n".utf8))
    }
}
