import RESP
import Testing

@testable import Fanout

@Suite("Replies of several nodes") struct ReplyMergeTests {
    private func merged(_ merge: ReplyMerge, _ replies: [String], places: [[Int]] = [], request: [String] = []) -> String {
        var bytes: [UInt8] = []
        CommandWriter.append(request.map { Array($0.utf8) }, to: &bytes)
        return String(decoding: merge.merged(replies.map { Array($0.utf8) }, places: places, request: bytes), as: UTF8.self)
    }

    @Test("WAITAOF tells the least of each number") func leastOfEach() {
        #expect(merged(.by(.least), ["*2\r\n:1\r\n:0\r\n", "*2\r\n:0\r\n:2\r\n"]) == "*2\r\n:0\r\n:0\r\n")
    }

    @Test("LATENCY LATEST has each event once, with the longest duration of any node") func latestEvents() {
        let event = { (time: Int, last: Int, most: Int) in "*1\r\n*4\r\n$4\r\nfork\r\n:\(time)\r\n:\(last)\r\n:\(most)\r\n" }
        #expect(merged(.by(.latestEvents), [event(5, 1, 90), "*1\r\n*0\r\n", event(7, 2, 3)]) == event(7, 2, 90))
    }

    @Test("MEMORY STATS adds numbers, also of a database that the first master lacks") func memory() {
        let database = "+db.0\r\n%1\r\n+main\r\n:4\r\n"
        let replies = ["%2\r\n+total\r\n:1\r\n+ratio\r\n,1.5\r\n", "%2\r\n+total\r\n:2\r\n" + database]
        #expect(merged(.by(.memory), replies) == "%3\r\n+total\r\n:3\r\n+ratio\r\n,1.5\r\n" + database)
    }

    @Test("INFO weighs the time to live, and its sizes for people are those of the sums") func weighedInformation() {
        let texts = [(1, 100), (3, 500)].map {
            "used_memory:786432\r\nused_memory_human:768.00K\r\n# Keyspace\r\ndb0:keys=5,expires=\($0),avg_ttl=\($1)\r\n"
        }
        let text = merged(.by(.information), texts.map { "$\($0.utf8.count)\r\n\($0)\r\n" })
        #expect(text.contains("used_memory_human:1.50M") && text.contains("db0:keys=10,expires=4,avg_ttl=400"))
    }

    private static let error = "-ERR no\r\n"

    @Test(
        "an error of one node is the answer",
        arguments: [
            ReplyMerge.by(.succeeded), .by(.sum), .by(.least), .by(.everywhere), .by(.values), .by(.joined), .by(.any), .by(.pairs),
            .by(.information), .by(.slowLog), .by(.byTime),
            .cursor(master: 0, of: 2),
        ]) func errors(_ merge: ReplyMerge)
    { #expect(merged(merge, [":1\r\n", Self.error]) == Self.error) }

    @Test("SCRIPT KILL succeeds if one node had a script") func oneSucceeded() {
        #expect(merged(.by(.oneSucceeded), [Self.error, "+OK\r\n"]) == "+OK\r\n")
        #expect(merged(.by(.oneSucceeded), [Self.error, "-ERR other\r\n"]) == Self.error)
    }

    @Test("numbers are added, or the least counts") func numbers() {
        #expect(merged(.by(.succeeded), ["+OK\r\n", "+OK\r\n"]) == "+OK\r\n")
        #expect(merged(.by(.sum), [":3\r\n", ":-1\r\n", ":40\r\n"]) == ":42\r\n")
        #expect(merged(.by(.least), [":3\r\n", ":1\r\n"]) == ":1\r\n")
        #expect(merged(.by(.sum), [":\(Int64.max)\r\n", ":1\r\n"]) == ":\(Int64.min)\r\n")
    }

    @Test("SCRIPT EXISTS is true where all nodes have the script") func everywhere() {
        #expect(merged(.by(.everywhere), ["*3\r\n:1\r\n:0\r\n:1\r\n", "*3\r\n:1\r\n:1\r\n:0\r\n"]) == "*3\r\n:1\r\n:0\r\n:0\r\n")
    }

    @Test("MGET has the values in the order of its keys, nulls of either protocol included") func values() {
        #expect(
            merged(.by(.values), ["*2\r\n$1\r\na\r\n$-1\r\n", "*1\r\n$1\r\nb\r\n"], places: [[0, 2], [1]]) == "*3\r\n$1\r\na\r\n$1\r\nb\r\n$-1\r\n")
        #expect(merged(.by(.values), ["*1\r\n_\r\n", "*1\r\n$1\r\nb\r\n"], places: [[1], [0]]) == "*2\r\n$1\r\nb\r\n_\r\n")
    }

    @Test("KEYS is one array, also of sets and of nothing") func joined() {
        #expect(merged(.by(.joined), ["*1\r\n$1\r\na\r\n", "*0\r\n", "*2\r\n$1\r\nb\r\n*1\r\n:1\r\n"]) == "*3\r\n$1\r\na\r\n$1\r\nb\r\n*1\r\n:1\r\n")
        #expect(merged(.by(.joined), ["~1\r\n:1\r\n", "*0\r\n"]) == "*1\r\n:1\r\n")
        #expect(merged(.by(.joined), ["*0\r\n", "*0\r\n"]) == "*0\r\n")
    }

