import Bytes
import RESP
import Sentinel
import Testing

@Suite("Answers to clients that know Sentinel alone") struct SentinelAnswersTests {
    private static let masters = [
        SentinelAnswers.Master(name: "mymaster", endpoint: Endpoint(host: "10.0.0.1", port: 6379)),
        SentinelAnswers.Master(name: "cache", endpoint: Endpoint(host: "10.0.0.1", port: 6380)),
    ]

    /// Returns the replies to commands given as text, in the order sent.
    private func replies(_ commands: String..., needsPassword: Bool = false) throws -> [String] {
        var answers = SentinelAnswers(id: String(repeating: "a", count: 40), needsPassword: needsPassword)
        return commands.map { command in
            let words = command.split(separator: " ").map { Array($0.utf8) }
            let (bytes, _) = answers.answer(words, masters: { Self.masters }, isPassword: { $0.count == 2 })
            return String(decoding: bytes, as: UTF8.self).split(separator: "\r\n").filter { !$0.hasPrefix("$") || $0 == "$-1" }.joined(separator: " ")
        }
    }

    @Test("a master's name leads to the proxy's own address, and an unknown one to nothing") func address() throws {
        #expect(
            try replies("SENTINEL get-master-addr-by-name cache", "SENTINEL GET-MASTER-ADDR-BY-NAME other", "sentinel master other")
                == ["*2 10.0.0.1 6380", "$-1", "-ERR No such master with that name"])
    }

    @Test("Valkey's names for the questions are known") func primaries() throws {
        #expect(
            try replies("SENTINEL get-primary-addr-by-name cache", "SENTINEL PRIMARY cache", "SENTINEL PRIMARIES")
                == replies("SENTINEL get-master-addr-by-name cache", "SENTINEL MASTER cache", "SENTINEL MASTERS"))
    }

    @Test("clients find every master with a replica at the same address, and no other sentinels") func lists() throws {
        let found = try replies("SENTINEL MASTERS", "SENTINEL REPLICAS mymaster", "SENTINEL SENTINELS mymaster", "ROLE")
        #expect(found[0].hasPrefix("*2 *40 name mymaster ip 10.0.0.1 port 6379") && found[0].contains("flags master"))
        #expect(found[1].hasPrefix("*1 *42 name 10.0.0.1:6379 ip 10.0.0.1 port 6379") && found[1].contains("flags slave"))
        #expect(Array(found.dropFirst(2)) == ["*0", "*2 sentinel *2 mymaster cache"])
    }

    @Test("what libraries send to a sentinel when they connect is accepted") func handshake() throws {
        #expect(
            try replies("CLIENT TRACKING ON OPTIN", "CLIENT NO-EVICT ON", "CLIENT NO-TOUCH ON", "CLIENT CAPA redirect").allSatisfy { $0 == "+OK" })
    }

    @Test("subscriptions are confirmed one by one, also in RESP3, and counted together") func subscriptions() throws {
        #expect(
            try replies("SUBSCRIBE +switch-master +sdown", "PSUBSCRIBE *", "PING", "UNSUBSCRIBE", "PUNSUBSCRIBE *", "PING", "UNSUBSCRIBE")
                == [
                    "*3 subscribe +switch-master :1 *3 subscribe +sdown :2", "*3 psubscribe * :3", "*2 pong",
                    "*3 unsubscribe +switch-master :2 *3 unsubscribe +sdown :1", "*3 punsubscribe * :0", "+PONG", "*3 unsubscribe $-1 :0",
                ])
        let modern = try replies("HELLO 3", "SUBSCRIBE a", "PING", "SENTINEL MASTER cache")
        #expect(modern[0].hasPrefix("%7 server redis"))
        #expect(modern[1] == ">3 subscribe a :1" && modern[2] == "+PONG" && modern[3].hasPrefix("%20 name cache"))
    }

    @Test("nothing is told before the password, and nothing can be changed") func refusals() throws {
        let found = try replies(
            "SENTINEL MASTERS", "HELLO 3", "AUTH wrong", "HELLO 3 AUTH default pw", "SENTINEL FAILOVER cache", "SENTINEL RESET *", "SET a b",
            needsPassword: true)
        #expect(found[0] == "-NOAUTH Authentication required." && found[1].hasPrefix("-NOAUTH") && found[2].hasPrefix("-WRONGPASS"))
        #expect(found[3].hasPrefix("%7") && found.suffix(3).allSatisfy { $0.hasPrefix("-ERR") })
    }

    @Test("a client has few subscriptions, and odd requests get an error") func bounds() throws {
        let many = (0..<101).map { "c\($0)" }.joined(separator: " ")
        let found = try replies("SUBSCRIBE \(many)", "SUBSCRIBE", "SENTINEL", "SENTINEL MASTER", "HELLO 9", "HELLO x", "SENTINEL MASTER a b")
        #expect(found.allSatisfy { $0.hasPrefix("-") }, "\(found)")
    }
}
