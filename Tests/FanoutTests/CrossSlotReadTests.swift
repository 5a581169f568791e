import Foundation
import RESP
import Testing

@testable import Fanout

@Suite("Reads of keys in several slots") struct CrossSlotReadTests {
    private func read(_ words: String) -> CrossSlotRead? {
        var request: [UInt8] = []
        CommandWriter.append(words.split(separator: " ").map { Array($0.utf8) }, to: &request)
        return CrossSlotRead(request.span)
    }

    private func parts(_ words: String) -> [String]? {
        read(words)?.parts.map { part in
            RequestArguments.all(of: part.request.span).map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
        }
    }

    private func answer(_ words: String, _ replies: String...) -> String? {
        read(words).map { String(decoding: $0.merge.merged(replies.map { Array($0.utf8) }), as: UTF8.self) }
    }

    @Test(
        "each slot's owner is asked for what its keys have together",
        arguments: [
            ("SINTER {a}1 {b}1 {a}2", ["SINTER {a}1 {a}2", "SINTER {b}1"]), ("sdiff {a}1 {b}1 {a}2 {b}2", ["SDIFF {a}1 {a}2", "SUNION {b}1 {b}2"]),
            ("SINTERCARD 2 {a} {b} LIMIT 3", ["SINTER {a}", "SINTER {b}"]),
            ("ZDIFF 2 {a} {b} WITHSCORES", ["ZDIFF 1 {a} WITHSCORES", "ZUNION 1 {b}"]),
            ("ZINTER 2 {a} {b} WEIGHTS 1 2.5", ["ZUNION 1 {a} WITHSCORES", "ZUNION 1 {b} WEIGHTS 2.5 WITHSCORES"]),
            (
                "XREAD COUNT 2 STREAMS {a} {b} {a} 0 $ 5",
                ["XREAD COUNT 2 STREAMS {a} 0", "XREAD COUNT 2 STREAMS {b} $", "XREAD COUNT 2 STREAMS {a} 5"]
            ),
        ]) func asked(_ words: String, _ expected: [String])
    { #expect(parts(words) == expected) }

    @Test(
        "what writes, waits or is not understood is no such read",
        arguments: [
            "SUNIONSTORE {a} {b}", "XREAD BLOCK 0 STREAMS {a} {b} 0 0", "RENAME {a} {b}", "ZUNION 9 {a} {b}",
        ]) func refused(_ words: String)
    { #expect(read(words) == nil) }

    @Test(
        "a node tells what is wrong with options",
        arguments: [
            "SINTERCARD 2 {a} {b} LIMIT -1", "SINTERCARD 2 {a} {b} LIMIT", "ZDIFF 2 {a} {b} WEIGHTS 1 2", "ZUNION 2 {a} {b} WEIGHTS 1",
            "ZUNION 2 {a} {b} WEIGHTS 1 nan", "ZUNION 2 {a} {b} AGGREGATE", "ZUNION 02 {a} {b}", "LCS {a} {b} LEN IDX", "LCS {a} {b} MINMATCHLEN x",
        ]) func wrongOptions(_ words: String)
    {
        #expect(parts(words) == [words.replacingOccurrences(of: "{b}", with: "{a}")])
        #expect(answer(words, "-ERR syntax error\r\n") == "-ERR syntax error\r\n")
        #expect(answer(words, ":1\r\n")?.hasPrefix("-CROSSSLOT") == true)
    }

    @Test("strings are compared as LCS does") func subsequence() {
        let (first, second) = ("$8\r\nohmytext\r\n", "$9\r\nmynewtext\r\n")
        #expect(answer("LCS {a} {b}", first, second) == "$6\r\nmytext\r\n" && answer("LCS {a} {b} LEN", first, "$-1\r\n") == ":0\r\n")
        #expect(
            answer("LCS {a} {b} IDX MINMATCHLEN 4 WITHMATCHLEN", first, second)
                == "*4\r\n$7\r\nmatches\r\n*1\r\n*3\r\n*2\r\n:4\r\n:7\r\n*2\r\n:5\r\n:8\r\n:4\r\n$3\r\nlen\r\n:6\r\n")
        #expect(answer("LCS {a} {b}", first, "-WRONGTYPE no\r\n") == "-ERR The specified keys must contain string values\r\n")
    }

    @Test("what is no HyperLogLog is refused, however it is broken") func brokenHyperLogLogs() {
        func value(_ text: String) -> String { "$\(text.utf8.count)\r\n\(text)\r\n" }
        let head = "HYLL\u{1}" + String(repeating: "\0", count: 11)
        for text in ["", "HYLL", "HYLL\u{2}" + head, "HYLL\0" + String(repeating: "\0", count: 11) + "short"] {
            #expect(answer("PFCOUNT {a} {b}", value(text), "$-1\r\n")?.hasPrefix("-WRONGTYPE Key is not a valid Hyper") == true)
        }
        #expect(answer("PFCOUNT {a} {b}", value(head + "\u{7F}\u{7F}"), "$-1\r\n")?.hasPrefix("-INVALIDOBJ") == true)
        #expect(answer("PFCOUNT {a} {b}", "$-1\r\n", "$-1\r\n") == ":0\r\n")
    }

    @Test("sets are compared whole, in either protocol") func sets() {
        let (ab, bc) = ("*2\r\n$1\r\na\r\n$1\r\nb\r\n", "*2\r\n$1\r\nb\r\n$1\r\nc\r\n")
        #expect(answer("SUNION {a} {b}", ab, bc) == "*3\r\n$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n")
        #expect(answer("SINTER {a} {b}", ab, bc) == "*1\r\n$1\r\nb\r\n")
        #expect(answer("SDIFF {a} {b}", ab, bc) == "*1\r\n$1\r\na\r\n")
        #expect(answer("SINTERCARD 2 {a} {b}", ab, ab) == ":2\r\n" && answer("SINTERCARD 2 {a} {b} LIMIT 1", ab, ab) == ":1\r\n")
        #expect(answer("SINTER {a} {b}", "~1\r\n$1\r\na\r\n", "~0\r\n") == "~0\r\n")
        #expect(answer("SUNION {a} {b}", ab, "-WRONGTYPE no\r\n") == "-WRONGTYPE no\r\n")
    }

    @Test("scores are added and written as the server does") func scores() {
        let reply = "*4\r\n$1\r\na\r\n$3\r\n0.5\r\n$1\r\nb\r\n$1\r\n1\r\n"
        #expect(answer("ZINTER 2 {a} {b} WITHSCORES", reply, "*2\r\n$1\r\na\r\n$1\r\n2\r\n") == "*2\r\n$1\r\na\r\n$3\r\n2.5\r\n")
        #expect(answer("ZUNION 2 {a} {b} AGGREGATE MAX", reply, "*2\r\n$1\r\na\r\n$1\r\n2\r\n") == "*2\r\n$1\r\nb\r\n$1\r\na\r\n")
        let long = "*2\r\n$1\r\na\r\n$19\r\n0.10000000000000001\r\n"
        #expect(answer("ZUNION 2 {a} {b} WITHSCORES", long, long) == "*2\r\n$1\r\na\r\n$19\r\n0.20000000000000001\r\n")
        let pair = "*1\r\n*2\r\n$1\r\na\r\n,0.1\r\n"
        #expect(answer("ZUNION 2 {a} {b} WITHSCORES", pair, pair) == "*1\r\n*2\r\n$1\r\na\r\n,0.2\r\n")
        #expect(answer("ZUNION 2 {a} {b}", "*2\r\n$1\r\na\r\n$3\r\ninf\r\n", "*2\r\n$1\r\na\r\n$4\r\n-inf\r\n") == "*1\r\n$1\r\na\r\n")
    }

    @Test("XREAD has the streams with entries, or null if there are none") func streams() {
        #expect(answer("XREAD STREAMS {a} {b} 0 0", "*-1\r\n", "*-1\r\n") == "*-1\r\n")
        #expect(answer("XREAD STREAMS {a} {b} 0 0", "%1\r\n$1\r\na\r\n*0\r\n", "_\r\n") == "%1\r\n$1\r\na\r\n*0\r\n")
        #expect(answer("XREAD STREAMS {a} {b} 0 0", "*1\r\n:1\r\n", "*1\r\n:2\r\n") == "*2\r\n:1\r\n:2\r\n")
    }
}
