import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Two clients that work at the same time do not affect each other.
    @Suite("Isolation") struct Isolation {
        private let redis: RedisServer
        private let proxy: MastergateProcess

        init() throws {
            redis = try RedisServer()
            // With one event loop and one shared link all clients use the same link.
            proxy = try redis.mastergate(["--threads", "1", "--redis-shared-links", "1"])
        }

        @Test("each client has its own database") func eachClientHasItsOwnDatabase() throws {
            let one = try proxy.resp()
            let other = try proxy.resp()
            #expect(try one.command("SELECT", "3") == .ok)
            for round in 0..<50 {
                try one.send("SET", "k", "three \(round)")
                try other.send("SET", "k", "zero \(round)")
                try one.send("GET", "k")
                try other.send("GET", "k")
                #expect(try one.reply() == .ok)
                #expect(try one.reply() == .bulk("three \(round)"))
                #expect(try other.reply() == .ok)
                #expect(try other.reply() == .bulk("zero \(round)"))
            }
            #expect(try redis.client().command("GET", "k") == .bulk("zero 49"))
        }

        @Test("each client has its own protocol version and name") func eachClientHasItsOwnProtocolVersionAndName() throws {
            let one = try proxy.resp()
            let other = try proxy.resp()
            guard case .map = try one.command("HELLO", "3", "SETNAME", "one") else { return #expect(Bool(false), "RESP3 greets with a map") }
            #expect(try one.command("HSET", "h", "f", "v") == .integer(1))
            #expect(try other.command("HGETALL", "h") == .array([.bulk("f"), .bulk("v")]))
            #expect(try one.command("HGETALL", "h") == .map([.bulk("f"), .bulk("v")]))
            #expect(try other.command("CLIENT", "GETNAME") == .null)
            #expect(try one.command("CLIENT", "GETNAME") == .bulk("one"))
            let info = try one.command("CLIENT", "INFO").text ?? ""
            #expect(info.contains("name=one ") && info.contains("resp=3"))
            let otherInfo = try other.command("CLIENT", "INFO").text ?? ""
            #expect(otherInfo.contains("name= ") && otherInfo.contains("resp=2"))
        }

        @Test("a transaction belongs to its client alone") func aTransactionBelongsToItsClientAlone() throws {
            let one = try proxy.resp()
            let other = try proxy.resp()
            #expect(try one.command("WATCH", "k") == .ok)
            #expect(try one.command("MULTI") == .ok)
            #expect(try one.command("SET", "k", "one") == .simpleString("QUEUED"))
            #expect(try other.command("GET", "k") == .null)
            #expect(try other.command("SET", "k", "other") == .ok)
            #expect(try one.command("EXEC") == .null)
            #expect(try other.command("GET", "k") == .bulk("other"))
            // A link that was used for WATCH can be reused by the next client.
            for _ in 0..<10 {
                #expect(try other.command("MULTI") == .ok)
                try other.command("SET", "k", "again")
                #expect(try other.command("EXEC") == .array([.ok]))
            }
        }

        @Test("only subscribers receive messages") func onlySubscribersReceiveMessages() throws {
            let subscriber = try proxy.resp()
            let other = try proxy.resp()
            #expect(try subscriber.command("SUBSCRIBE", "news") == .array([.bulk("subscribe"), .bulk("news"), .integer(1)]))
            for round in 0..<20 {
                #expect(try other.command("PUBLISH", "news", "\(round)") == .integer(1))
                #expect(try other.command("ECHO", "\(round)") == .bulk("\(round)"))
                #expect(try subscriber.reply() == .array([.bulk("message"), .bulk("news"), .bulk("\(round)")]))
            }
            #expect(try subscriber.command("UNSUBSCRIBE") == .array([.bulk("unsubscribe"), .bulk("news"), .integer(0)]))
            #expect(try other.command("PUBLISH", "news", "x") == .integer(0))
            #expect(try subscriber.command("GET", "k") == .null)
        }

        @Test("CLIENT REPLY SKIP silences only its own client") func clientReplySkipSilencesOnlyItsOwnClient() throws {
            let one = try proxy.resp()
            let other = try proxy.resp()
            for round in 0..<20 {
                try one.send("CLIENT", "REPLY", "SKIP")
                try one.send("SET", "k", "\(round)")
                try one.send("GET", "k")
                #expect(try other.command("ECHO", "\(round)") == .bulk("\(round)"))
                #expect(try one.reply() == .bulk("\(round)"))
            }
        }

        @Test("replies to a client that has left reach nobody else") func repliesToAClientThatHasLeftReachNobodyElse() throws {
            let stayer = try proxy.resp()
            for round in 0..<100 {
                let leaver = try proxy.resp()
                for _ in 0..<20 { try leaver.send("ECHO", "for the one that left") }
                if round % 2 == 0 { try leaver.send("BLPOP", "never", "0") }
                try stayer.send("ECHO", "\(round)")
                if round % 3 == 0 { try leaver.stream.write(Array("*2\r\n$4\r\nECHO\r\n$5\r\nhal".utf8)) }
                withExtendedLifetime(leaver) {}
                #expect(try stayer.reply() == .bulk("\(round)"))
            }
            try Patience.wait("the blocked links to be closed") {
                !(try redis.client().command("CLIENT", "LIST").text ?? "").contains("cmd=blpop")
            }
        }
    }
}