    @Test("RANDOMKEY is null only if no master has a key") func any() {
        #expect(merged(.by(.any), ["$-1\r\n", "$1\r\nk\r\n", "_\r\n"]) == "$1\r\nk\r\n")
        #expect(merged(.by(.any), ["$-1\r\n", "$-1\r\n"]) == "$-1\r\n" && merged(.by(.any), ["_\r\n", "_\r\n"]) == "_\r\n")
    }

    @Test("PUBSUB SHARDNUMSUB adds up the numbers, not the names") func pairs() {
        let (first, second) = ("*4\r\n$1\r\na\r\n:1\r\n$1\r\nb\r\n:0\r\n", "*4\r\n$1\r\na\r\n:2\r\n$1\r\nb\r\n:0\r\n")
        #expect(merged(.by(.pairs), [first, second]) == "*4\r\n$1\r\na\r\n:3\r\n$1\r\nb\r\n:0\r\n")
        #expect(merged(.by(.pairs), ["*0\r\n", "*0\r\n"]) == "*0\r\n")
    }

    @Test("SLOWLOG GET has the newest first, and as many as asked for") func slowLog() {
        func entry(_ id: Int, _ time: Int) -> String { "*3\r\n:\(id)\r\n:\(time)\r\n:5\r\n" }
        let replies = ["*2\r\n" + entry(1, 30) + entry(0, 10), "*2\r\n" + entry(7, 40) + entry(6, 20)]
        #expect(merged(.by(.slowLog), replies, request: ["SLOWLOG", "GET", "3"]) == "*3\r\n" + entry(7, 40) + entry(1, 30) + entry(6, 20))
        #expect(
            merged(.by(.slowLog), replies, request: ["SLOWLOG", "GET", "-1"]) == "*4\r\n" + entry(7, 40) + entry(1, 30) + entry(6, 20) + entry(0, 10))
        #expect(merged(.by(.slowLog), replies, request: ["SLOWLOG", "GET"]).hasPrefix("*4\r\n"))
    }

    @Test("LATENCY HISTORY is in the order of time") func history() {
        let replies = ["*2\r\n*2\r\n:10\r\n:100\r\n*2\r\n:30\r\n:1\r\n", "*1\r\n*2\r\n:20\r\n:7\r\n"]
        let answer = merged(.by(.byTime), replies, request: ["LATENCY", "HISTORY", "command"])
        #expect(answer == "*3\r\n*2\r\n:10\r\n:100\r\n*2\r\n:20\r\n:7\r\n*2\r\n:30\r\n:1\r\n")
    }

    // MARK: INFO

    private static func information(keys: Int, memory: Int, role: String = "master") -> String {
        "# Server\r\nredis_version:7.0.15\r\nredis_mode:cluster\r\n# Memory\r\nused_memory:\(memory)\r\n# Replication\r\nrole:\(role)\r\n"
            + "# Cluster\r\ncluster_enabled:1\r\n# Keyspace\r\n" + (keys > 0 ? "db0:keys=\(keys),expires=1,avg_ttl=0\r\n" : "")
    }

    private func bulk(_ text: String) -> String { "$\(text.utf8.count)\r\n\(text)\r\n" }

    @Test("INFO is that of one server with all keys and all memory") func information() throws {
        let text = merged(.by(.information), [bulk(Self.information(keys: 2, memory: 100)), bulk(Self.information(keys: 3, memory: 11))])
        #expect(text.contains("\r\nused_memory:111\r\n") && text.contains("\r\ndb0:keys=5,expires=2,avg_ttl=0\r\n"))
        #expect(text.contains("redis_mode:standalone") && text.contains("cluster_enabled:0") && text.contains("redis_version:7.0.15"))
        var reader = ReplyReader()
        #expect(ReplyValue(Array(text.utf8).span, reader: &reader)?.text?.hasPrefix("# Server\r\n") == true)
    }

    @Test("no number of a node makes INFO fail", arguments: ["nan", "inf", "1e300", "\(Int64.max)"]) func hostileNumbers(number: String) {
        let reply = bulk("# Commandstats\r\ncmdstat_get:calls=1,usec=\(number),usec_per_call=\(number)\r\n")
        #expect(merged(.by(.information), [reply]).contains("cmdstat_get:calls=1"))
    }

    @Test("keys are counted even if the first master has none") func emptyFirst() {
        let text = merged(.by(.information), [bulk(Self.information(keys: 0, memory: 1)), bulk(Self.information(keys: 3, memory: 1))])
        #expect(text.contains("# Keyspace\r\ndb0:keys=3,expires=1,avg_ttl=0\r\n"))
    }

    @Test("INFO in RESP3 stays a verbatim text") func verbatim() {
        let text = Self.information(keys: 1, memory: 1)
        let reply = "=\(text.utf8.count + 4)\r\ntxt:\(text)\r\n"
        let answer = merged(.by(.information), [reply, reply])
        var framer = ReplyFramer()
        guard case .reply(_, let end) = framer.advance(Array(answer.utf8).span, from: 0) else { return #expect(Bool(false), "\(answer)") }
        #expect(answer.hasPrefix("=") && end == answer.utf8.count && answer.contains("txt:# Server"))
    }
}
