import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("What a direct client would be told") struct HiddenLoss {
        private func isError(_ reply: ReplyValue, _ words: String) -> Bool {
            if case .error(let text) = reply { text.contains(words) } else { false }
        }

        @Test(
            "a write of a library that gives up is refused in time, unless the hold is set",
            arguments: [[], ["--redis-read-policy", "prefer_replica"], ["--failover-hold", "20s"]])
        func impatientCaller(flags: [String]) throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(flags)
            let (impatient, patient) = (try proxy.resp(), try proxy.resp())
            #expect(try impatient.command("CLIENT", "SETINFO", "LIB-NAME", "GlidePy") == .ok)
            #expect(try patient.command("ping") == .simpleString("PONG"))
            redis.process.kill9()
            try patient.send("GET", "k")
            try Patience.wait("the loss to be seen") { try proxy.metric("mastergate_upstream_errors_total") ?? 0 > 0 }
            try impatient.send("INCR", "impatient")
            try patient.send("INCR", "patient")
            let isHoldSet = flags.contains("20s")
            if !isHoldSet { #expect(isError(try impatient.reply(), "set failover.hold")) }
            let restarted = try redis.restart()
            defer { restarted.kill9() }
            _ = try patient.reply()
            #expect(try patient.reply() == .integer(1))
            if isHoldSet { #expect(try impatient.reply() == .integer(1)) }
            #expect(try impatient.command("EXISTS", "impatient") == .integer(isHoldSet ? 1 : 0))
        }

        @Test("a write behind such a client's own blocking command runs, although it needs a new link") func behindOwnCommand() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate([])
            let client = try proxy.resp()
            #expect(try client.command("CLIENT", "SETINFO", "LIB-NAME", "GlidePy") == .ok)
            try client.stream.write(
                CommandWriter.encode("BLPOP", "q", "0.4") + CommandWriter.encode("SELECT", "1") + CommandWriter.encode("INCR", "n"))
            _ = try client.reply()
            #expect(try [client.reply(), client.reply()] == [.ok, .integer(1)])
        }

        @Test("a subscriber of key events is disconnected if the new server has them switched off", arguments: ["master", "prefer_replica"])
        func keyEvents(policy: String) throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--redis-read-policy", policy])
            let (events, news) = (try proxy.resp(), try proxy.resp())
            #expect(try events.command("CONFIG", "SET", "notify-keyspace-events", "Ex") == .ok)
            _ = (try events.command("SUBSCRIBE", "__keyevent@0__:expired"), try news.command("SUBSCRIBE", "news"))
            redis.process.kill9()
            let restarted = try redis.restart()
            defer { restarted.kill9() }
            try Patience.wait("the end of the subscriber") { proxy.log.contains("may have missed messages") }
            #expect(throws: (any Error).self) { try events.command("PING") }
            #expect(try news.command("PING") == .array([.bulk("pong"), .bulk("")]))
        }

        @Test("no script runs for a client that believes it is debugging", arguments: [false, true]) func debugger(isPinned: Bool) throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let client = try proxy.resp()
            let script = "return redis.call('INCR', 'n')"
            if isPinned { #expect(try client.command("WATCH", "other") == .ok) }
            #expect(isError(try client.command("SCRIPT", "DEBUG", "YES"), "forks"))
            #expect(isError(try client.command("EVAL", script, "0"), "SCRIPT DEBUG NO"))
            #expect(isError(try client.command("EVAL", script, "0", String(repeating: "x", count: 1 << 20)), "SCRIPT DEBUG NO"))
            #expect(try client.command("SCRIPT", "DEBUG", "NO") == .ok)
            #expect(try client.command("EVAL", script, "0") == .integer(1))
        }
    }
}
