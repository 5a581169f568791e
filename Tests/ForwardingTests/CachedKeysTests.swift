import Cache
import RESP
import Testing

@Suite("Keys that are answered from memory") struct CachedKeysTests {
    private func keys(_ patterns: [String], _ commands: [String] = ["get", "hgetall"]) -> CachedKeys {
        CachedKeys(patterns: patterns, commands: commands, bytesMax: 1 << 20, valueBytesMax: 1 << 16, ageMax: 1000, isStrict: false)
    }

    private func request(_ words: String) -> [UInt8] {
        var request: [UInt8] = []
        CommandWriter.append(words.split(separator: " ").map { Array($0.utf8) }, to: &request)
        return request
    }

    @Test(
        "only reads of the chosen keys are remembered", arguments: [("GET c:1", true), ("hgetall c:", true), ("GET one", true), ("GET once", false)])
    func reads(words: String, isRemembered: Bool) {
        let request = request(words)
        let key = RequestScanner.wholeRequest(request.span, limits: RESPLimits()).flatMap { keys(["c:*", "one"]).key(of: request.span, $0) }
        #expect((key != nil) == isRemembered)
    }

    @Test("among many patterns, a key is found exactly if one of them covers it")
    func manyPatterns() {
        let names = (0..<3).reduce([""]) { names, _ in [""] + names.flatMap { [$0 + "a", $0 + "b", $0 + "c"] } }.dropFirst()
        for step in 2...9 {
            let patterns = names.enumerated().filter { $0.offset % step == 1 }.map { $0.element + ($0.offset % 4 == 0 ? "*" : "") }
            for name in names {
                let request = request("GET \(name)")
                let found = RequestScanner.wholeRequest(request.span, limits: RESPLimits()).flatMap { keys(patterns).key(of: request.span, $0) }
                #expect((found != nil) == patterns.contains { $0 == name || $0.hasSuffix("*") && name.hasPrefix($0.dropLast()) }, "\(name)")
            }
        }
    }

    private func touched(by request: [UInt8]) -> [TouchedKey] {
        var touched: [TouchedKey] = []
        WatchedKeys([keys(["c:*"]), keys(["d"])])?.sent(request.span, KeyVersions()) { key, _ in touched.append(key) }
        return touched
    }

    @Test(
        "what may change any key, or the right to one, touches them all",
        arguments: ["EVAL x 0", "evalsha x 1 k", "FCALL f 0", "FLUSHALL", "SWAPDB 0 1", "NO.SUCH k", "ACL SETUSER u resetkeys", "SET\0 c:a 1"])
    func everything(words: String) { #expect(touched(by: request(words)) == [.any]) }

    @Test("other writes touch the keys that they name, and reads none")
    func touched() {
        let (first, second) = (
            TouchedKey.at(KeyVersions.place(of: Array("c:a".utf8).span)), TouchedKey.at(KeyVersions.place(of: Array("d".utf8).span))
        )
        for words in ["SET c:a 1", "SORT x STORE c:a", "SORT x STORE\0 c:a", "MSET x d c:a d", "RENAME x c:a", "BLPOP x c:a d", "BITOP NOT c:a x"] {
            #expect(touched(by: request(words)) == [first], "\(words)")
        }
        #expect(touched(by: request("MSET x 1 c:a 2") + request("DEL dd d")) == [first, second])
        for words in ["GET c:a", "SET x 1", "PING", "MULTI", "EVAL_RO x 1 c:a", "DEL"] { #expect(touched(by: request(words)).isEmpty, "\(words)") }
        // The rest of a request may name any key.
        #expect(touched(by: Array(request("SET x 1").dropLast(3))) == [.any])
    }

    @Test("Redis gets no prefix that begins with another one")
    func prefixes() {
        #expect(keys(["c:*", "c:a*", "d", "c:*"]).trackingRequest == request("CLIENT TRACKING ON BCAST PREFIX c: PREFIX d"))
        #expect(keys(["*"]).trackingRequest == request("CLIENT TRACKING ON BCAST"))
    }
}
